# usage: authority.sh FILE
# Makes the cluster's authority: a key, and a certificate of it for masters, then one for slaves. ZooKeeper's servers trust
# the first alone: a slave is none of them.
# Where there is one, another takes its place in three steps, each once every host has followed the last: hosts trust the
# next one too (it stands behind the one that signs), then it signs (and the last one's certificates stand behind it), then
# the last one goes.
set -e
umask 077
blocks() { awk -v from="$2" -v to="$3" '/BEGIN/ { n++ } n >= from && n <= to' "$1"; }
make() {
  openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out "$1.key"
  cat "$1.key"
  for hosts in masters slaves; do
    # Strict clients, as Python from 3.13 on, refuse an authority that does not say what its key is for.
    openssl req -x509 -new -sha256 -key "$1.key" -subj "/CN=$hosts of $(date +%s%N)" -days 7300 \
      -addext keyUsage=critical,keyCertSign,cRLSign
  done
  rm "$1.key"
}
case $([ ! -e "$1" ] || grep -c BEGIN "$1") in
  3) cat "$1" && make "$1" ;;
  6) blocks "$1" 4 6 && blocks "$1" 2 3 ;;
  5) blocks "$1" 1 3 ;;
  *) make "$1" ;;
esac >"$1.new"
sync "$1.new"
mv "$1.new" "$1"
sync "$(dirname "$1")"
