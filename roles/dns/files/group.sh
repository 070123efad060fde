#!/bin/sh
# Written by provision (role dns); changes here are overwritten.
# usage: group.sh ID_GROUP RECORDS_DIRECTORY FORWARDER
# Serves a group's bare names on the bridge br-ID only, and passes other queries on.
set -eu
records=$2/_${1#*_}
id=${1%%_*} forwarder=$3
set -- --conf-file=/dev/null --pid-file= --bind-dynamic --interface="br-$id" --except-interface=lo \
  --no-hosts --addn-hosts="$records.hosts" \
  --no-resolv --cache-size=0 --dns-forward-max=1000 --proxy-dnssec

case $id in
  # An internal network resolves only the cluster's names, because a query can carry data out.
  fffff*) set -- "$@" --server="/mesos/l4lb.thisdcos.directory/$forwarder" --local=/#/ ;;
  *) set -- "$@" --server="$forwarder" ;;
esac

# The servers file needs wildcards. Versions without this option, older than 2.88, may lack them.
if /usr/sbin/dnsmasq --test --conf-file=/dev/null --fast-dns-retry=100 2>/dev/null; then
  set -- "$@" --servers-file="$records.servers"
fi
exec /usr/sbin/dnsmasq "$@"
