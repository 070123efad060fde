# Those services have had their restart.
- name: systemd reads what the services beside the slave do first
  systemd:
    daemon_reload: true

# Tasks outlive a restart of their agent (KillMode=process); one host after another all the same.
- name: restart mesos-slave
  listen: mesos configuration changed
  rolling: 1
  when: mesos_slave_service | default({}) is not changed
  block:
    - import_tasks: restart.yml
