# `provision start SERVICE`
- name: start a service
  hosts: "{{ service_hosts }}"
  become: true
  gather_facts: false
  tasks:
    # After a crash loop systemd refuses every start for a while: Docker's for a minute.
    - name: "systemd forgets that {{ service_name }} failed"
      shell: "! systemctl --quiet is-failed {{ service_unit }} || systemctl reset-failed {{ service_unit }}"
      changed_when: false

    - name: "{{ service_name }} runs"
      service:
        name: "{{ service_unit }}"
        state: started
