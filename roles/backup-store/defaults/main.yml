# See docs/reference/role-variables.md. Describe a new variable in this role's README.md.
backup_store_enabled: true
backup_store_hosts: []
backup_store_dir: /var/lib/provision-backup-store
backup_store_max_percent: 40
backup_store_min_free_gb: 2
backup_store_port: 507
