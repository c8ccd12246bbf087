#!/usr/bin/env bash
# DuckDB's `format` prints wrong digits for some doubles, even for whole numbers that a double holds exactly.
#
# Seen with DuckDB 2.0.1. With 11 decimals, 7546716213139 becomes 7546716213139.00000023456. With 10 or 12 it is right.
# Among random numbers, only results of 24 or 25 digits were wrong.
#
# What follows for shredded lines: a number with that many digits must not be in a column of doubles.
#
# Installs the package in a temporary folder and fails when the behaviour is another one.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
python3 -m venv "$folder/venv"
"$folder/venv/bin/pip" install --quiet --disable-pip-version-check duckdb==2.0.1
"$folder/venv/bin/python" - <<'PYTHON'
import duckdb

[(found,)] = duckdb.sql("SELECT format('{0:.10f} {0:.11f} {0:.12f}', 7546716213139::DOUBLE)").fetchall()
print(found)
assert [text.split(".")[1] for text in found.split()] == ["0" * 10, "00000023456", "0" * 12], "the behaviour has changed"
print("as described")
PYTHON
