- name: Disable service names
  file:
    path: "{{ item }}"
    state: absent
  loop:
    - "{{ dns_bridge_file }}"
    - "{{ dns_directory }}/docker-bridge"
    - "{{ dns_directory }}/warning"

- name: Restore the host's resolver and list containers that use the DNS server
  shell: |
    [ ! -e {{ dns_directory }}/resolver.sh ] || sh {{ dns_directory }}/resolver.sh sync || exit
    command -v docker >/dev/null || exit 0
    ids=$(timeout 20 docker ps --quiet) || exit
    for id in $ids; do
      ! docker inspect "$id" | grep -qE -e '"{{ dns_address }}"' -e '"provision-[0-9a-f]{12}_' || echo "$id"
    done
  register: dns_clients
  changed_when: false
  when: not ansible_check_mode

- name: Warn that running containers still need the DNS server
  debug:
    msg: >-
      The DNS server keeps running for the containers {{ dns_clients.stdout_lines | join(", ") }}.
      Restart their apps and run again to remove it
  when: dns_clients.stdout | default("") != ""

- when: dns_clients.stdout | default("") == ""
  block:
    - name: Stop the DNS server
      shell: |
        systemctl stop 'provision-dns*' || exit
        [ ! -e {{ dns_directory }}/link.sh ] || sh {{ dns_directory }}/link.sh down || exit
        ufw show added 2>/dev/null | sed -n "s/^ufw allow to \(.*\) comment 'provision-dns'$/\1/p" | while read -r target; do
          ufw delete allow to $target
        done

    - name: Remove the DNS files
      file:
        path: "{{ item }}"
        state: absent
      loop: >-
        {{ (["multi-user.target.wants/provision-dns.service", "provision-dns-group@.service"] + dns_units) | map("regex_replace", "^", "/etc/systemd/system/") | list
        + dns_scripts.values() | list + [dns_records_directory, "/run/provision-dns", dns_directory] }}

    - name: Unload the DNS units
      systemd:
        daemon_reload: true
