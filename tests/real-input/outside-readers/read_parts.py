"""Reads the records of several parts together, as a tool would that knows nothing of their writer.

    read_parts.py duckdb|pyarrow|polars|chdb WORD SERVICE,SERVICE... FILE...

Prints one JSON object: counts, times, columns, and what stands in the attributes. Only records
of these services count: the parts of all tenants are side by side, the program's own among them.
"""

import json
import os
import re
import sys
from collections import Counter


def with_duckdb(word, services, files):
    import duckdb

    database = duckdb.connect()
    database.execute("SET TimeZone = 'UTC'")
    relation = database.read_parquet(files, union_by_name=True)
    columns = dict(zip(relation.columns, [str(kind) for kind in relation.types]))
    database.register("records", relation)

    def rows(query, *values):
        return database.execute(query, list(values)).fetchall()

    names = ", ".join(f"'{service}'" for service in services)
    known = f"FROM records WHERE service IN ({names})"
    pattern = f"(^|[^a-z]){re.escape(word)}([^a-z]|$)"
    return {
        "columns": columns,
        "total": rows(f"SELECT count(*) {known}")[0][0],
        "by_level": dict(rows(f"SELECT severity_text, count(*) {known} GROUP BY ALL")),
        "by_service": dict(rows(f"SELECT service, count(*) {known} GROUP BY ALL")),
        "with_word": rows(f"SELECT count(*) {known} AND regexp_matches(body, ?)", pattern)[0][0],
        "times_ns": [row[0] for row in rows(f"SELECT epoch_ns(time) {known} ORDER BY time, sequence")],
        "sum_took": rows(f'SELECT sum("int:took") {known}')[0][0],
        "texts_took": sorted(row[0] for row in rows(f'SELECT "str:took" {known} AND "str:took" IS NOT NULL')),
        "rest": sorted(
            [key, kind, bits, text]
            for (key, kind, bits, text) in rows(
                "SELECT entry.key, entry.kind, entry.bits, entry.text FROM "
                f"(SELECT unnest(rest) AS entry {known}) WHERE entry.key LIKE 'rare.%'"
            )
        ),
        "trace_ids": rows(f"SELECT count(DISTINCT hex(trace_id)) {known}")[0][0],
        "request_ids": sorted(row[0] for row in rows(f'SELECT "str:request.id" {known}')),
        "parts": sorted(row[0] for row in rows(f'SELECT "double:part" {known} AND "double:part" IS NOT NULL')),
        "sizes": [row[0] for row in rows(f'SELECT "int:size" {known} AND "int:size" IS NOT NULL ORDER BY sequence')],
        "resource": sorted(json.loads(row[0])["replicas"] for row in rows(f"SELECT DISTINCT resource {known}")),
    }


def with_chdb(word, services, files):
    """ClickHouse takes a pattern of files, and finds all columns only when it is told to look into each of them."""
    import chdb

    directories = sorted(os.path.dirname(file) for file in files)
    pattern = "{%s}" % ",".join(os.path.basename(directory) for directory in directories)
    path = os.path.join(os.path.dirname(directories[0]), pattern, os.path.basename(files[0]))
    source = f"file('{path}', Parquet)"
    settings = "SETTINGS schema_inference_mode = 'union', output_format_json_quote_64bit_integers = 0"

    def rows(query):
        answer = chdb.query(f"{query} {settings}", "JSONCompactEachRow")
        return [json.loads(line) for line in str(answer).splitlines()]

    names = ", ".join(f"'{service}'" for service in services)
    known = f"FROM {source} WHERE service IN ({names})"
    pattern = f"(^|[^a-z]){re.escape(word)}([^a-z]|$)"
    return {
        "columns": {row[0]: row[1] for row in rows(f"DESCRIBE {source}")},
        "total": rows(f"SELECT count() {known}")[0][0],
        "by_level": dict(rows(f"SELECT severity_text, count() {known} GROUP BY ALL")),
        "by_service": dict(rows(f"SELECT service, count() {known} GROUP BY ALL")),
        "with_word": rows(f"SELECT count() {known} AND match(body, '{pattern}')")[0][0],
        "times_ns": [row[0] for row in rows(f"SELECT toUnixTimestamp64Nano(time) {known} ORDER BY time, sequence")],
        "sum_took": rows(f"SELECT sum(`int:took`) {known}")[0][0],
        "texts_took": sorted(row[0] for row in rows(f"SELECT `str:took` {known} AND `str:took` IS NOT NULL")),
        "rest": sorted(
            rows(
                "SELECT entry.key, entry.kind, entry.bits, entry.text FROM "
                f"(SELECT arrayJoin(rest) AS entry {known}) WHERE entry.key LIKE 'rare.%'"
            )
        ),
        "trace_ids": rows(f"SELECT count(DISTINCT trace_id) {known}")[0][0],
        "request_ids": sorted(row[0] for row in rows(f"SELECT `str:request.id` {known}")),
        "parts": sorted(float(row[0]) for row in rows(f"SELECT `double:part` {known} AND `double:part` IS NOT NULL")),
        "sizes": [row[0] for row in rows(f"SELECT `int:size` {known} AND `int:size` IS NOT NULL ORDER BY sequence")],
        "resource": sorted(json.loads(row[0])["replicas"] for row in rows(f"SELECT DISTINCT resource {known}")),
    }


def with_pyarrow(word, services, files):
    import pyarrow
    from pyarrow import parquet

    tables = [parquet.read_table(file) for file in files]
    table = pyarrow.concat_tables(tables, promote_options="default")
    columns = {field.name: str(field.type) for field in table.schema}
    times = table.column("time").cast(pyarrow.int64())
    records = table.drop(["time"]).append_column("time", times).to_pylist()
    groups = [parquet.read_metadata(file).row_group(0).to_dict() for file in files]
    typed = [column for group in groups for column in group["columns"] if ":" in column["path_in_schema"]]
    encodings = sorted({encoding for column in typed for encoding in column["encodings"]})
    return counted(word, services, columns, records) | {"encodings": encodings}


def with_polars(word, services, files):
    import polars

    table = polars.concat([polars.read_parquet(file) for file in files], how="diagonal")
    columns = {name: str(kind) for name, kind in table.schema.items()}
    records = table.with_columns(polars.col("time").cast(polars.Int64)).to_dicts()
    return counted(word, services, columns, records)


def counted(word, services, columns, records):
    records = [record for record in records if record["service"] in services]
    records.sort(key=lambda record: (record["time"], record["sequence"]))
    as_sent = sorted(records, key=lambda record: record["sequence"])
    pattern = re.compile(f"(^|[^a-z]){re.escape(word)}([^a-z]|$)")
    entries = [entry for record in records for entry in record["rest"] if entry["key"].startswith("rare.")]
    return {
        "columns": columns,
        "total": len(records),
        "by_level": Counter(record["severity_text"] for record in records),
        "by_service": Counter(record["service"] for record in records),
        "with_word": sum(1 for record in records if pattern.search(record["body"])),
        "times_ns": [record["time"] for record in records],
        "sum_took": sum(record["int:took"] or 0 for record in records),
        "texts_took": sorted(record["str:took"] for record in records if record["str:took"] is not None),
        "rest": sorted([entry["key"], entry["kind"], entry["bits"], entry["text"]] for entry in entries),
        "trace_ids": len({record["trace_id"] for record in records}),
        "request_ids": sorted(record["str:request.id"] for record in records),
        "parts": sorted(record["double:part"] for record in records if record["double:part"] is not None),
        "sizes": [record["int:size"] for record in as_sent if record["int:size"] is not None],
        "resource": sorted({json.loads(record["resource"])["replicas"] for record in records}),
    }


def main():
    reader, word, services, files = sys.argv[1], sys.argv[2], sys.argv[3].split(","), sys.argv[4:]
    read = {"duckdb": with_duckdb, "pyarrow": with_pyarrow, "polars": with_polars, "chdb": with_chdb}[reader]
    json.dump(read(word, services, files), sys.stdout)


main()
