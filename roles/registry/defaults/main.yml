# See docs/reference/role-variables.md. Describe a new variable in this role's README.md.
registry_hosts: []
registry_address: ""
registry_port: 506
registry_dir: /var/lib/provision-registry
registry_kept_images: 10
registry_max_size_gb: 20
registry_min_free_gb: 2
registry_api_uploads: false
