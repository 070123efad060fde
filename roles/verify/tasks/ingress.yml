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
