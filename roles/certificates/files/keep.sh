# usage: keep.sh FOLDER ROLE NAMES <CERTIFICATE
# Key and certificate are one file: nobody ever reads a pair that does not fit.
set -e
umask 077
cd "$1"
{ echo "# $2 $3"; cat key.new -; } >host.new
# Who else may read it, keeps that right.
[ ! -e host.pem ] || { chown --reference=host.pem host.new && chmod --reference=host.pem host.new; }
sync host.new
mv host.new host.pem
sync .
rm key.new
