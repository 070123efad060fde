#!/bin/sh
# usage: inspect.sh RECORD DIRECTORY [FORMER_RECORD]
# Prints what the role needs to know about this host, as JSON. A new or decommissioned host is not a member.
is() { if "$@" >/dev/null 2>&1; then echo true; else echo false; fi; }
is_member() {
  for unit in mesos-master mesos-slave; do
    [ ! -L "/etc/systemd/system/multi-user.target.wants/$unit.service" ] || return 0
  done
  return 1
}
has_tls() { [ -e /etc/provision/tls/host.pem ] && [ ! -e /etc/provision/tls/plain-text-spoken ]; }
# The agents' key is the last part to be created.
has_repository() { [ -e "$1/cluster/config" ] && [ -e "$1/volumes/config" ] && set -- "$1"/volumes/keys/* && [ $# -ge 2 ]; }
record=$(cat "$1" 2>/dev/null || cat "${3-}" 2>/dev/null)
printf '{"isMember": %s, "hasTls": %s, "hasSocket": %s, "hasRepository": %s, "record": %s}\n' \
  "$(is is_member)" "$(is has_tls)" "$(is test -e /etc/systemd/system/provision-backup-store.socket)" \
  "$(is has_repository "$2")" "${record:-null}"
