#!/bin/sh
# Puts Traefik and a Spring Cloud Gateway into target/real-input/gateways. Does nothing when that was done before with the same sources.
# Needs JDK 25, Maven and micromamba.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
target=${OUTRIGGER_REAL_INPUT:-$here/../../../target/real-input}/gateways
mkdir -p "$target"
target=$(cd "$target" && pwd)

wanted=$(cd "$here" && find prepare.sh spring -type f | sort | xargs cat | cksum)
if [ "$(cat "$target/prepared" 2>/dev/null || true)" = "$wanted" ]; then exit 0; fi
rm -rf "$target/spring" "$target/prepared"

if [ ! -x "$target/traefik/bin/traefik" ]; then
    micromamba create --yes --quiet --prefix "$target/traefik" --override-channels --channel conda-forge traefik=3.7.1
fi

cp -R "$here/spring" "$target/spring"
cd "$target/spring"
mvn --batch-mode --quiet compile dependency:copy-dependencies -DoutputDirectory=agent
mvn --batch-mode --quiet -P micrometer dependency:copy-dependencies -DoutputDirectory=micrometer
mv agent/opentelemetry-javaagent-*.jar agent.jar
rm micrometer/opentelemetry-javaagent-*.jar
printf '%s\n' "$wanted" > "$target/prepared"
