- name: Create the DNS directories
  file:
    path: "{{ item }}"
    state: directory
    mode: "0755"
  loop:
    - "{{ dns_directory }}"
    - "{{ dns_records_directory }}"
    - "{{ dns_records_directory }}/groups"
    - "{{ dns_bridge_file | dirname }}"
    - /etc/dhcp/dhclient-enter-hooks.d

- name: Install the DNS scripts
  copy:
    src: "{{ item.key }}"
    dest: "{{ item.value }}"
    mode: "0644"
  loop: "{{ dns_scripts | dict2items }}"
  loop_control:
    label: "{{ item.key }}"
  notify: restart dns

- name: Write the DNS configuration
  template:
    src: "{{ item }}.hbs"
    dest: "{{ dns_directory }}/{{ item }}"
    mode: "0644"
  loop: [forwarder.conf, a.conf, srv.conf, rules.nft]
  notify: restart dns

- name: Install the DNS units
  template:
    src: "{{ item }}.hbs"
    dest: /etc/systemd/system/{{ item }}
    mode: "0644"
  loop: "{{ dns_units }}"
  notify: restart dns

# These do not restart provision-dns, which would fail the lookups and VIP connections of that moment.
- name: Install the script of the groups' DNS servers
  copy:
    src: group.sh
    dest: "{{ dns_directory }}/group.sh"
    mode: "0644"
  notify: restart group dns

- name: Install the unit of the groups' DNS servers
  template:
    src: provision-dns-group@.service.hbs
    dest: /etc/systemd/system/provision-dns-group@.service
    mode: "0644"
  notify: restart group dns

- name: Enable service names in haproxy-bridge
  copy:
    content: "{{ dns_bridge_settings | to_nice_json }}\n"
    dest: "{{ dns_bridge_file }}"
    mode: "0644"

# Also while ufw is inactive: enabling it later would break every lookup in containers. rules.nft keeps other hosts out.
- name: Allow containers to reach the DNS server through ufw
  command:
    argv: [ufw, allow, to, "{{ dns_address }}", comment, provision-dns]
  when: '"ufw-lacks-rule" in dns_findings'

- block:
    - name: Start the DNS server
      systemd:
        name: provision-dns
        state: started
        enabled: true
      register: dns_service
  rescue:
    - import_tasks: ../../base/tasks/why-not.yml
      vars: {daemon_unit: "provision-dns*"}

- name: Point the host and new containers at the DNS server
  command:
    argv:
      [bash, -c, "{{ lookup('file', 'connect.sh') }}", bash, "{{ dns_address }}", "{{ dns_forwarders | join(' ') }}"]
  register: dns_connected
  changed_when: '"changed" in dns_connected.stdout_lines'
  when: not ansible_check_mode

- name: Warn that some tasks cannot resolve service names
  debug:
    msg: "{{ dns_warnings | join(' ') }}"
  when: dns_warnings | length > 0

- name: Check that containers of the routed network can resolve service names
  assert:
    that: dns_warnings | select("match", "Bridged") | list | length == 0
    fail_msg: "The routed network needs service names. {{ dns_warnings | join(' ') }}"
    quiet: true
  when: provision_mesh_obstacle | default(none) == ""
