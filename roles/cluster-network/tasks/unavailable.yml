- name: Warn that the cluster has no routed network
  debug:
    msg: >-
      Warning: this cluster cannot run Compose projects, and app traffic between its hosts is not encrypted: {{ provision_mesh_obstacle }}
  run_once: true

- name: Create the routed network's directory
  file:
    path: "{{ provision_mesh_directory }}"
    state: directory
    mode: "0755"

# For runs that exclude this role, or the host that has the obstacle.
- name: Store why the cluster has no routed network
  copy:
    content: "{{ provision_mesh_obstacle }}\n"
    dest: "{{ provision_mesh_directory }}/obstacle"
    mode: "0644"
