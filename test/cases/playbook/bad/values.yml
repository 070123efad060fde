- hosts: all
  tasks:
    - debug: msg={{ x }}
      register: not a name
    - debug:
        - list
    - copy: "src=a b c"
    - debug: msg="open
    - debug: msg=x
      listen: topic
    - debug: msg=x
      when: a
    - debug: msg=x
      loop: [1]
      with_items: [2]
    - debug: msg=x
      loop: [1]
      loop_control: {loop_vra: x}
