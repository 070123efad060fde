# `provision decommission HOST`
- name: Stop monitoring the hosts
  hosts: "{{ leaving }}"
  become: true
  gather_facts: false
  tasks:
    - name: Remove the hosts from the masters' scrape targets
      lineinfile:
        path: /etc/provision/monitoring/hosts.yml
        regexp: '"host": "({{ leaving.split(",") | map("regex_escape") | join("|") }})",'
        state: absent
      delegate_to: "{{ item }}"
      loop: "{{ groups['mesos_masters'] | default([]) | difference(leaving.split(',')) }}"
      run_once: true
      ignore_unreachable: true
      when: monitoring_enabled | default(false) | bool

- name: Decommission hosts
  hosts: "{{ leaving }}"
  become: true
  gather_facts: false
  serial: 1
  any_errors_fatal: true
  tasks:
    - name: Stop and disable the services
      systemd:
        name: "{{ unit }}"
        state: stopped
        enabled: false
      loop: "{{ leaving_units[inventory_hostname] }}"
      loop_control:
        loop_var: unit

    # Those of an agent that was down, and of other frameworks. Nobody would ever end them, and they would run beside their
    # replacements. Each has ten seconds.
    - name: Kill the remaining tasks
      shell: |
        processes() {
          for file in $(grep -lE '/(mesos/[^/]+|mesos-(slave|agent)[.]service)(/|$)' /proc/[0-9]*/cgroup 2>/dev/null); do
            folder=${file%/cgroup}
            [ ! "$folder/ns/pid" -ef /proc/1/ns/pid ] || echo "${folder#/proc/}"
          done
        }
        if systemctl --quiet is-active docker; then
          containers=$(timeout 60 docker ps --quiet --filter 'name=^mesos-[0-9a-f-]{36}$') || exit
          [ -z "$containers" ] || timeout 120 docker stop --time 10 $containers || exit
        fi
        for signal in TERM 0 0 0 0 0 0 0 0 0 KILL KILL; do
          left=$(processes)
          [ -n "$left" ] || exit 0
          echo $left
          kill -s $signal $left 2>/dev/null
          sleep 1
        done
        [ -z "$(processes)" ]
      register: ended_tasks
      changed_when: ended_tasks.stdout != ""
      when:
        - leaving_units[inventory_hostname] | intersect(["mesos-slave", "mesos-agent"]) | length > 0
        - groups["mesos_slaves"] | default([]) | difference(leaving.split(",")) | length > 0

    - name: Check for the routed network
      stat:
        path: /etc/provision/network/mesh.json
      register: routed_network

    # The tasks of the last agents keep running, and need it.
    - name: Leave the routed network
      include_role: {name: cluster-network, tasks_from: decommission}
      when:
        - routed_network.stat.exists
        - inventory_hostname not in groups["mesos_slaves"] | default([]) or groups["mesos_slaves"] | difference(leaving.split(",")) | length > 0

    - name: Check for a backup timer
      stat:
        path: /etc/systemd/system/provision-backup.timer
      register: backup_timer

    - name: Disable the backup timer
      systemd:
        name: provision-backup.timer
        state: stopped
        enabled: false
      when: backup_timer.stat.exists

    - name: Find the upload timer and the units of monitoring and the image registry
      find:
        paths: /etc/systemd/system
        patterns: [provision-backup-upload.timer, provision-backup-store.socket, provision-registry.service, provision-registry-proxy.service, provision-registry-*.timer, provision-registry-*.path, provision-registry-*.socket, provision-prometheus.service, provision-alertmanager.service, provision-node-exporter.service]
      register: optional_units

    - name: Disable those units
      systemd:
        name: "{{ item }}"
        state: stopped
        enabled: false
      loop: "{{ optional_units.files | map(attribute='path') | map('basename') | list }}"

    - name: Remove the Marathon credentials
      file:
        path: "{{ item }}"
        state: absent
      loop:
        - /etc/marathon/conf/http_credentials
        - /etc/default/marathon
        - /etc/haproxy/marathon-credentials
        - /etc/provision/monitoring/prometheus.yml
        - /etc/provision/monitoring/alertmanager.yml
      diff: false

    # Whoever gets the host or its disk next would be a master, or a slave that is sent apps and their
    # variables. The last masters keep the only copies that there are.
    - name: Remove the keys and certificates
      file:
        path: "{{ item }}"
        state: absent
      loop:
        - /etc/provision/authority.pem
        - /etc/provision/tls/users
        - "{{ marathon_extra_flags.secrets_key_file | default('/etc/marathon/secrets.key') }}"
        - "{{ marathon_extra_flags.backup_settings_file | default('/etc/marathon/backup.json') }}"
        - "{{ marathon_extra_flags.backup_settings_file | default('/etc/marathon/backup.json') | dirname }}/backup-stores.json"
        - /etc/provision/backup/stores.json
        - /etc/provision/tls/host.pem
        - /etc/zookeeper/conf/host.pem
        - /etc/provision/front
        - /etc/haproxy/acme
      diff: false
      when: groups["mesos_masters"] | default([]) | difference(leaving.split(",")) | length > 0
