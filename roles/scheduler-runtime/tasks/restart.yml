- name: daemons restart
  shell: systemctl restart {{ scheduler_runtime_names }} && systemctl reset-failed {{ scheduler_runtime_names }}
  when: scheduler_runtime_names != ""

# One that cannot work ends, and is started again and again.
- name: daemons stay
  shell: |
    sleep 5
    for unit in {{ scheduler_runtime_names.split() | intersect(scheduler_runtime_well) | join(" ") }}; do
      [ "$(systemctl show --property=NRestarts --value $unit)" = 0 ] && systemctl --quiet is-active $unit ||
        { echo "$unit ends again and again" >&2; exit 1; }
    done
  changed_when: false
  when: scheduler_runtime_names != ""

- name: daemons answer
  uri:
    url: "{{ scheduler_runtime_urls[item.unit] }}{{ item.path }}"
    # It is this host that answers.
    validate_certs: false
    use_proxy: false
    timeout: 5
    return_content: true
    # Who asks for a password, or for a certificate, answers too.
    status_code: [200, 401, 403]
  register: scheduler_runtime_answer
  until: scheduler_runtime_answer is succeeded and item.says in scheduler_runtime_answer.content
  retries: 60
  delay: 1
  loop: "{{ scheduler_runtime_daemons }}"
  loop_control:
    label: "{{ item.unit }}"
    break_when: scheduler_runtime_answer is failed
  when: item.unit in scheduler_runtime_names.split() and item.unit in scheduler_runtime_well and not ansible_check_mode
