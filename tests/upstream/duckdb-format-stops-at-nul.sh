#!/usr/bin/env bash
# DuckDB's `format` silently drops everything after a zero byte in the format string.
#
# Seen with DuckDB 2.0.1. A zero byte is valid in a VARCHAR, and `format` keeps one in an argument.
#
# What follows for `outrigger data sql`: the zero bytes of a skeleton are passed as an argument.
#
# Installs the package in a temporary folder and fails when the behaviour is another one.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
python3 -m venv "$folder/venv"
"$folder/venv/bin/pip" install --quiet --disable-pip-version-check duckdb==2.0.1
"$folder/venv/bin/python" - <<'PYTHON'
import duckdb

[found] = duckdb.sql("SELECT format('a' || chr(0) || '{}', 'b'), format('a{}b', chr(0))").fetchall()
print("in the format string, and in an argument:", found)
assert found == ("a", "a\0b"), "the behaviour has changed"
print("as described")
PYTHON
