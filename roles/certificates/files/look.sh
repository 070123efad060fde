# usage: look.sh AUTHORITY
# Prints since when this authority signs, in how many parts its file is (see authority.sh), a hash of whom hosts trust by it,
# and "ends" where it has less than a third of its days left. Nothing where there is none.
# Else openssl reads all public authorities at each start, which takes most of its time.
export SSL_CERT_FILE=/dev/null
[ -e "$1" ] || exit 0
began=$(openssl x509 -in "$1" -noout -subject | sed 's/.* of //')
trusted=$(sed -n '/BEGIN CERT/,/END CERT/p' "$1" | sha256sum | cut -d ' ' -f 1)
# One that cannot sign is like no other, and older than all: so it is replaced, and replaces no good one.
[ "$(openssl pkey -in "$1" -pubout 2>&1)" = "$(openssl x509 -in "$1" -noout -pubkey)" ] || began=0 trusted=damaged-$(date +%s%N)
echo "$began $(grep -c BEGIN "$1") $trusted$(openssl x509 -in "$1" -noout -checkend 210240000 >/dev/null || echo ' ends')"
