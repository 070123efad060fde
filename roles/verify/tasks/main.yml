- when: not ansible_check_mode
  module_defaults:
    # Each host queries its own daemons.
    uri: {validate_certs: false, use_proxy: false, use_netrc: false, follow_redirects: none, timeout: 5}
  block:
    - name: Locate the daemons
      command:
        argv: [sh, -c, "{{ lookup('file', role_path ~ '/../scheduler-runtime/files/urls.sh') }}", sh, 127.0.0.1]
        read_only: true
      register: verify_listening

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

    - import_tasks: leaders.yml
      when: inventory_hostname in verify_masters

    - import_tasks: agent.yml
      when: inventory_hostname in verify_agents

    # Here and not in site.yml, so that it also works with a copy of an earlier site.yml.
    - name: Switch the running projects to the routed network
      include_role: {name: cluster-network, tasks_from: switch-move}
      when: provision_switch_is_pending | default(false)

    - import_tasks: ingress.yml

    - name: Summarize the cluster
      debug:
        msg: "{{ lookup('template', 'summary.j2') | trim }}"
      run_once: true
