#!/usr/bin/env bash
# `shop-root.sh DIR` fills DIR with the files of a container image: the Spring Boot application as
# /shop.jar, and this host's Java runtime with its libraries.
set -euo pipefail
build=$(mktemp -d)
trap 'rm -rf "$build"' EXIT
cp -r "$(dirname "$0")/spring/." "$build"
mvn -q -B -f "$build/pom.xml" package
rm -rf "$1"
mkdir -p "$1/usr/bin" "$1/tmp"
chmod 1777 "$1/tmp"
cp "$build/target/shop.jar" "$1"
home=$(dirname "$(dirname "$(realpath "$(command -v java)")")")
mkdir "$1/java"
for part in bin conf lib; do find -L "$home/$part" -type f ! -name 'src.zip' -printf "$part/%P\n"; done | tar -C "$home" -chf - -T - | tar -C "$1/java" -xf -
ln -s /java/bin/java "$1/usr/bin/java"
ldd "$home"/bin/java "$home"/lib/{server/libjvm,libzip,libnet}.so | awk '!/:$/' | grep -o '/[^ ]*' | grep -v "^$home" | sort -u | xargs cp -L --parents -t "$1"
