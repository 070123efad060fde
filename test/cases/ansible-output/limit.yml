- hosts: here
  gather_facts: false
  max_fail_percentage: 49
  tasks:
    - meta: clear_facts
    - {fail: {}, when: inventory_hostname == "b"}
