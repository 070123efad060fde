- name: restart docker
  rolling: 1
  when: docker_service | default({}) is not changed
  block:
    # Whether containers outlast a restart is for the engine that ends to say. It takes this setting without one.
    - name: the engine of before knows of live-restore
      shell: |
        systemctl reload docker || exit 0
        for try in 1 2 3 4 5 6 7 8 9 10; do
          timeout 10 docker info 2>/dev/null | grep -q 'Live Restore Enabled: true' && exit
          sleep 1
        done
        echo "Docker has not taken live-restore, and its containers would end: provision restart docker has them replaced first" >&2
        exit 1
      changed_when: false
      when: docker_daemon_config["live-restore"] | default(false) | bool and ansible_service_mgr == "systemd"

    - import_tasks: restart.yml
