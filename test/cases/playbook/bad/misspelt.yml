- hosts: a
  gather_fact: false
  vars_prompt:
    - {name: secret, promt: Which?, encrypt: des_crypt}
  module_defaults: {fille: {mode: "0644"}, copy: {mod: "0644"}, group/cloud.all: {}, cloud.things.vm: {size: 1}}
  roles: [specified]
  tasks:
    - {debug: {msg: x}, loop: [1], loop_control: {lable: x}}
    - {debug: {msg: x}, loop: [1], loop_control: {loop_var: "{{ which }}", extended: perhaps}}
    - {debug: {msg: x}, with_itmes: [1]}
    - {debug: {msg: x}, whn: true}
    - block: [{debug: {msg: x}}]
      resque: []
    - include_role: {name: specified, taks_from: other}
    - include_role: {name: specified, allow_duplicates: maybe}
  handlers:
    - include_role: {name: specified}
    - {name: deaf, debug: {msg: x}, listn: topic}
