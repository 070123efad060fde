- block:
    - name: mesos-slave answers
      uri:
        url: "{{ mesos_scheme }}://{{ mesos_ip }}:{{ mesos_slave_port }}/health"
        # It is this host that answers.
        validate_certs: false
        use_proxy: false
        timeout: 5
      register: mesos_slave_health
      until: mesos_slave_health.status == 200
      retries: "{{ mesos_slave_health_retries }}"
      delay: "{{ mesos_slave_health_delay_s }}"
  rescue:
    # A daemon that cannot work has said why, and what to do.
    - name: mesos-slave does not answer, and its log ends so
      command:
        argv: [sh, -c, 'journalctl -q -o cat -n 6 "_SYSTEMD_UNIT=$0.service" >&2; exit 1', mesos-slave]
