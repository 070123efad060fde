# See docs/reference/role-variables.md. Describe a new variable in this role's README.md.
monitoring_enabled: false

monitoring_webhook_url: ""
monitoring_slack_url: ""
monitoring_email_to: ""
monitoring_email_from: ""
monitoring_smtp_url: ""
monitoring_heartbeat_url: ""
monitoring_receiver_config: {}
monitoring_alertmanager_config: {}
monitoring_reminder_hours: 0
monitoring_rule_files: []

monitoring_dir: /var/lib/provision-monitoring
monitoring_max_size_mb: 2048
monitoring_retention_days: 15
monitoring_app_sample_limit: 2000

monitoring_prometheus_port: 9190
monitoring_alertmanager_port: 9193
monitoring_gossip_port: 9194
monitoring_node_exporter_port: 9195
