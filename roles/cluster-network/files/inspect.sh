#!/bin/sh
# usage: inspect.sh "POOL..." PORT agent|master PEER_ADDRESS...
# Prints one finding per line. Changes nothing, though the kernel may load its WireGuard module.
pools=$1 port=$2 kind=$3
shift 3

if [ -s /etc/wireguard/provision.key ] && [ -s /etc/wireguard/provision.pub ]; then echo has-key; fi

sed 's/^/stored: /' /etc/provision/network/obstacle 2>/dev/null

echo "mtu 1500"
for peer; do echo "route get $peer"; done | ip -force -batch - 2>/dev/null | grep -oE ' (dev|mtu( lock)?) [^ ]+' | sort -u |
  while read -r word value; do
    if [ "$word" = dev ]; then ip -o link show dev "$value" | grep -oE 'mtu [0-9]+'; else echo "mtu ${value#lock }"; fi
  done

# Table "all" has the host's addresses too. VPN clients split the default route into very short prefixes.
own=' dev provision-wg '
[ ! -e /etc/provision/network/settings ] || own=' dev (provision-wg|br-[0-9a-f]{12}) '
for pool in $pools; do
  {
    { ip -4 route show table all root "$pool" && ip -4 route show table all match "$pool"; } |
      grep -vE -e '^([a-z]+ )?(default|[0-9.]+/[0-7]) ' -e "$own" | sed 's/ *$//; s/.*/the route "&"/'
    # The pool's rules would cut off a client that comes by the default route, such as the controller.
    [ -e /etc/provision/network/settings ] || ss -Htn state established dst "$pool" | awk '{ print "a connection with " $4 }'
  } | sed -n "1s|.*|taken $pool overlaps &; set cluster_network_pool to an unused network|p"
  command -v ufw >/dev/null || continue
  for rule in "--dport $port " "-i provision-wg " "-d $pool "; do
    grep -qsF -- "$rule" /etc/ufw/user.rules || echo "ufw-lacks-rule $pool"
  done
done

if [ "$(wg show provision-wg listen-port 2>/dev/null)" != "$port" ] && [ -n "$(ss -Hlun "sport = :$port")" ]; then
  echo "conflict: UDP port $port is in use; set another cluster_network_port"
fi

if [ "$kind" = agent ] && [ ! -d /proc/sys/net/bridge ] && ! modprobe -qn br_netfilter 2>/dev/null; then
  echo "obstacle: the kernel lacks br_netfilter; if the host is a container, run modprobe br_netfilter on its machine"
fi

if grep -qsx VERSION_CODENAME=buster /etc/os-release; then
  echo "obstacle: Debian 10 has no WireGuard; upgrade to Debian 11 or newer"
elif ! ip link show provision-wg >/dev/null 2>&1 && ! unshare --net ip link add provision-wg type wireguard 2>/dev/null; then
  echo userspace
  { [ -c /dev/net/tun ] && (: </dev/net/tun) 2>/dev/null; } ||
    echo "obstacle: the kernel lacks WireGuard, and wireguard-go cannot open /dev/net/tun; use Linux 5.6 or newer"
fi
