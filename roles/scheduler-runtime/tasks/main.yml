# The controller builds the runtime before the first play, from one host's inventory variables.
- name: Check that the runtime contains the requested Node
  assert:
    that: scheduler_node.version | default("") == scheduler_runtime.node | default("")
    fail_msg: |-
      scheduler_node for {{ inventory_hostname }} does not match the runtime that the controller built
      fix: set scheduler_node once for all hosts, in group_vars/all.yml or with -e, and not in a play
    quiet: true
  when: scheduler_node | length > 0 or scheduler_runtime.node is defined

- name: Install the library that Node needs
  apt:
    name: libatomic1
    install_recommends: false
    cache_valid_time: "{{ base_package_lists_max_age_s | default(604800) }}"

# The archive holds one folder, .VERSION.part; it gets its name only when it is whole and starts.
- name: Create the runtime directory
  file:
    path: "{{ scheduler_runtime_dir }}"
    state: directory
    owner: root
    group: root
    mode: "0755"

- name: Check the runtime's files
  stat:
    path: "{{ scheduler_runtime_dir }}/{{ scheduler_runtime.version }}/{{ item.key }}"
    get_checksum: false
    get_mime: false
    get_attributes: false
  loop: "{{ scheduler_runtime.sizes | default({}) | dict2items }}"
  loop_control:
    label: "{{ item.key }}"
  register: scheduler_runtime_files

- name: Check that the runtime directory is not mounted noexec
  command:
    argv:
      - sh
      - -c
      - |
        findmnt -no OPTIONS -T "$0" | tail -n 1 | grep -qw noexec || exit 0
        mount=$(findmnt -no TARGET -T "$0" | tail -n 1)
        echo "the daemons run from $0, and $mount is mounted noexec: mount -o remount,exec $mount, and take noexec out of /etc/fstab" >&2
        exit 1
      - "{{ scheduler_runtime_dir }}"
  changed_when: false
  check_mode: false
  when: >-
    false in scheduler_runtime_files.results | selectattr('item.key', 'match', 'bin/')
    | map(attribute='stat.executable', default=false) | list

# Daemons that run go on; those that end again and again come up with their next start.
- name: Remove the runtime if it is corrupt
  file:
    path: "{{ scheduler_runtime_dir }}/{{ scheduler_runtime.version }}"
    state: absent
  when: >-
    scheduler_runtime_files.results | map(attribute='stat.size', default=-1) | list
    != scheduler_runtime_files.results | map(attribute='item.value') | list
    or false in scheduler_runtime_files.results | selectattr('item.key', 'match', 'bin/')
    | map(attribute='stat.xusr', default=true) | list

- name: Check whether the runtime is installed
  stat:
    path: "{{ scheduler_runtime_dir }}/{{ scheduler_runtime.version }}"
  register: scheduler_runtime_installed

# unarchive would decompress the archive four times, to list and compare it.
- name: Upload the runtime
  copy:
    src: "{{ scheduler_runtime.archive }}"
    dest: "{{ scheduler_runtime_dir }}/.upload"
    mode: "0600"
  diff: false
  when: not scheduler_runtime_installed.stat.exists

# The lock waits for a tar that an interrupted run left running.
- name: Unpack the runtime
  command:
    argv:
      - flock
      - "{{ scheduler_runtime_dir }}"
      - sh
      - -c
      - cd "$0" && rm -rf .????????????????.part && tar -xf .upload
      - "{{ scheduler_runtime_dir }}"
    creates: "{{ scheduler_runtime_dir }}/{{ scheduler_runtime.version }}"

- name: Verify and install the runtime
  command:
    argv:
      - sh
      - -c
      - |
        set -e
        rm -f "$1/.upload"
        "$1/.$2.part/bin/node" "$1/.$2.part/daemons.mjs" --self-check
        find "$1/.$2.part" -exec sync {} +
        touch "$1/.$2.part"
        mv "$1/.$2.part" "$1/$2"
        # Two earlier ones stay, and whichever the daemons run.
        ls -dt "$1"/????????????????/ | tail -n +4 | while read -r old; do
          [ "$old" -ef "$1/current" ] || [ "$old" -ef "$1/before" ] || rm -rf -- "$old"
        done
      - sh
      - "{{ scheduler_runtime_dir }}"
      - "{{ scheduler_runtime.version }}"
    creates: "{{ scheduler_runtime_dir }}/{{ scheduler_runtime.version }}"

- name: Read the active runtime version
  stat:
    path: "{{ scheduler_runtime_home }}"
  register: scheduler_runtime_link

# A copy of the host that followed links has a folder there.
- name: Move aside a runtime path that is not a symlink
  command:
    argv: [mv, -T, --backup=numbered, "{{ scheduler_runtime_home }}", "{{ scheduler_runtime_home }}.aside"]
  when: scheduler_runtime_link.stat.exists and not scheduler_runtime_link.stat.islnk

- name: Activate the first runtime
  file:
    src: "{{ scheduler_runtime.version }}"
    path: "{{ scheduler_runtime_home }}"
    state: link
    force: true
  when: not scheduler_runtime_link.stat.islnk | default(false)

- name: Check for an interrupted upgrade
  stat:
    path: "{{ scheduler_runtime_dir }}/before"
  register: scheduler_runtime_interrupted

- include_tasks: upgrade.yml
  when: >-
    scheduler_runtime_link.stat.islnk | default(false) and
    (scheduler_runtime_interrupted.stat.exists or scheduler_runtime_is_new)
