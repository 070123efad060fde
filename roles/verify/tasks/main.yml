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

    - import_tasks: leaders.yml
      when: inventory_hostname in verify_masters

    - import_tasks: agent.yml
      when: inventory_hostname in verify_agents

    - import_tasks: ingress.yml

    - name: Summarize the cluster
      debug:
        msg: "{{ lookup('template', 'summary.j2') | trim }}"
      run_once: true
