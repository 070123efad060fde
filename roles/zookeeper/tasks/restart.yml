# Used by the handler and by `provision restart zookeeper`: one host at a time, until it is back in the quorum.

# The others must carry the quorum meanwhile. Each is asked on its own host: one that cannot be reached does not count.
# One that this run has started, as in the place of a dead master, is given the time to join.
- name: which servers serve
  command:
    argv: "{{ zookeeper_status_command }}"
  delegate_to: "{{ item }}"
  loop: "{{ zookeeper_settled }}"
  register: zookeeper_asked
  until: >-
    zookeeper_asked.rc | default(0) == 0 or hostvars[item].zookeeper_service | default({}) is not changed
    or zookeeper_asked.attempts | default(0) >= zookeeper_quorum_retries | int
  retries: "{{ zookeeper_quorum_retries }}"
  delay: "{{ zookeeper_quorum_delay_s }}"
  changed_when: false
  failed_when: false
  ignore_unreachable: true
  check_mode: false
  when: zookeeper_settled | length > 2

- name: the others carry the quorum
  assert:
    that: >-
      inventory_hostname not in zookeeper_serving
      or zookeeper_serving | length > zookeeper_settled | length // 2 + 1
    fail_msg: >-
      {{ inventory_hostname }} goes on with its old configuration: of {{ zookeeper_settled | length }} ZooKeeper servers
      only {{ zookeeper_serving | join(", ") }} serve, and its restart would end the quorum. Bring back
      {{ zookeeper_settled | difference(zookeeper_serving) | join(", ") }} (provision restart zookeeper -l HOST), or take
      it out of the inventory, and run this again
    quiet: true
  vars:
    zookeeper_serving: >-
      {{ zookeeper_asked.results | selectattr("rc", "defined") | selectattr("rc", "equalto", 0) | map(attribute="item") | list }}
  when: zookeeper_settled | length > 2 and not ansible_check_mode

- import_tasks: restart-now.yml
