dependencies:
  - {role: tls-common, tags: tls-common}
  # `provision restart` (which sets service_name) wants this role's restart tasks alone.
  - role: mesos-common
    tags: mesos-common
    when: service_name is not defined
