#!/bin/sh
# usage: inspect.sh DATA_DIRECTORY MASTER_ADDRESS
# Prints what the role needs to know about this host, as JSON.
exists() { if [ -e "$1" ]; then echo true; else echo false; fi; }
source=$(ip -o route get "$(getent ahosts -- "$2" | awk '{ print $1; exit }')" 2>/dev/null | sed -n 's/.* src \([^ ]*\).*/\1/p')
# The authority's fingerprint tells apart the masters that have another one.
authority=$(sha256sum /etc/provision/database/authority.pem 2>/dev/null | cut -c1-16)
cat <<JSON
{"source": "$source", "dataVersion": "$(cat "$1/data/PG_VERSION" 2>/dev/null)", "authority": "$authority",
"hasEtcd": $(exists /var/lib/provision-etcd/member), "hasPatroni": $(exists /etc/provision/database/patroni.yml),
"record": $(cat /etc/provision/database/hosts.json 2>/dev/null || echo '{}')}
JSON
