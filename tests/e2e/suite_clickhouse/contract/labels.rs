//! LogQL's metric queries on lines that ClickHouse and its parsers could read differently. `CLICKHOUSE_SEED` draws others.

use super::aggregates::{draw_record, pick};
use super::{Shards, order};
use basics::Timestamp;
use executor::{CountResult, RangeRequest, Windows, count_range};
use fastrand::Rng;
use logql::Query;
use query_testkit::{NOW, build_snapshot, text, unlimited_guard};
use record_store::Snapshot;
use std::sync::Arc;
use std::time::Duration;
use tests::environment::{rounds, series_seed};

const PARSERS: [&str; 14] = [
    "",
    "| unpack",
    "| json",
    "| json",
    "| logfmt",
    "| logfmt",
    "| json | logfmt",
    r#"| json a="b", b="a.b", a_b="a[0]""#,
    r#"| json a, b="a.a""#,
    r#"| logfmt a="a.b", b"#,
    r"| regexp `a.?[=:](?P<a>[^ ,}]*)(?: b=(?P<b>[0-9]+))?`",
    "| pattern `<_>a=<a> <b>`",
    "| pattern `<b>=<a>`",
    "| logfmt | pattern `took <a> <_>`",
];
const LABELS: [&str; 10] = ["a", "a", "a", "b", "b", "a_b", "a_a_b", "값", "zone", "__error__"];
const TESTS: [&str; 10] =
    [r#"="7""#, r#"="""#, r#"!="""#, r#"!="a""#, "=~`1.*|a`", "!~`[0-9.]+`", ">=7", "<0.3", ">10ms", ">1KiB"];
const OF_LINES: [&str; 3] = ["count_over_time(", "rate(", "bytes_over_time("];
const OF_VALUES: [&str; 6] = [
    "sum_over_time(",
    "avg_over_time(",
    "min_over_time(",
    "max_over_time(",
    "quantile_over_time(0.9, ",
    "last_over_time(",
];

fn draw_query(random: &mut Rng) -> String {
    let mut stages = [pick(random, ["", "", "", "|= `\"a\":` ", "!~ `=[0-9]` "]), pick(random, PARSERS)].concat();
    for _ in 0..random.usize(..3) {
        let label = pick(random, LABELS);
        stages += &match random.u8(..8) {
            0 => format!(" | drop {label}"),
            1 => format!(" | keep a, {label}"),
            _ => format!(" | {label}{}", pick(random, TESTS)),
        };
    }
    let by = format!("by ({})", pick(random, LABELS.into_iter().chain(["service_name", "detected_level, a", "", ""])));
    let logs = format!(r#"{{service_name=~"s.*"}} {stages}"#);
    if random.bool() {
        return format!("sum {by} ({}{logs} [2m]))", pick(random, OF_LINES));
    }
    let unwrapped = pick(random, ["a", "a", "b", "a_b", "duration(a)", "bytes(a)"]);
    match pick(random, OF_VALUES) {
        function @ "sum_over_time(" => format!("sum {by} ({function}{logs} | unwrap {unwrapped} [2m]))"),
        function => format!("{function}{logs} | unwrap {unwrapped} [2m]) {by}"),
    }
}

/// Returns the result of the query's range aggregation, and the number of records and groups that were fetched for it.
fn run(snapshot: &Snapshot, query: &str) -> (CountResult, u64) {
    let parsed = logql::parse(query, |regex| Ok(regex.to_owned())).unwrap();
    let Query::Metric(metric) = parsed.query else { panic!("{query} selects lines") };
    let step = Duration::from_secs(90);
    let steps = Windows { first_end: NOW.saturating_sub(2 * step), step, count: 3, length: step };
    let guard = unlimited_guard();
    let result = count_range(snapshot, RangeRequest::new(&metric.ranges[0], steps), &guard).unwrap();
    assert_eq!(result.cut_short, None, "{query}");
    let of_logs = guard.fetches().statements.into_iter().filter(|(sql, _)| sql.contains(".logs "));
    (result, of_logs.map(|(_, rows)| rows).sum())
}

/// The values of all series, each with its labels and its window.
fn points(result: &CountResult) -> Vec<(String, f64)> {
    let mut points = Vec::new();
    for (labels, values) in &result.series {
        points.extend(values.iter().map(|(window, value)| (format!("{labels:?} {window}"), *value)));
    }
    points
}

#[track_caller]
fn assert_close(found: &CountResult, wanted: &CountResult, tolerance: f64, query: &str) {
    let found = points(found);
    let wanted = points(wanted);
    for ((name, value), (wanted_name, wanted_value)) in found.iter().zip(&wanted) {
        assert_eq!(name, wanted_name, "{query}");
        let is_close =
            value.total_cmp(wanted_value).is_eq() || (value - wanted_value).abs() <= wanted_value.abs() * tolerance;
        assert!(is_close || (value.is_nan() && wanted_value.is_nan()), "{query}: {value} for {wanted_value} at {name}");
    }
    assert_eq!(found.len(), wanted.len(), "{query}");
}

#[test]
#[ignore = "suite clickhouse"]
fn random_parsers_filters_and_functions_agree_with_the_embedded_store() {
    let mut random = Rng::with_seed(series_seed("CLICKHOUSE_SEED", 1));
    let mut shards = Shards::start();
    let mut records = Vec::from_iter((0..1_500).map(|_| draw_record(&mut random)));
    for record in &mut records {
        // An attribute hides what a parser finds, so most records should have none.
        if random.u8(..4) > 0 {
            record.attributes.clear();
        }
        if random.bool() {
            Arc::make_mut(&mut record.stream).resource.push(("zone".into(), text("a")));
        }
    }
    let many_keys = Vec::from_iter((0..12_000).map(|number| format!(r#""k{number}":0"#))).join(",");
    records[0].body = text(&format!(r#"{{{many_keys},"a":7}}"#));
    records[1].body = text("plain");
    records[1].attributes = vec![("__error__".into(), text("x"))];
    records[2].body = text(r#"{"_entry":"hi","pod":"a"}"#);
    records[2].attributes = vec![("__meta.pod".into(), text("x"))];
    for record in &mut records[..3] {
        record.position.time = Timestamp(NOW.0 - 1);
    }
    shards.store("shop", 1, records);
    let snapshot = shards.snapshot();
    let embedded = build_snapshot(&shards.records);
    let known_failures = shards.failed_statements();
    let mut queries = Vec::from(
        [
            r#"sum by (a, __error__) (rate({service_name=~"s.*"} | json [2m]))"#,
            r#"sum(rate({service_name=~"s.*"} | json | __error__="JSONParserErr" [2m]))"#,
            r#"sum(rate({service_name=~"s.*"} | json | __meta_pod="x" [2m]))"#,
            r#"sum(bytes_rate({service_name=~"s.*"} | unpack [2m]))"#,
            r#"sum by (a_b) (bytes_rate({service_name=~"s.*"} [2m]))"#,
        ]
        .map(str::to_owned),
    );
    queries.extend((0..rounds(20, 600)).map(|_| draw_query(&mut random)));
    for query in queries {
        // Sums are added up in another order.
        assert_close(&run(&snapshot, &query).0, &run(&embedded, &query).0, 1e-14, &query);
        assert_eq!(shards.failed_statements(), known_failures, "{query}");
    }

    // One window has too many values to send, and a line that only the collector can read.
    let mut records = Vec::from_iter((0..6_000).map(order));
    for record in &mut records {
        Arc::make_mut(&mut record.stream).resource = vec![("service.name".into(), text("busy"))];
        record.position.time = Timestamp(NOW.0 - 1);
        record.body = text(&format!("query done, took={:.3}", (random.f64() * 12.0).exp()));
    }
    records[0].body = text("took=1e3");
    for record in &mut records[1..400] {
        record.position.time = NOW.saturating_sub(Duration::from_secs(200));
    }
    shards.store("shop", 1, records);
    let query = r#"quantile_over_time(0.99, {service_name="busy"} | logfmt | unwrap took [2m]) by ()"#;
    let (found, fetched) = run(&shards.snapshot(), query);
    let (wanted, _) = run(&build_snapshot(&shards.records), query);
    assert_close(&found, &wanted, 0.01, query);
    assert_eq!(points(&found)[0], points(&wanted)[0], "a window with few values is exact");
    assert!(found.is_approximate && (1..10).contains(&fetched), "{fetched} rows");
}
