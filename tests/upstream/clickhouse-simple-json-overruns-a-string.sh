#!/usr/bin/env bash
# ClickHouse's `simpleJSONExtractRaw` returns parts of the following fields when a string ends in a backslash.
#
# Seen with chdb-core 26.9.0 (ClickHouse as a Python package), and with 26.7. For the valid, flat object {"dir":"C:\\","msg":"saved, ok"}
# it gives `"C:\\","msg":"saved` as the value of `dir`. `JSONExtractRaw` is right there, but is no replacement: it turns 1.0 into 1.
#
# What follows for fields of log lines: clickhouse-store's body_field.rs leaves such a value to the collector.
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
import chdb

def extract(function, line, key):
    value = chdb.query(f"SELECT {function}(unhex('{line.encode().hex()}'), '{key}')", "RawBLOB").data()
    print(f"{function}({line}, {key}) = {value}")
    return value

line = r'{"dir":"C:\\","msg":"saved, ok"}'
assert extract("simpleJSONExtractRaw", line, "dir") == r'"C:\\","msg":"saved', "the behaviour has changed"
assert extract("JSONExtractRaw", line, "dir") == r'"C:\\"', "the behaviour has changed"
assert extract("JSONExtractRaw", '{"version":1.0}', "version") == "1", "the behaviour has changed"
print("as described")
PYTHON
