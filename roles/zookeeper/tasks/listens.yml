- vars:
    daemon_unit: zookeeper
    daemon_port: "{{ zookeeper_client_port }}"
  block:
    - import_tasks: ../../base/tasks/listens.yml
  rescue:
    - import_tasks: ../../base/tasks/why-not.yml
