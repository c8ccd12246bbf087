#!/bin/sh
# Installs the Kafka broker into target/real-input/kafka. Does nothing when that was done before. Needs JDK 25 and Maven.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
target=${OUTRIGGER_REAL_INPUT:-$here/../../../../target/real-input}/kafka
mkdir -p "$target"
target=$(cd "$target" && pwd)

wanted=$(cat "$here/pom.xml" "$here/SizePolicy.java" | cksum)
if [ "$(cat "$target/prepared" 2>/dev/null || true)" = "$wanted" ]; then exit 0; fi
rm -rf "$target/lib" "$target/prepared"
mvn --quiet --batch-mode --file "$here/pom.xml" \
    org.apache.maven.plugins:maven-dependency-plugin:3.9.0:copy-dependencies -DoutputDirectory="$target/lib"
javac -proc:none -cp "$target/lib/*" -d "$target/classes" "$here/SizePolicy.java"
jar --create --file "$target/lib/size-policy.jar" -C "$target/classes" .
printf '%s\n' "$wanted" > "$target/prepared"
