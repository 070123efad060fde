# Sets provision_switch_marathon to the host and the uri arguments with which a task reaches Marathon as it runs now.
- run_once: true
  vars:
    provision_switch_masters: "{{ groups['mesos_masters'] | select('in', ansible_play_hosts) | list or groups['mesos_masters'] }}"
  block:
    - name: Locate a master's Marathon
      command:
        argv: [sh, -c, "[ -e /etc/systemd/system/marathon.service ] || exit 0\n{{ lookup('file', role_path ~ '/../scheduler-runtime/files/urls.sh') }}", sh, 127.0.0.1]
        read_only: true
      delegate_to: "{{ item }}"
      loop: "{{ provision_switch_masters }}"
      register: provision_switch_urls
      check_mode: false

    - name: Read Marathon's password
      slurp:
        src: /etc/marathon/conf/http_credentials
      delegate_to: "{{ (provision_switch_urls.results | selectattr('stdout') | first | default({})).item | default(provision_switch_masters[0]) }}"
      register: provision_switch_password
      failed_when: false
      no_log: true

    - name: Choose a master
      vars:
        provision_switch_found: "{{ provision_switch_urls.results | selectattr('stdout') | first | default({}) }}"
        provision_switch_url: "{{ (provision_switch_found.stdout | default('{}') | from_json).marathon | default('') }}"
      set_fact:
        provision_switch_marathon:
          host: "{{ provision_switch_found.item | default('') }}"
          url: "{{ provision_switch_url }}"
          certificate: "{{ '/etc/provision/tls/host.pem' if provision_switch_url is match('https:') else '' }}"
          headers: >-
            {{ {"Authorization": "Basic " ~ provision_switch_password.content | b64decode | trim | b64encode}
            if provision_switch_password.content is defined else {} }}
      no_log: true
