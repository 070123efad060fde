#!/bin/sh
# usage: inspect.sh NETWORK ADDRESS
# Prints one finding per line. Changes nothing.
if command -v ufw >/dev/null && ! grep -qsF -- "-d $2 " /etc/ufw/user.rules; then echo ufw-lacks-rule; fi
if /usr/sbin/dnsmasq --test --conf-file=/dev/null --fast-dns-retry=100 2>/dev/null; then echo fast-retry; fi

if [ -d /etc/provision/dns ]; then
  echo installed
  current=$(sed -n 's/^ *ip daddr != \(.*\) accept$/\1/p' /etc/provision/dns/rules.nft 2>/dev/null)
  [ "${current:-$1}" = "$1" ] || echo "other-network"
  exit 0
fi

if ss -Hlntu 'sport = :53' | grep -qE ' (0\.0\.0\.0|\*):53 '; then
  echo "conflict: another program listens on port 53 of every address; bind it to specific addresses"
fi
# VPN clients split the default route into very short prefixes.
if { ip -4 route show root "$1" && ip -4 route show match "$1"; } | grep -qvE '^(default|[0-9.]+/[0-7]) '; then
  echo "conflict: dns_network $1 overlaps an existing route; set it to an unused network"
fi
if command -v nft >/dev/null && ! nft list tables >/dev/null 2>&1; then
  echo "conflict: the kernel does not support nftables"
fi
