# An include, so that a cluster without database hosts loads nothing else.
- name: Set up the replicated databases
  include_tasks: enable.yml
  when: provision_db_hosts | length > 0
