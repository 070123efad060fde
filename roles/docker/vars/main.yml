# Proxies have passwords, and log drivers tokens.
docker_is_secret: "{{ docker_daemon_config | string is search('token|secret|password|@') }}"
docker_installed_engines: >-
  {{ docker_engines.stdout_lines | default([]) | reject("search", " (not-installed|config-files)$") | map("split") | map("first") | list }}
