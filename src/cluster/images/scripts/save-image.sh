#!/bin/sh
# usage: save-image.sh IMAGE
# Prints a directory with the unpacked image, and removes it when the input ends. Not in /tmp, which may be in memory.
directory=$(mktemp -d "${TMPDIR:-/var/tmp}/provision-image.XXXXXX") || exit
trap 'rm -rf "$directory"' EXIT
trap 'exit 1' HUP INT TERM PIPE
{ docker save "$1" || : >"$directory/failed"; } | tar -xf - -C "$directory" || exit
[ ! -e "$directory/failed" ] || exit 1
echo "$directory"
cat >/dev/null
