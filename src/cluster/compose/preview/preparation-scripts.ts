/**
 * The scripts that prepare a restored volume, in a container of the service's image. A database's script starts the
 * server without a network, sets $PROVISION_DB_PASSWORD, runs $PROVISION_CLEAN, and stops the server. Its arguments are
 * the server's command. The password has only letters and digits, and never appears in an argument or a server's log.
 */
import type { Database } from "./databases.ts";

export const cleanScript = 'sh -ec "$PROVISION_CLEAN"';

export const shellHelpers = String.raw`set -e
fail() { echo "$1" >&2; exit 1; }
# Prints the first of the named variables that is set, directly or through NAME_FILE.
setting() {
  for name; do
    eval "value=\$$name file=\$$name""_FILE"
    [ -z "$file" ] || value=$(cat "$file")
    [ -z "$value" ] || { printf %s "$value"; return; }
  done
}
await_server() {
  until "$@" >/dev/null 2>&1; do
    kill -0 $server 2>/dev/null || fail "the database did not start on the restored data"
    sleep 0.2
  done
}
`;

const postgres = String.raw`
user=$(setting POSTGRES_USER) database=$(setting POSTGRES_DB)
[ -n "$user" ] || user=postgres
[ -n "$database" ] || database=$user
export PGHOST=127.0.0.1 PGPORT=5432 PGUSER="$user" PGDATABASE="$database" PSQLRC=/tmp/preview.psqlrc
# Otherwise psql exits with 0 after a failed statement in a file.
printf '%s\n' '\set ON_ERROR_STOP on' >$PSQLRC
printf '%s\n' 'local all all trust' 'host all all 127.0.0.1/32 trust' >/tmp/preview.hba
chmod 644 /tmp/preview.hba
# The process ID in it is from production's container, and may be in use here.
rm -f "$PGDATA/postmaster.pid"
"$@" -c hba_file=/tmp/preview.hba -c listen_addresses=127.0.0.1 -c port=5432 -c synchronous_standby_names= \
  -c log_statement=none -c log_min_duration_statement=-1 -c log_min_error_statement=panic &
server=$!
await_server pg_isready
psql -q <<SQL
ALTER ROLE CURRENT_USER PASSWORD '$PROVISION_DB_PASSWORD';
SQL
${cleanScript}
kill -INT $server
wait $server
`;

const mariadb = String.raw`
client=$(command -v mariadb || command -v mysql) || fail "the image has no mariadb client"
sql() { "$client" --user=root --batch --skip-column-names --raw; }
answers() { echo 'SELECT 1' | sql; }
unset MYSQL_PWD MYSQL_HOST MARIADB_HOST
"$@" --user=mysql --skip-grant-tables --skip-networking --general-log=0 --slow-query-log=0 &
server=$!
await_server answers
# Prints a statement for each account with this name. Without name resolution, the server ignores those for a host name.
changes() {
  sql <<SQL
SELECT CONCAT('ALTER USER ', QUOTE(User), '@', QUOTE(Host), ' IDENTIFIED BY ''$PROVISION_DB_PASSWORD'';')
FROM mysql.user WHERE HEX(User) = UPPER('$(printf %s "$1" | od -An -v -tx1 | tr -d ' \n')')
AND NOT (@@skip_name_resolve AND Host <> 'localhost' AND Host NOT REGEXP '[%_:/]' AND Host REGEXP '[^0-9.]');
SQL
}
user=$(setting MARIADB_USER MYSQL_USER) of_user= of_root=
if [ -n "$user" ] && [ -n "$(setting MARIADB_PASSWORD MYSQL_PASSWORD)" ]; then
  of_user=$(changes "$user")
  [ -n "$of_user" ] || fail "the restored database has no user $user; use the user name that production has"
fi
if [ -n "$(setting MARIADB_ROOT_PASSWORD MYSQL_ROOT_PASSWORD)" ] || [ -z "$MARIADB_ALLOW_EMPTY_ROOT_PASSWORD$MYSQL_ALLOW_EMPTY_PASSWORD" ]; then
  of_root=$(changes root)
fi
# The client would print a failed statement, with the password.
printf '%s\n' 'SET sql_log_bin = 0; FLUSH PRIVILEGES;' "$of_user" "$of_root" | sql >/dev/null 2>/tmp/preview.errors ||
  fail "cannot set the password: $(grep '^ERROR' /tmp/preview.errors)"
[ -z "$of_root" ] || export MYSQL_PWD="$PROVISION_DB_PASSWORD"
${cleanScript}
kill $server
wait $server
`;

export const databaseScripts: Readonly<Record<Database["engine"], string>> = {
  postgres: shellHelpers + postgres,
  mariadb: shellHelpers + mariadb,
};
