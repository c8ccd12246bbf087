use super::*;
use model::Telemetry;

const LIMITS: RecordLimits = RecordLimits {
    signal: Telemetry::Metrics,
    records_max: 1_000,
    record_bytes_max: 10_000,
    attributes_max: 5,
    depth_max: 8,
    oldest: Timestamp(1_000_000_000),
    newest: Timestamp(9_000_000_000),
};

/// A field that holds a message.
fn nested(number: u8, message: &[u8]) -> Vec<u8> {
    let mut bytes = vec![number << 3 | 2, u8::try_from(message.len()).expect("short in tests")];
    bytes.extend_from_slice(message);
    bytes
}

fn label(name: &str, value: &str) -> Vec<u8> {
    nested(1, &[nested(1, name.as_bytes()), nested(2, value.as_bytes())].concat())
}

fn sample(time_ms: u8, value: f64) -> Vec<u8> {
    nested(2, &[&[9][..], &value.to_le_bytes(), &[16, time_ms]].concat())
}

fn series(fields: &[Vec<u8>]) -> Vec<u8> {
    nested(1, &fields.concat())
}

type Read = Vec<(Option<usize>, Vec<(String, String)>, Vec<(i64, u64)>)>;

fn read_all(body: &[u8]) -> (Validation, Read) {
    let limits = RecordLimits { oldest: Timestamp(2_000_000), newest: Timestamp(100_000_000), ..LIMITS };
    let validation = validate(body, &limits).unwrap();
    let rejected: Vec<u32> = validation.rejected.iter().map(|rejection| rejection.ordinal).collect();
    let mut found = Vec::new();
    read(body, &rejected, &limits, |series, samples, _| {
        let labels = series.labels().iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
        let samples = samples.iter().map(|sample| (sample.time_ms, sample.value.to_bits())).collect();
        found.push((series.key.map(<[u8]>::len), labels, samples));
    })
    .unwrap();
    (validation, found)
}

#[test]
fn samples_are_judged_one_by_one_and_handed_out_bit_for_bit() {
    let stale = f64::from_bits(0x7ff0_0000_0000_0002);
    let labels = [label("__name__", "up"), label("job", "a")].concat();
    let body = [
        series(&[labels.clone(), sample(5, 1.0), sample(1, 2.0), sample(6, stale)]),
        series(&[label("job", "a"), sample(5, 1.0)]),
        series(&[label("__name__", "up"), label("job", "a"), label("job", "b"), sample(5, 1.0)]),
        series(&[label("__name__", "h"), nested(4, &[])]),
        series(&[label("__name__", "last"), sample(7, 3.0)]),
    ]
    .concat();
    let (validation, found) = read_all(&body);
    assert_eq!(validation.received, 7);
    let rejected: Vec<(u32, &str)> =
        validation.rejected.iter().map(|rejection| (rejection.ordinal, rejection.reason.name())).collect();
    assert_eq!(rejected, [(1, "too_old"), (3, "nameless"), (4, "bad_labels"), (5, "too_old")]);
    assert_eq!(found.len(), 2);
    assert_eq!(found[0].0, Some(labels.len()), "labels that stand together are the key of the series");
    assert_eq!(found[0].2, [(5, 1.0f64.to_bits()), (6, stale.to_bits())]);
    assert_eq!(found[1].1, [("__name__".to_owned(), "last".to_owned())]);
}

#[test]
fn labels_between_which_something_stands_are_no_key() {
    let body = series(&[label("__name__", "up"), sample(5, 1.0), label("job", "a")]);
    let (_, found) = read_all(&body);
    assert_eq!((found[0].0, found[0].1.len()), (None, 2));
}

#[test]
fn a_lying_length_and_too_many_samples_refuse_the_request() {
    assert!(validate(&[10, 200, 1], &LIMITS).is_err());
    let body = series(&[label("__name__", "up"), sample(5, 1.0), sample(5, 1.0)]);
    let limits = RecordLimits { records_max: 1, ..LIMITS };
    assert_eq!(validate(&body, &limits).unwrap_err(), CodecError::TooManyRecords { limit: 1 });
}

#[test]
fn labels_that_are_no_text_cost_their_series_wherever_the_rest_makes_text_of_them() {
    // An unknown field whose key would go on with the letter that the value begins.
    let begun = nested(1, &[nested(1, b"job"), nested(2, b"a\xc3"), vec![0x82, 1, 0]].concat());
    let whole = nested(1, &[nested(1, "직업".as_bytes()), nested(2, "é".as_bytes())].concat());
    for (labels, rejected) in [(begun, 1), (nested(1, &[nested(1, b"\xff"), nested(2, b"a")].concat()), 1), (whole, 0)]
    {
        let body = series(&[label("__name__", "up"), labels, sample(5, 1.0)]);
        let (validation, found) = read_all(&body);
        assert_eq!((validation.rejected.len(), found.len()), (rejected, 1 - rejected), "{body:?}");
    }
}

/// A field of a test message.
#[derive(Clone)]
enum Part {
    Whole(u32, u64),
    Signed(u32, i64),
    Double(u32, f64),
    Text(u32, String),
    Packed(u32, Vec<u64>),
    Nested(u32, Vec<Part>),
}
use Part::{Double, Nested, Packed, Signed, Whole};

fn text(number: u32, text: &str) -> Part {
    Part::Text(number, text.to_owned())
}

fn encoded(parts: &[Part]) -> Vec<u8> {
    let mut bytes = Vec::new();
    let mut out = crate::MessageWriter::new(&mut bytes);
    for part in parts {
        match part {
            Whole(number, value) => out.varint(*number, *value),
            Signed(number, value) => out.zigzag(*number, *value),
            Double(number, value) => out.fixed64(*number, value.to_bits()),
            Part::Text(number, text) => out.bytes(*number, text.as_bytes()),
            Packed(number, values) => {
                let open = out.begin(*number);
                for value in values {
                    out.packed_varint(*value);
                }
                out.end_short(open);
            }
            Nested(number, parts) => out.bytes(*number, &encoded(parts)),
        }
    }
    bytes
}

fn pair(name: &str, value: &str) -> Part {
    Nested(1, vec![text(1, name), text(2, value)])
}

fn span(number: u32, offset: i64, length: u64) -> Part {
    Nested(number, vec![Signed(1, offset), Whole(2, length)])
}

/// What is read of a request, a line for each rejection, sample, exemplar and metadata.
fn lines(body: &[u8]) -> Vec<String> {
    crate::fuzz::remote_write(&[&[1], body].concat());
    #[cfg(debug_assertions)]
    mask::fuzz::remote_write(&[&[1], body].concat());
    let limits = RecordLimits {
        attributes_max: 16,
        record_bytes_max: 1 << 20,
        oldest: Timestamp(1),
        newest: Timestamp(i64::MAX),
        ..LIMITS
    };
    let validation = validate(body, &limits).unwrap();
    let mut lines: Vec<String> =
        validation.rejected.iter().map(|rejection| rejection.reason.name().to_owned()).collect();
    let rejected: Vec<u32> = validation.rejected.iter().map(|rejection| rejection.ordinal).collect();
    let metadata = read(body, &rejected, &limits, |series, samples, exemplars| {
        let name = series.labels().iter().map(|(_, value)| *value).collect::<Vec<_>>().join("/");
        for Sample { time_ms, start_ms, value } in samples.iter().map(WrittenSample::as_sample) {
            let value = match value {
                SampleValue::Float(value) if model::is_stale(value) => "stale".to_owned(),
                SampleValue::Float(value) => value.to_string(),
                SampleValue::Histogram(found) => {
                    let ranges =
                        found.ranges().map(|range| format!(" {}..{}:{}", range.lower, range.upper, range.count));
                    format!("{:?} {} {}{}", found.reset_hint, found.count, found.sum, ranges.collect::<String>())
                }
            };
            lines.push(format!("{name} {start_ms}..{time_ms} {value}"));
        }
        lines.extend(
            exemplars
                .iter()
                .map(|exemplar| format!("{name} # {:?} {} {}", exemplar.labels, exemplar.value, exemplar.time_ms)),
        );
    });
    let described = |metadata: WrittenMetadata<'_>| {
        format!("{} {} {:?} {:?}", metadata.name, metadata.kind.name(), metadata.help, metadata.unit)
    };
    lines.extend(metadata.unwrap().into_iter().map(described));
    lines
}

/// Sends a histogram before a float of the same series.
#[track_caller]
fn check_histogram(parts: &[Part], want: &str) {
    let histogram = Nested(4, [&[Whole(15, 5)], parts].concat());
    let mut found = lines(&encoded(&[Nested(1, vec![pair("__name__", "h"), histogram, Nested(2, vec![Whole(2, 4)])])]));
    found.remove(found.iter().position(|line| line == "h 0..4 0").expect("a histogram costs only itself"));
    assert_eq!(found.concat().trim_start_matches("h 0..5 "), want);
}

#[test]
fn histograms_of_integers_and_of_floats_are_read_as_sent() {
    let layout = [Double(3, 7.5), Double(5, 0.25), span(8, 1, 1), span(11, 0, 2), span(11, 0, 0), span(11, 2, 1)];
    // The deltas 2, -2 and 3.
    let whole = [Whole(1, 10), Whole(6, 1), Signed(9, 4), Packed(12, vec![4, 3, 6]), Whole(14, 1)];
    check_histogram(&[&layout[..], &whole].concat(), "Reset 10 7.5 -2..-1:4 -0.25..0.25:1 0.5..1:2 8..16:3");
    let floats = [Double(2, 9.0), Double(10, 0.5), Double(13, 0.0), Double(13, 1.5), Double(13, 2.0), Whole(14, 3)];
    check_histogram(&[&layout[..], &floats].concat(), "Gauge 9 7.5 -2..-1:0.5 1..2:1.5 8..16:2");
    let custom =
        [Signed(4, -53), Whole(1, 3), Double(16, -1.0), Double(16, 0.3), span(11, 1, 2), Packed(12, vec![2, 2])];
    check_histogram(&custom, "Unknown 3 0 -1..0.3:1 0.3..inf:2");
    check_histogram(&[Double(3, model::STALE), Whole(1, 9)], "stale");
    check_histogram(&[Double(3, f64::NAN), Whole(1, 9)], "Unknown 9 NaN");
}

#[test]
fn a_bad_histogram_is_rejected_for_its_reason() {
    let single = |more: &[Part]| [&[Whole(1, 1), Signed(12, 1)], more].concat();
    let custom = |more: &[Part]| [&single(&[Signed(4, -53), Double(16, 1.0)]), more].concat();
    let cases = [
        (single(&[span(11, 0, 1), Signed(4, -11)]), "histogram_layout"),
        (single(&[span(11, 0, 1), Double(5, -1.0)]), "histogram_layout"),
        (custom(&[span(11, 0, 1), Double(16, 1.0)]), "histogram_layout"),
        (custom(&[span(11, 0, 1), Double(16, f64::INFINITY)]), "histogram_layout"),
        (custom(&[span(11, 0, 1), Double(5, 0.5)]), "histogram_layout"),
        (custom(&[span(11, 2, 1)]), "histogram_buckets"),
        (custom(&[span(11, -1, 1)]), "histogram_buckets"),
        (single(&[]), "histogram_buckets"),
        (single(&[span(11, 0, u32::MAX.into())]), "histogram_buckets"),
        (single(&[span(11, i32::MAX.into(), 0), span(11, i32::MAX.into(), 1)]), "histogram_buckets"),
        (single(&[span(11, 0, 1), span(11, -1, 1), Signed(12, 0), Whole(1, 2)]), "histogram_buckets"),
        (single(&[span(11, 0, 1), Whole(1, 2)]), "histogram_counts"),
        (single(&[span(11, 0, 2), Signed(12, -2), Whole(1, 0)]), "histogram_counts"),
        (
            single(&[span(11, 0, 4), Signed(12, i64::MAX), Signed(12, i64::MAX), Signed(12, i64::MAX)]),
            "histogram_counts",
        ),
        (vec![Double(2, 1.0), span(11, 0, 1), Double(13, -1.0)], "histogram_counts"),
        (vec![Whole(3, 1)], "unreadable"),
    ];
    for (parts, want) in &cases {
        check_histogram(parts, want);
    }
}

#[test]
fn a_bad_exemplar_or_metadata_costs_only_itself() {
    let exemplar = |name: &str, value: &str, time| Nested(3, vec![pair(name, value), Double(2, 0.5), Whole(3, time)]);
    let up = pair("__name__", "up");
    let good = exemplar("trace_id", "ab", 7);
    let bad = [exemplar("", "ab", 7), exemplar("id", &"x".repeat(511), 7), exemplar("id", "ab", 0), Whole(3, 1)];
    let body = encoded(&[
        Nested(1, [&[up.clone(), Nested(2, vec![Whole(2, 4)])], &bad[..]].concat()),
        Nested(1, vec![up.clone(), good.clone()]),
        Nested(1, vec![pair("job", "nameless"), good.clone()]),
        Nested(1, vec![up, Nested(2, vec![]), good]),
        Nested(3, vec![Whole(1, 2), text(2, "up"), text(4, "Is it?")]),
        Nested(3, vec![Whole(2, 2)]),
    ]);
    assert_eq!(lines(&body), ["too_old", "up 0..4 0", "up # {\"trace_id\": \"ab\"} 0.5 7", "up gauge \"Is it?\" \"\""]);
}

fn second_version(symbols: &[&str], series: Vec<Vec<Part>>) -> Vec<u8> {
    let series = series.into_iter().map(|parts| Nested(5, parts));
    // The symbols may come last.
    encoded(&series.chain(symbols.iter().map(|symbol| text(4, symbol))).collect::<Vec<_>>())
}

fn expanded(body: &[u8]) -> Vec<u8> {
    crate::fuzz::remote_write(&[&[2], body].concat());
    #[cfg(debug_assertions)]
    mask::fuzz::remote_write(&[&[2], body].concat());
    let mut message = Vec::new();
    v2::expand(body, &mut message).unwrap();
    message
}

#[test]
fn the_second_version_has_symbols_metadata_and_start_times_in_two_places() {
    let symbols = ["", "__name__", "wait_count", "wait", "Waits.", "seconds", "trace_id", "ab"];
    let sample = |start| Nested(2, vec![Double(1, 3.0), Whole(2, 9), Whole(3, start)]);
    let metadata = |help| Nested(5, vec![Whole(1, 3), Whole(3, help), Whole(4, 5)]);
    let exemplar = |value| Nested(4, vec![Packed(1, vec![6, value]), Double(2, 0.5), Whole(3, 8)]);
    let series = vec![
        vec![Packed(1, vec![1, 2]), sample(2), sample(0), sample(10), metadata(4), Whole(6, 1)],
        vec![
            Whole(1, 1),
            Whole(1, 3),
            Nested(3, vec![Whole(15, 9), Whole(17, 4)]),
            exemplar(8),
            exemplar(7),
            metadata(8),
        ],
        vec![Packed(1, vec![1, 2, 6]), sample(0)],
        vec![Packed(1, vec![1, 8]), sample(0)],
    ];
    let want = [
        "bad_labels",
        "bad_labels",
        "wait_count 2..9 3",
        "wait_count 1..9 3",
        "wait_count 0..9 3",
        "wait 4..9 Unknown 0 0",
        "wait # {\"trace_id\": \"ab\"} 0.5 8",
        "wait histogram \"Waits.\" \"seconds\"",
    ];
    assert_eq!(lines(&expanded(&second_version(&symbols, series))), want);
}

#[test]
fn a_long_symbol_that_is_used_many_times_is_priced_before_it_is_copied() {
    let long = "x".repeat(1 << 20);
    let uses = [
        vec![vec![Packed(1, vec![1; 200])]],
        vec![vec![Nested(4, vec![Packed(1, vec![1, 1])]); 100]],
        vec![vec![Nested(5, vec![Whole(3, 1)])]; 200],
    ];
    for series in uses {
        let refusal = v2::expanded_bytes(&second_version(&["", &long], series)).unwrap_err();
        assert!(matches!(refusal, CodecError::TooMuchMemory { .. }), "{refusal}");
    }
    let symbols = [0x22, 0].repeat(crate::limits::SYMBOLS_MAX as usize + 1);
    assert!(matches!(v2::expanded_bytes(&symbols), Err(CodecError::TooManySymbols { .. })));
}

#[test]
fn masking_tells_the_uses_of_a_symbol_apart_and_keeps_histograms_and_start_times() {
    use mask::{MaskJob, MaskRule, RequestForm, mask_request};
    let histogram = |count| Nested(3, vec![Whole(1, count), span(11, 1, 1), Signed(12, 2), Whole(15, 9), Whole(17, 4)]);
    let parts = vec![
        Packed(1, vec![1, 2, 3, 2]),
        histogram(5),
        histogram(2),
        Nested(2, vec![Whole(2, 8)]),
        Nested(4, vec![Packed(1, vec![3, 2]), Whole(3, 8)]),
        Whole(6, 1),
    ];
    let body = expanded(&second_version(&["", "__name__", "up", "token"], vec![parts]));
    let rule = MaskRule::new(&[], &["token"], &[]).unwrap();
    let job = MaskJob {
        form: RequestForm::RemoteWrite,
        rules: &[&rule],
        left_out: &[1],
        bytes_max: 1 << 16,
        tagger: None,
        suspects: None,
        received: None,
    };
    let want =
        ["up/[masked] 1..8 0", "up/[masked] 4..9 Unknown 2 0 1..2:2", "up/[masked] # {\"token\": \"[masked]\"} 0 8"];
    assert_eq!(lines(&mask_request(&body, &job).unwrap().message), want);
}

/// Prometheus 3.16 scraped `/metrics/fleet` with the features `st-storage` and `metadata-wal-records`, and turned classic
/// histograms into ones with custom bounds.
#[test]
fn requests_of_prometheus_3_are_read() {
    let mut found = Vec::new();
    for seed in testkit::fuzz_corpus::seeds("remote_write").iter().filter(|seed| seed.name.starts_with("prometheus_3"))
    {
        found.extend(lines(&expanded(&seed.bytes[1..])));
    }
    let found = found.join("\n");
    for want in [
        "/shop 1798254124960..1798254127015 7\n",
        "/cumulative/latencies 1798254126220..1798254127015 Unknown 0 0\n",
        "/delta/latencies 1798254126346..1798254128015 Unknown 100 10.4999",
        "..1798254127015 Unknown 3 2.1 -inf..0.5:1 0.5..1:2\n",
        "..-1:2 -0.001..0.001:1 0.55119",
        "\"trace_id\": \"abababababababababababababababab\"} 0.7 1798254125960\n",
        "orders_total counter \"Orders so far.\" \"\"\nlatency_seconds histogram \"Time to answer.\" \"seconds\"\n",
    ] {
        assert!(found.contains(want), "{want} in\n{found}");
    }
    assert_eq!([" Unknown ", " # "].map(|part| found.matches(part).count()), [8, 5], "{found}");
}
