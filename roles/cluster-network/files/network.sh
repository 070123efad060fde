#!/bin/bash
# Written by provision (role cluster-network); changes here are overwritten.
# usage: network.sh kernel | up | link | repair | watch | ufw PORT | probe | forget NAME | remove
# Stopping the unit takes nothing down, so connections survive a restart.
set -eu
directory=/etc/provision/network
services=/etc/haproxy/services.nft
lock=/run/provision-network/lock
device=provision-wg
# An interrupted first run may have left no settings.
pool='' address='' mtu='' is_agent=false
# shellcheck source=/dev/null
[ ! -e $directory/settings ] || . $directory/settings

# Calls a function with the table, chain and rule of each exception to Docker's own filters. They cover traffic within the
# pool, a published port that is reached from the pool, and Docker 28's rules against direct access to containers.
each_exception() {
  $is_agent || return 0
  "$1" filter DOCKER-USER -s "$pool" -d "$pool" -j ACCEPT &&
    "$1" filter DOCKER-USER -m conntrack --ctstate DNAT --ctorigsrc "$pool" -j ACCEPT &&
    "$1" raw PREROUTING -s "$pool" -d "$pool" -j ACCEPT
}
has_exception() { iptables -w -t "$1" -C "${@:2}" 2>/dev/null; }
add_exception() {
  has_exception "$@" && return
  # Docker keeps a DOCKER-USER chain that it finds.
  iptables -w -t "$1" -N "$2" 2>/dev/null || true
  iptables -w -t "$1" -I "${@:2}"
}
delete_exception() { ! has_exception "$@" || iptables -w -t "$1" -D "${@:2}"; }

# Whether every table in the file is loaded and has rules.
is_loaded() {
  local table
  while read -r table; do
    nft -a list table inet "$table" 2>/dev/null | grep -q $'^\t\t.*# handle' || return
  done < <(sed -n 's/^table inet \([a-z_]*\) {$/\1/p' "$1")
}

configure_link() {
  local file=/etc/wireguard/provision.$$ status=0
  (umask 077 && { printf '[Interface]\nPrivateKey = ' && cat /etc/wireguard/provision.key $directory/peers.conf; } >$file)
  # Unlike setconf, this keeps the sessions of unchanged peers. Its errors may quote the private key.
  wg syncconf $device $file 2>&1 | sed 's/[A-Za-z0-9+/]\{40,\}=*/KEY/g' >&2
  status=${PIPESTATUS[0]}
  rm -f $file
  [ "$status" = 0 ] || return "$status"
  ip address replace "$address/32" dev $device
  ip link set $device mtu "$mtu" up
  ip route replace "$pool" dev $device src "$address"
  # Any other route is that of the pool before it was widened.
  ip -4 route show dev $device | while read -r former _; do
    [ "$former" != "$pool" ] || continue
    pool=$former each_exception delete_exception
    ip route delete "$former" dev $device
  done
}

# wg deletes a control socket that refuses its connection, and wireguard-go then exits. So wg must not run before the
# socket has the listening flag.
await_daemon() {
  until grep -q " 00010000 .*/wireguard/$device.sock$" /proc/net/unix && wg show $device >/dev/null 2>&1; do
    if [ -n "${MAINPID-}" ] && [ ! -d "/proc/$MAINPID" ]; then
      echo "wireguard-go exited before it opened its control socket" >&2
      return 1
    fi
    sleep 0.02
  done
}

start_link() {
  ip link show $device >/dev/null 2>&1 || ip link add $device type wireguard 2>/dev/null || systemctl start provision-wireguard
  configure_link
}

is_link_intact() {
  [ -n "$(ip route show "$pool" dev $device 2>/dev/null)" ] && ip link show $device | grep -q " mtu $mtu " &&
    [ "$(wg show $device allowed-ips | cut -f2 | sort)" = "$(sed -n 's/^AllowedIPs = //p' $directory/peers.conf | sort)" ]
}

# Two handshakes that cross cancel each other, and WireGuard repeats one only after 5 seconds. So the host with the greater
# address gives its peer 3 seconds to go first.
await_handshake() {
  local key
  [[ $address > $1 ]] || return 0
  key=$(wg show $device allowed-ips | awk -v block="${1%1}0/18" '$2 == block { print $1 }')
  for _ in {1..30}; do
    wg show $device latest-handshakes | grep -qxF "$key"$'\t0' || break
    sleep 0.1
  done
}

# Prints the Docker networks in this host's block.
routed_networks() {
  local prefix=${address%.*.*} third=${address%.*} names networks name subnet
  $is_agent && systemctl --quiet is-active docker || return 0
  names=$(timeout 20 docker network ls --format '{{.Name}}') || return
  # shellcheck disable=SC2086
  networks=$(timeout 20 docker network inspect --format '{{.Name}}{{range .IPAM.Config}} {{.Subnet}}{{end}}' $names) || return
  while read -r name subnet _; do
    if [[ $subnet =~ ^"$prefix".([0-9]+) ]] && ((BASH_REMATCH[1] / 64 == ${third##*.} / 64)); then echo "$name"; fi
  done <<<"$networks"
}

change_ufw() {
  ufw "$@" && return
  echo "ufw $* failed. If ufw's rules were flushed, run: ufw --force enable" >&2
  return 1
}

delete_ufw_rules() {
  ufw show added 2>/dev/null | sed -n "s/^ufw \(allow .*\) comment 'provision-network'$/\1/p" | grep -vxFf <(printf '%s\n' "$@") |
    while read -ra rule; do change_ufw delete "${rule[@]}"; done
}

case $1 in
  kernel)
    # Replies between two containers on one bridge must pass through NAT if the request did.
    $is_agent || exit 0
    [ -d /proc/sys/net/bridge ] || modprobe br_netfilter
    grep -qx 1 /proc/sys/net/bridge/bridge-nf-call-iptables || echo 1 >/proc/sys/net/bridge/bridge-nf-call-iptables
    ;;
  up)
    nft -f $directory/rules.nft
    # haproxy-bridge replaces a damaged file, and needs the tunnels meanwhile.
    [ ! -e $services ] || flock $lock nft -f $services || true
    each_exception add_exception
    start_link
    ;;
  link)
    await_daemon
    configure_link
    ;;
  repair)
    is_loaded $directory/rules.nft || nft -f $directory/rules.nft
    [ ! -e $services ] || is_loaded $services || flock $lock nft -f $services || true
    each_exception add_exception
    is_link_intact || start_link
    ;;
  watch)
    # Restarting nftables.service flushes every table. The timeout covers what nft does not report: links and legacy iptables.
    # A transaction that also adds rules to these tables is a reload, such as haproxy-bridge's, and needs no repair.
    events='^delete (table|chain|rule) (inet provision_|ip (filter DOCKER-USER|raw))|^add rule inet provision_|^# (new generation|ERROR)'
    nft monitor | grep --line-buffered -oE "$events" | {
      change=none
      while read -r -t $((SECONDS < 20 ? 20 - SECONDS : 1)) event || (($? > 128)); do
        case $event in
          delete*) [ $change = reload ] || change=loss ;;
          add*) change=reload ;;
          *)
            if [ $change = loss ] || [ "$event" = "# ERROR" ] || ((SECONDS >= 20)); then
              bash "$0" repair </dev/null || true
              SECONDS=0
            fi
            change=none
            ;;
        esac
      done
    }
    exit 1
    ;;
  ufw)
    rules=("allow $2/udp" "allow in on $device" "allow to $pool port 53")
    # shellcheck disable=SC2086
    for rule in "${rules[@]}"; do change_ufw $rule comment provision-network; done
    delete_ufw_rules "${rules[@]}"
    ;;
  probe)
    # Reads "ADDRESS NAME" lines and prints the names that do not answer. WireGuard repeats a lost handshake after 5 seconds.
    while read -r peer name; do
      {
        await_handshake "$peer"
        for _ in {1..6}; do
          LC_ALL=C timeout 2 bash -c ": </dev/tcp/$peer/9 && echo refused" 2>&1 | grep -q refused && exit
          sleep 0.2
        done
        echo "$name"
      } &
    done
    wait
    ;;
  forget)
    awk -v RS= -v ORS='\n\n' -F '\n' -v name="# $2" '$1 != name' $directory/peers.conf | sed '$d' >$directory/peers.new
    chmod 644 $directory/peers.new
    sync $directory/peers.new
    mv $directory/peers.new $directory/peers.conf
    start_link
    ;;
  remove)
    # The directory goes last, so that the next run finishes an interrupted removal.
    rm -f $directory/agent.json
    networks=$(routed_networks)
    for network in $networks; do
      docker network rm "$network"
      systemctl stop "provision-dns-group@${network#provision-}.service"
    done
    rm -f /etc/haproxy/bridge.d/network.json /etc/systemd/system/haproxy-bridge.service.d/network.conf
    for unit in provision-network provision-wireguard; do
      [ ! -e /etc/systemd/system/$unit.service ] || systemctl --quiet disable --now $unit
      rm -f /etc/systemd/system/$unit.service
    done
    systemctl daemon-reload
    [ ! -e /etc/systemd/system/haproxy-bridge.service ] || systemctl try-restart haproxy-bridge
    ! ip link show $device >/dev/null 2>&1 || ip link delete $device
    for table in provision_{services,isolation,network}; do nft "table inet $table; delete table inet $table"; done
    each_exception delete_exception
    delete_ufw_rules
    rm -rf $services /etc/haproxy/dns/routed.json /etc/wireguard/provision.{key,pub} ${lock%/*} $directory
    ;;
esac
