# See docs/reference/role-variables.md. Describe a new variable in this role's README.md.
# An engine that is already installed is kept: installing docker.io would remove it and stop its containers.
docker_package: "{{ docker_installed_engines | first | default('docker.io') }}"
docker_daemon_config: {}
