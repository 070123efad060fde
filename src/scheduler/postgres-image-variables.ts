/** Returns the `NAME=VALUE` entries of an image that describe its PostgreSQL. None of them is secret. */
export const postgresVariablesIn = (entries: readonly string[] | null | undefined): readonly string[] =>
  (entries ?? []).filter((entry) =>
    /^(?:PG_MAJOR|PGDATA|POSTGRES_(?:USER|DB|INITDB_ARGS|HOST_AUTH_METHOD))=/.test(entry),
  );
