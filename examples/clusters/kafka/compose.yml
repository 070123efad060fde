# Each node is a broker and a KRaft controller. Clients connect to kafka1:9092,kafka2:9092,kafka3:9092 with acks=all.
name: kafka

x-node: &node
  image: ${REGISTRY:-docker.io/apache}/kafka:4.4.0
  restart: unless-stopped

x-settings: &settings
  CLUSTER_ID: cHJvdmlzaW9uLWthZmthMQ
  KAFKA_PROCESS_ROLES: broker,controller
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka1:9093,2@kafka2:9093,3@kafka3:9093
  KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_LISTENERS: PLAINTEXT://:9092,CONTROLLER://:9093
  KAFKA_LOG_DIRS: /var/lib/kafka/data
  KAFKA_DEFAULT_REPLICATION_FACTOR: 3
  KAFKA_MIN_INSYNC_REPLICAS: 2
  KAFKA_HEAP_OPTS: -Xmx512m

services:
  kafka1:
    <<: *node
    environment: {<<: *settings, KAFKA_NODE_ID: 1, KAFKA_ADVERTISED_LISTENERS: "PLAINTEXT://kafka1:9092"}
    volumes: [kafka1:/var/lib/kafka/data]
    x-provision: {constraints: [[hostname, IS, "${HOST1:-agent1}"]]}
  kafka2:
    <<: *node
    environment: {<<: *settings, KAFKA_NODE_ID: 2, KAFKA_ADVERTISED_LISTENERS: "PLAINTEXT://kafka2:9092"}
    volumes: [kafka2:/var/lib/kafka/data]
    x-provision: {constraints: [[hostname, IS, "${HOST2:-agent2}"]]}
  kafka3:
    <<: *node
    environment: {<<: *settings, KAFKA_NODE_ID: 3, KAFKA_ADVERTISED_LISTENERS: "PLAINTEXT://kafka3:9092"}
    volumes: [kafka3:/var/lib/kafka/data]
    x-provision: {constraints: [[hostname, IS, "${HOST3:-agent3}"]]}

volumes: {kafka1: {}, kafka2: {}, kafka3: {}}
