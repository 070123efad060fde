# The package starts HAProxy, so the sandbox must exist first. The runtime is a dependency of that role.
- name: Install the runtime and HAProxy's sandbox
  include_role: {name: haproxy, tasks_from: sandbox}

- name: Check for Java
  stat:
    path: /usr/bin/java
    get_checksum: false
  register: preinstall_java

- name: Check for Docker Engine
  stat:
    path: /usr/bin/dockerd
    get_checksum: false
  register: preinstall_dockerd

- name: Build the headless Java metapackage
  command:
    argv: [sh, -c, "{{ lookup('file', 'build-metapackage.sh') }}", sh, "{{ preinstall_metapackage }}"]
  when: preinstall_metapackage in preinstall_packages

- name: Install the host's packages
  apt:
    name: "{{ preinstall_packages }}"
    install_recommends: false
    cache_valid_time: "{{ base_package_lists_max_age_s | default(604800) }}"
