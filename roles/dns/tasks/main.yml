- name: Install dnsmasq and nftables
  apt:
    name: [dnsmasq-base, nftables, iproute2]
    install_recommends: false
    cache_valid_time: "{{ base_package_lists_max_age_s | default(604800) }}"
  when: dns_enabled | bool

- name: Inspect the host's DNS setup
  command:
    argv: [sh, -c, "{{ lookup('file', 'inspect.sh') }}", sh, "{{ dns_network }}", "{{ dns_address }}"]
    read_only: true
  register: dns_inspected
  check_mode: false

- name: Check that dns_network is unchanged
  assert:
    that: '"other-network" not in dns_findings'
    fail_msg: >-
      dns_network cannot change while containers may use the old addresses. With the old value, set dns_enabled to false and
      run until the DNS server is removed. Then enable it with the new value
    quiet: true

- name: Warn that service names are unavailable
  debug:
    msg: >-
      Service names are unavailable on this host: {{ dns_conflicts | join("; ") }}.
      Fix this and run again, or set dns_enabled to false
  when: dns_enabled | bool and dns_conflicts | length > 0

- import_tasks: enable.yml
  when: dns_enabled | bool and dns_conflicts | length == 0

- import_tasks: disable.yml
  when: not dns_enabled | bool and "installed" in dns_findings
