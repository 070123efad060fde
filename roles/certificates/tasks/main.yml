# Whichever roles a run is for: they all write what they are to speak.
- import_tasks: decide.yml
  tags: always

- import_tasks: make.yml
  when: cluster_tls | bool

# One role that went back alone would find nobody any more.
- include_tasks: leave-together.yml
  when: not cluster_tls | bool and certificates_host.stat.exists
  tags: always
