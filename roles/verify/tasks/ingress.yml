- name: Read the bridge's configuration
  slurp:
    src: /etc/haproxy/bridge.json
  register: verify_bridge_file
  failed_when: false
  no_log: true

# Fails if the bridge is turned off. Prints the HTTPS bind line if there is one.
- name: Check how HAProxy is configured
  command:
    argv:
      - sh
      - -c
      - |
        [ -e /etc/systemd/system/haproxy-bridge.service ] || grep -qs bridge.json /etc/cron.d/haproxy-bridge || exit 1
        grep -soF 'bind *:443 ssl' /etc/haproxy/haproxy.cfg || true
    read_only: true
  register: verify_config
  failed_when: false

- block:
    - name: Check that the ingress answers
      command:
        argv: [bash, -c, "{{ lookup('file', 'check-ingress.sh') }}", bash, "{{ item.key }}", "{{ item.value }}"]
      loop: "{{ verify_ports | dict2items }}"
      loop_control:
        label: "{{ item.key }}"
      register: verify_ingress
      changed_when: false
      until: verify_ingress.rc == 0
      retries: "{{ verify_retries }}"
      delay: 1
  rescue:
    - import_tasks: ../../base/tasks/why-not.yml
      vars:
        daemon_unit: haproxy-bridge
        daemon_advice: |-
          {{ verify_ingress.results | map(attribute="stderr") | select | join(". ") }}.
          fix: provision doctor
