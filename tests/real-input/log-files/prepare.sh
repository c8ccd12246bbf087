#!/bin/sh
# Installs Tomcat and builds two small programs into target/real-input/log-files, unless that was done with the same sources.
# Needs JDK 25 and Maven. Without a recent Go, it installs one with micromamba.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
target=${OUTRIGGER_REAL_INPUT:-$here/../../../target/real-input}/log-files
mkdir -p "$target"
target=$(cd "$target" && pwd)

wanted=$(cat "$0" "$here"/java/* "$here"/go/* | cksum)
if [ "$(cat "$target/prepared" 2>/dev/null || true)" = "$wanted" ]; then exit 0; fi
rm -rf "$target/lib" "$target/prepared"

mvn --quiet --batch-mode --file "$here/java/pom.xml" dependency:copy-dependencies -DoutputDirectory="$target/lib" -Dmdep.stripVersion
javac -proc:none -cp "$target/lib/*" -d "$target/classes" "$here/java/Pay.java"

cd "$here/go"
PATH=$target/go/bin:$PATH
if ! go list -m > /dev/null 2>&1; then
    micromamba create --yes --quiet --prefix "$target/go" --override-channels --channel conda-forge 'go-nocgo>=1.27'
    hash -r
fi
CGO_ENABLED=0 go build -buildvcs=false -trimpath -o "$target/zap" .
printf '%s\n' "$wanted" > "$target/prepared"
