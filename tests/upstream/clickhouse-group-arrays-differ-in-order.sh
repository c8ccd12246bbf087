#!/usr/bin/env bash
# Two `groupArray` calls of one ClickHouse query list the same rows in different orders, when one column has mostly zeros.
#
# Seen with chdb-core 26.9.0 (ClickHouse as a Python package), on one thread and one part. ClickHouse stores such a column as sparse, and
# aggregates its other values before its zeros. Zipping the lists then pairs values of different rows. A list of tuples is right.
#
# What follows for samples: clickhouse-store's samples.rs selects one list of tuples.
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
database.query("CREATE TABLE samples (time UInt64, kind UInt8) ENGINE MergeTree ORDER BY time")
database.query("INSERT INTO samples SELECT number + 1, number = 69 FROM numbers(100)")
sql = """SELECT groupArray(time)[indexOf(groupArray(kind), 1)], arrayFirst(row -> row.2 = 1, groupArray((time, kind))).1
    FROM samples SETTINGS max_threads = 1"""
from_lists, from_tuples = database.query(sql, "TSV").data().split()
print(f"the time of the row of kind 1: {from_lists} from two lists, {from_tuples} from one list of tuples")
assert from_tuples == "70" and from_lists != "70", "the behaviour has changed"
print("as described")
PYTHON
