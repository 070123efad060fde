#!/bin/sh
# usage: limit-builds.sh CGROUP
# Limits the steps of BuildKit builds until the input ends. Prints the host's CPU type, the memory limit in MiB, and the
# size and free space of Docker's disk in KiB.
set -eu
command -v docker >/dev/null || { echo "it has no Docker" >&2; exit 1; }
docker_root=$(docker info --format '{{.DockerRootDir}}')
if [ -e /sys/fs/cgroup/cgroup.controllers ]; then
  roots=/sys/fs/cgroup
  echo +cpu +memory +pids >/sys/fs/cgroup/cgroup.subtree_control
else
  roots="/sys/fs/cgroup/memory /sys/fs/cgroup/cpu /sys/fs/cgroup/pids"
fi
for root in $roots; do mkdir -p "$root/$1"; done

# Builds get the memory that is free or already theirs, less a tenth of the host's.
used=$(cat "/sys/fs/cgroup/$1/memory.stat" "/sys/fs/cgroup/memory/$1/memory.stat" 2>/dev/null |
  awk '/^(anon|total_rss) / { sum += $2 } END { printf "%d", sum / 1024 }')
mib=$(awk -v used="$used" '/^MemTotal/ { total = $2 } /^MemAvailable/ { printf "%d", ($2 + used - total / 10) / 1024 }' /proc/meminfo)
[ "$mib" -ge 128 ] || { echo "it has too little free memory" >&2; exit 1; }

limit() {
  for setting in "memory.max=${mib}M" memory.swap.max=0 cpu.weight=10 pids.max=4096 \
    "memory.limit_in_bytes=${mib}M" memory.swappiness=0 cpu.shares=102; do
    file=$1/${setting%=*}
    [ ! -e "$file" ] || echo "${setting#*=}" >"$file"
  done
}
for root in $roots; do limit "$root/$1"; done

# Docker 20.10 ignores --cgroup-parent, and puts each step where its cgroup driver says. Those are limited as they appear.
while sleep 0.2 && kill -0 $$; do
  for root in $roots; do
    for group in "$root"/docker/buildkit "$root"/*.slice/*:docker:* "$root"/*.slice/docker.service/*:docker:*; do
      limit "$group" || :
    done
  done
done </dev/null >/dev/null 2>&1 &
trap 'kill $!' EXIT
trap 'exit 1' HUP INT TERM PIPE

echo "$(uname -m) $mib $(df -Pk "$docker_root" | awk 'NR == 2 { print $2, $4 }')"
cat >/dev/null
