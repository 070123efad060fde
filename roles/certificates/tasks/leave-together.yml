# A cluster of locked links goes back to plain text. Its daemons restart into it one after another, and meanwhile each must
# find the others: so first all take plain text as well, then all speak it, and only then the first one restarts.
- name: back to plain text
  tags: always
  block:
    - name: whether the daemons know the way back
      command: grep -qs plain-text-spoken /opt/provision/current/daemons.mjs
      register: certificates_daemons
      changed_when: false
      failed_when: false
      check_mode: false

    - name: hosts go back together
      assert:
        that: certificates_kept_by == ""
        fail_msg: >-
          the hosts of this cluster speak TLS, and {{ certificates_left_for }}: they go back to plain text all together, and
          {{ certificates_kept_by }}. Or set cluster_tls to true
        quiet: true

    - name: what becomes of the links
      debug:
        msg: "{{ certificates_left_for }}: the links between the hosts go back to plain text, and nobody comes by password any more"
      run_once: true

    - name: hosts take plain text as well
      copy:
        content: "Until no host speaks TLS. The run that sees to it removes this file.\n"
        dest: "{{ certificates_dir }}/plain-text"
        mode: "0644"

    - name: hosts speak plain text
      copy:
        content: "Until this host's daemons know nothing else. The run that sees to it removes this file.\n"
        dest: "{{ certificates_dir }}/plain-text-spoken"
        mode: "0644"
