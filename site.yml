# Checks every host before changing any, then sets up the masters and the agents. Each role's name is also its tag, as
# in --tags haproxy. lock_timeout waits for other apt processes, such as a new host's first automatic updates.
- name: Prepare all hosts
  hosts: mesos_masters:mesos_slaves
  become: true
  module_defaults: {apt: {lock_timeout: 900}}
  roles:
    - {role: base, tags: base}
    - {role: firewall, tags: firewall}
    - {role: certificates, tags: certificates}
    # Installs the packages of the next two plays on all new hosts at once. Remove it if you change those plays' roles.
    - {role: preinstall, tags: preinstall}
  tasks:
    - import_role: {name: firewall, tasks_from: left-out}
      tags: [firewall, zookeeper, mesos-master, marathon, mesos-slave]

- name: Set up the masters
  hosts: mesos_masters
  become: true
  module_defaults: {apt: {lock_timeout: 900}}
  roles:
    - {role: zookeeper, tags: zookeeper}
    - {role: mesos-master, tags: mesos-master}
    - {role: marathon, tags: marathon}
    - {role: backup, tags: backup}
    - {role: haproxy, tags: haproxy}

# Before the agents, so that the databases admit a new one before it runs tasks.
- name: Set up the databases
  hosts: "mesos_masters:mesos_slaves{{ ':cluster_databases' if 'cluster_databases' in groups else '' }}"
  become: true
  gather_facts: false
  module_defaults: {apt: {lock_timeout: 900}}
  roles:
    - {role: cluster-database, tags: [cluster-database, firewall]}

- name: Set up the agents
  hosts: mesos_slaves
  become: true
  module_defaults: {apt: {lock_timeout: 900}}
  pre_tasks:
    - import_role: {name: registry, tasks_from: new-agent}
      tags: registry
  roles:
    - {role: docker, tags: docker}
    - {role: mesos-slave, tags: mesos-slave}
    - {role: haproxy, tags: haproxy}
  post_tasks:
    - import_role: {name: mesos-slave, tasks_from: joined, handlers_from: none}
      tags: mesos-slave

- name: Finish ZooKeeper's TLS setup
  hosts: mesos_masters
  become: true
  gather_facts: false
  tasks:
    - import_role: {name: zookeeper, tasks_from: lock}
      tags: zookeeper

- name: Remove unused firewall ports
  hosts: mesos_masters:mesos_slaves
  become: true
  gather_facts: false
  tasks:
    - import_role: {name: firewall, tasks_from: former-ports}
      tags: firewall

- name: Maintain the image registry
  hosts: mesos_masters:mesos_slaves
  become: true
  gather_facts: false
  module_defaults: {apt: {lock_timeout: 900}}
  roles:
    # Only `provision app deploy` and `provision decommission` may set these two.
    - {role: registry, tags: registry, registry_install: false, registry_leaving: []}

- name: Set up optional frameworks
  hosts: mesos_masters:mesos_slaves
  become: true
  gather_facts: false
  module_defaults: {apt: {lock_timeout: 900}}
  roles:
    - {role: spark, tags: spark}

# The verify role first runs the backup-store and monitoring roles.
- name: Verify the cluster
  hosts: mesos_masters:mesos_slaves
  become: true
  gather_facts: false
  roles:
    - {role: verify, tags: verify}
