# Issues or renews the certificate of provision_db_holder. Its key never leaves the host.
- name: Create the certificate's directory
  file:
    path: "{{ provision_db_holder.directory }}"
    state: directory
    group: "{{ provision_db_holder.group }}"
    mode: "0750"

- name: Trust the databases' CA
  copy:
    content: "{{ provision_db_authority.content | b64decode | regex_replace('(?s)^.*?(-----BEGIN CERT)', '\\1') }}"
    dest: "{{ provision_db_holder.directory }}/ca.pem"
    mode: "0644"
  register: provision_db_trust

- name: Request a database certificate
  command:
    argv:
      - sh
      - -c
      - "{{ lookup('file', role_path ~ '/../certificates/files/request.sh') }}"
      - sh
      - "{{ provision_db_holder.directory }}"
      - "{{ provision_db_holder.role }}"
      - "{{ provision_db_holder.names }}"
      - "3650"
      - "{{ 'plan' if ansible_check_mode else '' }}"
  register: provision_db_request
  changed_when: provision_db_request.stdout != ""
  check_mode: false

- when: provision_db_request is changed and not ansible_check_mode
  block:
    - name: Sign the database certificate
      command:
        argv:
          - sh
          - -c
          - "{{ lookup('file', role_path ~ '/../certificates/files/sign.sh') }}"
          - sh
          - "{{ provision_db_etc }}/authority.pem"
          - "{{ provision_db_holder.role }}"
          - "{{ provision_db_holder.names }}"
          - "3650"
        stdin: "{{ provision_db_request.stdout }}"
      delegate_to: "{{ provision_db_signer }}"
      register: provision_db_signed

    - name: Install the database certificate
      command:
        argv:
          - sh
          - -ec
          - umask 027; cat - key.new >host.new; chgrp "$0" host.new; sync host.new; mv host.new host.pem; rm key.new
          - "{{ provision_db_holder.group }}"
        chdir: "{{ provision_db_holder.directory }}"
        stdin: "# {{ provision_db_holder.role }} {{ provision_db_holder.names }}\n{{ provision_db_signed.stdout }}"
