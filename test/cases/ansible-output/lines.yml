- name: gathers
  hosts: a
  roles: [r]
- hosts: nobody
- hosts: here
  gather_facts: false
  vars: {thing: {z: [1, 2.0, ü, null], a: {}, t: "two\nlines"}}
  tasks:
    - {name: a variable, debug: {var: thing}, run_once: true}
    - {name: one host, set_fact: {x: 1}, when: inventory_hostname == "a"}
    - {name: items, set_fact: {x: 1}, loop: [one, 2, true, {name: n, k: [v]}], when: item != 2, run_once: true}
    - {name: labels, debug: {msg: "{{ item }}"}, loop: [1], loop_control: {label: "no {{ item }}"}}
    - {name: no item is left, debug: {msg: x}, loop: [1], when: false}
    - {name: no items, debug: {msg: x}, loop: []}
    - {name: delegated, set_fact: {x: 1}, delegate_to: b}
    - {name: delegated items, set_fact: {x: 1}, delegate_to: "{{ item }}", loop: [a, b], run_once: true}
    - {name: holds, assert: {that: true}, run_once: true}
    - {name: does not hold, assert: {that: 1 == 2}, ignore_errors: true, run_once: true}
    - {name: ignored, fail: {msg: "no"}, ignore_errors: true}
    - {name: an item fails, fail: {msg: "no"}, loop: [1, 2], when: item == 1, ignore_errors: true}
    - {name: hidden, debug: {msg: secret}, no_log: true}
    - {name: again, set_fact: {x: 1}, register: r, until: r.attempts == 3, retries: 4, delay: 0, run_once: true}
    - {name: in vain, fail: {msg: "no"}, register: r, until: false, retries: 2, delay: 0, ignore_errors: true, run_once: true}
    - {name: files, include_tasks: roles/r/tasks/more.yml, loop: [p, q], when: item == "p"}
    - {name: no file, include_tasks: roles/r/tasks/more.yml, when: inventory_hostname == "b"}
    - {name: no role, include_role: {name: r}, when: false}
    - block: [{fail: {msg: caught}}]
      rescue: [{name: a name that is so long that no room is left for the stars behind it on a line, set_fact: {x: 1}}]
    - {name: ends b, fail: {msg: the end}, when: inventory_hostname == "b"}
- hosts: gone
  gather_facts: false
  tasks:
    - {ping: {}, ignore_unreachable: true}
- hosts: gone
