#!/bin/sh
# usage: join-etcd.sh new|existing NAME NAME=PEER_URL,... OTHER_CLIENT_URL,...
# Makes this host a member of etcd, in place of those that are no longer wanted. Prints "changed" unless it was one.
set -eu
state=$1 name=$2 wanted=$3
etc=/etc/provision/database
data=/var/lib/provision-etcd
url=$(echo "$wanted" | tr , '\n' | awk -F= -v name="$name" '$1 == name { print $2 }')
export ETCDCTL_API=3 ETCDCTL_ENDPOINTS="$4" ETCDCTL_CACERT=$etc/tls/ca.pem ETCDCTL_CERT=$etc/tls/host.pem ETCDCTL_KEY=$etc/tls/host.pem

# etcd refuses a change of members for five seconds after one has connected.
change() {
  for _ in 1 2 3 4 5 6 7; do
    etcdctl member "$@" >&2 && return
    sleep 2
  done
  echo "etcd has no majority. Start its other members, or see 'Lost etcd majority' in docs/reference/replicated-postgres.md" >&2
  exit 1
}

cluster=$wanted
if [ "$state" = existing ]; then
  if ! members=$(etcdctl member list); then
    [ ! -d $data/member ] || exit 0
    echo "No other etcd member responds. Start them, or see 'Lost etcd majority' in docs/reference/replicated-postgres.md" >&2
    exit 1
  fi
  # The columns are the ID, the state, the name and the peer URL. A member that never started has no name.
  if [ -d $data/member ] && echo "$members" | grep -qF ", $name, $url, "; then exit 0; fi
  systemctl stop provision-etcd
  for id in $(echo "$members" | awk -F', ' -v wanted=",$wanted," -v name="$name" \
    '$3 == name || !index(wanted, "," $3 "=" $4 ",") { print $1 }'); do
    change remove "$id"
  done
  staying=$(etcdctl member list | awk -F', ' '{ printf ",%s=%s", $3, $4 }')
  change add "$name" --peer-urls="$url"
  cluster=$name=$url$staying
fi

# It holds only Patroni's locks and settings, which the other members or the primary provide again.
systemctl stop provision-etcd
rm -rf $data/member
printf '%s\n' "ETCD_INITIAL_CLUSTER=$cluster" "ETCD_INITIAL_CLUSTER_STATE=$state" >$etc/etcd.env
if [ "$state" = existing ]; then systemctl start provision-etcd; fi
echo changed
