# usage: request.sh FOLDER ROLE NAMES DAYS [plan]
# Prints the public half of a new key where the host needs a certificate: it has none of the authority that signs (the first
# in ca.pem) that says the same, its key is gone, or less than a third of its days is left.
# For a plan it says that one is needed, and makes no key.
# Else openssl reads all public authorities at each start, which takes most of its time.
export SSL_CERT_FILE=/dev/null
if cd "$1" && [ "$(head -n 1 host.pem)" = "# $2 $3" ] && awk '/BEGIN/ { n++ } n < 3' ca.pem | openssl verify -CAfile /dev/stdin host.pem &&
  grep -q 'END PRIVATE KEY' host.pem && openssl x509 -in host.pem -noout -checkend $(($4 * 86400 / 3)); then
  exit 0
fi >/dev/null 2>&1
[ "${5-}" != plan ] || exec echo needed
cd "$1" || exit
umask 077
openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out key.new && openssl pkey -in key.new -pubout
