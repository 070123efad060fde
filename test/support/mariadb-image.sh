#!/bin/sh
# usage: mariadb-image.sh TAG
# Builds an image from this machine's MariaDB packages, with the official image's data path, user and variables.
set -eu
root=$(mktemp -d)
trap 'rm -rf "$root"' EXIT
chmod 755 "$root"
tag=$1
set -- /usr/sbin/mariadbd /usr/bin/mariadb /usr/bin/mariadb-install-db /usr/bin/my_print_defaults /usr/bin/resolveip \
  /usr/bin/setpriv /bin/busybox
{
  printf '%s\n' "$@"
  find /usr/share/mysql /usr/share/mariadb -maxdepth 1 \( -name '*.sql' -o -name english -o -name charsets \) 2>/dev/null || :
  ldd "$@" 2>/dev/null | sed -n 's|^[[:space:]][^/]*\(/[^ ]*\) (0x.*|\1|p'
} | sort -u | xargs cp -RL --parents -t "$root"
chroot "$root" /bin/busybox --install -s /bin
mkdir -p "$root/etc" "$root/var/lib/mysql" "$root/run" "$root/usr/lib/mysql/plugin"
mkdir -m 1777 "$root/tmp" "$root/run/mysqld"
printf '%s\n' root:x:0:0::/:/bin/sh mysql:x:999:999::/:/bin/sh >"$root/etc/passwd"
printf '%s\n' root:x:0: mysql:x:999: >"$root/etc/group"
printf '%s\n' '[mariadbd]' datadir=/var/lib/mysql skip-name-resolve innodb-log-file-size=8M innodb-buffer-pool-size=16M >"$root/etc/my.cnf"
# BusyBox's shell would prefer its own setpriv, which cannot change the user.
sed 's|exec setpriv|exec /usr/bin/setpriv|' "$(dirname "$0")/../rehearsal/real-applications/images/mariadb/docker-entrypoint.sh" >"$root/entrypoint"
chmod 755 "$root/entrypoint"
docker build --quiet --tag "$tag" --file - "$root" <<DOCKERFILE
FROM scratch
COPY . /
ENV PATH=/usr/sbin:/usr/bin:/bin
ENTRYPOINT ["/entrypoint"]
CMD ["mariadbd"]
DOCKERFILE
