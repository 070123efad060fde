# Refuses a host that cannot be served before anything on it is changed.
- name: Check that the host is supported
  assert:
    that:
      - ansible_os_family == "Debian"
      - scheduler_source in ["builtin", "package"]
      - cluster_access in ["closed", "open"]
      - ansible_architecture in ["x86_64", "aarch64"]
    fail_msg: >-
      Unsupported host or setting: {{ inventory_hostname }} runs {{ ansible_distribution }}
      {{ ansible_distribution_version }} on {{ ansible_architecture }} with scheduler_source "{{ scheduler_source }}" and
      cluster_access "{{ cluster_access }}". Use Debian or Ubuntu on x86_64 or aarch64, set scheduler_source to builtin or
      package, and set cluster_access to closed or open

- name: Check that Marathon can use this Mesos
  assert:
    that: marathon_source == "builtin"
    fail_msg: >-
      marathon_source is "{{ marathon_source }}", but scheduler_source is "{{ scheduler_source }}". Marathon's packages
      work only with Mesos from packages: remove marathon_source, or set scheduler_source to package
  when: marathon_source != scheduler_source

# Until the first image build, a project may use the registry's variable names for itself.
- when: provision_registry_errors is defined
  tags: registry
  block:
    - name: Look for a registry that the invalid variables would affect
      stat:
        path: "{{ base_registry_file }}"
      register: base_registry_record

    - name: Check the registry's variables
      assert:
        that: not base_registry_record.stat.exists and registry_api_uploads | default(false) | string | lower not in ["true", "yes", "on", "1"]
        fail_msg: "{{ provision_registry_errors | join('; ') }}"
        quiet: true
      any_errors_fatal: true

- name: Check the OS version
  assert:
    that: >-
      ansible_distribution_version is version("20.04", ">=") if ansible_distribution == "Ubuntu"
      else ansible_distribution_major_version | int >= 10
    fail_msg: >-
      {{ inventory_hostname }} runs {{ ansible_distribution }} {{ ansible_distribution_version }}: the built-in daemons
      need glibc 2.28, so Ubuntu 20.04, Debian 10 or newer; upgrade the host, or set scheduler_source to package and
      haproxy_bridge to none
  when: marathon_source == "builtin" or haproxy_bridge | default("daemon") != "none"

- name: Check that a runtime exists for the host's architecture
  assert:
    that: ansible_architecture in scheduler_runtimes
    fail_msg: >-
      The runtime for {{ inventory_hostname }} ({{ ansible_architecture }}) has not been built:
      {% if scheduler_node | default({}) %}add a checksum for {{ ansible_architecture }} to scheduler_node{% else %}run "provision runtime
      {{ ansible_architecture }}" once{% endif %}
  when: marathon_source == "builtin" or haproxy_bridge | default("daemon") != "none"

- name: Check the requirements for TLS
  assert:
    that: scheduler_source == "builtin" and ansible_service_mgr == "systemd"
    fail_msg: >-
      cluster_tls requires the built-in daemons and systemd, but {{ inventory_hostname }} has scheduler_source
      "{{ scheduler_source }}" and {{ ansible_service_mgr }}: set cluster_tls to false
  when: cluster_tls | default(false) | bool

# Their units would hide those of the packages, and the links would be unlocked for nothing.
- name: Check for built-in daemons
  shell: >-
    cd /etc/systemd/system && grep -ls '^# Written by provision' mesos-master.service mesos-slave.service
    {{ "marathon.service" if marathon_source == "package" else "" }}
  register: base_builtin_units
  changed_when: false
  failed_when: false
  check_mode: false
  when: scheduler_source == "package"

- name: Check that no built-in daemon conflicts with the packages
  assert:
    that: base_builtin_units.stdout == ""
    fail_msg: >-
      {{ inventory_hostname }} runs the built-in daemons, and the Mesos packages cannot take over their apps or tasks: set
      {{ "marathon_source" if base_builtin_units.stdout == "marathon.service" else "scheduler_source" }} to builtin again,
      or install the packages on fresh hosts
  when: scheduler_source == "package"

- name: Check that no Marathon package conflicts with the built-in Marathon
  shell: |
    dpkg-query -W -f '${Status}' marathon 2>/dev/null | grep -q ' installed$' || exit 0
    echo "The marathon package is installed, and the built-in Marathon cannot take over its apps. Export them and remove the package first (docs/operations/upstream-mesos.md), or remove marathon_source" >&2
    exit 1
  changed_when: false
  check_mode: false
  when: marathon_source != scheduler_source

# Asks the kernel itself, which may load a module for it: nft is not installed yet, and perl is everywhere.
- name: Check the kernel for nf_tables
  command:
    argv:
      - perl
      - -e
      - |
        socket(S, 16, 3, 12) && send(S, pack("LSSLLL", 20, 0xa10, 1, 1, 0, 0), 0) && recv(S, $answer, 4096, 0) or exit 1;
        exit(unpack("x4S", $answer) == 2);
    creates: /etc/provision/firewall.nft
  register: base_nf_tables
  changed_when: false
  failed_when: false
  check_mode: false
  when: cluster_access == "closed"

- name: Check the requirements for the firewall
  assert:
    that: ansible_service_mgr == "systemd" and base_nf_tables.rc | default(0) == 0
    fail_msg: >-
      The firewall requires nf_tables and systemd, but {{ inventory_hostname }} has {{ ansible_service_mgr }} and kernel
      {{ ansible_kernel }}. Anyone who reaches ZooKeeper, Mesos or Marathon could run commands as root: upgrade the host,
      or close their ports yourself and set cluster_access to open
  when: cluster_access == "closed"

- name: Warn about a host with too little memory
  debug:
    msg: >-
      Warning: {{ inventory_hostname }} has {{ ansible_memtotal_mb }} MB of memory and needs at least
      {{ base_minimum_memory_mb }} MB (1024 MB for a master, 1024 MB for an agent). Daemons or apps may be killed when it runs out.
  when: ansible_memtotal_mb < base_minimum_memory_mb | int * 0.85

# Also under --tags firewall, which introduces a new host to the others.
- import_tasks: select-addresses.yml
  when: base_masters | length > 0
  tags: firewall

# The last check, because it may update the package lists.
# Only if the play has the certificates role, which defines the variable.
- import_tasks: ../../certificates/tasks/check.yml
  when: certificates_tags is defined
  tags: always

- import_tasks: store-addresses.yml
  when: base_masters | length > 0 and inventory_hostname in base_cluster_hosts
  tags: firewall

- name: Look for suspended processes
  command:
    argv: [sh, -c, "grep -qs '^State:.T' /proc/[0-9]*/status"]
    read_only: true
  register: base_suspended
  failed_when: false
  when: not ansible_check_mode

# To systemd a stopped process (SIGSTOP) is a service that runs. HAProxy's work is done by the children of its main
# process; those of the slave and of Docker are tasks, which may stand still as they like.
- name: Resume suspended daemons
  command:
    argv:
      - sh
      - -c
      - |
        stopped=$(grep -ls '^State:.T' /proc/[0-9]*/status | cut -d/ -f3)
        [ -n "$stopped" ] || exit 0
        for unit; do
          main=$(systemctl show -p MainPID "$unit" | cut -d= -f2)
          [ "${main:-0}" != 0 ] || continue
          for pid in $stopped; do
            [ "$pid" = "$main" ] || { [ "$unit" = haproxy ] && grep -qsx "PPid:.$main" "/proc/$pid/status"; } || continue
            kill -CONT "$pid" && echo "$unit was suspended (SIGSTOP) and has been resumed"
          done
        done
        exit 0
      - sh
      - zookeeper
      - mesos-master
      - marathon
      - mesos-slave
      - mesos-agent
      - docker
      - haproxy
      - haproxy-bridge
  register: base_woken
  changed_when: base_woken.stdout != ""
  when: ansible_service_mgr == "systemd" and not ansible_check_mode and base_suspended.rc | default(0) == 0

- import_tasks: packages.yml
