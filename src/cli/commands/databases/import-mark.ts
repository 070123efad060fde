/**
 * The scripts that keep a container's database unchanged from its import until its service is switched over. A client
 * can override the read-only default, as Go's lib/pq does, so the database also records its count of written rows.
 */
const writtenRows = "(SELECT coalesce(sum(n_tup_ins + n_tup_upd + n_tup_del), 0) FROM pg_stat_user_tables)";
const sessions =
  "FROM pg_stat_activity WHERE datname = current_database() AND pid <> pg_backend_pid() AND usename IS NOT NULL";

/** A session keeps the defaults with which it started. */
const alter = (readOnly: string): string => `sql -v name="$PGDATABASE" >/dev/null <<'SQL'
ALTER DATABASE :"name" ${readOnly};
ALTER DATABASE :"name" SET provision.imported = '';
SQL
old=$(sql -c "SELECT coalesce(string_agg(pid::text, ','), '0') ${sessions}")
until [ "$(sql -c "SELECT count(pg_terminate_backend(pid)) ${sessions} AND pid IN ($old)")" = 0 ]; do sleep 1; done
`;

export const freezeScript = alter("SET default_transaction_read_only = on");

/** Prints the count for `markScript`. */
export const countScript = `sql -c 'SELECT ${writtenRows}'`;

export const thawScript = alter("RESET default_transaction_read_only");

export const markScript = `sql -v name="$PGDATABASE" -v rows="$1" <<'SQL'
ALTER DATABASE :"name" SET provision.imported = :'rows';
SQL`;

/** Prints `never`, `written` or `unchanged`. It avoids `sql`, which would hide the read-only default. */
export const importStateScript = `psql -XqAtw -c "SELECT CASE
  WHEN coalesce(current_setting('provision.imported', true), '') = '' THEN 'never'
  WHEN current_setting('provision.imported', true) = ${writtenRows}::text
    AND current_setting('default_transaction_read_only')::boolean THEN 'unchanged'
  ELSE 'written' END"`;
