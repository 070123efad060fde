#!/bin/bash
# usage: connect.sh ADDRESS FORWARDERS
# Updates the host's resolver, and gives the DNS server to new bridged containers if that keeps their other lookups working.
# Prints warnings, and "changed" if it changed anything.
set -eu
umask 022
address=$1 forwarders=$2
cd /etc/provision/dns

# Queries the server from a temporary network namespace on Docker's bridge, using the last address of its subnet.
is_reachable_from_docker() {
  local gateway broadcast
  read -r _ _ _ gateway _ broadcast _ < <(ip -o -4 address show docker0) || return
  # shellcheck disable=SC2016
  unshare --net bash -ec '
    ip link add eth0 type veth peer name "vethdns$$" netns "$0"
    trap "ip link delete eth0" EXIT
    nsenter --target "$0" --net ip link set "vethdns$$" master docker0 up
    ip address add "$1" dev eth0
    ip link set eth0 up
    ip route add default via "$2"
    exec 3<>"/dev/udp/$3/53"
    for _ in {1..20}; do
      printf "id\1\0\0\1\0\0\0\0\0\0\3ns1\5mesos\0\0\1\0\1" >&3 && read -r -t 0.25 -n 1 <&3 && exit
    done
    exit 1' "$$" "${broadcast%.*}.$((${broadcast##*.} - 1))/${gateway#*/}" "${gateway%/*}" "$address"
}

has_own_servers() {
  tr -d ' \t\n' 2>/dev/null </etc/docker/daemon.json | grep -qF '"dns":["' ||
    grep -qszE -- '^--dns(=|$)' "/proc/$(systemctl show --value -p MainPID docker)/cmdline"
}

write() {
  grep -qsxF "$2" "$1" && return
  echo "$2" >"$1.new"
  sync "$1.new"
  mv "$1.new" "$1"
}

snapshot() { cat docker-bridge docker-host 2>/dev/null || true; }

before=$(snapshot)
systemctl start provision-dns-link provision-dns-records@{a,srv} provision-dns-resolver.path
sh resolver.sh sync

problem=
if ! command -v docker >/dev/null; then
  rm -f docker-bridge
elif [ -z "$forwarders" ] && has_own_servers; then
  problem="Docker has its own dns setting. Copy those servers to dns_forwarders"
elif ! is_reachable_from_docker; then
  problem="$address is unreachable from docker0. Allow that traffic in the host's firewall"
else
  write docker-bridge "$address"
fi

if [ -n "$problem" ]; then
  rm -f docker-bridge
  echo "Bridged containers cannot resolve service names: $problem, then run provision again." >warning
else
  rm -f warning
fi
cat warning /run/provision-dns/warning 2>/dev/null || true
[ "$before" = "$(snapshot)" ] || echo changed
