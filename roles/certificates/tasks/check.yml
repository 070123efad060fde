# Stops the run if the masters cannot have TLS. The base role runs this before it changes anything.
- name: Check for a host certificate
  stat:
    path: "{{ certificates_dir }}/host.pem"
  register: certificates_host

- name: Check for certificates on masters outside this run
  stat:
    path: "{{ certificates_dir }}/host.pem"
  delegate_to: "{{ item }}"
  loop: "{{ certificates_left_out }}"
  register: certificates_elsewhere
  ignore_unreachable: true
  when: certificates_wanted | bool and not certificates_seen_here | bool

# Partial package lists would hide a ZooKeeper that is too old for TLS.
- when: certificates_wanted | bool and not certificates_are_there | bool and inventory_hostname in certificates_masters and not ansible_check_mode
  block:
    - name: Check that the package lists include ZooKeeper
      command: apt-cache show --no-all-versions zookeeper
      register: certificates_package
      changed_when: false
      failed_when: false

    - name: Update the package lists to find ZooKeeper
      apt:
        update_cache: true
      when: certificates_package.stdout == ""

# The one that is installed, else the one that would be.
- name: Look up the ZooKeeper version
  shell: LC_ALL=C apt-cache policy zookeeper | sed -n 's/^ *\(Installed\|Candidate\). \([0-9]*\.[0-9]*\).*/\2/p' | head -n 1
  register: certificates_zookeeper
  changed_when: false
  check_mode: false
  when: certificates_wanted | bool and not certificates_are_there | bool and inventory_hostname in certificates_masters

- name: Check that ZooKeeper supports TLS
  assert:
    that: certificates_too_old == ""
    fail_msg: "{{ certificates_too_old }}, or set cluster_tls to false to rely on the firewall alone"
    quiet: true

- name: Check that Mesos supports TLS
  assert:
    that: scheduler_source | default("builtin") == "builtin"
    fail_msg: Mesos from packages cannot use cluster TLS. Set cluster_tls to false to rely on the firewall alone, or remove scheduler_source
    quiet: true
  when: cluster_tls is not defined and cluster_access | default("closed") == "closed"
