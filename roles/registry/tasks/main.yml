- import_tasks: inspect.yml
- import_tasks: find-record.yml

# An include, so that a cluster that never builds loads nothing else.
- name: Set up the registry
  include_tasks: enable.yml
  when: registry_known | length > 0 or registry_install | default(false) or registry_api_uploads | string | lower in ["true", "yes", "on", "1"]
