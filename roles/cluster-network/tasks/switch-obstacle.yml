# Projects that run on a cluster which cannot be routed could not restart after the upgrade. Changes nothing.
- name: List the projects' networks
  command:
    argv: [sh, -c, "timeout 20 docker network ls --format '{{ '{{.Name}}' }}' | sed -n 's/^provision-[0-9a-f]*_/_/p' | tr _ / | sort -u"]
    read_only: true
  register: provision_switch_networks
  check_mode: false

- name: Check that no project needs the routed network
  assert:
    that: provision_switch_networks.stdout == ""
    fail_msg: |-
      {{ provision_switch_networks.stdout_lines | join(", ") }} on {{ inventory_hostname }} cannot run without the routed network: {{ provision_mesh_obstacle }}
      fix: remove that obstacle, or destroy these projects. Then run again
    quiet: true
  any_errors_fatal: true
