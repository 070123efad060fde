- name: Create the registry's user
  user:
    name: provision-registry
    system: true
    home: /nonexistent
    create_home: false
    shell: /usr/sbin/nologin

- name: Create the registry's directories
  file:
    path: "{{ item.path }}"
    state: directory
    owner: "{{ item.owner }}"
    group: "{{ item.owner }}"
    mode: "{{ item.mode }}"
  loop:
    - {path: "{{ registry_home }}", owner: root, mode: "0755"}
    - {path: "{{ registry_dir }}", owner: root, mode: "0711"}
    - {path: "{{ registry_dir }}/storage", owner: provision-registry, mode: "0700"}

- name: Check the version of docker-registry
  command:
    argv: [sh, -c, "{{ lookup('file', 'fetch-program.sh') }}", sh, "{{ registry_home }}", --dry-run]
    read_only: true
  register: registry_outdated
  check_mode: false

- name: Fetch docker-registry from the distribution
  command:
    argv: [sh, -c, "{{ lookup('file', 'fetch-program.sh') }}", sh, "{{ registry_home }}"]
  register: registry_fetched
  when: registry_outdated.stdout != ""

- name: Configure the registry
  template:
    src: "{{ item.name }}.j2"
    dest: "{{ item.directory }}/{{ item.name }}"
    mode: "0644"
  loop:
    - {name: config.yml, directory: "{{ registry_etc }}"}
    - {name: provision-registry.service, directory: /etc/systemd/system}
  register: registry_configured

- name: Install the script that manages the images
  copy:
    src: store.mjs
    dest: "{{ registry_home }}/store.mjs"
    mode: "0644"

- name: Write the script's settings
  copy:
    content: "{{ registry_store_settings | to_nice_json }}\n"
    dest: "{{ registry_etc }}/store.json"
    mode: "0644"

- name: Install the provision-registry command
  copy:
    content: |
      #!/bin/sh
      # Written by provision (role registry); changes here are overwritten.
      exec {{ registry_node | quote }} {{ registry_home }}/store.mjs {{ registry_etc }}/store.json "$@"
    dest: /usr/local/sbin/provision-registry
    mode: "0755"

- name: Install the socket for Marathon's commands
  template:
    src: "{{ item }}.j2"
    dest: /etc/systemd/system/{{ item }}
    mode: "0644"
  loop: [provision-registry-command.socket, provision-registry-command@.service]
  register: registry_command_units

- name: Restart the socket for Marathon's commands
  systemd:
    name: provision-registry-command.socket
    state: restarted
    daemon_reload: true
  when: not ansible_check_mode and registry_command_units is changed

- name: Install the timer that copies missed images
  template:
    src: "{{ item }}.j2"
    dest: /etc/systemd/system/{{ item }}
    mode: "0644"
  loop: [provision-registry-sync.service, provision-registry-sync.timer]
  register: registry_timer

# Not a handler: the next tasks need the registry. One host at a time, so that agents can pull from the other.
- name: Restart the registry
  systemd:
    name: provision-registry
    state: restarted
    daemon_reload: true
  throttle: 1
  when: not ansible_check_mode and (registry_fetched is changed or registry_configured is changed or registry_timer is changed)

- name: Start the registry
  systemd:
    name: "{{ item }}"
    state: started
    enabled: true
  loop: [provision-registry.service, provision-registry-sync.timer]
  when: registry_own.hasStore or not ansible_check_mode

- name: Start the socket for Marathon's commands
  systemd:
    name: provision-registry-command.socket
    state: started
    enabled: true
  when: not ansible_check_mode or registry_command_units is not changed
