# Sets cluster_tls where the inventory does not: links that are locked stay so, and others are locked as soon as they can be.
- include_tasks: {file: check.yml, apply: {tags: always}}
  when: certificates_host is not defined

- name: Report that TLS stays disabled
  debug:
    msg: >-
      Traffic between the hosts is firewalled but not encrypted: {{ certificates_hindered_by }}
  run_once: true
  when: cluster_tls is not defined and certificates_wanted | bool and certificates_hindered_by != ""

- name: Decide whether to use TLS
  set_fact:
    cluster_tls: "{{ certificates_wanted | bool and certificates_hindered_by == '' }}"
    # `provision doctor` reads this: a whole run would lock them.
    certificates_overdue: "{{ certificates_wanted | bool and not certificates_are_there | bool }}"
  when: cluster_tls is not defined
