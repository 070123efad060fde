# Provision's alert rules. docs/reference/alerts.md describes them.
#
# One fault raises one alert. An effect is held back in its own expression, not by Alertmanager's inhibition, which would
# lose resolutions and let the effect through when its cause resolves first. "COND and ALERTS{firing}" keeps an alert that
# is already firing, so that a later fault does not resolve it.
groups:
  - name: provision
    rules:
      # doctor reads these thresholds from this file (src/cluster/doctor/alert-threshold.ts). Keep each a plain number.
      #
      # This percentage applies to inodes too. Only DiskFilling forecasts, because doctor has no history.
      - {record: "provision:threshold:disk_used_percent", expr: 90}
      # A disk with this much free space is never low, because 10% of a large disk is still plenty.
      - {record: "provision:threshold:disk_free_gib", expr: 20}
      # doctor also checks the CA, and warns about it earlier.
      - {record: "provision:threshold:certificate_days", expr: 21}
      # No warning while more of the lifetime remains: short-lived certificates are renewed when a third is left.
      - {record: "provision:threshold:certificate_lifetime_ratio", expr: 0.25}

      - record: provision:host_down
        expr: max by (host, hostname, master, agent) (up{job=~"node|mesos-master|mesos-slave|marathon"}) == 0
      # Services and apps need some time after their host returns.
      - record: provision:host_recently_down
        expr: max_over_time(provision:host_down[2m])
      # No ZooKeeper server serves without a quorum.
      - record: provision:no_quorum
        expr: max(mesos_zookeeper_servers_serving) == 0
      - record: provision:no_leader
        expr: absent(mesos_master_elected == 1) or absent(marathon_leader_gauge == 1)
      # 1 if the service is stopped, 2 if it has failed or is restarting, 3 if it runs but does not respond.
      - record: provision:service_down
        expr: >-
          min by (host, service) (
            label_replace(label_replace(
              (node_systemd_unit_state{state="inactive"} == 1) or 2 * (node_systemd_unit_state{state=~"failed|activating"} == 1),
              "service", "$1", "name", "(?:provision-)?(.+)[.]service"), "service", "cluster-network", "service", "network")
            or label_replace(3 + (up{job=~"mesos-master|mesos-slave|marathon"} == 0), "service", "$1", "job", "(.+)"))
          unless on (service) label_replace(vector(1), "service", "backup", "", "")
      # Marathon's problems stay as they were while no leader reports them.
      - record: provision:problem
        expr: >-
          max by (kind, app, job_id, volumes, hostname, what, why, fix) (label_replace(marathon_problem, "hostname", "$1", "exported_hostname", "(.*)"))
          or (provision:problem unless on () marathon_problems)
      - record: provision:database_problem
        expr: >-
          max by (kind, host, app, what, why, fix) (label_replace(marathon_database_problem, "host", "$1", "data_host", "(.*)"))
          or (provision:database_problem unless on () marathon_database_problems and on () (provision:no_leader or last_over_time(marathon_database_problems[5m])))
      - record: provision:app_errors
        expr: >-
          sum by (app) (rate(haproxy_bridge_server_errors_total[1m]) * 60) >= 5
          and sum by (app) (rate(haproxy_bridge_server_errors_total[1m])) > 0.05 * sum by (app) (rate(haproxy_bridge_responses_total[1m]))
      - record: provision:agent_down
        expr: group by (host) (provision:host_down{agent="true"} or provision:service_down{service=~"mesos-slave|docker"})
      # Marathon learns of a dead agent only after the alert is sent, or ten minutes later if the leading master died too.
      - record: provision:agent_apps
        expr: >-
          group by (host, app) (mesos_containers_running{app!=""})
          or (provision:agent_apps and on (host) up{job="containers"} == 0)
      # Like the problems, these stay while no leader reports them: the dead host may have been the leader too.
      - record: provision:host_volumes
        expr: >-
          max by (hostname, volumes) (label_replace(marathon_host_volumes_backup_seconds, "hostname", "$1", "data_host", "(.*)"))
          or (provision:host_volumes unless on () marathon_problems)
      - record: provision:host_path_apps
        expr: >-
          max by (hostname, app) (label_replace(marathon_host_path_app, "hostname", "$1", "data_host", "(.*)"))
          or (provision:host_path_apps unless on () marathon_problems)
      # A dead host is silent too, and a stopped bridge leaves its last values behind.
      - record: provision:tunnel_down
        expr: >-
          max by (host, peer) (haproxy_bridge_tunnel_up) == 0
            and on (peer) label_replace(up{job="node"}, "peer", "$1", "host", "(.*)")
            unless on (peer) label_replace(provision:host_recently_down, "peer", "$1", "host", "(.*)")
            unless on (host) (provision:host_recently_down or provision:service_down{service="haproxy-bridge"})
          or (max by (host, peer) (haproxy_bridge_tunnel_up) == 0 and provision:tunnel_down and provision:tunnel_down offset 1m)
      # A dying host's tunnels are down for one scrape before the host is.
      - record: provision:app_disruption
        expr: >-
          provision:agent_down or group(provision:tunnel_down and provision:tunnel_down offset 30s)
          or group(provision:database_problem{kind="database-no-primary"})
      # App trouble that begins around the loss of an agent, a tunnel or the database primary counts as its effect, until that is back.
      - record: provision:host_effect
        expr: >-
          group by (app) (provision:problem{app!=""} or provision:app_errors)
          and on () max_over_time(provision:app_disruption[2m])
          and on (app) (
            max_over_time(provision:host_effect[2m])
            or (group by (app) (provision:problem{app!=""} or provision:app_errors)
              and on () (provision:app_disruption unless provision:app_disruption offset 3m)))
          unless on (app) ALERTS{alertstate="firing"}

      - alert: HostDown
        # Without a quorum, one alert names all lost masters.
        expr: >-
          max by (host, master, agent) (provision:host_down unless on () provision:no_quorum)
          or max by (host, master, agent) (provision:host_down and on (host) ALERTS{alertname="HostDown", alertstate="firing"})
        for: 45s
        keep_firing_for: 1m
        labels: &outage {severity: critical, scope: availability}
        annotations:
          summary: "{{ $labels.host }} is unreachable: the host is down, or there is no route to it"
          description: >-
            {{ if $labels.master }}a master is missing from the ZooKeeper quorum{{ else }}its tasks are rescheduled on other agents
            if there is capacity, except those with persistent volumes{{ end }}{{ if $labels.agent }}
            {{- $down := printf "provision:agent_apps{host=%q} unless on (app) mesos_containers_running" $labels.host }}
            {{- with printf "topk(20, %s)" $down | query }}; apps down:{{ range sortByLabel "app" . }} {{ .Labels.app }}{{ end }}{{ end }}
            {{- with printf "topk(20, provision:host_effect unless on (app) (%s))" $down | query }}; affected
            apps:{{ range sortByLabel "app" . }} {{ .Labels.app }}{{ end }}{{ end }}
            {{- $here := printf "and on (hostname) provision:host_down{host=%q}" $labels.host }}
            {{- with printf "topk(20, (floor(clamp_min(time() - (provision:host_volumes > 0), 1)) or provision:host_volumes) %s)" $here | query }};
            volumes:{{ range $index, $set := sortByLabel "volumes" . }}{{ if $index }},{{ end }} {{ reReplaceAll "#0$" "" .Labels.volumes }}
            ({{ if .Value }}snapshot {{ humanizeDuration .Value | reReplaceAll "^([^ ]+ [^ ]+) .*" "$1" }} old{{ else }}no snapshot{{ end }}){{ end }}{{ end }}
            {{- with printf "topk(20, provision:host_path_apps %s)" $here | query }}; waiting for their host
            paths:{{ range sortByLabel "app" . }} {{ .Labels.app }}{{ end }}{{ end }}{{ end }}
            {{- range printf "provision:database_problem{host=%q}" $labels.host | query }}; {{ .Labels.what }}: {{ .Labels.why }}{{ end }}
          # A host that is only cut off from the masters still takes writes, which a restore would leave behind.
          fix: >-
            {{ $here := printf "and on (hostname) provision:host_down{host=%q}" $labels.host -}}
            {{ with printf "provision:host_volumes > 0 %s" $here | query }}provision doctor  # shows whether the host is down or only cut
            off; bring it back, or if it is permanently lost, run provision volume restore / --host {{ first . | label "hostname" }}
            {{- else }}start the host (test the connection with provision exec {{ $labels.host }} -- true){{ end }}

      - alert: NoQuorum
        expr: provision:no_quorum
        for: 45s
        keep_firing_for: 1m
        labels: *outage
        annotations:
          summary: >-
            ZooKeeper has no quorum{{ range $index, $down := query "provision:host_down{master='true'} or provision:service_down{service='zookeeper'}"
            | sortByLabel "host" }}{{ if $index }},{{ else }}:{{ end }} {{ if .Labels.service }}zookeeper on {{ .Labels.host }} is
            down{{ else }}{{ .Labels.host }} is unreachable{{ end }}{{ end }}
          description: nothing can be scheduled; running tasks are not affected
          fix: >-
            {{ if query "provision:service_down{service='zookeeper'} == 1" }}provision start zookeeper{{ else }}provision doctor{{ end }}

      - alert: NoLeader
        # Marathon comes second, so that one alert covers a fault that stops both elections.
        expr: >-
          (label_replace(max(mesos_master_elected) == 0, "service", "mesos-master", "", "")
            or on () label_replace(max(marathon_leader_gauge) == 0, "service", "marathon", "", ""))
          unless on () max_over_time(provision:no_quorum[2m])
        for: 1m
        keep_firing_for: 1m
        labels: *outage
        annotations:
          summary: "{{ $labels.service }} has no leader"
          description: '{{ if eq $labels.service "marathon" }}no app instance is started or replaced{{ else }}no task can start{{ end }}'
          fix: provision restart {{ $labels.service }}

      - alert: ServiceDown
        expr: >-
          provision:service_down unless on (host) provision:host_recently_down
            unless (provision:service_down{service=~"zookeeper|mesos-master|marathon"} and on () max_over_time(provision:no_quorum[2m]))
          or (provision:service_down and on (host, service) ALERTS{alertname="ServiceDown", alertstate="firing"})
        for: 45s
        keep_firing_for: 1m
        labels: *outage
        annotations:
          summary: >-
            {{ $labels.service }} on {{ $labels.host }} {{ if eq $value 1.0 }}is stopped{{ else if eq $value 2.0 }}has failed{{ else }}is
            running but not responding{{ end }}
          description: >-
            {{ with $labels.service }}
            {{- if eq . "zookeeper" }}the ZooKeeper quorum has one fewer server
            {{- else if eq . "mesos-master" }}one fewer Mesos master is available for failover
            {{- else if eq . "marathon" }}one fewer Marathon is available for failover
            {{- else if eq . "mesos-slave" }}no new tasks start on the host, and its running tasks are eventually marked lost
            {{- else if eq . "docker" }}Docker containers cannot start on the host
            {{- else if eq . "firewall" }}anyone who can reach the ZooKeeper, Mesos and Marathon ports can run commands as root
            {{- else if eq . "dns" }}containers on this host cannot resolve any name
            {{- else if eq . "cluster-network" }}the routed network's tunnels and rules are not restored if they are removed
            {{- else if eq . "haproxy" }}apps are unreachable through this host
            {{- else }}this host's HAProxy receives no backend updates{{ end }}{{ end }}
            {{- if match "^(mesos-slave|docker)$" $labels.service }}{{ with query "topk(20, provision:host_effect)" }}; affected
            apps:{{ range sortByLabel "app" . }} {{ .Labels.app }}{{ end }}{{ end }}{{ end }}
          fix: provision {{ if eq $value 1.0 }}start{{ else }}restart{{ end }} {{ $labels.service }} -l {{ $labels.host }}

      # Each master checks every server. A server counts as serving if any master reaches it.
      - alert: ZooKeeperServerApart
        expr: >-
          min(mesos_zookeeper_servers - mesos_zookeeper_servers_serving) > 0
          unless on () (provision:no_quorum or provision:host_recently_down{master="true"} or provision:service_down{service="zookeeper"})
        for: 5m
        labels: &risk {severity: warning, scope: availability}
        annotations:
          summary: a ZooKeeper server is running but has not joined the quorum, or is unresponsive
          description: the quorum has one fewer server, and this server does not answer clients
          fix: "provision doctor  # names the server and the cause"

      - alert: MarathonWithoutMesos
        expr: max(marathon_mesos_connected_gauge and marathon_leader_gauge == 1) == 0 unless on () provision:no_leader
        for: 2m
        labels: *outage
        annotations:
          summary: the framework "marathon" is not connected to Mesos
          description: it cannot launch tasks or receive their status updates
          fix: provision restart marathon

      - alert: AgentNotRegistered
        expr: max by (host) (mesos_slave_registered) == 0 unless on () provision:no_leader
        for: 2m
        labels: *outage
        annotations:
          summary: mesos-slave on {{ $labels.host }} is running but not registered with the Mesos master
          description: no new tasks start on the agent, and its running tasks are considered lost
          fix: provision restart mesos-slave -l {{ $labels.host }}

      # One alert covers all tunnels. It names the host that most of them share.
      - alert: TunnelDown
        expr: group(provision:tunnel_down)
        for: 1m
        keep_firing_for: 1m
        labels: *outage
        annotations:
          summary: >-
            {{ $counts := "count by (peer) (provision:tunnel_down)" -}}
            {{ $host := printf "%s == scalar(max(%s))" $counts $counts | query | sortByLabel "peer" | first | label "peer" -}}
            no traffic passes through WireGuard between {{ $host }} and
            {{- range $index, $each := printf "provision:tunnel_down{peer=%q}" $host | query | sortByLabel "host" }}
            {{- if lt $index 8 }}{{ if $index }},{{ end }} {{ .Labels.host }}{{ else if eq $index 8 }} and more{{ end }}{{ end }}
            {{- if printf "provision:tunnel_down{host!=%q, peer!=%q}" $host $host | query }}, and between other hosts{{ end }}
          description: >-
            containers and HAProxy cannot reach the instances at the other end
            {{- with query "topk(20, provision:host_effect)" }}; affected apps:{{ range sortByLabel "app" . }} {{ .Labels.app }}{{ end }}{{ end }}
          fix: "provision doctor  # names the cause, such as a blocked UDP port"

      - alert: HaproxyOutOfSync
        # doctor reports this sooner on purpose (src/cluster/doctor/network/routing.ts): it notifies nobody.
        expr: >-
          max by (host) (time() - haproxy_bridge_in_step_timestamp_seconds) > 120
          unless on () provision:no_leader
          unless on (host) provision:service_down{service=~"haproxy|haproxy-bridge"}
        for: 3m
        labels: *outage
        annotations:
          summary: HAProxy on {{ $labels.host }} is out of sync with Marathon
          description: it sends requests to outdated backend addresses
          fix: "provision logs haproxy-bridge -l {{ $labels.host }}  # shows the cause"

      - alert: RoutingProblem
        expr: >-
          max(haproxy_bridge_problems) > 0
          unless on () (provision:no_leader or provision:service_down{service=~"haproxy|haproxy-bridge"} or ALERTS{alertname="HaproxyOutOfSync"})
        for: 10m
        labels: *risk
        annotations:
          summary: HAProxy cannot route all apps as their definitions ask
          description: a port, host name, label or certificate is unusable
          fix: "provision doctor  # names the app and the cause"

      - alert: AppFailing
        expr: >-
          group by (app) (provision:problem{kind=~"app-failing|app-down|app-exited"}) unless on (app) provision:host_effect
            unless on (app) (ALERTS{alertname="DeploymentFailed", alertstate="firing"} or max_over_time(provision:database_problem[2m]))
          or group by (app) (provision:problem{kind=~"app-failing|app-down|app-exited|app-starting|deployment-failed"}
            and on (app) ALERTS{alertname="AppFailing", alertstate="firing"})
        for: 45s
        keep_firing_for: 1m
        labels: *outage
        # The texts are not labels, because a changed label would make it a new alert.
        annotations: &problem
          summary: >-
            {{ with printf "provision:problem{app=%q, job_id=%q, volumes=%q}" $labels.app $labels.job_id $labels.volumes | query }}{{ first . | label "what" }}{{ end }}
          description: >-
            {{ with printf "provision:problem{app=%q, job_id=%q, volumes=%q}" $labels.app $labels.job_id $labels.volumes | query }}{{ first . | label "why" }}{{ end }}
          fix: >-
            {{ with printf "provision:problem{app=%q, job_id=%q, volumes=%q}" $labels.app $labels.job_id $labels.volumes | query }}{{ first . | label "fix" }}{{ end }}

      - alert: DeploymentFailed
        expr: group by (app) (provision:problem{kind="deployment-failed"}) unless on (app) ALERTS{alertname="AppFailing", alertstate="firing"}
        for: 45s
        labels: &warning {severity: warning}
        annotations: *problem

      - alert: AppDegraded
        expr: >-
          group by (app) (provision:problem{kind="app-degraded"}) unless on (app) provision:host_effect
          or group by (app) (provision:problem{app!=""} and on (app) ALERTS{alertname="AppDegraded", alertstate="firing"})
        for: 10m
        keep_firing_for: 1m
        labels: *risk
        annotations: *problem

      - alert: AutoscaleLimit
        expr: group by (app) (provision:problem{kind="autoscale-limit"}) unless on (app) provision:host_effect
        for: 5m
        # A deployment or a new Marathon leader interrupts the measurements.
        keep_firing_for: 5m
        labels: *risk
        annotations: *problem

      - alert: HighErrorRate
        # An app without instances also returns 503: it is suspended, in a stop-first update, or has its own alert.
        expr: >-
          provision:app_errors
            and on (app) (min by (app) (min_over_time(marathon_app_instances_available[2m])) > 0)
            unless on (app) (provision:host_effect or provision:problem{kind=~"app-failing|deployment-failed"})
          or (provision:app_errors and on (app) ALERTS{alertname="HighErrorRate", alertstate="firing"})
        for: 90s
        keep_firing_for: 1m
        labels: *outage
        annotations:
          summary: app {{ $labels.app }} answers more than 5% of its requests with HTTP 5xx
          description: '{{ printf "%.0f" $value }} requests failed in the last minute'
          fix: >-
            provision logs {{ $labels.app }}  # shows the errors; provision app rollback
            {{ with printf "marathon_app_project{app=%q}" $labels.app | query }}{{ . | first | label "project" }} undoes the project's last release{{ else }}{{ $labels.app }} restores the previous configuration{{ end }}

      - alert: JobFailing
        expr: >-
          group by (job_id) (provision:problem{job_id!=""} unless on (hostname) provision:host_recently_down
            unless (provision:problem{kind="job-waiting"} and on () (provision:no_leader or max_over_time(provision:agent_down[2m])))
            or (provision:problem{job_id!=""} and on (job_id) ALERTS{alertname="JobFailing", alertstate="firing"}))
        labels: *warning
        annotations: *problem

      - alert: BackupFailing
        # A backup is retried 15 minutes after it fails.
        expr: >-
          group by (volumes) (provision:problem{volumes!=""} unless on (hostname) max_over_time(provision:host_down[20m])
            or (provision:problem{volumes!=""} and on (volumes) ALERTS{alertname="BackupFailing", alertstate="firing"}))
        for: 30s
        keep_firing_for: 1m
        labels: *warning
        annotations: *problem

      - alert: DatabaseNoPrimary
        expr: group(provision:database_problem{kind="database-no-primary"})
        for: 1m
        keep_firing_for: 1m
        labels: *outage
        annotations:
          summary: '{{ range query "provision:database_problem{kind=`database-no-primary`}" }}{{ .Labels.what }}{{ end }}'
          description: '{{ range query "provision:database_problem{kind=`database-no-primary`}" }}{{ .Labels.why }}{{ end }}'
          fix: '{{ range query "provision:database_problem{kind=`database-no-primary`}" }}{{ .Labels.fix }}{{ end }}'

      # Marathon reports one of these for each host.
      - record: provision:database_member_problem
        expr: provision:database_problem{kind=~"database-(unreplicated|replica-.*|member-unreachable|failover)"}
      - record: provision:database_member_fault
        expr: >-
          group by (host, kind) (provision:database_member_problem) unless on (host) provision:host_recently_down
          or group by (host, kind) (provision:database_member_problem)
            and on (host) ALERTS{alertname=~"Database(Unreplicated|Replica.*|MemberUnreachable)", alertstate="firing"}
      # The alert about a lost primary mentions the failover, which therefore needs none after that host has rejoined.
      - record: provision:database_failover_reported
        expr: >-
          group by (host) (provision:database_member_problem{host!=""}) and on (host) (
            ALERTS{alertname=~"HostDown|DatabaseUnreplicated|DatabaseReplicaMissing", alertstate="firing"}
            or max_over_time(provision:database_failover_reported[2m]))

      - alert: DatabaseUnreplicated
        expr: group by (host) (provision:database_member_fault{kind="database-unreplicated"})
        for: 1m
        keep_firing_for: 1m
        labels: *outage
        annotations: &database_member
          summary: '{{ range printf "provision:database_member_problem{host=%q}" $labels.host | query }}{{ .Labels.what }}{{ end }}'
          description: '{{ range printf "provision:database_member_problem{host=%q}" $labels.host | query }}{{ .Labels.why }}{{ end }}'
          fix: '{{ range printf "provision:database_member_problem{host=%q}" $labels.host | query }}{{ .Labels.fix }}{{ end }}'

      - alert: DatabaseReplicaMissing
        expr: group by (host) (provision:database_member_fault{kind="database-replica-missing"})
        for: 1m
        keep_firing_for: 1m
        labels: *risk
        annotations: *database_member

      - alert: DatabaseReplicaLagging
        expr: group by (host) (provision:database_member_fault{kind="database-replica-lagging"})
        for: 5m
        keep_firing_for: 1m
        labels: *risk
        annotations: *database_member

      - alert: DatabaseMemberUnreachable
        expr: group by (host) (provision:database_member_fault{kind="database-member-unreachable"})
        for: 2m
        keep_firing_for: 1m
        labels: *risk
        annotations: *database_member

      - alert: DatabaseFailover
        expr: >-
          group by (host) (provision:database_member_fault{kind="database-failover"})
          unless on (host) provision:database_failover_reported
        for: 45s
        keep_firing_for: 1m
        labels: *warning
        annotations: *database_member

      - alert: DatabaseDiskFilling
        # DiskFilling covers the hosts that have a node exporter.
        expr: group by (host) (provision:database_problem{kind="database-disk-full"}) unless on (host) up{job="node"}
        for: 45s
        keep_firing_for: 1m
        labels: *warning
        annotations:
          summary: '{{ range printf "provision:database_problem{kind=`database-disk-full`, host=%q}" $labels.host | query }}{{ .Labels.what }}{{ end }}'
          description: '{{ range printf "provision:database_problem{kind=`database-disk-full`, host=%q}" $labels.host | query }}{{ .Labels.why }}{{ end }}'
          fix: '{{ range printf "provision:database_problem{kind=`database-disk-full`, host=%q}" $labels.host | query }}{{ .Labels.fix }}{{ end }}'

      # One alert covers all three, because a fault of the repository fails them one after another.
      - record: provision:database_backup_problem
        expr: provision:database_problem{kind=~"database-(archiving|backup|verification)-failed"}
      - alert: DatabaseBackupFailing
        expr: group(provision:database_backup_problem)
        for: 2m
        keep_firing_for: 1m
        labels: *warning
        annotations:
          summary: '{{ range query "provision:database_backup_problem" }}{{ .Labels.what }}{{ end }}'
          description: '{{ range query "provision:database_backup_problem" }}{{ .Labels.why }}{{ end }}'
          fix: '{{ range query "provision:database_backup_problem" }}{{ .Labels.fix }}{{ end }}'

      - alert: DatabaseMissing
        expr: group by (app) (provision:database_problem{kind="database-missing"})
        for: 45s
        keep_firing_for: 1m
        labels: {severity: critical}
        annotations:
          summary: '{{ range printf "provision:database_problem{app=%q}" $labels.app | query }}{{ .Labels.what }}{{ end }}'
          description: '{{ range printf "provision:database_problem{app=%q}" $labels.app | query }}{{ .Labels.why }}{{ end }}'
          fix: '{{ range printf "provision:database_problem{app=%q}" $labels.app | query }}{{ .Labels.fix }}{{ end }}'

      - alert: MasterBackupFailed
        expr: >-
          group by (host) (node_systemd_unit_state{name="provision-backup.service", state="failed"} == 1)
          unless on () max_over_time(provision:no_quorum[10m])
        labels: *warning
        annotations:
          summary: the last backup on {{ $labels.host }} failed
          description: changes since the last successful backup cannot be restored from this host
          fix: "provision exec {{ $labels.host }} -b -- systemctl start provision-backup  # retries the backup; fix the cause first"

      # As df counts it. A device is listed once, however often it is mounted, and keeps its value while its host is down.
      - record: provision:disk_used_ratio
        expr: >-
          max by (host, device) (
            (node_filesystem_size_bytes - node_filesystem_free_bytes)
            / (node_filesystem_size_bytes - node_filesystem_free_bytes + node_filesystem_avail_bytes > 0))
          or (provision:disk_used_ratio and on (host) up{job="node"} == 0)

      - record: provision:inodes_low
        expr: node_filesystem_files_free < (100 - scalar(provision:threshold:disk_used_percent)) / 100 * node_filesystem_files

      - alert: DiskFilling
        # The forecast must hold for half an hour, so that one large image pull does not count.
        expr: >-
          provision:disk_used_ratio >= scalar(provision:threshold:disk_used_percent) / 100
            and on (host, device) node_filesystem_avail_bytes < scalar(provision:threshold:disk_free_gib) * 2^30
          or provision:disk_used_ratio and on (host, device) provision:inodes_low
          or provision:disk_used_ratio > 0.7
            and on (host, device) max_over_time(predict_linear(node_filesystem_avail_bytes[20m], 12 * 3600)[30m:5m]) < 0
            and on (host, device) node_filesystem_avail_bytes offset 50m
          or provision:disk_used_ratio and on (host, device) ALERTS{alertname="DiskFilling", alertstate="firing"}
            and on (host) up{job="node"} == 0
        for: 45s
        keep_firing_for: 1m
        labels: *warning
        annotations:
          summary: >-
            {{ $disk := printf "{host=%q, device=%q}" $labels.host $labels.device -}}
            {{ $free := printf "last_over_time(node_filesystem_avail_bytes%s[1d])" $disk -}}
            {{ with printf "%s < 1.01 * scalar(min(%s)) + 1" $free $free | query | sortByLabel "mountpoint" }}{{ first . | label "mountpoint" }}{{ end }}
            on {{ $labels.host }} {{ if printf "provision:inodes_low%s" $disk | query }}is running out of
            inodes{{ else }}is {{ range printf "ceil(100 * provision:disk_used_ratio%s)" $disk | query }}{{ .Value }}{{ end }}%
            full{{ if query "provision:threshold:disk_used_percent / 100" | first | value | lt $value }}, and will be full within 12 hours at this rate{{ end }}{{ end }}
          description: daemons crash and tasks fail when they cannot write to disk
          fix: >-
            provision doctor -l {{ $labels.host }}  # from {{ query "provision:threshold:disk_used_percent" | first | value }}%, shows what to remove

      - record: provision:certificate_expiry
        expr: >-
          max by (host, certificate) (haproxy_bridge_certificate_expiry_seconds
            and haproxy_bridge_certificate_expiry_seconds - time()
              < clamp_max(
                (haproxy_bridge_certificate_expiry_seconds - haproxy_bridge_certificate_start_seconds)
                  * scalar(provision:threshold:certificate_lifetime_ratio),
                scalar(provision:threshold:certificate_days) * 86400))
          or (provision:certificate_expiry and on (host) up{job="node"} unless on (host) haproxy_bridge_certificate_expiry_seconds
            and on (host) (provision:host_recently_down or up{job="node"} == 0))

      - alert: CertificateExpiring
        expr: min by (certificate) (provision:certificate_expiry) - time()
        for: 30s
        keep_firing_for: 1m
        labels: *warning
        annotations:
          summary: >-
            the certificate {{ $labels.certificate }} on
            {{- range $index, $each := printf "bottomk(4, provision:certificate_expiry{certificate=%q})" $labels.certificate | query | sortByLabel "host" }}
            {{- if $index }},{{ end }} {{ .Labels.host }}{{ end }}
            {{ if lt $value 0.0 }}has expired{{ else }}expires in {{ humanizeDuration $value | reReplaceAll " .*" "" }}{{ end }}
          description: >-
            {{ if match "^/etc/provision/tls/" $labels.certificate }}other cluster hosts{{ else }}browsers{{ end }} will refuse connections
            that use an expired certificate
          fix: >-
            {{ if match "^/etc/provision/tls/" $labels.certificate }}provision run --tags certificates,zookeeper
            {{- else if match "^/etc/haproxy/acme/" $labels.certificate }}provision logs haproxy-bridge  # shows why the renewal fails
            {{- else if match "^/etc/provision/front/" $labels.certificate }}replace the certificate in haproxy_certificate_files in the inventory,
            then provision run --tags haproxy
            {{- else }}replace the certificate file; HAProxy loads it within a minute{{ end }}

      - alert: MonitoringDown
        expr: >-
          max by (host, service) (label_replace(up{job=~"node|prometheus|alertmanager"} == 0, "service", "$1", "job", "(.+)"))
          unless on (host) provision:host_recently_down
        for: 2m
        labels: *risk
        annotations:
          summary: >-
            {{ if eq $labels.service "node" }}the node exporter{{ else }}{{ title $labels.service }}{{ end }} on {{ $labels.host }} is not responding
          description: failures may go unreported
          fix: provision run --tags monitoring

      # Not sent to the receivers. The console, provision alert list and provision doctor show it.
      - alert: ReceiverFailing
        expr: group by (integration) (increase(alertmanager_notification_requests_failed_total[2m]) > 0)
        labels: *warning
        annotations:
          summary: Alertmanager cannot deliver notifications by {{ $labels.integration }}
          description: it keeps retrying the alerts that are still firing
          fix: "provision alert test  # shows the error"

      - alert: Heartbeat
        expr: vector(1)
        labels: {severity: none}
