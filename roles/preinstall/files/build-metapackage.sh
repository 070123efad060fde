#!/bin/sh
# usage: build-metapackage.sh DEB_FILE
# Builds an empty package that satisfies ZooKeeper's dependency on default-jre with the headless JRE.
# equivs does the same, but installing it would cost more than this saves.
set -eu
umask 022
work=$1.d
trap 'rm -rf "$work"' EXIT
mkdir -p "$work/DEBIAN"
cat >"$work/DEBIAN/control" <<EOF
Package: provision-headless-jre
Version: 1
Architecture: all
Section: java
Priority: optional
Maintainer: Provision <root@localhost>
Depends: default-jre-headless
Provides: default-jre
Description: headless Java runtime for ZooKeeper
 Keeps GTK, Mesa and X11 off the server. To run graphical Java programs,
 install default-jre. This package can then be removed.
EOF
dpkg-deb -Zgzip --build "$work" "$1"
