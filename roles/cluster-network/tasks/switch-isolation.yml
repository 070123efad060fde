- check_mode: false
  any_errors_fatal: true
  module_defaults: {command: {expand_argument_vars: false}}
  block:
    - import_tasks: switch-marathon.yml

    - name: Read the apps and jobs
      uri:
        url: "{{ provision_switch_url }}{{ item }}"
      module_defaults: {uri: "{{ provision_switch_request }}"}
      loop: ["/v2/apps?embed=apps.tasks", /v1/jobs]
      delegate_to: "{{ provision_switch_master }}"
      run_once: true
      register: provision_switch_workloads
      failed_when: false
      no_log: true

    - name: Check that Marathon has listed the apps
      assert:
        that: provision_switch_workloads.results[0].status == 200 and provision_switch_workloads.results[1].status in [200, 404]
        fail_msg: |-
          Marathon on {{ provision_switch_master }} does not list the apps, so the run cannot tell which connections isolation would block
          fix: run provision doctor. To repair the cluster first, run once with -e cluster_isolate_projects=false
        quiet: true
      run_once: true

    # Only apps with groupNetwork are isolated.
    - when: provision_switch_workloads.results[0].json.apps | selectattr("groupNetwork", "defined") | list | length > 0
      block:
        - name: List the addresses that the containers use
          command:
            argv: [bash, -c, "{{ lookup('file', 'list-peers.sh') }}"]
            read_only: true
          register: provision_switch_peers
          when: provision_mesh_is_agent

        - name: Find the connections that isolation would block
          command:
            argv:
              - "{{ scheduler_runtime_dir | default('/opt/provision') }}/current/bin/node"
              - --input-type=module-typescript
              - -e
              - "{{ lookup('file', 'isolation-conflicts.ts') }}"
            stdin: >-
              {{ {"apps": provision_switch_workloads.results[0].json.apps, "nodes": cluster_nodes,
              "jobs": provision_switch_workloads.results[1].json if provision_switch_workloads.results[1].status == 200 else [],
              "peers": ansible_play_hosts | map("extract", hostvars) | map(attribute="provision_switch_peers.stdout_lines", default=[]) | flatten}
              | to_json }}
            read_only: true
          delegate_to: "{{ provision_switch_master }}"
          run_once: true
          register: provision_switch_conflicts

        - name: Check that isolation blocks no connection
          assert:
            that: provision_switch_conflicts.stdout == ""
            fail_msg: |-
              Project isolation would block these connections, so the run has stopped:
              {{ provision_switch_conflicts.stdout }}
              fix: 1. Set cluster_isolate_projects: false, and run again.
              2. Make each change above, or remove the connection, and deploy those projects.
              3. Remove the setting, and run again.
            quiet: true
          run_once: true
