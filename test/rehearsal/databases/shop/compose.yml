name: shop
services:
  db:
    image: ${IMAGE}
    x-provision: {database: postgres}
    environment:
      POSTGRES_PASSWORD: ${PASSWORD}
    volumes:
      - data:/var/lib/postgresql/data
      - ./init:/docker-entrypoint-initdb.d:ro
    healthcheck:
      test: [CMD, pg_isready, -U, postgres]
      interval: 2s
  writer:
    image: ${IMAGE}
    command: [sh, /writer.sh]
    volumes: ["./writer.sh:/writer.sh:ro"]
    environment:
      PGHOST: db
      PGUSER: postgres
      PGPASSWORD: ${PASSWORD}
      PGCONNECT_TIMEOUT: "2"
    labels: {role: writer}
    stop_grace_period: 1s
    deploy:
      replicas: 2
      placement: {max_replicas_per_node: 1}
      update_config: {order: stop-first}
    depends_on:
      db: {condition: service_healthy}
volumes:
  data:
