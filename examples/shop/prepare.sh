#!/bin/sh
# Installs what the shop needs into target/shop: Envoy and the packages of the three services. Does nothing when that was done before
# with the same lists. Needs Python 3.15, Node with npm, Java 25 and Maven.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
target=${SHOP_PACKAGES:-$here/../../target/shop}
mkdir -p "$target"
target=$(cd "$target" && pwd)
wanted=$(cat "$here/requirements.txt" "$here/mailer/package-lock.json" "$here/stock/pom.xml" | cksum)
if [ "$(cat "$target/prepared" 2>/dev/null || true)" = "$wanted" ]; then exit 0; fi
echo "installing packages into $target, once"
rm -rf "$target/python" "$target/mailer" "$target/stock" "$target/prepared"

python3 -m venv "$target/python"
"$target/python/bin/pip" install --quiet --disable-pip-version-check --requirement "$here/requirements.txt"

mkdir "$target/mailer"
cp "$here/mailer/package.json" "$here/mailer/package-lock.json" "$target/mailer/"
(cd "$target/mailer" && npm ci --ignore-scripts --no-audit --no-fund --no-update-notifier --loglevel=error)

mvn --quiet --batch-mode --file "$here/stock/pom.xml" \
    org.apache.maven.plugins:maven-dependency-plugin:3.9.0:copy-dependencies -DoutputDirectory="$target/stock" -Dmdep.stripVersion=true
mkdir "$target/stock/agent"
mv "$target/stock/opentelemetry-javaagent.jar" "$target/stock/agent/"
printf '%s\n' "$wanted" > "$target/prepared"
