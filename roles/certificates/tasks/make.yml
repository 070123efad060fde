- name: Check whether the agent was a master
  stat:
    path: /etc/default/mesos-master
    get_checksum: false
  register: certificates_former_master
  when: certificates_role == "slave"

# It would go on leading with a slave's certificate, and nobody would listen to it.
- when: certificates_former_master.stat.exists | default(false) and not ansible_check_mode
  any_errors_fatal: true
  block:
    - name: Check for running master daemons
      command: systemctl is-active --quiet mesos-master marathon
      register: certificates_still_master
      changed_when: false
      failed_when: false

    - name: Check that a former master has stopped
      assert:
        that: certificates_still_master.rc != 0
        fail_msg: >-
          {{ inventory_hostname }} is no longer a master in the inventory, but its master daemons are running and may be
          the leaders. On that host, run: systemctl disable --now zookeeper mesos-master marathon, then run this again
        quiet: true

- name: Install OpenSSL
  apt:
    name: openssl
    install_recommends: false
    cache_valid_time: "{{ base_package_lists_max_age_s | default(604800) }}"

- name: Create the certificate directory
  file:
    path: "{{ certificates_dir }}"
    state: directory
    mode: "0755"

# After a way back to plain text that ended halfway.
- name: Remove the plaintext markers
  file:
    path: "{{ certificates_dir }}/{{ item }}"
    state: absent
  loop: "{{ ['plain-text-spoken'] + ([] if inventory_hostname in certificates_masters else ['plain-text']) }}"

- name: Find the cluster CA
  command:
    argv: [sh, -c, "{{ lookup('file', 'look.sh') }}", sh, "{{ certificates_authority }}"]
    read_only: true
  register: certificates_found
  check_mode: false
  when: inventory_hostname in certificates_masters

# The first master may be the one that is down.
- name: Find the cluster CA on masters outside this run
  command:
    argv: [sh, -c, "{{ lookup('file', 'look.sh') }}", sh, "{{ certificates_authority }}"]
  delegate_to: "{{ item }}"
  loop: "{{ certificates_left_out }}"
  run_once: true
  register: certificates_found_elsewhere
  changed_when: false
  ignore_unreachable: true
  when: ansible_play_hosts | intersect(certificates_masters) | length == 0

- name: Check that a master can sign certificates
  assert:
    that: certificates_said | select | list | length > 0
    fail_msg: >-
      Cannot sign the certificate of {{ inventory_hostname }}: no reachable master has the cluster CA. Start the masters
      and run this for all hosts
    quiet: true
  when: ansible_play_hosts | intersect(certificates_masters) | length == 0 and not ansible_check_mode

- name: Require all masters in the run before creating a CA
  assert:
    that: certificates_found.stdout != "" or certificates_masters | difference(ansible_play_hosts) | length == 0
    fail_msg: >-
      No master in this run has the cluster CA, but
      {{ certificates_masters | difference(ansible_play_hosts) | join(", ") }} may have it: run this for all masters
    quiet: true
  when: inventory_hostname == certificates_signer

- name: Check whether ZooKeeper uses a lost CA
  command: systemctl is-active --quiet zookeeper
  register: certificates_orphaned
  changed_when: false
  failed_when: false
  check_mode: false
  when: >-
    inventory_hostname in certificates_masters and certificates_host.stat.exists and certificates_said | select | list | length == 0

# Servers of two authorities refuse each other: they cannot take a new one host by host.
- name: Check that creating a CA is safe
  assert:
    that: certificates_stranded | length == 0
    fail_msg: >-
      The cluster CA ({{ certificates_authority }}) is missing on all masters, and ZooKeeper on
      {{ certificates_stranded | join(", ") }} still uses a certificate that it signed. Restore the file on one master, or
      run `provision stop zookeeper` and run this again to create a new CA. Apps keep running
    quiet: true

- name: Create the cluster CA
  command:
    argv: [sh, -c, "{{ lookup('file', 'authority.sh') }}", sh, "{{ certificates_authority }}"]
    creates: "{{ certificates_authority }}"
  when: inventory_hostname == certificates_signer

- name: Check the progress of the CA rotation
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

- name: Advance the CA rotation
  command:
    argv: [sh, -c, "{{ lookup('file', 'authority.sh') }}", sh, "{{ certificates_authority }}"]
  register: certificates_turned
  when: >-
    inventory_hostname == certificates_signer and certificates_signs | length > 0 and (
      certificates_renew_authority | bool or certificates_signs[3] is defined if certificates_signs[1] == "3"
      else certificates_behind | length == 0)

# Its key is on masters alone, and on the way between them in the memory of this run.
- name: Read the CA
  slurp:
    src: "{{ certificates_authority }}"
  delegate_to: "{{ certificates_signer }}"
  register: certificates_copied
  no_log: true
  when: >-
    inventory_hostname in certificates_masters and inventory_hostname != certificates_signer
    and (certificates_found.stdout == "" or certificates_differs or hostvars[certificates_signer].certificates_turned is changed)
    and not ansible_check_mode

- name: Copy the CA to all masters
  copy:
    content: "{{ certificates_copied.content | b64decode }}"
    dest: "{{ certificates_authority }}"
    mode: "0600"
  no_log: true
  when: certificates_copied.content is defined

# `provision doctor` reads this: of a task with no_log it sees nothing.
- name: Record that the CA changed
  set_fact:
    hidden_file_changed: "{{ certificates_authority }}"
  when: certificates_found.stdout | default("") != "" and certificates_differs

- name: Restrict the CA file to root
  file:
    path: "{{ certificates_authority }}"
    owner: root
    mode: "0600"
  when: certificates_found.stdout | default("") != ""

# `provision user` writes it to all masters that it reaches. What was written last counts: somebody may have been taken out.
- name: Check the age of the users file
  stat:
    path: "{{ certificates_dir }}/users"
  register: certificates_users
  when: inventory_hostname in certificates_masters

# A run for one master tells it what it missed. Each prints that time, and then of which cluster it is.
- name: Check the age of the users file on masters outside this run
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

- name: Read the newest users file
  slurp:
    src: "{{ certificates_dir }}/users"
  delegate_to: "{{ certificates_informed }}"
  run_once: true
  register: certificates_people
  no_log: true
  when: certificates_informed != ""

- name: Copy the users file to all masters
  copy:
    content: "{{ certificates_people.content | b64decode }}"
    dest: "{{ certificates_dir }}/users"
    mode: "0640"
  register: certificates_told
  no_log: true
  when: inventory_hostname in certificates_masters and certificates_people.content is defined

# `provision doctor` reads this: of the task above it sees nothing.
- name: Record that the users file changed
  set_fact:
    certificates_users_stale: true
  when: certificates_told is changed

- name: Read the CA certificates
  command:
    argv: [sed, -n, "/BEGIN CERT/,/END CERT/p", "{{ certificates_authority }}"]
    read_only: true
  delegate_to: "{{ certificates_signer }}"
  run_once: true
  register: certificates_trusted
  # A plan looks, too, where there is an authority: of all that follows a command which it left out, it is unsure.
  check_mode: false
  when: not ansible_check_mode or certificates_signs | length > 0

- name: Install the CA certificates
  copy:
    content: "{{ certificates_trusted.stdout }}\n"
    dest: "{{ certificates_dir }}/ca.pem"
    mode: "0644"
  when: certificates_trusted.stdout is defined

# An ingress that serves Marathon's API needs it too.
- name: Install the trust store for ZooKeeper peers
  copy:
    content: "{{ certificates_trusted.stdout.split('-----BEGIN')[1::2] | map('regex_replace', '^', '-----BEGIN') | join('') }}"
    dest: "{{ certificates_dir }}/masters.pem"
    mode: "0644"
  when:
    - certificates_trusted.stdout is defined
    - certificates_role == "master" or haproxy_front | default(false) | bool and marathon_public_api_host | default("") != ""

- name: Check whether the host needs a certificate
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
      - plan
    read_only: true
  register: certificates_due
  check_mode: false

- name: Create a key and a certificate request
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
  register: certificates_request
  changed_when: false
  when: certificates_due.stdout != "" and not ansible_check_mode

# Of hosts that are down or left out there are no facts: the firewall has the addresses that they had last.
- name: Read the signing master's firewall rules
  slurp:
    src: "{{ firewall_file | default('/etc/provision/firewall.nft') }}"
  delegate_to: "{{ certificates_signer }}"
  run_once: true
  register: certificates_fence
  failed_when: false
  ignore_unreachable: true
  when: certificates_absent | length > 0

- name: Collect the names of all hosts
  set_fact:
    certificates_all_names: "{{ certificates_names_of_all }}"
  run_once: true

# With the name of another it could be that slave, or be told the passwords of those who look for a master.
- name: Check that an agent requests only its own names
  assert:
    that: certificates_false_names | length == 0
    fail_msg: >-
      Certificate denied: {{ inventory_hostname }} requested {{ certificates_false_names | to_json }}, which is invalid or
      also belongs to another host. If it does not come from mesos_ip or mesos_hostname, the host reported it and may be
      compromised. If it is correct, add it to this host's certificates_names
    quiet: true
  when: certificates_due.stdout != "" and certificates_role == "slave"

- name: Sign the host certificate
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
  when: certificates_due.stdout != "" and not ansible_check_mode

- name: Install the host certificate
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
  when: certificates_due.stdout != ""

# Tasks run there as root. Last: a host that was a master has a slave's certificate by now.
- name: Remove master credentials from agents
  file:
    path: "{{ item }}"
    state: absent
  loop: "{{ certificates_of_masters }}"
  diff: false
  when: certificates_role == "slave"
