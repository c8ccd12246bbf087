#!/bin/sh
# Builds the Spring Boot and Go services into target/real-input/spring. Builds nothing when that was done before with the same sources.
# Needs JDK 25 and Maven. Without a recent Go, it installs one with micromamba.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
target=${OUTRIGGER_REAL_INPUT:-$here/../../../target/real-input}/spring
mkdir -p "$target"
target=$(cd "$target" && pwd)

wanted=$(cd "$here" && find prepare.sh orders warehouse -type f | sort | xargs cat | cksum)
if [ "$(cat "$target/prepared" 2>/dev/null || true)" = "$wanted" ]; then exit 0; fi
rm -rf "$target/orders" "$target/prepared"

cp -R "$here/orders" "$target/orders"
(cd "$target/orders" && mvn --batch-mode --quiet compile dependency:copy-dependencies)
mv "$target"/orders/target/dependency/opentelemetry-javaagent-*.jar "$target/agent.jar"

cd "$here/warehouse"
PATH=$target/go/bin:$PATH
if ! go list -m > /dev/null 2>&1; then
    micromamba create --yes --quiet --prefix "$target/go" --override-channels --channel conda-forge 'go-nocgo>=1.27'
    hash -r
fi
CGO_ENABLED=0 go build -buildvcs=false -trimpath -o "$target/warehouse" .
printf '%s\n' "$wanted" > "$target/prepared"
