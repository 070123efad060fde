- name: Note that --limit skips the databases
  debug:
    msg: The databases are not set up or changed, because this run leaves out some hosts
  when: provision_db_members | difference(ansible_play_hosts_all) | length > 0
  run_once: true

- when: provision_db_members | difference(ansible_play_hosts_all) | length == 0
  block:
    - import_tasks: inspect.yml
    - import_tasks: firewall.yml

    # --tags firewall only admits new hosts.
    - name: Set up the database hosts
      include_tasks: cluster.yml
      when: ansible_run_tags | intersect(["all", "tagged", "cluster-database"]) | length > 0
