# Here and not in site.yml, so that these also work with a copy of an earlier site.yml.
dependencies:
  - role: backup-store
    tags: [backup, backup-store]
    when:
      - ansible_run_tags | intersect(["all", "backup", "backup-store"]) | length > 0
      - scheduler_source | default("builtin") == "builtin" and marathon_source | default("builtin") == "builtin"
  - role: monitoring
    tags: monitoring
    when:
      - ansible_run_tags | intersect(["all", "monitoring"]) | length > 0
      - provision_has_own_monitoring is not defined
