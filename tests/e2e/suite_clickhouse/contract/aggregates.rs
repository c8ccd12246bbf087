//! Filters and pipes on values that ClickHouse and the scan could read differently. `CLICKHOUSE_SEED` draws others.

use super::{Shards, order};
use basics::Timestamp;
use executor::scanning::scrambled;
use executor::{PipelineRequest, PipelineResult, PipelineRows, SampleRequest, pipeline, sample};
use fastrand::Rng;
use model::{CollectorId, Filter, Record, TimeRange, Value};
use query_testkit::{NOW, build_snapshot, exact, text, unlimited_guard};
use record_store::Snapshot;
use std::sync::Arc;
use tests::environment::{rounds, series_seed};

/// As JSON, separated by `|`.
const VALUES: &str = r#"0|-0|1|1.0|1e0|7|-7|200|418|"418"|"0418"|"+7"|"C:\\"|"a, b"|"-"|"7-"|"nan"|0.1|0.3|2.50|-0.0|1e-20|0.000000000000000000017|123456.789|0.1234567890123456789|9007199254740993|99999999999999999999|true|null|""|"a"|"A b"|"a\nb"|"a\"b"|"결제 실패"|"é a"|"\uacb0"|"12ms"|"1.5s"|"2KiB"|"10.0.0.7"|"::ffff:10.0.0.7"|"x a=7"|[7,418]|[]|{"b":7}|{"b":1.0,"b":418}|{"a":200}|[{"b":1}]|{ "b" : 7 }|"1.234567891s"|"350 µs"|"0.1h"|"1m30s"|"3Mi"|"0.0001KiB"|"NaN"|"1.5\u00b5s"|"a…"|"“7”→a🙂"|"é10.0.0.7"|"10.0.0.7…"|"12kB"|"2001:db8::7"|"2001:DB8:0::7"|"[10.0.0.7]:80"|"at 10.0.0.07."|"v10.0.0.7"|"a {}"|"stdout"|0.30000000000000000001|[12345678901234567890]|["a","A b"]|[1.0,"12ms"]"#;
const KEYS: &str = r"a a a a b b b a.b a_b a-b xa \u0061 값 0 msg msg message formattedMessage event log stream";
const FIELDS: [&str; 15] = [
    "body.a",
    "body.a",
    "body.b",
    "body.a.b",
    "body.값",
    "body.a.0",
    "body.a.1.b",
    "body.a.a.b",
    "a",
    "a",
    "b",
    "a.b",
    "a.0",
    "a.a.b",
    "message",
];
/// Separated by `;`.
const CONDITIONS: &str = r#"=418;=1;=0;=a;=true;=0.3;=2.5;="";>7;>=7;<0.3;<=0.1;>10ms;<=1500ms;>1KiB;:*;:a;:418;:1.0;:"a b";:결제;:*1*;:/^\d+$/;:/a.b/;:/\ba\b/;:/(?i)^a\s|[가-힣]{2}/;:/^(1|20)?0*$/;:10.0.0.0/8;:2001:db8::/32;:[1 TO 7];:[1ms TO 2s];>=12ms; in (a, 7)"#;
const TERMS: [&str; 14] = [
    "/^a$/",
    "body:/ms$/",
    "body:10.0.0.0/8",
    "body:10.0.0.7/32",
    "body:2001:db8::/32",
    "418",
    "7",
    "2.5",
    "결제",
    "\"a b\"",
    "1*s",
    r"/a=\d+ /",
    r"/\w+ms/",
    "message:a",
];
const FUNCTIONS: [&str; 8] = ["sum", "avg", "min", "max", "p50", "p95", "count", "count_distinct"];

pub(super) fn pick<'a>(random: &mut Rng, choices: impl IntoIterator<Item = &'a str>) -> &'a str {
    random.choice(Vec::from_iter(choices)).unwrap()
}

/// JSON with lists and objects down to this depth, besides those of [`VALUES`].
fn draw_value(random: &mut Rng, depth: usize) -> String {
    match random.u8(..8) {
        0 if depth > 0 => {
            let elements = Vec::from_iter((0..random.usize(..4)).map(|_| draw_value(random, depth - 1)));
            format!("[{}]", elements.join(","))
        }
        1 | 2 if depth > 0 => {
            let members = draw_members(random, depth - 1).into_iter().map(|(key, value)| format!("\"{key}\":{value}"));
            format!("{{{}}}", Vec::from_iter(members).join(","))
        }
        _ => pick(random, VALUES.split('|')).to_owned(),
    }
}

fn draw_members(random: &mut Rng, depth: usize) -> Vec<(&'static str, String)> {
    (0..random.usize(..4)).map(|_| (pick(random, KEYS.split(' ')), draw_value(random, depth))).collect()
}

pub(super) fn draw_record(random: &mut Rng) -> Record {
    let mut record = order(random.i64(0..1_000));
    record.position.time = Timestamp(NOW.0 - random.i64(0..300_000_000_000));
    let members = draw_members(random, 3);
    let colon = pick(random, [":", ":", ": ", " : "]);
    let json = Vec::from_iter(members.iter().map(|(key, value)| format!("\"{key}\"{colon}{value}"))).join(",");
    let mut words = Vec::from_iter(members.iter().map(|(key, value)| format!("{key}={value}")));
    if random.u8(..3) == 0 {
        words.insert(random.usize(..=words.len()), pick(random, ["a", "b", "ok"]).to_owned());
    }
    let logfmt = words.join(" ");
    record.body = match random.u8(..12) {
        0 => text(&format!(" {{{json}}}\n")),
        1 => text(&format!("{{{json}")),
        2 => model::json::build(&format!("{{{json}}}")).unwrap(),
        3 => text(&format!("took a while {logfmt}")),
        4..=6 => text(&logfmt),
        _ => text(&format!("{{{json}}}")),
    };
    let attributes =
        draw_members(random, 2).into_iter().map(|(key, value)| (key.into(), model::json::build(&value).unwrap()));
    record.attributes = attributes.collect();
    record
}

fn draw_filter(random: &mut Rng) -> String {
    match random.u8(..10) {
        0 => pick(random, TERMS).to_owned(),
        1 => format!("NOT ({})", draw_filter(random)),
        2 => format!("({} {} {})", draw_filter(random), pick(random, ["AND", "OR"]), draw_filter(random)),
        _ => [pick(random, FIELDS), pick(random, CONDITIONS.split(';'))].concat(),
    }
}

fn draw_pipe(random: &mut Rng) -> String {
    let group = pick(random, FIELDS.into_iter().chain(["service", "level", "service", "level"]));
    if random.u8(..6) == 0 {
        return format!("top 100 by {group}");
    }
    let [first, second] = [(); 2].map(|()| format!("{}({})", pick(random, FUNCTIONS), pick(random, FIELDS)));
    format!("stats {first} as x, {second} as y, max(time) by {group}{}", pick(random, ["", ", 2m"]))
}

fn draw_parser(random: &mut Rng) -> String {
    let regexes = [
        "(?P<b>[0-9a]+)",
        r"a.?[=:](?P<a>\S*?)(?: |,|$)",
        r"(?:(?P<a>\d+)|(?P<b>[a-z]))+\b",
        "(?i)(?P<a>a|a b)(?P<b>.*)",
    ];
    match random.u8(..5) {
        0 | 1 => "parse json".to_owned(),
        2 => "parse logfmt".to_owned(),
        3 => format!("parse regex /{}/", pick(random, regexes)),
        _ => format!(
            "parse regex /{}/ from {}",
            pick(random, regexes),
            pick(random, FIELDS.into_iter().chain(["trace_id"]))
        ),
    }
}

/// Some pipes that look at one record at a time.
fn draw_steps(random: &mut Rng) -> String {
    let mut steps = vec![draw_parser(random)];
    if random.u8(..4) == 0 {
        steps.push(draw_parser(random));
    }
    if random.bool() {
        steps.push(format!("where {}", draw_filter(random)));
    }
    steps.join(" | ")
}

/// Returns the result, and the number of rows that were fetched for it.
fn run(snapshot: &Snapshot, query: &str) -> (PipelineResult, u64) {
    let (filter, pipes) = search_lang::parse_pipeline(query, NOW).unwrap();
    let request = PipelineRequest { filter, pipes, range: TimeRange::ALL, rows_max: 10_000, now: NOW };
    let guard = unlimited_guard();
    let result = pipeline(snapshot, &request, &guard).unwrap();
    assert_eq!(result.cut_short, None, "{query}");
    (result, guard.fetches().rows)
}

#[test]
#[ignore = "suite clickhouse"]
fn random_filters_and_pipes_agree_after_deletes_and_late_data() {
    let mut random = Rng::with_seed(series_seed("CLICKHOUSE_SEED", 1));
    let mut shards = Shards::start();
    for (tenant, collector) in [("shop", 1), ("other", 1), ("shop", 2), ("shop", 1)] {
        shards.store(tenant, collector, (0..500).map(|_| draw_record(&mut random)).collect());
    }
    let mut with_backslash = order(1);
    with_backslash.body = text(r#"{"a":"C:\\","b":"saved, ok"}"#);
    shards.store("shop", 1, vec![with_backslash]);
    let deleted = shards.records.extract_if(.., |record| record.position.collector == CollectorId(2) && random.bool());
    let deleted = Vec::from_iter(deleted.map(|record| record.position.sequence));
    shards.snapshot().delete_external(&[(CollectorId(2), deleted)].into(), TimeRange::ALL).unwrap();
    let snapshot = shards.snapshot();
    let embedded = build_snapshot(&shards.records);
    let known_failures = shards.failed_statements();
    for text in ["body.a=7", "body.a:*2345678*", "body.a.b>=7", "message:a", "body:10.0.0.0/8", "a.b:a"] {
        shards.check(&snapshot, &search_lang::parse(text, NOW).unwrap());
    }
    for _ in 0..rounds(15, 400) {
        let text = draw_filter(&mut random);
        // The naive reference lacks these two, so those are compared only with the embedded store.
        if !text.contains(r"\b") && !text.contains(r"\w") {
            shards.check(&snapshot, &search_lang::parse(&text, NOW).unwrap());
        }
        let filter = pick(&mut random, [text.as_str(), &text, "*"]);
        let pipe = draw_pipe(&mut random);
        // After `parse`, ClickHouse aggregates only what is not read from the body.
        let of_attributes = pipe.replace("body.", "");
        let after_steps =
            format!("{} | {}", draw_steps(&mut random), pick(&mut random, [&*pipe, &of_attributes, &of_attributes]));
        for query in [format!("{filter} | {pipe}"), format!("{filter} | {after_steps}")] {
            let [found, wanted] = [&snapshot, &embedded].map(|store| run(store, &query).0);
            assert_eq!(exact(&found.rows), exact(&wanted.rows), "{query}");
            assert_eq!(found.matched, wanted.matched, "{query}");
            assert_eq!(shards.failed_statements(), known_failures, "{query}");
        }
    }

    // A copy of this line for each of its elements would exceed the memory of a query.
    let long_list = format!(r#"{{"a":[{}7]}}"#, "1,".repeat(100_000));
    shards.store("shop", 1, vec![Record { body: text(&long_list), ..order(1) }]);
    shards.check(&shards.snapshot(), &search_lang::parse("body.a=7", NOW).unwrap());
}

#[test]
#[ignore = "suite clickhouse"]
fn large_groups_samples_and_many_streams_fetch_few_rows() {
    let mut random = Rng::with_seed(series_seed("CLICKHOUSE_SEED", 1));
    let mut shards = Shards::start();
    let mut records = Vec::from_iter((0..6_000).map(order));
    for (number, record) in records.iter_mut().enumerate() {
        Arc::make_mut(&mut record.stream).scope_name = format!("logger{}", number / 10).into();
        record.attributes.push(("took".into(), Value::Double((random.f64() * 12.0).exp())));
    }
    shards.store("shop", 1, records);
    let snapshot = shards.snapshot();
    let embedded = build_snapshot(&shards.records);
    for query in ["service=s3", "NOT service=s3", "scope_name=logger7", "service.name=s4"] {
        let query = format!("{query} | stats count(), sum(took)");
        let (found, fetched) = run(&snapshot, &query);
        assert_eq!(exact(&found.rows), exact(&run(&embedded, &query).0.rows), "{query}");
        assert!(found.matched > 0 && fetched < 2_200, "{query} fetched {fetched} rows");
    }

    let [found, wanted] = [&snapshot, &embedded].map(|store| run(store, "* | stats p50(took), p99(took)").0);
    assert!(found.is_approximate && !wanted.is_approximate);
    for (found, wanted) in numbers(&found).iter().zip(numbers(&wanted)) {
        assert!((found / wanted - 1.0).abs() < 0.01, "{found} for {wanted}");
    }

    let guard = unlimited_guard();
    let mut drawn = Vec::new();
    let request = SampleRequest { filter: &Filter::All, range: TimeRange::ALL, records_max: 50 };
    let result = sample(&snapshot, request, &guard, &mut |record, _| {
        drawn.push(rank(record));
        Ok(())
    });
    let mut ranks = Vec::from_iter(shards.records.iter().map(rank));
    ranks.sort_unstable();
    drawn.sort_unstable();
    assert_eq!(drawn, ranks[..50]);
    assert_eq!(result.unwrap().matched, 6_000);
    // The threshold, and for each drawn record its stream and two fetches.
    assert!(guard.fetches().rows <= 1 + 3 * 50);
}

#[test]
#[ignore = "suite clickhouse"]
fn a_pipe_in_the_collector_fetches_only_the_columns_that_it_reads() {
    const RECORD_COUNT: u64 = 200;
    const LARGE_BYTES: u64 = 5_000;
    let mut shards = Shards::start();
    let large = "x".repeat(usize::try_from(LARGE_BYTES).unwrap());
    let mut records = Vec::from_iter((0..RECORD_COUNT.cast_signed()).map(order));
    for record in &mut records {
        record.body = text(&format!("order=7 note={large}"));
        record.attributes = vec![("wait".into(), text("12ms")), ("stack".into(), text(&large))];
    }
    shards.store("shop", 1, records);
    let snapshot = shards.snapshot();
    let embedded = build_snapshot(&shards.records);
    for (query, large_count) in [
        ("* | fields wait | stats avg(wait)", 0),
        ("* | parse regex /(?P<number>[0-9]+)/ from wait | fields number | top 3 by number", 0),
        ("* | parse logfmt | fields order, wait | stats count() by order, wait", 1),
        ("* | parse logfmt | fields stack, order | stats count_distinct(stack) by order", 2),
    ] {
        let (filter, pipes) = search_lang::parse_pipeline(query, NOW).unwrap();
        let request = PipelineRequest { filter, pipes, range: TimeRange::ALL, rows_max: 10, now: NOW };
        let guard = unlimited_guard();
        let found = pipeline(&snapshot, &request, &guard).unwrap();
        assert_eq!(exact(&found.rows), exact(&run(&embedded, query).0.rows), "{query}");
        assert_eq!(guard.fetches().bytes / (RECORD_COUNT * LARGE_BYTES), large_count, "{query}");
    }
}

/// The records are of the snapshot's second collector, after the reader itself.
fn rank(record: &Record) -> u64 {
    scrambled(record.position.sequence ^ scrambled(1))
}

fn numbers(result: &PipelineResult) -> Vec<f64> {
    let PipelineRows::Table { rows, .. } = &result.rows else { panic!("{result:?}") };
    let values =
        rows[0].iter().map(|cell| if let executor::Cell::Value(value) = cell { value.as_number() } else { None });
    values.map(Option::unwrap).collect()
}
