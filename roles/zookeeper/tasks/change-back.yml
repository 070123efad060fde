# The way of change-over.yml, back: host by host, twice. A third restart (lock.yml) ends it once nobody speaks TLS any more.
- name: all servers change back together
  assert:
    that: zookeeper_absent | length == 0
    fail_msg: >-
      the ensemble speaks TLS, and goes back to plain text as a whole: {{ zookeeper_absent | join(", ") }} would not find
      {{ inventory_hostname }} any more. Run it for all masters
    quiet: true

- name: servers take plain text as well
  import_tasks: configure.yml
  vars:
    zookeeper_link: both

- name: all of them take it
  meta: flush_handlers

- name: servers speak plain text to each other
  import_tasks: configure.yml
  vars:
    zookeeper_link: listening

- name: no link between them is locked
  meta: flush_handlers
