#!/usr/bin/env bash
# With `LIMIT 1499` ClickHouse reads only the end of a sorted table, and with `LIMIT 1500` all of it.
#
# Seen with chdb-core 26.9.0 (ClickHouse as a Python package), when a query orders by the sorting key and by a further column, as paging
# through logs with equal times must. Ordering by the key alone, `WITH TIES`, stops early with either limit.
#
# What follows for pages of records: clickhouse-store's records.rs takes large pages with their ties, and sorts them afterwards.
#
# Installs the package in a temporary folder and fails when the behaviour is another one.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
# This release of chDB has no build for Python 3.15.
python3.14 -m venv "$folder/venv"
"$folder/venv/bin/pip" install --quiet --disable-pip-version-check --no-compile chdb-core==26.9.0
cd "$folder"
venv/bin/python - <<'PYTHON'
from chdb import session

database = session.Session("data")
database.query("CREATE TABLE logs (tenant UInt8, time UInt64, sequence UInt64) ENGINE MergeTree ORDER BY (tenant, time)")
database.query("INSERT INTO logs SELECT 1, number, number FROM numbers(1000000)")


def rows_read(order):
    return database.query(f"SELECT * FROM logs WHERE tenant = 1 ORDER BY {order} SETTINGS max_threads = 1").storage_rows_read()


below = rows_read("time DESC, sequence DESC LIMIT 1499")
above = rows_read("time DESC, sequence DESC LIMIT 1500")
with_ties = rows_read("time DESC LIMIT 1500 WITH TIES")
print(f"rows read of a million: {below} for 1499, {above} for 1500, {with_ties} for 1500 with ties")
assert below < 300_000 and with_ties < 300_000 and above >= 1_000_000, "the behaviour has changed"
print("as described")
PYTHON
