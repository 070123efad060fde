#!/bin/sh
# Written by provision (role cluster-database); changes here are overwritten.
if [ "$(id -u)" = 0 ]; then
  cd / && exec setpriv --reuid provision-database --regid provision-database --clear-groups --reset-env "$0" "$@"
fi
PYTHONPATH=/usr/local/lib/provision-database exec /usr/bin/python3 -BPus -m provision_database "$@"
