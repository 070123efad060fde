#!/bin/sh
# Inserts five rows a second on one connection, as a pool would. Prints each acknowledged row, with its time and its server.
while :; do
  psql -qAt -v ON_ERROR_STOP=1 <<'SQL'
INSERT INTO orders DEFAULT VALUES RETURNING id, extract(epoch FROM clock_timestamp()), inet_server_addr() \watch 0.2
SQL
  sleep 0.2
done
