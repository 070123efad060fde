# Here and not in site.yml, so that a copy of an earlier site.yml sets up the routed network too.
- import_role: {name: cluster-network, tasks_from: prepare}

- import_tasks: closed.yml
  when: cluster_access == "closed"

- import_tasks: open.yml
  when: cluster_access == "open"

- import_role: {name: cluster-network}
