#!/bin/sh
# Installs the brokers' own clients and three generators of HTTP clients into target/real-input/queue-clients.
# Installs nothing when that was done before with the same lists. Needs Python 3.15, node, npm, JDK 25 and Maven.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
target=${OUTRIGGER_REAL_INPUT:-$here/../../../../target/real-input}/queue-clients
mkdir -p "$target"
target=$(cd "$target" && pwd)

wanted=$(cat "$here/requirements.txt" "$here/package-lock.json" "$here"/*/pom.xml "$0" | cksum)
if [ "$(cat "$target/prepared" 2>/dev/null || true)" != "$wanted" ]; then
    rm -rf "$target/venv" "$target/node_modules" "$target/spring" "$target/java" "$target/prepared"
    python3 -m venv "$target/venv"
    "$target/venv/bin/pip" install --quiet --disable-pip-version-check --requirement "$here/requirements.txt"
    cp "$here/package.json" "$here/package-lock.json" "$target/"
    (cd "$target" && npm ci --ignore-scripts --no-audit --no-fund --no-update-notifier --loglevel=error)
    plugin=org.apache.maven.plugins:maven-dependency-plugin:3.9.0
    for project in spring java; do
        mvn --quiet --batch-mode --file "$here/$project/pom.xml" "$plugin:copy-dependencies" -DoutputDirectory="$target/$project/lib"
    done
    mvn --quiet --batch-mode --file "$here/java/pom.xml" "$plugin:copy" -Dmdep.stripVersion=true \
        -Dartifact=org.openapitools:openapi-generator-cli:7.27.0 -DoutputDirectory="$target/java"
    printf '%s\n' "$wanted" > "$target/prepared"
fi
if ! cmp -s "$here/spring/Shop.java" "$target/spring/Shop.java"; then
    javac -proc:none -cp "$target/spring/lib/*" -d "$target/spring/classes" "$here/spring/Shop.java"
    cp "$here/spring/Shop.java" "$target/spring/"
fi
