# A daemon starts with any name, but nobody would find it, nor its tasks.
- name: mesos_hostname leads somewhere
  command:
    argv:
      - sh
      - -c
      - |
        getent ahosts "$0" >/dev/null && exit 0
        echo "mesos_hostname is $0, which this host cannot resolve: give it a name that all hosts know, or its address" >&2
        exit 1
      - "{{ mesos_hostname }}"
  changed_when: false
  check_mode: false
  when: mesos_hostname != inventory_hostname

- name: a place for the key of your repository
  file:
    path: /usr/share/keyrings
    state: directory
    mode: "0755"
  when: scheduler_source == "package" and mesos_repository_key_url != ""

- name: key of your repository
  get_url:
    url: "{{ mesos_repository_key_url }}"
    dest: /usr/share/keyrings/mesos.asc
    mode: "0644"
  when: scheduler_source == "package" and mesos_repository_key_url != ""

- name: your repository
  copy:
    content: "{{ mesos_repository }}\n"
    dest: /etc/apt/sources.list.d/mesos.list
    # https://user:password@…
    mode: "{{ '0600' if '@' in mesos_repository else '0644' }}"
  diff: "{{ '@' not in mesos_repository }}"
  when: scheduler_source == "package" and mesos_repository != ""

- name: the mesos package
  apt:
    name: "{{ mesos_package }}"
    update_cache: true
  when: scheduler_source == "package"

- name: directories of the packages' layout
  file:
    path: "{{ item }}"
    state: directory
    mode: "0755"
  loop:
    - /etc/mesos
    - "{{ mesos_log_dir }}"

- name: where the masters are
  copy:
    content: "{{ mesos_zk }}\n"
    dest: /etc/mesos/zk
    # zk://user:password@…
    mode: "{{ '0640' if '@' in mesos_zk else '0644' }}"
  diff: "{{ '@' not in mesos_zk }}"
  register: mesos_zk_file
  notify: mesos configuration changed

- name: what all Mesos daemons share
  template:
    src: mesos.default.hbs
    dest: /etc/default/mesos
    mode: "0644"
  register: mesos_shared_file
  notify: mesos configuration changed
