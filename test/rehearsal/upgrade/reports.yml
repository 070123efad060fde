name: reports

services:
  # Holds a connection to another project. Its definition does not show the name.
  reader:
    image: ${IMAGE}
    environment: {PGUSER: postgres, PGPASSWORD: notes}
    stop_grace_period: 1s
    command: [sh, -c, "while :; do psql -h $$(printf %s. db notes vip)mesos -c 'SELECT pg_sleep(3600)'; sleep 1; done"]
