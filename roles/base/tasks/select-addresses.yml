# Selects the address and name by which the other hosts reach each host, and sets cluster_nodes. Changes nothing.
- import_tasks: load-addresses.yml

- import_tasks: ../../mesos-common/tasks/check-ip.yml
  when: mesos_ip is defined
  any_errors_fatal: true

- name: Read the names of installed daemons
  slurp:
    src: "/etc/{{ item }}/hostname"
  loop: [mesos-master, mesos-slave]
  register: base_installed
  failed_when: false

- name: Collect the host's addresses
  set_fact:
    base_profile: "{{ base_own_profile }}"

- name: List the addresses that other hosts could use to reach each host
  set_fact:
    base_peers: "{{ base_candidates }}"
  run_once: true

- name: Probe connections between hosts
  command:
    argv: [sh, -c, "{{ lookup('file', 'probe-ports.sh') }}"]
    stdin: "{{ base_probes | join('\n') }}"
  register: base_probed
  changed_when: false
  check_mode: false
  when: cluster_check_network | bool and inventory_hostname in base_peers and base_probes | length > 0

- name: Select cluster addresses
  set_fact:
    base_selected: "{{ base_selection }}"
  run_once: true

- name: Check that the hosts reach each other
  assert:
    that: base_selected.errors | length == 0
    fail_msg: |-
      {{ base_selected.errors | join("
      ") }}
      fix: allow all TCP traffic between the cluster's hosts (security group, ufw), or set the variable in parentheses for that host to an address that the others reach
    quiet: true
  run_once: true
  any_errors_fatal: true

# Without stored addresses, only DNS can locate the masters that --limit excludes.
- name: Check that a new host can resolve the excluded masters
  command:
    argv:
      - sh
      - -c
      - |
        getent ahosts -- "$0" >/dev/null && exit 0
        echo "This new host cannot resolve $0, which this run excludes. Run it for all hosts first, at least with --tags firewall" >&2
        exit 1
      - "{{ item }}"
  loop: "{{ [] if base_profile.installed_as else base_masters | difference(ansible_play_hosts_all) | reject('in', base_selected.nodes) | list }}"
  changed_when: false
  check_mode: false
  when: cluster_check_network | bool and inventory_hostname in base_peers

- name: Find inventory names that do not resolve to their host
  command:
    argv: [sh, -c, "{{ lookup('file', 'missing-names.sh') }}", sh, /etc/provision/hosts]
    stdin: "{{ base_selected.lookups | join('\n') }}"
    read_only: true
  register: base_missing_names
  check_mode: false
  when: cluster_manage_hosts_file | bool

- name: Use the selected addresses
  set_fact:
    cluster_nodes: "{{ base_selected.nodes }}"
