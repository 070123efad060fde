- hosts: a
  gather_facts: false
  tasks:
    - set_fact: {x: [1, {b: 2, a: 1}]}
    - {ping: {}, when: false}
    - {ping: {}, loop: [1, 2], when: item == 1}
    - debug: {msg: [a, b]}
    - {assert: {that: true}}
