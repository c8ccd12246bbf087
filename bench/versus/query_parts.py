"""Runs each line of standard input in DuckDB, and prints its rows as one line of JSON.

    query_parts.py STORE END_NS

The view `parts` has the raw columns of the store's parts before END_NS. Later parts hold Outrigger's own logs.
"""

import json
import sys
from pathlib import Path

import duckdb

store, end_ns = Path(sys.argv[1]), int(sys.argv[2])
database = duckdb.connect()
database.execute("SET parquet_metadata_cache = true; SET enable_progress_bar = false")
files = [str(file) for file in store.rglob("records.parquet")]
files = [file for file in files if database.read_parquet(file).aggregate("epoch_ns(min(time))").fetchall()[0][0] < end_ns]
database.read_parquet(files, union_by_name=True).create_view("parts")
for query in sys.stdin:
    print(json.dumps({"rows": database.execute(query).fetchall()}), flush=True)
