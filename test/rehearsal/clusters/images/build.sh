#!/bin/sh
# usage: build.sh HOST_IMAGE REGISTRY NAME...
# Builds each directory NAME on the image in base/, and prints REGISTRY/NAME:HASH for it. Existing images are reused.
# If the directory has a pom.xml, its Dockerfile finds the dependencies in jars/.
set -eu
host=$1
registry=$2
shift 2
cd "$(dirname "$0")"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
export DOCKER_BUILDKIT=0

# usage: build NAME DIRECTORY BASE
# Sets $image.
build() {
  hash=$({ echo "$3" && find "$2" -type f | LC_ALL=C sort | xargs sha256sum; } | sha256sum | cut -c 1-12)
  image=$registry/$1:$hash
  [ -z "$(docker image ls --quiet "$image")" ] || return 0
  cp -R "$2" "$work/$1"
  if [ -f "$2/pom.xml" ]; then
    mvn --batch-mode --quiet --ignore-transitive-repositories --file "$work/$1/pom.xml" dependency:copy-dependencies \
      -DincludeScope=runtime -DoutputDirectory="$work/$1/jars"
  fi
  docker build --force-rm --build-arg "BASE=$3" --tag "$image" "$work/$1"
} >&2

build system ../../real-applications/images/base "$host"
build java base "$image"
base=$image
for name; do
  build "$name" "$name" "$base"
  echo "$image"
done
