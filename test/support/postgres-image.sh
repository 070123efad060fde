#!/bin/sh
# usage: postgres-image.sh TAG
# Builds an image from this machine's PostgreSQL packages, with the official image's data path, user, variables and init scripts.
set -eu
root=$(mktemp -d)
trap 'rm -rf "$root"' EXIT
chmod 755 "$root"
home=$(printf '%s\n' /usr/lib/postgresql/* | sort -V | tail -n 1)
tag=$1
set -- "$home"/bin/* "$home"/lib/plpgsql.so "$home"/lib/dict_snowball.so "$home"/lib/citext.so "$home"/lib/hstore.so \
  "$home"/lib/pgcrypto.so "$home"/lib/pg_trgm.so "$home"/lib/uuid-ossp.so /usr/bin/perl /usr/bin/getent /usr/bin/locale /bin/busybox
{
  printf '%s\n' "$@" /usr/share/postgresql /usr/share/zoneinfo/UTC /usr/lib/*/perl-base
  ldd "$@" 2>/dev/null | sed -n 's|^[^/]*\(/[^ ]*\) (0x.*|\1|p'
} | sort -u | xargs cp -RL --parents -t "$root"
chroot "$root" /bin/busybox --install -s /bin
mkdir -p "$root/etc" "$root/var/lib/postgresql/data" "$root/var/run" "$root/docker-entrypoint-initdb.d"
mkdir -m 1777 "$root/tmp" "$root/var/run/postgresql"
printf '%s\n' root:x:0:0::/:/bin/sh postgres:x:999:999::/var/lib/postgresql:/bin/sh >"$root/etc/passwd"
printf '%s\n' root:x:0: postgres:x:999: >"$root/etc/group"
cat >"$root/entrypoint" <<'SCRIPT'
#!/bin/sh
set -e
[ "$1" = postgres ] || exec "$@"
if [ "$(id -u)" = 0 ]; then
  chown postgres "$PGDATA"
  chmod 700 "$PGDATA"
  exec perl -MPOSIX -e 'setgid 999; setuid 999; exec @ARGV' "$0" "$@"
fi
if [ ! -s "$PGDATA/PG_VERSION" ]; then
  [ -z "$POSTGRES_PASSWORD_FILE" ] || POSTGRES_PASSWORD=$(cat "$POSTGRES_PASSWORD_FILE")
  export POSTGRES_USER="${POSTGRES_USER:-postgres}"
  export POSTGRES_DB="${POSTGRES_DB:-$POSTGRES_USER}"
  printf '%s\n' "$POSTGRES_PASSWORD" | initdb --auth=trust --username="$POSTGRES_USER" --pwfile=/dev/stdin
  echo 'host all all all scram-sha-256' >>"$PGDATA/pg_hba.conf"
  if [ "$POSTGRES_DB" != postgres ] || [ -n "$(ls /docker-entrypoint-initdb.d)" ]; then
    sql() { PGHOST= psql -X -v ON_ERROR_STOP=1 -U "$POSTGRES_USER" -d "$POSTGRES_DB" "$@"; }
    PGHOST= pg_ctl --wait --options="-c listen_addresses=''" start
    [ "$POSTGRES_DB" = postgres ] || PGHOST= createdb -U "$POSTGRES_USER" "$POSTGRES_DB"
    for file in /docker-entrypoint-initdb.d/*; do
      case $file in
        *.sh) sh -e "$file" ;;
        *.sql) sql -f "$file" ;;
        *.sql.gz) gzip -dc "$file" | sql ;;
      esac
    done
    pg_ctl --wait stop
  fi
fi
exec "$@" -c listen_addresses='*'
SCRIPT
chmod 755 "$root/entrypoint"
docker build --quiet --tag "$tag" --file - "$root" <<DOCKERFILE
FROM scratch
COPY . /
ENV PATH=$home/bin:/usr/bin:/bin PGDATA=/var/lib/postgresql/data PG_MAJOR=${home##*/}
ENTRYPOINT ["/entrypoint"]
CMD ["postgres"]
STOPSIGNAL SIGINT
DOCKERFILE
