# For a daemon's folder with a file for each flag. What a run has written goes when the variables name it no more; what somebody
# has put there by hand stays. Needs flags_folder, flags_wanted (names below it) and flags_handler. The daemons pass over the list.
- name: flags that a run has written
  slurp:
    src: "{{ flags_folder }}/.written"
  register: flags_written
  failed_when: false

- name: flags that were taken back
  file:
    path: "{{ flags_folder }}/{{ item }}"
    state: absent
  loop: >-
    {{ (flags_written.content | default('') | b64decode).splitlines()
    | select('match', '(attributes/)?[^./][^/]*$') | difference(flags_wanted) | sort }}
  notify: "{{ flags_handler }}"

# Before they are written: a run that is cut off leaves none that the next would not know.
- name: flags that this run writes
  copy:
    content: "{{ flags_wanted | sort | join('\n') }}\n"
    dest: "{{ flags_folder }}/.written"
    mode: "0644"
