- hosts: here
  gather_facts: false
  tasks:
    - meta: noop
    - {name: named, meta: clear_facts}
    - {meta: end_play, when: false}
    - ansible.builtin.include_role: {name: r, tasks_from: nested}
    - {include_role: {name: r}, when: false}
    - {name: hidden, debug: {}, loop: [1, 2], when: item == 1, changed_when: true, no_log: true}
    - {name: hidden failure, fail: {}, loop: [1], no_log: true, ignore_errors: true}
    - {name: an error, debug: {msg: "{{ nothing }}"}, ignore_errors: true}
    - {name: judged, debug: {msg: x}, failed_when: true, ignore_errors: true}
    - {name: quiet, assert: {that: item == 1, quiet: true}, loop: [1, 2], ignore_errors: true}
    - {meta: end_host, when: inventory_hostname == "a"}
- hosts: here
  gather_facts: false
  tasks:
    - {fail: {}, run_once: true}
