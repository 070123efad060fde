#!/bin/sh
# usage: install-java.sh [maven]
# Installs JDK 25, and on request Maven 3.10, into .cache if the machine has older ones or none.
set -eu
cd "$(dirname "$0")/../.."
PATH=$PWD/.cache/openjdk/bin:$PWD/.cache/maven/bin:$PATH

# usage: is_at_least MINIMUM PROGRAM
is_at_least() {
  version=$("$2" --version 2>/dev/null | grep -oE '[0-9]+(\.[0-9]+)*' | head -n 1)
  printf '%s\n' "$1" "${version:-0}" | sort -C -V
}

if ! is_at_least 25 javac && command -v micromamba >/dev/null; then
  echo "installing from conda-forge: openjdk 25"
  timeout 600 micromamba create -q -y -p "$PWD/.cache/openjdk" --override-channels -c conda-forge openjdk=25 ||
    echo "JDK 25 could not be installed" >&2
fi

# Neither Debian nor conda-forge has Maven 3.10.
if [ "${1:-}" = maven ] && ! is_at_least 3.10 mvn; then
  release=3.10.3
  sha512=7d3df2acfb4fd2a6e0e2bd19509e336484cc7c205e6c26bdba4cf5656a6513ee64d97e8de0350eb484b8e905c9b4b0058b9a14086293fed788599b593a3c16ff
  archive=$(mktemp)
  trap 'rm "$archive"' EXIT
  echo "installing from Maven Central: Maven $release"
  if curl -fsS --max-time 300 -o "$archive" \
    "https://repo.maven.apache.org/maven2/org/apache/maven/apache-maven/$release/apache-maven-$release-bin.tar.gz" &&
    echo "$sha512  $archive" | sha512sum --check --quiet; then
    mkdir -p .cache/maven
    tar -xzf "$archive" -C .cache/maven --strip-components 1
  else
    echo "Maven could not be installed" >&2
  fi
fi
