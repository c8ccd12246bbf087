#!/usr/bin/env bash
# With `skip_unavailable_shards`, ClickHouse returns an empty result and no error even when it reaches no shard at all.
#
# Seen with chdb-core 26.7.3 (ClickHouse as a Python package). A distributed table has two shards, and both are down. A count fails
# by default. With the setting it succeeds without any row, and so does a plain SELECT. Version 26.11.1 raises an error instead.
#
# What follows: a collector reads the commits again from all shards if that list comes back empty or shorter (clickhouse-store, reader.rs).
#
# Installs the package in a temporary folder and fails when the behaviour is another one.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
# This release of chDB has no build for Python 3.15.
python3.14 -m venv "$folder/venv"
"$folder/venv/bin/pip" install --quiet --disable-pip-version-check chdb-core==26.7.3
cd "$folder"
shard() { echo "<shard><replica><host>127.0.0.1</host><port>$1</port></replica></shard>"; }
echo "<clickhouse><remote_servers><down>$(shard 1)$(shard 2)</down></remote_servers></clickhouse>" > config.xml
venv/bin/python - <<'PYTHON'
import chdb

query = chdb.connect(":memory:?config-file=config.xml").query
query("CREATE TABLE orders (id UInt64) ENGINE = Distributed(down, shop, orders_local)")
try:
    query("SELECT count() FROM orders")
    raise SystemExit("the count succeeds by default: the behaviour has changed")
except RuntimeError as error:
    print("by default:", str(error)[:60])
count, rows = [query(f"SELECT {what} FROM orders SETTINGS skip_unavailable_shards = 1", "TSV").data() for what in ("count()", "id")]
print(f"with the setting: count {count!r}, rows {rows!r}")
assert (count, rows) == ("", ""), "the behaviour has changed"
print("as described")
PYTHON
