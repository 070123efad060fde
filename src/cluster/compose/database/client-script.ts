import { initPendingComment } from "../../../scheduler/databases.ts";

export const initDirectory = "/docker-entrypoint-initdb.d";
export const readyFile = "/tmp/provision-ready";

/** The end of a script that is process 1 and only waits to be stopped. */
export const idleScript = "trap 'exit 0' TERM INT; while :; do sleep 3600 & wait $!; done";

/**
 * The command of a database service's container, in POSIX sh. It logs in, runs the init scripts in the directory $1 that
 * have not finished yet, and creates the file $2. The database's comment lists the finished scripts, one on each line.
 * $3 is the number of attempts to log in: Marathon may still be setting a new password.
 */
export const clientScript = String.raw`set -u
directory=$1 ready=$2 attempts=$3 work=$(mktemp -d)
trap 'exit 143' TERM INT
fail() { printf '%s\n' "$1" >&2; exit 1; }
sql() { psql -X -q -w -v ON_ERROR_STOP=1 "$@"; }
command -v psql >/dev/null || fail "the image has no psql; use the official postgres image, or one built from it"
query="SELECT shobj_description(oid, 'pg_database') FROM pg_database WHERE datname = current_database()"
until state=$(PGCONNECT_TIMEOUT=5 sql -At -c "$query" 2>"$work/error"); do
  attempts=$((attempts - 1))
  [ $attempts -gt 0 ] || fail "cannot log in to the database $PGDATABASE; see provision db list: $(cat "$work/error")"
  sleep 1
done
printf '%s\n' "SELECT format('COMMENT ON DATABASE %I IS %L', current_database(), :'state') \\gexec" >"$work/record"
run_sql() {
  # Reconnecting would silently roll back the statements before it.
  if grep -Eq '^[[:space:]]*\\c(onnect)?([[:space:]]|$)' "$1"; then set -- -f "$1"; else set -- -1 -f "$1"; fi
  sql -v state="$state" "$@" -f "$work/record"
}
run_sh() {
  if [ -x "$1" ]; then "$1"; else "$(command -v bash || echo sh)" -e "$1"; fi && sql -v state="$state" -f "$work/record"
}
case $state in '${initPendingComment}'*)
  for file in "$directory"/*; do
    name=$(basename "$file")
    if [ ! -f "$file" ] || printf '%s\n' "$state" | grep -Fxq -e "$name"; then continue; fi
    state=$(printf '%s\n' "$state" "$name")
    echo "running $file"
    case $name in
      *.sh) run_sh "$file" ;;
      *.sql) run_sql "$file" ;;
      *.sql.gz) gzip -dc "$file" >"$work/sql" && run_sql "$work/sql" ;;
      *.sql.xz) xz -dc "$file" >"$work/sql" && run_sql "$work/sql" ;;
      *.sql.zst) zstd -dc "$file" >"$work/sql" && run_sql "$work/sql" ;;
      *) echo "ignored, because it is neither SQL nor a shell script" ;;
    esac || fail "the init script $name failed. It runs as $PGUSER, who is no superuser. The next deploy continues with it."
  done
  sql -v state= -f "$work/record" || exit
esac
rm -r "$work"
: >"$ready"
${idleScript}
`;
