- hosts: here
  gather_facts: false
  vars: {file: "{{ playbook_dir }}/never-made"}
  tasks:
    - {name: asks, command: echo 1, register: r, changed_when: false}
    - {name: hidden question, command: echo 1, changed_when: false, no_log: true}
    - {name: drift, copy: {dest: "{{ file }}", content: x}, when: r.stdout != "1"}
    - {name: hidden drift, copy: {dest: "{{ file }}", content: x}, when: r.stdout != "1", no_log: true}
    - {name: items, copy: {dest: "{{ file }}", content: x}, when: r.rc == item, loop: [0, 1]}
    - {name: hidden skip, debug: {}, when: r.rc == 1, no_log: true}
    - {include_tasks: roles/r/tasks/more.yml, when: r.rc == 1}
    - {include_tasks: roles/r/tasks/more.yml, when: r.rc == 1 or inventory_hostname == "b"}
    - {name: no word, debug: {msg: "{{ r.stdout.split()[1] }}"}, ignore_errors: true}
    - {name: no words, fail: {msg: "no{{ r.stdout }}"}, loop: [1], ignore_errors: true}
    - {name: reads, slurp: {src: "{{ file }}"}, register: s, ignore_errors: true}
    - {name: has failed, debug: {msg: "{{ s is failed }}"}}
    - {name: so it is made, copy: {dest: "{{ file }}", content: x}, when: s is failed}
    - {name: no failure, slurp: {src: "{{ file }}"}, failed_when: false}
