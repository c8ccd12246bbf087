#!/bin/sh
# Unpacks the named Debian packages, and the dependencies that this machine lacks, into target/real-input/debian.
# It needs no root and runs no script of a package, so no service is enabled or started. `cargo xtask` puts the folder on the PATH.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
target=${OUTRIGGER_REAL_INPUT:-$here/../../target/real-input}/debian
mkdir -p "$target/apt/lists/partial" "$target/apt/archives/partial"
target=$(cd "$target" && pwd)

apt_get() {
    apt-get -qq -o Dir::State::Lists="$target/apt/lists" -o Dir::Cache="$target/apt" -o Debug::NoLocking=true \
        -o APT::Sandbox::User="$(id -un)" "$@"
}

apt_get update
apt_get install --download-only --reinstall --no-install-recommends "$@"
for package in "$target"/apt/archives/*.deb; do
    dpkg-deb --extract "$package" "$target"
    rm "$package"
done
# A link may lead to a file of a package that the machine already has, as redis-server does to one of redis-tools.
find "$target" -xtype l | while read -r link; do
    unpacked=$(realpath --canonicalize-missing "$link")
    installed=${unpacked#"$(realpath "$target")"}
    if [ -e "$installed" ]; then
        ln -sfn "$installed" "$link"
    fi
done
# Debian's Alertmanager has the folder of its templates compiled in. The same path, made relative, works from this folder.
if [ -f "$target/usr/bin/prometheus-alertmanager" ]; then
    LC_ALL=C sed -i 's|/usr/share/prometheus/alertmanager|usr//share/prometheus/alertmanager|g' "$target/usr/bin/prometheus-alertmanager"
fi
