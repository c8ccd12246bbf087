#!/usr/bin/env bash
# ClickHouse silently leaves out columns when it reads several Parquet files together.
#
# Seen with chdb-core 26.11.1 (ClickHouse as a Python package) and pyarrow 26.0.1. Of two files, one with the column `user` and one with
# the column `host`, `SELECT * FROM file('*.parquet')` shows one of the two columns and not the other, and all values of that one are
# missing from every answer. `schema_inference_mode='union'` shows both.
#
# What follows for parts of the log store: docs/formats/part.md says which setting to use.
#
# Installs the two packages in a temporary folder and fails when the behaviour is another one.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
# This release of chDB has no build for Python 3.15.
python3.14 -m venv "$folder/venv"
"$folder/venv/bin/pip" install --quiet --disable-pip-version-check chdb-core==26.11.1 pyarrow==26.0.1
cd "$folder"
venv/bin/python - <<'PYTHON'
import chdb
import pyarrow
import pyarrow.parquet as parquet

parquet.write_table(pyarrow.table({"time": [1], "body": ["started"], "host": ["node-1"]}), "a.parquet")
parquet.write_table(pyarrow.table({"time": [2], "body": ["login"], "user": ["kim"]}), "b.parquet")

def columns(settings=""):
    answer = chdb.query(f"DESCRIBE file('*.parquet') {settings}", "TSV").data()
    return [line.split("\t")[0] for line in answer.splitlines()]

plain = columns()
union = columns("SETTINGS schema_inference_mode='union'")
print("columns by default:  ", plain)
print("columns with 'union':", union)
assert len({"user", "host"} & set(plain)) == 1, "both columns are shown by default: the behaviour has changed"
assert {"user", "host"} <= set(union), "'union' does not show both columns: the behaviour has changed"
print("as described")
PYTHON
