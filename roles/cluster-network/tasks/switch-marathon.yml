# Sets provision_switch_request to the uri arguments that reach Marathon on provision_switch_master, as it is configured now.
- run_once: true
  delegate_to: "{{ provision_switch_master }}"
  no_log: true
  block:
    - name: Read Marathon's URL and password
      command:
        argv: [sh, -c, "{{ lookup('file', role_path ~ '/../scheduler-runtime/files/urls.sh') }}\nvalue marathon/conf/http_credentials ''", sh, 127.0.0.1]
        read_only: true
      register: provision_switch_found
      check_mode: false

    - name: Prepare the requests to Marathon
      vars:
        provision_switch_login: "{{ provision_switch_found.stdout_lines[1] | default('') | b64encode }}"
      set_fact:
        provision_switch_url: "{{ (provision_switch_found.stdout_lines[0] | from_json).marathon }}"
        provision_switch_request: >-
          {{ {"validate_certs": false, "use_proxy": false, "use_netrc": false}
          | combine({"client_cert": "/etc/provision/tls/host.pem"} if '"https:' in provision_switch_found.stdout_lines[0]
          else {"headers": {"Authorization": "Basic " ~ provision_switch_login}} if provision_switch_login else {}) }}
