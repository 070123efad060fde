# The daemons of one host go over to the new version, or back. They start with the configuration that is there: the roles after
# this one bring the new one, so that there is nothing else to put back.
- name: daemons that run here
  command: systemctl list-units --plain --no-legend --state=active {{ scheduler_runtime_units | join(" ") }}
  register: scheduler_runtime_active
  changed_when: false
  check_mode: false

# A run that takes the change up would see what the new version has broken, and take it for broken before.
- name: what works is noted
  copy:
    content: "{{ scheduler_runtime_now | to_json }}"
    dest: "{{ scheduler_runtime_note }}"
    mode: "0644"
  when: not scheduler_runtime_interrupted.stat.exists

- name: what worked when the change began
  command:
    argv: [cat, "{{ scheduler_runtime_note }}"]
  register: scheduler_runtime_noted
  changed_when: false
  failed_when: false
  check_mode: false
  when: scheduler_runtime_interrupted.stat.exists

# As long as this link is there the change goes on: the next run takes it up where this one is broken off.
- name: the version to go back to
  file:
    src: "{{ scheduler_runtime_before }}"
    path: "{{ scheduler_runtime_dir }}/before"
    state: link

- block:
    - name: the new version
      file:
        src: "{{ scheduler_runtime.version }}"
        path: "{{ scheduler_runtime_home }}"
        state: link

    - import_tasks: restart.yml
  rescue:
    - name: what the daemons said
      # With --since, journalctl's own -n would give the first lines. The places of a trace would take the room of its words.
      shell: >-
        journalctl -q --no-pager -o cat --since=-2min
        {{ scheduler_runtime_units | map("regex_replace", "^", "_SYSTEMD_UNIT=") | join(" + ") }} | sed '/^ *at /d' | tail -n 5
      register: scheduler_runtime_said
      changed_when: false

    - name: the version before
      file:
        src: "{{ scheduler_runtime_before }}"
        path: "{{ scheduler_runtime_home }}"
        state: link

    - block:
        - import_tasks: restart.yml

        - name: nothing to go back from
          file:
            path: "{{ scheduler_runtime_dir }}/before"
            state: absent
          register: scheduler_runtime_back
      always:
        # Where the version before does not come up either, the next run must get as far as the configuration.
        - name: the note has served
          file:
            path: "{{ scheduler_runtime_note }}"
            state: absent

        # The slaves would be next.
        - name: the new version does not work
          any_errors_fatal: true
          fail:
            msg: >-
              version {{ scheduler_runtime.version }} of the daemons does not come up on {{ inventory_hostname }}, which was put
              back to {{ scheduler_runtime_before }}{{ '' if scheduler_runtime_back is defined else ' and does not work with that either' }};
              hosts after it were not touched. Its log: provision logs
              {{ scheduler_runtime_names }} -l {{ inventory_hostname }} --since 10m. It ends with: {{ scheduler_runtime_said.stdout }}

- name: nothing to go back from
  file:
    path: "{{ scheduler_runtime_dir }}/before"
    state: absent

- name: the note has served
  file:
    path: "{{ scheduler_runtime_note }}"
    state: absent
