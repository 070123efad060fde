# Status 409 means that a deployment is running, such as the move that an interrupted run started.
- name: Start to move {{ provision_switch_group }}
  uri:
    url: "{{ provision_switch_route }}&group={{ provision_switch_group }}"
    method: POST
  register: provision_switch_started
  until: provision_switch_started.status not in [-1, 409, 502, 503]
  retries: 150
  delay: 2
  changed_when: provision_switch_started.json.deploymentId is defined
  failed_when: false

# The deployment has its own deadline.
- name: Wait for the new containers of {{ provision_switch_group }}
  uri:
    url: "{{ provision_switch_route }}&deployment={{ provision_switch_started.json.deploymentId | default('') }}"
  register: provision_switch_progress
  until: provision_switch_progress.status == 200 and provision_switch_group not in provision_switch_progress.json.deploying
  retries: 3600
  delay: 1
  when: provision_switch_started.status == 200

- name: Check the move of {{ provision_switch_group }}
  vars:
    provision_switch_problem: >-
      {{ provision_switch_started.json.message | default(provision_switch_started.msg) if provision_switch_started.status != 200
      else provision_switch_progress.json.failure | default(provision_switch_progress.json.unrouted.get(provision_switch_group, [])
      | map("regex_replace", "$", " still has an old container") | join(", ")) }}
  assert:
    that: provision_switch_problem == ""
    fail_msg: |-
      {{ provision_switch_group }} has not moved to the routed network: {{ provision_switch_problem }}
      fix: find the cause with provision doctor. The next run continues with this project
    quiet: true

- name: Report the move of {{ provision_switch_group }}
  debug:
    msg: "{{ provision_switch_group }} has new containers on the routed network. As in a release, files outside its volumes may have been discarded"
