#!/bin/sh
# Downloads the test data that is no part of this project into target/data, each from a pinned commit. Skips what is there.
# Needs git and Python, and takes about 1 GB while it runs.
#
# NOT RUN against GitHub itself, only against mirrors. PROMETHEUS_URL and NEZHA_URL can name those.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
target=$here/../../target/data
work=$target/download

# checkout URL COMMIT PATTERN...: checks out the files that match the patterns into $work.
checkout() {
    url=$1
    commit=$2
    shift 2
    rm -rf "$work"
    git init --quiet "$work"
    git -C "$work" remote add origin "$url"
    git -C "$work" sparse-checkout set --no-cone "$@"
    git -C "$work" fetch --quiet --depth 1 --filter=blob:none origin "$commit"
    git -C "$work" checkout --quiet FETCH_HEAD
}

# Prometheus' test scripts for PromQL (Apache-2.0).
if [ ! -d "$target/promqltest" ]; then
    checkout "${PROMETHEUS_URL:-https://github.com/prometheus/prometheus}" 6063ce740450334f693f7d475dc2b3fd8e2a020a /promql/promqltest/testdata/
    mv "$work/promql/promqltest/testdata" "$target/promqltest"
fi

# The recorded faults of Nezha (MIT).
if [ ! -d "$target/incidents" ]; then
    # The paths have no spaces.
    # shellcheck disable=SC2046
    checkout "${NEZHA_URL:-https://github.com/IntelligentDDS/Nezha}" d8140101fdb4e7dfb60d3ef9f64706f382b68470 \
        $(python3 -B "$here/nezha/convert.py" --sources)
    python3 -B "$here/nezha/convert.py" "$work" "$work/converted"
    mv "$work/converted" "$target/incidents"
fi
rm -rf "$work"
