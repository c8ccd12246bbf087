#!/bin/sh
# Installs client libraries for Loki, Elasticsearch and Zipkin into target/real-input/shippers, and unpacks two syslog daemons.
# Installs nothing when that was done before with the same lists. Needs Python 3.15, node, npm, JDK 25 and Maven.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
target=${OUTRIGGER_REAL_INPUT:-$here/../../../target/real-input}/shippers
mkdir -p "$target"
target=$(cd "$target" && pwd)

wanted=$(cat "$here/requirements.txt" "$here/package-lock.json" "$here/java/pom.xml" "$0" | cksum)
if [ "$(cat "$target/prepared" 2>/dev/null || true)" != "$wanted" ]; then
    rm -rf "$target/venv" "$target/node_modules" "$target/lib" "$target/prepared"
    python3 -m venv "$target/venv"
    "$target/venv/bin/pip" install --quiet --disable-pip-version-check --requirement "$here/requirements.txt"
    cp "$here/package.json" "$here/package-lock.json" "$target/"
    (cd "$target" && npm ci --ignore-scripts --no-audit --no-fund --no-update-notifier --loglevel=error)
    mvn --quiet --batch-mode --file "$here/java/pom.xml" \
        org.apache.maven.plugins:maven-dependency-plugin:3.9.0:copy-dependencies -DoutputDirectory="$target/lib"
    printf '%s\n' "$wanted" > "$target/prepared"
fi
# The two conflict as packages, so they are resolved one by one.
[ -x "$target/../debian/usr/sbin/rsyslogd" ] || sh "$here/../debian.sh" rsyslog rsyslog-elasticsearch rsyslog-openssl
[ -x "$target/../debian/usr/sbin/syslog-ng" ] || sh "$here/../debian.sh" syslog-ng-core syslog-ng-mod-http
