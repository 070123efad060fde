# shellcheck shell=sh
# Probes Docker's network and image layers, and paused tasks. Docker is queried only while it runs, because
# its socket would start it. A customized network is not checked.

p=
read -r p 2>/dev/null </run/docker.pid
if [ -n "$p" ] && [ -d "/proc/$p" ]; then
  if read -r flags 2>/dev/null </sys/class/net/docker0/flags &&
    ! grep -qsE 'iptables|ip-forward|bridge|firewall-backend' /etc/docker/daemon.json "/proc/$p/cmdline"; then
    read -r value </proc/sys/net/ipv4/ip_forward
    m docker-network
    printf 'forwards=%s\tflags=%s\n' "$value" "$flags"
    m docker-rules
    timeout 2 sh -c 'iptables -S FORWARD; iptables -t nat -S PREROUTING' 2>/dev/null && echo whole
  fi
  [ -e /sys/class/net/docker0 ] || {
    m docker-bridge
    timeout 2 docker network inspect -f '{{index .Options "com.docker.network.bridge.name"}}' bridge 2>/dev/null
  }
  timeout 2 @findLostLayer@ 2>/dev/null
  # The files may be left over from a previous data directory or storage driver.
  [ $? != 3 ] || {
    m docker-layers-lost
    timeout 2 docker info -f '{{.Driver}} {{.DockerRootDir}}' 2>/dev/null
  }
  m docker-snapshots
  [ ! -e /run/containerd/containerd.sock ] || timeout 2 @countSnapshots@ 2>/dev/null
  m paused
  timeout 2 docker ps --no-trunc --filter status=paused --filter label=@ownerLabel@ --format '{{.Names}} {{.Mounts}}' 2>/dev/null
fi
m halted
stopped=$(timeout 2 grep -ls '^State:.T' /proc/[0-9]*/status | head -n 20)
# A backup suspends tasks for a limited time, and resumes them before its guard process exits.
if [ -n "$stopped" ] && timeout 2 grep -qsxz @freezeGuardName@ /proc/[0-9]*/cmdline; then stopped=; fi
for each in $stopped; do
  grep -qs '^State:.T' "$each" || continue
  each=${each%/*}
  echo "${each#/proc/} $(timeout 1 grep -sazom 1 '^MESOS_TASK_ID=[[:alnum:]_.-]*' "$each/environ" | tr -d '\0')"
done
