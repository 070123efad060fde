preinstall_metapackage: /run/provision-headless-jre.deb
preinstall_master_packages: "{{ ([] if preinstall_java.stat.exists else [preinstall_metapackage]) + ['zookeeper'] }}"
# The docker role handles an existing or custom engine.
preinstall_agent_packages: >-
  {{ ([] if preinstall_dockerd.stat.exists or docker_package is defined else ["docker.io", "iptables"])
  + (["bzip2", "rsync", "unzip", "xz-utils"] if scheduler_source | default("builtin") == "builtin" else []) }}
preinstall_packages: >-
  {{ (preinstall_master_packages if inventory_hostname in groups["mesos_masters"] | default([]) else [])
  + (preinstall_agent_packages if inventory_hostname in groups["mesos_slaves"] | default([]) else []) + ["haproxy"]
  + (["restic"] if scheduler_source | default("builtin") == "builtin" and backup_store_enabled | default(true) | bool else []) }}
