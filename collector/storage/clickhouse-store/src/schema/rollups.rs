//! The tables of rollups, which revision 2 added. docs/formats/clickhouse.md describes their columns.

use super::{Column, Deployment, NAME, PLAIN, RISING, RUN, TIME, Table, create_tables, define_column};
use model::Signal;

/// The columns of `rollup_days`, in the order in which they are written.
pub(crate) const ROLLUP_DAYS: &str = "tenant String, signal String, day UInt64, version UInt64, until UInt64, first_minute UInt64, \
    runs Array(UInt64), next_sequences Array(UInt64), step_runs Array(UInt64), next_steps Array(UInt64), \
    deletes Array(UInt64), retentions Array(UInt64), keys Array(UInt64), expires DateTime('UTC')";

/// The columns of `rollups` that tell the rows of one minute apart.
pub(crate) const ROLLUP_KEYS: [Column; 20] = [
    ("rollup_name", NAME, PLAIN),
    ("retention", "UInt32", PLAIN),
    ("stream_group", "UInt64", PLAIN),
    ("sender", "UInt64", PLAIN),
    ("severity", "UInt8", PLAIN),
    ("severity_text", NAME, PLAIN),
    ("event_name", NAME, PLAIN),
    ("pattern", "UInt64", PLAIN),
    ("kind", "UInt8", PLAIN),
    ("status", "UInt8", PLAIN),
    ("added_attributes", "UInt8", PLAIN),
    ("class", NAME, PLAIN),
    ("roles", "UInt8", PLAIN),
    ("body", "String", PLAIN),
    ("body_kind", "UInt8", PLAIN),
    ("attributes", "Map(LowCardinality(String), String)", PLAIN),
    ("attribute_kinds", "Array(UInt8)", PLAIN),
    ("duration", "Int64", PLAIN),
    ("shape", "Array(UInt64)", PLAIN),
    ("place", "UInt32", PLAIN),
];
const COMMON: [Column; 3] = [("tenant", NAME, PLAIN), ("signal", NAME, PLAIN), ("expires", "DateTime('UTC')", PLAIN)];
const ROLLUP_VALUES: [Column; 15] = [
    RUN,
    ("step", "UInt64", PLAIN),
    ("width", "UInt8", PLAIN),
    ("time", TIME, RISING),
    ("last_nanos", "Int64", PLAIN),
    ("stream", "UInt64", PLAIN),
    ("record_count", "UInt64", PLAIN),
    ("duration_sum", "Int128", PLAIN),
    ("buckets", "Map(Int64, UInt64)", PLAIN),
    ("steps", "Map(Int64, UInt64)", PLAIN),
    ("example", "Tuple(Int64, FixedString(16))", PLAIN),
    ("newest", "Tuple(Int64, UInt128)", PLAIN),
    ("slowest_span", "Tuple(Int64, Int64, FixedString(16))", PLAIN),
    ("open_spans", "Array(Tuple(UInt64, Int64, Int64))", PLAIN),
    ("parents", "Array(UInt64)", "NONE"),
];

/// The statements that create the tables, and the views that fill `arrivals`.
pub(super) fn schema(database: &str, deployment: Deployment<'_>) -> Vec<String> {
    let mut all = create_tables(database, deployment, tables());
    for signal in Signal::ALL {
        all.push(format!(
            "{} TO {} AS\n{}",
            deployment.create("MATERIALIZED VIEW", database, &format!("{}_arrivals", signal.name())),
            deployment.local_table(database, "arrivals"),
            select_arrivals(signal, &deployment.local_table(database, signal.name()))
        ));
    }
    all
}

/// The statements that add the records from before those views to `arrivals`. Repeating them only raises its estimates.
pub(super) fn list_existing_records(database: &str, deployment: Deployment<'_>) -> [String; 2] {
    let suffix = if matches!(deployment, Deployment::Shards(_)) { "_local" } else { "" };
    Signal::ALL.map(|signal| {
        format!(
            "INSERT INTO `{database}`.arrivals{suffix} (tenant, signal, minute, run, last_sequence, records, last_end, expires)\n\
             SETTINGS distributed_foreground_insert = 1\n{}",
            select_arrivals(signal, &format!("`{database}`.{}{suffix}", signal.name()))
        )
    })
}

/// The rows of `arrivals` for the records of a table. A `WHERE` clause may follow its name.
pub(crate) fn select_arrivals(signal: Signal, table: &str) -> String {
    let duration = if signal == Signal::Spans { "least(greatest(duration, 0), toInt64(4e18))" } else { "0" };
    format!(
        "SELECT tenant, '{}' AS signal, toRelativeMinuteNum(time) AS minute, run, max(sequence) AS last_sequence, count() AS records,\n    \
         max(toUnixTimestamp64Nano(time) + toInt64({duration})) AS last_end, max(expires) AS expires\n\
         FROM {table} GROUP BY tenant, minute, run",
        signal.name()
    )
}

fn tables() -> [Table; 4] {
    let arrivals = [
        "tenant LowCardinality(String)",
        "signal LowCardinality(String)",
        "minute UInt32",
        "run UInt64",
        "last_sequence SimpleAggregateFunction(max, UInt64)",
        "records SimpleAggregateFunction(sum, UInt64)",
        "last_end SimpleAggregateFunction(max, Int64)",
        "expires SimpleAggregateFunction(max, DateTime('UTC'))",
    ];
    let traces = [("trace", "UInt64", RISING), ("minute", "UInt32", PLAIN)];
    [
        Table {
            name: "arrivals",
            columns: arrivals.map(str::to_owned).into(),
            engine: ("AggregatingMergeTree", ""),
            layout: "ORDER BY (tenant, signal, minute, run)\nTTL toDateTime(expires)",
            sharded_by: "minute",
        },
        Table {
            name: "rollup_days",
            columns: ROLLUP_DAYS.split(", ").map(str::to_owned).collect(),
            engine: ("ReplacingMergeTree", "version"),
            layout: "ORDER BY (tenant, signal, day)\nTTL expires",
            sharded_by: "day",
        },
        Table {
            name: "rollups",
            columns: COMMON.into_iter().chain(ROLLUP_KEYS).chain(ROLLUP_VALUES).map(define_column).collect(),
            engine: ("MergeTree", ""),
            layout: "PARTITION BY (toDate(time), toDate(expires))\n\
                ORDER BY (tenant, signal, rollup_name, width, toStartOfHour(time), sender, time)\nTTL expires",
            sharded_by: "cityHash64(sender, class, pattern, shape)",
        },
        Table {
            name: "trace_minutes",
            columns: COMMON.into_iter().chain(traces).map(define_column).collect(),
            engine: ("MergeTree", ""),
            layout: "PARTITION BY toDate(expires)\nORDER BY (tenant, signal, trace)\nTTL expires",
            sharded_by: "trace",
        },
    ]
}
