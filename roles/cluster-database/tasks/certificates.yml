# The databases have their own CA, so that their certificates mean nothing to ZooKeeper, Mesos or Marathon.
- name: Create the databases' CA
  command:
    argv: [sh, -c, "{{ lookup('file', role_path ~ '/../certificates/files/authority.sh') }}", sh, "{{ provision_db_etc }}/authority.pem"]
    creates: "{{ provision_db_etc }}/authority.pem"
  when: inventory_hostname == provision_db_signer

- name: Read the databases' CA
  slurp:
    src: "{{ provision_db_etc }}/authority.pem"
  delegate_to: "{{ provision_db_signer }}"
  run_once: true
  register: provision_db_authority
  no_log: true

- name: Copy the databases' CA to the masters
  copy:
    content: "{{ provision_db_authority.content | b64decode }}"
    dest: "{{ provision_db_etc }}/authority.pem"
    mode: "0600"
  diff: false
  no_log: true
  when: inventory_hostname in provision_db_masters

- name: Issue the certificates of Marathon
  include_tasks: certificate.yml
  vars:
    provision_db_holder: {role: master, directory: "{{ provision_db_etc }}/marathon", group: marathon, names: "DNS:marathon"}
  when: inventory_hostname in provision_db_masters

# Last, because the following tasks read its results. etcd's gateway connects to its own server through loopback.
- name: Issue the certificates of the database hosts
  include_tasks: certificate.yml
  vars:
    provision_db_holder:
      role: database
      directory: "{{ provision_db_etc }}/tls"
      group: "{{ provision_db_user }}"
      names: "{{ 'IP' if provision_db_address | ipaddr else 'DNS' }}:{{ provision_db_address }},IP:127.0.0.1,IP:::1,DNS:localhost"
  when: provision_db_is_voter
