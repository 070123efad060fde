- hosts: a
  gather_facts: false
  tasks:
    - {name: a line, lineinfile: {path: "{{ playbook_dir }}/hosts.ini", line: "[more]"}, notify: h}
    - {name: a command, command: "true"}
    - {name: commands, command: "true", loop: [1, 2]}
    - {name: guarded, command: {cmd: "true", creates: /nowhere}}
    - {name: right, file: {path: /, state: directory}}
  handlers:
    - {name: h, debug: {msg: h}}
