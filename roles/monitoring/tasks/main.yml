# Includes, so that a cluster without monitoring loads nothing else.
- name: Set up monitoring
  include_tasks: enable.yml
  when: monitoring_enabled | bool

- when: not monitoring_enabled | bool
  block:
    - name: Warn that the receivers get no alerts
      debug:
        msg: A monitoring receiver is set, but monitoring_enabled is not true, so no alert is sent
      when: "[monitoring_webhook_url, monitoring_slack_url, monitoring_email_to, monitoring_heartbeat_url] is any"
      run_once: true

    - name: Look for monitoring from an earlier run
      stat:
        path: "{{ monitoring_etc }}"
      register: monitoring_found

    - name: Remove monitoring
      include_tasks: disable.yml
      when: monitoring_found.stat.exists
