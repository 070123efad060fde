- name: Create /etc/provision
  file:
    path: /etc/provision
    state: directory
    mode: "0755"

# For runs that exclude this role or some hosts.
- name: Store the cluster addresses
  copy:
    content: "{{ {'format': 1, 'nodes': cluster_nodes} | to_nice_json }}\n"
    dest: /etc/provision/nodes.json
    mode: "0644"

- name: Check for earlier /etc/hosts entries
  stat:
    path: /etc/provision/hosts
  register: base_hosts_entries

- when: base_missing_names.stdout | default("") != "" or base_hosts_entries.stat.exists
  block:
    - name: List the entries for /etc/hosts
      copy:
        content: |
          # Written by provision (role base), format 1; changes here are overwritten.
          {{ base_missing_names.stdout | default("") }}
        dest: /etc/provision/hosts
        mode: "0644"

    - name: Install the /etc/hosts update script
      copy:
        src: update-hosts.sh
        dest: /usr/local/sbin/provision-update-hosts
        mode: "0755"

    - name: Compare /etc/hosts with the entries
      command:
        argv: [sh, -c, "{{ lookup('file', 'update-hosts.sh') }}", sh, /etc/provision/hosts, /etc/hosts, --dry-run]
        read_only: true
      register: base_hosts_compared
      when: not ansible_check_mode

    - name: Update /etc/hosts
      command: /usr/local/sbin/provision-update-hosts /etc/provision/hosts /etc/hosts
      register: base_hosts_updated
      changed_when: base_hosts_updated.stdout != ""
      when: not ansible_check_mode and base_hosts_compared.stdout != ""

    - name: Install the unit that updates /etc/hosts
      template:
        src: provision-hosts.service.hbs
        dest: /etc/systemd/system/provision-hosts.service
        mode: "0644"
      when: ansible_service_mgr == "systemd"

    - name: Update /etc/hosts at boot
      systemd:
        name: provision-hosts
        enabled: true
      when: ansible_service_mgr == "systemd"
