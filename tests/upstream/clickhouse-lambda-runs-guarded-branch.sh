#!/usr/bin/env bash
# Within a lambda, ClickHouse computes a branch of `if` for all rows, unless that branch reads one of the lambda's variables.
#
# Seen with chdb-core 26.9.0 (ClickHouse as a Python package). Outside a lambda the same `if` protects its branch. So a fallback that
# parses a whole log line runs for every line, and a guarded division raises its error. Passing the column as a further variable of the
# lambda restores the guard.
#
# What follows for filters on JSON: clickhouse-store's `bind_with_body` makes the body a variable.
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


def outcome(expression):
    try:
        return str(chdb.query(f"SELECT {expression} FROM numbers(3)", "CSV")).replace("\n", " ").strip()
    except RuntimeError as error:
        return "division by zero" if "ILLEGAL_DIVISION" in str(error) else str(error)


plain = outcome("if(number = 0, 0, intDiv(6, number))")
in_lambda = outcome("arrayMap(divisor -> if(divisor = 0, 0, intDiv(6, number)), [number])[1]")
as_variable = outcome("arrayMap((divisor, number) -> if(divisor = 0, 0, intDiv(6, number)), [number], [number])[1]")
print(f"plain: {plain}; in a lambda: {in_lambda}; with the column as a variable: {as_variable}")
assert (plain, in_lambda, as_variable) == ("0 6 3", "division by zero", "0 6 3"), "the behaviour has changed"
print("as described")
PYTHON
