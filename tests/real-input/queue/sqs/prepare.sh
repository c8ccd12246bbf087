#!/bin/sh
# Installs clients of SQS for Python, Node, Go and Spring into target/real-input/sqs-clients, each with a program that uses it.
# Does nothing when that was done before with the same sources. Needs Python 3.15, node, npm, JDK 25, Maven, and Go or micromamba.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
target=${OUTRIGGER_REAL_INPUT:-$here/../../../../target/real-input}/sqs-clients
mkdir -p "$target"
target=$(cd "$target" && pwd)

wanted=$(cd "$here" && find . -type f | sort | xargs cat | cksum)
if [ "$(cat "$target/prepared" 2>/dev/null || true)" = "$wanted" ]; then exit 0; fi
rm -rf "$target/venv" "$target/node_modules" "$target/spring" "$target/prepared"

cp "$here/worker.py" "$here/worker.mjs" "$here/package.json" "$here/package-lock.json" "$target/"
python3 -m venv "$target/venv"
"$target/venv/bin/pip" install --quiet --disable-pip-version-check --requirement "$here/requirements.txt"
(cd "$target" && npm ci --ignore-scripts --no-audit --no-fund --no-update-notifier --loglevel=error)
cd "$here/go"
PATH=$target/go/bin:$PATH
if ! go list -m > /dev/null 2>&1; then
    micromamba create --yes --quiet --prefix "$target/go" --override-channels --channel conda-forge 'go-nocgo>=1.27'
    hash -r
fi
# The test of generated clients builds with this Go, and downloads nothing.
(cd "$here/../clients/go" && go mod download gopkg.in/validator.v2)
go build -buildvcs=false -gcflags='all=-N -l' -o "$target/worker" .
mvn --quiet --batch-mode --file "$here/spring/pom.xml" \
    org.apache.maven.plugins:maven-dependency-plugin:3.9.0:copy-dependencies -DoutputDirectory="$target/spring/lib"
javac -proc:none -parameters -cp "$target/spring/lib/*" -d "$target/spring/classes" "$here/spring/Worker.java"
printf '%s\n' "$wanted" > "$target/prepared"
