# Before the package starts it. One that runs is not restarted for this: that would cut its connections.
- name: Create HAProxy's systemd drop-in directory
  file:
    path: "{{ haproxy_sandbox_file | dirname }}"
    state: directory
    mode: "0755"
  when: haproxy_is_sandboxed

- name: Install HAProxy's systemd sandbox
  template:
    src: sandbox.conf.hbs
    dest: "{{ haproxy_sandbox_file }}"
    mode: "0644"
  register: haproxy_sandbox_laid
  notify: systemd reads the units of the role haproxy
  when: haproxy_is_sandboxed

- name: Remove the sandbox for a custom haproxy.cfg
  file:
    path: "{{ haproxy_sandbox_file }}"
    state: absent
  register: haproxy_sandbox_taken
  notify: systemd reads the units of the role haproxy
  when: not haproxy_is_sandboxed

# Of a folder that is new it does not say that it has to read it.
- name: Reload systemd
  systemd:
    daemon_reload: true
  when: haproxy_sandbox_laid is changed or haproxy_sandbox_taken is changed
