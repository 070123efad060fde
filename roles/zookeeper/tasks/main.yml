- name: Read the current zoo.cfg
  slurp:
    src: /etc/zookeeper/conf/zoo.cfg
  register: zookeeper_before
  failed_when: false
  no_log: true

# The status command reads zoo.cfg, so it can miss a running server once this run has changed the file.
- name: Check whether ZooKeeper is serving
  command:
    argv: "{{ zookeeper_status_command }}"
    read_only: true
  register: zookeeper_initial_status
  failed_when: false
  when: zookeeper_before.content is defined and zookeeper_hosts | length > 1 and not ansible_check_mode

- name: Check whether peers can fill a new data directory
  command:
    argv: "{{ zookeeper_status_command }}"
  register: zookeeper_filled
  changed_when: false
  failed_when: false
  check_mode: false
  when: zookeeper_moves | bool and zookeeper_keeps_ensemble | bool

# A single server, and servers that start together, would begin without any app, or with those of long ago.
- name: Check that no data remains in the previous directory
  command:
    argv:
      - sh
      - -c
      - |
        for log in "$0"/version-2/log.*; do
          [ -e "$log" ] && ! cmp -s "$log" "$1/version-2/${log##*/}" || continue
          echo "all apps are stored in $0 and would be lost by changing zookeeper_data_dir to $1. Move the data, then run this again:" >&2
          echo "systemctl stop zookeeper && mkdir -p '$1' && mv -T --backup=numbered '$0/version-2' '$1/version-2'" >&2
          exit 1
        done
      - "{{ zookeeper_old_data_dir }}"
      - "{{ zookeeper_data_dir }}"
  changed_when: false
  check_mode: false
  when: zookeeper_moves | bool and zookeeper_filled.rc | default(1) != 0
  any_errors_fatal: true

# Servers that start empty and are a majority elect one of their own, and those with data then throw theirs away.
- name: Check for existing ZooKeeper data
  find:
    paths: "{{ zookeeper_data_dir }}/version-2"
    patterns: log.*
  register: zookeeper_log

- import_tasks: returning.yml
  when: zookeeper_disagree | bool and not ansible_check_mode

# With another one of the old ensemble it could go on by itself. Asked while zoo.cfg still names it: the next run asks again.
- name: Check that removed servers have stopped
  wait_for:
    host: "{{ item }}"
    port: "{{ zookeeper_election_port }}"
    state: stopped
    timeout: 5
    msg: >-
      {{ item }} is no longer a master in the inventory, but its ZooKeeper is running. It could form a second quorum whose
      writes would be lost. On that host, run: systemctl disable --now zookeeper mesos-master marathon (or, before
      removing a host from the inventory: provision decommission HOST), then run this again
  loop: "{{ zookeeper_left }}"
  any_errors_fatal: true

# Without systemd the distribution's init script comes from zookeeperd; with it we bring a unit that restarts a crashed
# server, and nothing is started before its configuration is right.
- name: Install ZooKeeper
  apt:
    name: "{{ 'zookeeper' if ansible_service_mgr == 'systemd' else 'zookeeperd' }}"
    install_recommends: false
    cache_valid_time: "{{ base_package_lists_max_age_s | default(604800) }}"

- name: Create ZooKeeper's data directory
  file:
    path: "{{ zookeeper_data_dir }}"
    state: directory
    owner: zookeeper
    group: zookeeper
    mode: "0750"

# Who starts the server by hand as root, or copies its data back, leaves files that it cannot write.
- name: Set the owner of ZooKeeper's data
  file:
    path: "{{ zookeeper_data_dir }}/version-2"
    state: directory
    owner: zookeeper
    group: zookeeper
    recurse: true
    follow: false
  when: zookeeper_log.files | default([]) | selectattr("uid", "defined") | selectattr("uid", "eq", 0) | list | length > 0

# Before any configuration names them.
- name: Check that the run includes all servers before adding one
  assert:
    that: not zookeeper_late or zookeeper_absent | length == 0
    fail_msg: >-
      Cannot add {{ zookeeper_new | join(", ") }} to the ZooKeeper ensemble of {{ zookeeper_hosts | length }} servers:
      {{ zookeeper_absent | join(", ") }} is unreachable or excluded from this run. Run it for all masters
    quiet: true

- name: Copy the host certificate for ZooKeeper
  copy:
    src: /etc/provision/tls/host.pem
    remote_src: true
    dest: "{{ zookeeper_certificate }}"
    owner: zookeeper
    group: zookeeper
    mode: "0600"
  diff: false
  when: zookeeper_tls and not ansible_check_mode

- name: Check whether ZooKeeper has loaded the current certificates
  command:
    argv: [sha256sum, --check, --status, read-by-zookeeper]
    chdir: /etc/provision/tls
    read_only: true
  register: zookeeper_read
  changed_when: zookeeper_read.rc != 0
  failed_when: false
  notify: restart zookeeper
  when: zookeeper_tls and not ansible_check_mode

# Read by the server, and by what asks it on this host: zkServer.sh status, zkCli.sh. The distribution's class path lacks what TLS needs.
- name: Configure TLS for ZooKeeper's tools
  blockinfile:
    path: /etc/zookeeper/conf/environment
    # A plan for a new host looks before the package is there.
    create: "{{ ansible_check_mode }}"
    marker: "# {mark} of what the role zookeeper wrote"
    block: |
      CLASSPATH="$CLASSPATH:/usr/share/java/netty-codec.jar:/usr/share/java/netty-resolver.jar"
      CLIENT_JVMFLAGS="-Dzookeeper.client.secure=true -Dzookeeper.clientCnxnSocket=org.apache.zookeeper.ClientCnxnSocketNetty -Dzookeeper.ssl.keyStore.location={{ zookeeper_certificate }} -Dzookeeper.ssl.trustStore.location=/etc/provision/tls/ca.pem -Dzookeeper.ssl.hostnameVerification=false"
  notify: restart zookeeper
  when: zookeeper_tls

- name: Switch the ensemble to TLS
  include_tasks: change-over.yml
  when: zookeeper_tls and zookeeper_speaks_plain | bool and not ansible_check_mode

- name: Switch the ensemble to plaintext
  include_tasks: change-back.yml
  when: not zookeeper_tls and zookeeper_speaks_tls | bool and not ansible_check_mode

- import_tasks: configure.yml

- name: Write myid
  copy:
    content: "{{ zoo_id | int }}\n"
    dest: /etc/zookeeper/conf/myid
    mode: "0644"
  notify: restart zookeeper

- name: Link myid into the data directory
  file:
    src: /etc/zookeeper/conf/myid
    dest: "{{ zookeeper_data_dir }}/myid"
    state: link
  notify: restart zookeeper

- name: Write the JVM options
  template:
    src: environment.hbs
    dest: "{{ '/etc/default/zookeeper' if ansible_service_mgr != 'systemd' else '/etc/zookeeper/conf/java.env' }}"
    mode: "0644"
  notify: restart zookeeper

- name: Install the ZooKeeper unit
  template:
    src: zookeeper.service.hbs
    dest: /etc/systemd/system/zookeeper.service
    mode: "0644"
  notify: restart zookeeper
  when: ansible_service_mgr == "systemd"

- name: Enable ZooKeeper at boot
  systemd:
    name: zookeeper
    enabled: true
  when: ansible_service_mgr == "systemd"

- name: Start ZooKeeper
  systemd:
    name: zookeeper
    state: started
  register: zookeeper_service
  when: ansible_service_mgr == "systemd" and inventory_hostname not in zookeeper_late

- name: Start ZooKeeper (init script)
  service:
    name: zookeeper
    state: started
    enabled: true
  when: ansible_service_mgr != "systemd" and inventory_hostname not in zookeeper_late

# A new server may find its quorum only when the others have read that it belongs to them.
- name: Restart reconfigured servers
  meta: flush_handlers

# The role certificates waits for it: a certificate that another server does not trust yet would end the quorum.
- name: Record the loaded certificates
  command:
    argv: [sh, -c, sha256sum ca.pem masters.pem host.pem >read-by-zookeeper]
    chdir: /etc/provision/tls
  changed_when: false
  when: zookeeper_read is changed

- name: Restart existing servers before new ones join
  service:
    name: zookeeper
    state: restarted
  when: zookeeper_late and inventory_hostname not in zookeeper_late

- name: Add new servers one at a time
  rolling: 1
  when: inventory_hostname in zookeeper_late
  block:
    - name: Start the new server
      service:
        name: zookeeper
        state: started

    # Until there are enough of them, there is none.
    - name: Wait for the new server to synchronize
      command:
        argv: "{{ zookeeper_status_command }}"
      register: zookeeper_joined
      changed_when: false
      until: zookeeper_joined.rc == 0
      retries: "{{ zookeeper_quorum_retries }}"
      delay: "{{ zookeeper_quorum_delay_s }}"
      when: >-
        not ansible_check_mode and
        zookeeper_settled | length + zookeeper_late.index(inventory_hostname) + 1 > zookeeper_hosts | length // 2

- import_tasks: listens.yml
  when: zookeeper_service is changed or zookeeper_service.status.NRestarts | default(0) | int > 0

- name: Wait for a ZooKeeper quorum
  command:
    argv: "{{ zookeeper_status_command }}"
  register: zookeeper_status
  changed_when: false
  until: zookeeper_status.rc == 0
  retries: "{{ zookeeper_quorum_retries }}"
  delay: "{{ zookeeper_quorum_delay_s }}"
  # One that ends and is started again and again must not count as running.
  when:
    - not ansible_check_mode
    - zookeeper_service is changed or zookeeper_service.status.NRestarts | default(0) | int > 0
