# The packages would start a server each, on the usual ports. One that was installed before keeps its service.
- name: Mask the service of the etcd package
  command:
    cmd: ln -sf /dev/null /etc/systemd/system/etcd.service
    creates: /usr/bin/etcd

- name: Keep the PostgreSQL package from creating a cluster
  shell:
    cmd: |
      mkdir -p /etc/postgresql-common/createcluster.d
      echo 'create_main_cluster = false' >/etc/postgresql-common/createcluster.d/provision.conf
    creates: /usr/lib/postgresql
  when: provision_db_is_host

- name: Install etcd, PostgreSQL, Patroni and pgBackRest
  apt:
    name: "{{ ['etcd-server', 'etcd-client', 'openssl'] + (['postgresql', 'patroni', 'python3-etcd', 'pgbackrest', 'locales'] if provision_db_is_host else []) }}"
    install_recommends: false
    cache_valid_time: "{{ base_package_lists_max_age_s | default(604800) }}"

- name: Create the database group
  group:
    name: "{{ provision_db_user }}"
    gid: "{{ provision_db_uid }}"
    system: true

- name: Create the database user
  user:
    name: "{{ provision_db_user }}"
    uid: "{{ provision_db_uid }}"
    group: "{{ provision_db_user }}"
    system: true
    home: /nonexistent
    create_home: false
    shell: /usr/sbin/nologin

- when: provision_db_is_host and (provision_db_own.hasPatroni or not ansible_check_mode)
  block:
    - name: Read the distribution's PostgreSQL version
      command:
        argv: [dpkg-query, --show, "--showformat=${Version}", postgresql]
        read_only: true
      register: provision_db_package
      check_mode: false

    # The data keeps its version after an upgrade of the distribution.
    - name: Choose the PostgreSQL version
      set_fact:
        provision_db_version: >-
          {{ provision_db_with_data | map("extract", provision_db_seen, "dataVersion") | first | default(provision_db_package.stdout | regex_search("^[0-9]+")) }}

    - name: Install the PostgreSQL extensions
      apt:
        name: "{{ (['postgresql-VERSION', 'postgresql-VERSION-pgextwlist'] + cluster_database_packages) | map('replace', 'VERSION', provision_db_version | string) | list }}"
        install_recommends: false

    # The official image's sort order.
    - name: List the locale en_US.UTF-8
      lineinfile:
        path: /etc/locale.gen
        line: en_US.UTF-8 UTF-8

    - name: Generate the locale en_US.UTF-8
      shell: locale -a | grep -qx en_US.utf8 || locale-gen
      register: provision_db_locale
      changed_when: provision_db_locale.stdout != ""
