# See docs/reference/role-variables.md. Describe a new variable in this role's README.md.
zookeeper_hosts: "{{ groups['mesos_masters'] }}"
zookeeper_client_port: 2181
zookeeper_peer_port: 2888
zookeeper_election_port: 3888

zookeeper_data_dir: /var/lib/zookeeper
zookeeper_tick_time_ms: 1000
zookeeper_init_limit_ticks: 20
# A quorum whose leader lost its power stands still for this long. With the sessions of masters and Marathons (8 s) it
# makes the longest failover; two thirds of such a session outlast it, so that those who lead elsewhere go on leading.
zookeeper_sync_limit_ticks: 4
zookeeper_max_client_connections: 0
zookeeper_snapshots_kept: 3
zookeeper_purge_interval_hours: 24
zookeeper_four_letter_words: [ruok, srvr, mntr, conf, isro]

# An eighth of the host's memory, between 256 and 2048 MB: Marathon keeps 64 MB there at most.
zookeeper_heap_mb: "{{ [[(ansible_memtotal_mb // 8), 256] | max, 2048] | min }}"
# maxOrder shrinks each of Netty's buffer pools from 16 MiB to 512 KiB.
zookeeper_java_options: [-Xms24m, -XX:+UseSerialGC, -XX:TieredStopAtLevel=1, -Dio.netty.allocator.maxOrder=6]

zookeeper_extra_config: {}

zookeeper_quorum_retries: 30
zookeeper_quorum_delay_s: 2
