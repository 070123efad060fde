#!/bin/sh
# usage: pack-layer.sh LAYER FILE
# Compresses a layer with gzip, and prints the size and hash of the result. Runs on Linux and macOS.
set -e
# Docker's containerd store saves a layer as it received it.
case $(od -An -tx1 -N4 "$1" | tr -d ' \n') in
  1f8b*) ln -s "$1" "$2" ;;
  28b52ffd) zstd -qdc <"$1" >"$2.tar" && gzip -4nc <"$2.tar" >"$2" ;;
  *) gzip -4nc <"$1" >"$2" ;;
esac
wc -c <"$2"
if command -v sha256sum >/dev/null; then sha256sum <"$2"; else shasum -a 256 <"$2"; fi
