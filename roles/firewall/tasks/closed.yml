- name: cluster_allow can be read
  assert:
    that: (firewall_allowed + firewall_allowed6) | length == [cluster_allow] | flatten | length
    fail_msg: >-
      cluster_allow is {{ cluster_allow | to_json }}: it takes addresses and networks, like 10.8.0.5 and 10.8.0.0/16, and
      no names
    quiet: true

- name: cluster_allow lets in everybody
  debug:
    msg: >-
      cluster_allow has {{ firewall_everybody | join(", ") }}: the firewall keeps nobody from port {{ firewall_ports | join(", ") }}.
      Where the links speak TLS, certificates and passwords are all that is left; in plain text whoever reaches a host can run
      commands as root on all of them
  run_once: true
  when: firewall_everybody | length > 0

- name: what the members' names mean here
  getent:
    database: ahosts
    key: "{{ item }}"
    fail_key: false
  loop: "{{ firewall_names.split(',') | select | unique if inventory_hostname in firewall_resolvers else [] }}"
  register: firewall_named

- name: who was let in before, and what was closed
  slurp:
    src: "{{ firewall_file }}"
  register: firewall_before
  failed_when: false

- name: who is let in
  set_fact:
    firewall_members: "{{ lookup('template', 'members.j2') | trim }}"
  run_once: true

# The others would shut out whoever is new here.
- name: a part of the hosts brings nothing new
  assert:
    that: firewall_new | length == 0
    fail_msg: >-
      {{ firewall_new | join(", ") }}: the other hosts do not let in such an address yet, and this run leaves out
      {{ firewall_left_out | join(", ") }}. Run it for all hosts first, at least with --tags firewall
    quiet: true
  when: firewall_left_out | length > 0

- name: which daemons start with the host
  find:
    paths: /etc/systemd/system/multi-user.target.wants
    patterns: [mesos-master.service, marathon.service, mesos-slave.service]
    file_type: any
  register: firewall_enabled

- name: nftables is installed
  apt:
    name: nftables
    install_recommends: false
    cache_valid_time: "{{ base_package_lists_max_age_s | default(604800) }}"

- name: a place for the rules
  file:
    path: "{{ firewall_file | dirname }}"
    state: directory
    mode: "0755"

- name: ZooKeeper, Mesos and Marathon answer the cluster's hosts alone
  template:
    src: firewall.nft.hbs
    dest: "{{ firewall_file }}"
    mode: "0644"
    validate: nft -c -f %s
  register: firewall_written
  notify: load the firewall

- name: unit
  template:
    src: provision-firewall.service.hbs
    dest: /etc/systemd/system/provision-firewall.service
    mode: "0644"
  notify: restart the firewall

- name: the firewall starts with the host
  systemd:
    name: provision-firewall
    enabled: true

- name: the firewall stands
  systemd:
    name: provision-firewall
    state: started
  register: firewall_service

- name: whether the kernel has other rules
  command:
    argv: [sh, -c, "{{ lookup('file', 'compare.sh') }}", sh, "{{ firewall_file }}"]
  register: firewall_compared
  check_mode: false
  changed_when: false
  when: firewall_written is not changed and firewall_service is not changed

- name: the kernel has these rules and no others
  systemd:
    name: provision-firewall
    state: reloaded
  when: firewall_compared.stdout | default("") == "differs"

# Before a ZooKeeper restarts that has a new one to find.
- name: everybody lets in who is new
  meta: flush_handlers
