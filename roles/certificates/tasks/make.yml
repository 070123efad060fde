- name: whether this slave was a master
  stat:
    path: /etc/default/mesos-master
    get_checksum: false
  register: certificates_former_master
  when: certificates_role == "slave"

# It would go on leading with a slave's certificate, and nobody would listen to it.
- when: certificates_former_master.stat.exists | default(false) and not ansible_check_mode
  any_errors_fatal: true
  block:
    - name: whether it still is one
      command: systemctl is-active --quiet mesos-master marathon
      register: certificates_still_master
      changed_when: false
      failed_when: false

    - name: no master gets a slave's certificate
      assert:
        that: certificates_still_master.rc != 0
        fail_msg: >-
          {{ inventory_hostname }} is no master of this inventory any more, but its daemons run, and may lead. Type there:
          systemctl disable --now zookeeper mesos-master marathon, then run this again
        quiet: true

- name: openssl is installed
  apt:
    name: openssl
    install_recommends: false
    cache_valid_time: "{{ base_package_lists_max_age_s | default(604800) }}"

- name: a place for certificates
  file:
    path: "{{ certificates_dir }}"
    state: directory
    mode: "0755"

# After a way back to plain text that ended halfway.
- name: this host speaks TLS
  file:
    path: "{{ certificates_dir }}/{{ item }}"
    state: absent
  loop: "{{ ['plain-text-spoken'] + ([] if inventory_hostname in certificates_masters else ['plain-text']) }}"

- name: which masters have the cluster's authority
  command:
    argv: [sh, -c, "{{ lookup('file', 'look.sh') }}", sh, "{{ certificates_authority }}"]
  register: certificates_found
  changed_when: false
  check_mode: false
  when: inventory_hostname in certificates_masters

# The first master may be the one that is down.
- name: which masters sign for a run of slaves alone
  command:
    argv: [sh, -c, "{{ lookup('file', 'look.sh') }}", sh, "{{ certificates_authority }}"]
  delegate_to: "{{ item }}"
  loop: "{{ certificates_left_out }}"
  run_once: true
  register: certificates_found_elsewhere
  changed_when: false
  ignore_unreachable: true
  when: ansible_play_hosts | intersect(certificates_masters) | length == 0

- name: a master can sign
  assert:
    that: certificates_said | select | list | length > 0
    fail_msg: >-
      no master that can be reached has the cluster's authority, which signs the certificate of {{ inventory_hostname }}: run this
      for all hosts, with the masters up
    quiet: true
  when: ansible_play_hosts | intersect(certificates_masters) | length == 0 and not ansible_check_mode

- name: an authority is made once
  assert:
    that: certificates_found.stdout != "" or certificates_masters | difference(ansible_play_hosts) | length == 0
    fail_msg: >-
      no master here has the cluster's authority, and {{ certificates_masters | difference(ansible_play_hosts) | join(", ") }}
      may have it: run this for all masters
    quiet: true
  when: inventory_hostname == certificates_signer

- name: whether ZooKeeper runs with a certificate of an authority that is lost
  command: systemctl is-active --quiet zookeeper
  register: certificates_orphaned
  changed_when: false
  failed_when: false
  check_mode: false
  when: >-
    inventory_hostname in certificates_masters and certificates_host.stat.exists and certificates_said | select | list | length == 0

# Servers of two authorities refuse each other: they cannot take a new one host by host.
- name: no authority is made beside one that is in use
  assert:
    that: certificates_stranded | length == 0
    fail_msg: >-
      no master has {{ certificates_authority }} any more, and ZooKeeper on {{ certificates_stranded | join(", ") }} runs with a
      certificate of it: bring a copy of the file back to one master, or `provision stop zookeeper` and run this again, which
      makes another authority. Apps run on meanwhile
    quiet: true

- name: the cluster's own authority
  command:
    argv: [sh, -c, "{{ lookup('file', 'authority.sh') }}", sh, "{{ certificates_authority }}"]
    creates: "{{ certificates_authority }}"
  when: inventory_hostname == certificates_signer

- name: whether this host has followed the last step towards another authority
  command:
    argv:
      - sh
      - -c
      - "{{ lookup('file', 'followed.sh') }}"
      - sh
      - "{{ certificates_dir }}"
      - "{{ certificates_role }}"
      - "{{ certificates_signs[2] }}"
  register: certificates_followed
  changed_when: false
  failed_when: false
  when: certificates_signs[1] | default("3") != "3"

- name: the next step towards another authority
  command:
    argv: [sh, -c, "{{ lookup('file', 'authority.sh') }}", sh, "{{ certificates_authority }}"]
  register: certificates_turned
  when: >-
    inventory_hostname == certificates_signer and certificates_signs | length > 0 and (
      certificates_renew_authority | bool or certificates_signs[3] is defined if certificates_signs[1] == "3"
      else certificates_behind | length == 0)

# Its key is on masters alone, and on the way between them in the memory of this run.
- name: the authority, for masters that lack it
  slurp:
    src: "{{ certificates_authority }}"
  delegate_to: "{{ certificates_signer }}"
  register: certificates_copied
  no_log: true
  when: >-
    inventory_hostname in certificates_masters and inventory_hostname != certificates_signer
    and (certificates_found.stdout == "" or certificates_differs or hostvars[certificates_signer].certificates_turned is changed)
    and not ansible_check_mode

- name: every master can sign
  copy:
    content: "{{ certificates_copied.content | b64decode }}"
    dest: "{{ certificates_authority }}"
    mode: "0600"
  no_log: true
  when: certificates_copied.content is defined

# `provision doctor` reads this: of a task with no_log it sees nothing.
- name: this master had another authority
  set_fact:
    hidden_file_changed: "{{ certificates_authority }}"
  when: certificates_found.stdout | default("") != "" and certificates_differs

- name: root alone reads the authority
  file:
    path: "{{ certificates_authority }}"
    owner: root
    mode: "0600"
  when: certificates_found.stdout | default("") != ""

# `provision user` writes it to all masters that it reaches. What was written last counts: somebody may have been taken out.
- name: since when this master knows who comes by password
  stat:
    path: "{{ certificates_dir }}/users"
  register: certificates_users
  when: inventory_hostname in certificates_masters

# A run for one master tells it what it missed. Each prints that time, and then of which cluster it is.
- name: since when the masters know it that this run leaves out
  command:
    argv:
      - sh
      - -c
      - |
        stat -c %.6Y "$2" || exit 0
        {{ lookup('file', 'look.sh') }}
      - sh
      - "{{ certificates_authority }}"
      - "{{ certificates_dir }}/users"
  delegate_to: "{{ item }}"
  loop: "{{ certificates_left_out }}"
  run_once: true
  register: certificates_users_elsewhere
  changed_when: false
  check_mode: false
  ignore_unreachable: true
  when: certificates_signs | length > 0

- name: who comes by password
  slurp:
    src: "{{ certificates_dir }}/users"
  delegate_to: "{{ certificates_informed }}"
  run_once: true
  register: certificates_people
  no_log: true
  when: certificates_informed != ""

- name: every master knows them
  copy:
    content: "{{ certificates_people.content | b64decode }}"
    dest: "{{ certificates_dir }}/users"
    mode: "0640"
  register: certificates_told
  no_log: true
  when: inventory_hostname in certificates_masters and certificates_people.content is defined

# `provision doctor` reads this: of the task above it sees nothing.
- name: this master had other users
  set_fact:
    certificates_users_stale: true
  when: certificates_told is changed

- name: whom the hosts trust
  command:
    argv: [sed, -n, "/BEGIN CERT/,/END CERT/p", "{{ certificates_authority }}"]
  delegate_to: "{{ certificates_signer }}"
  run_once: true
  register: certificates_trusted
  changed_when: false
  # A plan looks, too, where there is an authority: of all that follows a command which it left out, it is unsure.
  check_mode: false
  when: not ansible_check_mode or certificates_signs | length > 0

- name: the authority's certificates
  copy:
    content: "{{ certificates_trusted.stdout }}\n"
    dest: "{{ certificates_dir }}/ca.pem"
    mode: "0644"
  when: certificates_trusted.stdout is defined

- name: those of masters, for ZooKeeper's servers among themselves
  copy:
    content: "{{ certificates_trusted.stdout.split('-----BEGIN')[1::2] | map('regex_replace', '^', '-----BEGIN') | join('') }}"
    dest: "{{ certificates_dir }}/masters.pem"
    mode: "0644"
  when: certificates_trusted.stdout is defined and certificates_role == "master"

- name: a key of the host's own, where it needs a certificate
  command:
    argv:
      - sh
      - -c
      - "{{ lookup('file', 'request.sh') }}"
      - sh
      - "{{ certificates_dir }}"
      - "{{ certificates_role }}"
      - "{{ certificates_own_names }}"
      - "{{ certificates_days }}"
      - "{{ 'plan' if ansible_check_mode else 'make' }}"
  register: certificates_request
  changed_when: false
  check_mode: false

# Of hosts that are down or left out there are no facts: the firewall has the addresses that they had last.
- name: whom the signing master lets in
  slurp:
    src: "{{ firewall_file | default('/etc/provision/firewall.nft') }}"
  delegate_to: "{{ certificates_signer }}"
  run_once: true
  register: certificates_fence
  failed_when: false
  ignore_unreachable: true
  when: certificates_absent | length > 0

- name: by which names the hosts go
  set_fact:
    certificates_all_names: "{{ certificates_names_of_all }}"
  run_once: true

# With the name of another it could be that slave, or be told the passwords of those who look for a master.
- name: a slave is given no name but its own
  assert:
    that: certificates_false_names | length == 0
    fail_msg: >-
      {{ inventory_hostname }} gets no certificate for {{ certificates_false_names | to_json }}: that is another host's, too, or
      no name or address at all. Unless mesos_ip or mesos_hostname say so, the host does: somebody may have taken it over. If
      it is right, put it into certificates_names of this host
    quiet: true
  when: certificates_request.stdout != "" and certificates_role == "slave"

- name: a certificate for it
  command:
    argv:
      - sh
      - -c
      - "{{ lookup('file', 'sign.sh') }}"
      - sh
      - "{{ certificates_authority }}"
      - "{{ certificates_role }}"
      - "{{ certificates_own_names }}"
      - "{{ certificates_days }}"
    stdin: "{{ certificates_request.stdout }}"
  delegate_to: "{{ certificates_signer }}"
  register: certificates_signed
  changed_when: false
  when: certificates_request.stdout != "" and not ansible_check_mode

- name: the host's certificate
  command:
    argv:
      - sh
      - -c
      - "{{ lookup('file', 'keep.sh') }}"
      - sh
      - "{{ certificates_dir }}"
      - "{{ certificates_role }}"
      - "{{ certificates_own_names }}"
    stdin: "{{ certificates_signed.stdout | default('') }}"
  when: certificates_request.stdout != ""

# Tasks run there as root. Last: a host that was a master has a slave's certificate by now.
- name: a slave holds nothing that makes a master
  file:
    path: "{{ item }}"
    state: absent
  loop: "{{ certificates_of_masters }}"
  diff: false
  when: certificates_role == "slave"
