# `provision stop SERVICE`
- name: stop a service
  hosts: "{{ service_hosts }}"
  become: true
  gather_facts: false
  tasks:
    # Whoever asks at the socket starts the service again, and a slave asks Docker all the time.
    - name: "nothing starts {{ service_name }} again"
      service:
        name: "{{ service_unit }}.socket"
        state: stopped
      when: service_socket != ""

    - name: "{{ service_name }} is stopped"
      service:
        name: "{{ service_unit }}"
        state: stopped
