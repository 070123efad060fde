#!/bin/sh
# usage: with-dockerd.sh classic|containerd COMMAND...
# Runs a command beside the dockerd that is first on the PATH, with that image store and no images. Needs root.
#
# Both run in new network, mount and PID namespaces, which have no route to the outside. A second daemon in the
# machine's network namespace would take over docker0 and the firewall rules of the first. Other processes reach
# it at $PROVISION_TEST_DOCKERD_HOME/docker.sock.
set -eu

case ${1:-} in
  classic) config='{}' ;;
  containerd) config='{"features": {"containerd-snapshotter": true}}' ;;
  *)
    echo "usage: $0 classic|containerd COMMAND..." >&2
    exit 2
    ;;
esac

# Only the second invocation, below, is process 1 and has this variable.
if [ $$ != 1 ] || [ -z "${PROVISION_TEST_DOCKERD_HOME:-}" ]; then
  home=$(mktemp -d)
  trap 'rm -rf "$home"' EXIT
  trap 'exit 130' INT TERM
  PROVISION_TEST_DOCKERD_HOME=$home unshare --net --mount --pid --mount-proc --kill-child sh "$0" "$@"
  exit
fi
home=$PROVISION_TEST_DOCKERD_HOME
shift

# Hide the sockets and settings of the machine's Docker and containerd.
mount -t tmpfs -o mode=755 none /run
mkdir -p /run/lock /run/cgroup
if [ -d /etc/docker ]; then mount -t tmpfs none /etc/docker; fi
unset DOCKER_HOST DOCKER_CONTEXT

# Docker reads its interfaces from sysfs, which shows the network namespace that mounted it.
mount --rbind /sys/fs/cgroup /run/cgroup
mount -t sysfs none /sys
mount --move /run/cgroup /sys/fs/cgroup
ip link set lo up

echo "$config" >"$home/daemon.json"
dockerd --config-file "$home/daemon.json" --data-root "$home/data" \
  -H unix:///run/docker.sock -H "unix://$home/docker.sock" >"$home/log" 2>&1 &
daemon=$!
tries=300
until docker version >/dev/null 2>&1; do
  tries=$((tries - 1))
  if [ $tries = 0 ] || ! kill -0 $daemon 2>/dev/null; then
    echo "dockerd did not start:" >&2
    tail -n 20 "$home/log" >&2
    exit 1
  fi
  sleep 0.2
done

status=0
"$@" || status=$?
# An orderly stop removes the containers' cgroups, which no namespace covers.
kill $daemon
wait $daemon || true
exit $status
