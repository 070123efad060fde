# Host by host, twice: the quorum stands throughout, and clients find it as before.
- name: all servers change over together
  assert:
    that: zookeeper_hosts | difference(ansible_play_hosts) | length == 0
    fail_msg: >-
      the ensemble speaks plain text, and changes to TLS as a whole: {{ zookeeper_hosts | difference(ansible_play_hosts) | join(", ") }}
      would not find {{ inventory_hostname }} any more. Run it for all masters
    quiet: true

- name: masters and Marathon take plain text as well
  copy:
    content: "Until all hosts speak TLS. The run that sees to it removes this file.\n"
    dest: "{{ zookeeper_plain_text }}"
    mode: "0644"

- name: servers take TLS from each other
  import_tasks: configure.yml
  vars:
    zookeeper_link: listening

- name: all of them do
  meta: flush_handlers

- name: servers speak TLS to each other
  import_tasks: configure.yml
  vars:
    zookeeper_link: both

- name: every link between them is locked
  meta: flush_handlers
