#!/bin/sh
# Installs buildx into .cache, because builds are tested with BuildKit as well as the classic builder.
set -eu
cd "$(dirname "$0")/../.."

buildx=$PWD/.cache/docker-buildx
if [ ! -x "$buildx/bin/docker-buildx" ] && command -v micromamba >/dev/null; then
  echo "installing from conda-forge: docker-buildx 0.34"
  timeout 300 micromamba create -q -y -p "$buildx" --override-channels -c conda-forge docker-buildx=0.34 ||
    echo "docker-buildx could not be installed, so the BuildKit tests are skipped" >&2
fi
