- name: the cluster is open
  debug:
    msg: >-
      cluster_access is open: whoever reaches port {{ firewall_ports | join(", ") }} of a host
      {{ "is kept out by certificates alone" if cluster_tls | default(false) | bool else "can run commands as root on all of them" }}
  run_once: true
  tags: always

- name: the firewall's unit, if there was one
  stat:
    path: "{{ firewall_unit }}"
  register: firewall_unit_found

- name: no firewall
  systemd:
    name: provision-firewall
    state: stopped
    enabled: false
  when: firewall_unit_found.stat.exists

- name: nothing is left of it
  file:
    path: "{{ item }}"
    state: absent
  loop:
    - "{{ firewall_unit }}"
    - "{{ firewall_file }}"
