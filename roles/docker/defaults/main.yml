docker_package: docker.io
# Content of /etc/docker/daemon.json, e.g. {"insecure-registries": ["registry.local:5000"]}. Empty: no file of ours.
docker_daemon_config: {}
