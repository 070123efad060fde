# Proxies have passwords, and log drivers tokens.
docker_is_secret: "{{ docker_daemon_config | string is search('token|secret|password|@') }}"
