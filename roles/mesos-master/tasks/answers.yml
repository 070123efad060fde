- block:
    - name: mesos-master answers
      uri:
        url: "{{ mesos_scheme }}://{{ mesos_ip }}:{{ mesos_master_port }}/health"
        # It is this host that answers.
        validate_certs: false
        use_proxy: false
        timeout: 5
      register: mesos_master_health
      until: mesos_master_health.status == 200
      retries: "{{ mesos_master_health_retries }}"
      delay: "{{ mesos_master_health_delay_s }}"
  rescue:
    # A daemon that cannot work has said why, and what to do.
    - name: mesos-master does not answer, and its log ends so
      command:
        argv: [sh, -c, 'journalctl -q -o cat -n 6 "_SYSTEMD_UNIT=$0.service" >&2; exit 1', mesos-master]
