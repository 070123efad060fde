- block:
    - name: marathon answers
      uri:
        url: "{{ mesos_scheme }}://{{ mesos_ip }}:{{ marathon_http_port }}/ping"
        # It is this host that answers.
        validate_certs: false
        use_proxy: false
        timeout: 5
      register: marathon_health
      until: marathon_health.status == 200
      retries: "{{ marathon_health_retries }}"
      delay: "{{ marathon_health_delay_s }}"
  rescue:
    # A daemon that cannot work has said why, and what to do.
    - name: marathon does not answer, and its log ends so
      command:
        argv: [sh, -c, 'journalctl -q -o cat -n 6 "_SYSTEMD_UNIT=$0.service" >&2; exit 1', marathon]
