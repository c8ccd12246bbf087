//! What a scraper sees of what senders have sent.

use crate::limits::{FORGET_AFTER, SCRAPERS_MAX, STALE_AFTER};
use crate::{Arrival, Format, LiveSeries, LiveSeriesSettings, SnapshotError};
use basics::{MIB, MemoryBudget, TenantId, Timestamp};
use codecs::remote_write::{MetricType, WrittenMetadata};
use model::{
    AttributeRows, Bucket, BucketLayout, DecodedMetrics, DecodedRecords, Exemplar, HistogramPoint, LabelSet,
    MetricHead, MetricKind, NativeHistogram, PointExemplar, PointValue, Sample, Samples, SeriesNumber, SeriesSink,
    Stream, Temporality, TextColumn, Value, ValueKind,
};
use std::cell::{Cell, RefCell};
use std::time::Duration;

pub(crate) const BEGIN: i64 = 1_800_000_000_000_000_000;
pub(crate) const TENANT: TenantId = TenantId(16);

/// A fleet and the time of day.
pub(crate) struct Fleet {
    pub(crate) metrics: LiveSeries,
    pub(crate) now: Cell<Timestamp>,
    position: Cell<u64>,
    stream: Stream,
    pub(crate) history: RefCell<FullHistory>,
}

/// A history that keeps all samples as they came.
#[derive(Debug, Default)]
pub(crate) struct FullHistory {
    pub(crate) series: Vec<(LabelSet, Samples, Vec<Exemplar>)>,
}

impl SeriesSink for FullHistory {
    fn series(&mut self, labels: &LabelSet) -> Option<SeriesNumber> {
        let index = self.series.iter().position(|(other, ..)| other == labels).unwrap_or_else(|| {
            self.series.push((labels.clone(), Samples::default(), Vec::new()));
            self.series.len() - 1
        });
        Some(SeriesNumber(index as u64))
    }

    fn append_sample(&mut self, series: SeriesNumber, sample: Sample<'_>) -> bool {
        self.series[usize::try_from(series.0).unwrap()].1.push_sample(sample);
        true
    }

    fn append_exemplar(&mut self, series: SeriesNumber, exemplar: &Exemplar) -> bool {
        self.series[usize::try_from(series.0).unwrap()].2.push(exemplar.clone());
        true
    }
}

impl FullHistory {
    /// The samples and exemplars of the series with this name and label.
    pub(crate) fn find(&self, name: &str, label: (&str, &str)) -> (&Samples, &[Exemplar]) {
        let is_meant = |labels: &LabelSet| labels.get("__name__") == name && labels.get(label.0) == label.1;
        let found: Vec<_> = self.series.iter().filter(|(labels, ..)| is_meant(labels)).collect();
        assert_eq!(found.len(), 1, "{name} {label:?} among {:?}", self.series);
        (&found[0].1, &found[0].2)
    }

    /// Its floats, with times in seconds since [`BEGIN`].
    pub(crate) fn get(&self, name: &str, label: (&str, &str)) -> Vec<(f64, f64)> {
        let (samples, _) = self.find(name, label);
        let since = |time_ms: i64| Duration::from_millis((time_ms - BEGIN / 1_000_000).unsigned_abs()).as_secs_f64();
        let signed = |time_ms: i64| if time_ms < BEGIN / 1_000_000 { -since(time_ms) } else { since(time_ms) };
        samples.times_ms.iter().zip(&samples.values).map(|(time_ms, value)| (signed(*time_ms), *value)).collect()
    }
}

/// What one point says: number of its metric, value, attributes.
pub(crate) struct Point {
    metric: u32,
    value: PointValue,
    attributes: Vec<(&'static str, String)>,
    start: Option<Duration>,
    age: Duration,
    exemplars: Vec<PointExemplar>,
}

pub(crate) fn point(metric: u32, value: PointValue) -> Point {
    Point { metric, value, attributes: Vec::new(), start: None, age: Duration::ZERO, exemplars: Vec::new() }
}

/// An exponential histogram with these counts by index.
pub(crate) fn exponential(scale: i8, counts: &[(i32, u32)]) -> NativeHistogram {
    let positive: Vec<Bucket> =
        counts.iter().map(|(index, count)| Bucket { index: *index, count: (*count).into() }).collect();
    let count = positive.iter().map(|bucket| bucket.count).sum();
    let layout = BucketLayout::Exponential { scale, zero_threshold: 0.0 };
    NativeHistogram { layout, count, sum: count, positive, ..NativeHistogram::default() }
}

pub(crate) fn native_point(histogram: NativeHistogram) -> Point {
    point(0, PointValue::Exponential(Box::new(histogram)))
}

impl Point {
    pub(crate) fn with(mut self, key: &'static str, value: &str) -> Point {
        self.attributes.push((key, value.to_owned()));
        self
    }

    /// Counts since so long ago.
    pub(crate) fn since(self, ago: Duration) -> Point {
        Point { start: Some(ago), ..self }
    }

    /// Has an exemplar without a time.
    pub(crate) fn traced(mut self, value: f64) -> Point {
        self.exemplars.push(PointExemplar { time_unix_nano: 0, value, trace_id: [0xab; 16], span_id: [2; 8] });
        self
    }

    /// Comes so late.
    pub(crate) fn late(self, age: Duration) -> Point {
        Point { age, ..self }
    }
}

pub(crate) fn head(name: &str, unit: &str, kind: MetricKind) -> MetricHead {
    MetricHead { stream: 0, name: name.into(), unit: unit.into(), description: "".into(), kind }
}

pub(crate) fn counter(name: &str, temporality: Temporality) -> MetricHead {
    head(name, "", MetricKind::Counter(temporality))
}

impl Fleet {
    pub(crate) fn new() -> Fleet {
        Fleet::with(LiveSeriesSettings::default())
    }

    pub(crate) fn with(settings: LiveSeriesSettings) -> Fleet {
        let metrics = LiveSeries::new(settings, MemoryBudget::new(64 * MIB), 7);
        let resource = vec![("service.name".into(), Value::Str("shop".into()))];
        let stream = Stream { resource, ..Stream::default() };
        let history = RefCell::default();
        Fleet { metrics, now: Cell::new(Timestamp(BEGIN)), position: Cell::new(1), stream, history }
    }

    /// Gives the sender's resource one more attribute.
    pub(crate) fn with_resource(mut self, key: &str, value: &str) -> Fleet {
        self.stream.resource.push((key.into(), Value::Str(value.into())));
        self
    }

    pub(crate) fn pass(&self, time: Duration) {
        self.now.set(self.now.get().saturating_add(time));
    }

    pub(crate) fn send(&self, heads: &[MetricHead], points: Vec<Point>) {
        self.send_from(self.stream.clone(), heads, points);
    }

    pub(crate) fn send_from(&self, stream: Stream, heads: &[MetricHead], points: Vec<Point>) {
        let mut batch = DecodedMetrics { streams: vec![stream], metrics: heads.to_vec(), ..DecodedMetrics::default() };
        let now = self.now.get().0.cast_unsigned();
        for point in points {
            let rows = &mut batch.attributes;
            for (key, value) in &point.attributes {
                push_attribute(rows, key, value);
            }
            rows.ends.push(u32::try_from(rows.key.len()).unwrap());
            let row = u32::try_from(batch.metric.len()).unwrap();
            batch.exemplars.extend(point.exemplars.iter().map(|exemplar| (row, *exemplar)));
            batch.metric.push(point.metric);
            batch.value.push(point.value);
            batch.time_unix_nano.push(now - u64::try_from(point.age.as_nanos()).unwrap());
            let start = point.start.map_or(0, |ago| now - u64::try_from(ago.as_nanos()).unwrap());
            batch.start_unix_nano.push(start);
        }
        let mut history = self.history.borrow_mut();
        let sink = Some(&mut *history as &mut dyn SeriesSink);
        self.metrics.advance(self.position.get(), || self.metrics.take(TENANT, self.now.get(), batch, sink));
        self.position.set(self.position.get() + 1);
    }

    pub(crate) fn arrival(&self) -> Arrival {
        Arrival { tenant: TENANT, received: self.now.get(), is_replayed: false }
    }

    pub(crate) fn count(&self, spans: &DecodedRecords) {
        self.metrics.count_spans(self.arrival(), spans, &mut |write| write(&mut *self.history.borrow_mut()));
    }

    pub(crate) fn record(&self) {
        self.metrics.record_own(self.now.get(), |_, write| write(&mut *self.history.borrow_mut()));
    }

    /// Where it is, and all that is written down of it.
    pub(crate) fn snapshot(&self) -> (u64, Vec<u8>) {
        self.metrics.freeze(|position, newest| (position, newest()))
    }

    pub(crate) fn scrape(&self) -> String {
        self.scrape_as(Format::Text, None)
    }

    pub(crate) fn scrape_as(&self, format: Format, scraper: Option<&str>) -> String {
        String::from_utf8(self.scrape_bytes(format, scraper)).unwrap()
    }

    pub(crate) fn scrape_bytes(&self, format: Format, scraper: Option<&str>) -> Vec<u8> {
        let mut scrape = self.metrics.scrape(TENANT, format, scraper, self.now.get());
        let mut text = Vec::new();
        while scrape.step(&mut text) {}
        text
    }

    /// The samples of a scrape that begin like this, without the `# ` lines.
    pub(crate) fn samples(&self, name: &str) -> Vec<String> {
        self.scrape().lines().filter(|line| line.starts_with(name)).map(str::to_owned).collect()
    }
}

pub(crate) fn push_attribute(rows: &mut AttributeRows, key: &str, value: &str) {
    let known = rows.keys.iter().position(|known| &**known == key).unwrap_or_else(|| {
        rows.keys.push(key.into());
        rows.keys.len() - 1
    });
    rows.key.push(u32::try_from(known).unwrap());
    rows.kind.push(ValueKind::Str);
    rows.bits.push(0);
    rows.text.push(value);
}

pub(crate) fn histogram(bounds: &[f64], counts: &[u64], sum: f64) -> PointValue {
    let count = counts.iter().sum();
    PointValue::Histogram(Box::new(HistogramPoint {
        count,
        sum: Some(sum),
        bounds: bounds.to_vec(),
        counts: counts.to_vec(),
    }))
}

#[test]
fn points_are_shown_under_the_names_that_prometheus_gives_them() {
    let fleet = Fleet::new();
    let duration = head("http.server.request.duration", "s", MetricKind::Histogram(Temporality::Cumulative));
    let requests = counter("http.requests", Temporality::Cumulative);
    let pool = head("pool.usage", "1", MetricKind::Gauge);
    let points = vec![
        point(0, histogram(&[0.5, 1.0], &[2, 1, 1], 4.25)).with("http.route", "/pay"),
        point(1, PointValue::Int(17)).with("http.route", "/pay").with("code", "200"),
        point(2, PointValue::Double(0.25)),
    ];
    fleet.send(&[duration, requests, pool], points);
    let want = "\
# TYPE http_requests_total counter
http_requests_total{job=\"shop\",code=\"200\",http_route=\"/pay\"} 17
# TYPE http_server_request_duration_seconds histogram
http_server_request_duration_seconds_bucket{job=\"shop\",http_route=\"/pay\",le=\"0.5\"} 2
http_server_request_duration_seconds_bucket{job=\"shop\",http_route=\"/pay\",le=\"1.0\"} 3
http_server_request_duration_seconds_bucket{job=\"shop\",http_route=\"/pay\",le=\"+Inf\"} 4
http_server_request_duration_seconds_sum{job=\"shop\",http_route=\"/pay\"} 4.25
http_server_request_duration_seconds_count{job=\"shop\",http_route=\"/pay\"} 4
# TYPE pool_usage_ratio gauge
pool_usage_ratio{job=\"shop\"} 0.25
";
    assert_eq!(fleet.scrape(), want);
}

#[test]
fn open_metrics_has_exemplars_units_and_an_end() {
    let fleet = Fleet::new();
    let mut sent = counter("sent", Temporality::Cumulative);
    sent.unit = "By".into();
    sent.description = "What was \"sent\"".into();
    fleet.send(&[sent], vec![point(0, PointValue::Int(5))]);
    let text = fleet.scrape_as(Format::OpenMetrics, None);
    let want = "# HELP sent_bytes What was \\\"sent\\\"\n# TYPE sent_bytes counter\n# UNIT sent_bytes bytes\n\
                sent_bytes_total{job=\"shop\"} 5\n# EOF\n";
    assert_eq!(text, want);
}

#[test]
fn pods_on_one_node_are_instances_of_their_own() {
    let fleet = Fleet::new();
    for pod in ["cart-1", "cart-2"] {
        let resource = [("service.name", "cart"), ("host.name", "node-7"), ("k8s.pod.name", pod)];
        let resource = resource.map(|(key, value)| (key.into(), Value::Str(value.into()))).to_vec();
        let stream = Stream { resource, ..Stream::default() };
        fleet.send_from(stream, &[counter("sent", Temporality::Cumulative)], vec![point(0, PointValue::Int(5))]);
    }
    let of = |pod: &str| format!("sent_total{{instance=\"{pod}\",job=\"cart\"}} 5");
    assert_eq!(fleet.samples("sent"), [of("cart-1"), of("cart-2")]);
}

#[test]
fn the_source_of_series_is_described_once() {
    let fleet = Fleet::new();
    let text = |text: &str| Value::Str(text.into());
    let resource = vec![
        ("service.name".into(), text("cart")),
        ("service.namespace".into(), text("shop")),
        ("host.name".into(), text("node-7")),
        ("process.pid".into(), Value::Int(42)),
    ];
    let scope_name = "http".into();
    let stream = Stream { resource, scope_name, ..Stream::default() };
    fleet.send_from(stream, &[counter("sent", Temporality::Cumulative)], vec![point(0, PointValue::Int(5))]);
    let source = "instance=\"node-7:42\",job=\"shop/cart\"";
    assert_eq!(fleet.samples("sent"), [format!("sent_total{{{source},otel_scope_name=\"http\"}} 5")]);
    assert_eq!(fleet.samples("target"), [format!("target_info{{{source},host_name=\"node-7\",process_pid=\"42\"}} 1")]);
}

#[test]
fn a_source_without_a_name_is_the_job_of_its_workload() {
    let fleet = Fleet::new();
    for namespace in ["admin", "shop"] {
        let resource = [
            ("service.name", "unknown_service:java"),
            ("k8s.deployment.name", "cart"),
            ("k8s.namespace.name", namespace),
        ];
        let resource = resource.into_iter().map(|(key, text)| (key.into(), Value::Str(text.into()))).collect();
        let stream = Stream { resource, ..Stream::default() };
        fleet.send_from(stream, &[counter("sent", Temporality::Cumulative)], vec![point(0, PointValue::Int(5))]);
    }
    let want = ["admin", "shop"].map(|name| {
        format!(r#"sent_total{{job="{name}/cart",k8s_deployment_name="cart",k8s_namespace_name="{name}"}} 5"#)
    });
    assert_eq!(fleet.samples("sent"), want);
}

#[test]
fn steps_are_added_up_and_totals_replaced() {
    let fleet = Fleet::new();
    let heads = [counter("steps", Temporality::Delta), counter("totals", Temporality::Cumulative)];
    for step in [3, 4] {
        fleet.send(&heads, vec![point(0, PointValue::Int(step)), point(1, PointValue::Int(step))]);
        fleet.pass(Duration::from_secs(10));
    }
    assert_eq!(fleet.samples("steps"), ["steps_total{job=\"shop\"} 7"]);
    assert_eq!(fleet.samples("totals"), ["totals_total{job=\"shop\"} 4"]);
    let kind = MetricKind::Histogram(Temporality::Delta);
    for _ in 0..2 {
        fleet.send(&[head("wait", "s", kind)], vec![point(0, histogram(&[1.0], &[1, 2], 5.0))]);
    }
    assert_eq!(fleet.samples("wait_seconds_count"), ["wait_seconds_count{job=\"shop\"} 6"]);
    assert_eq!(fleet.samples("wait_seconds_sum"), ["wait_seconds_sum{job=\"shop\"} 10"]);
}

/// Rates are made of differences: who sees a counter at 3 first never learns that it grew from 0.
#[test]
fn a_scraper_sees_the_first_step_of_what_began_since_its_last_visit() {
    let fleet = Fleet::new();
    let minute = Duration::from_secs(60);
    let heads = [counter("steps", Temporality::Delta), counter("totals", Temporality::Cumulative)];
    let send = || {
        let old = point(1, PointValue::Int(9)).with("kind", "old").since(Duration::from_secs(86_400));
        let new = point(1, PointValue::Int(2)).with("kind", "new").since(Duration::from_secs(30));
        fleet.send(&heads, vec![point(0, PointValue::Int(3)), old, new]);
    };
    let seen = || fleet.scrape_as(Format::Text, Some("prometheus"));
    assert_eq!(seen(), "");
    fleet.pass(minute);
    send();
    let first = seen();
    assert!(first.contains("steps_total{job=\"shop\"} 0\n"), "{first}");
    assert!(first.contains("kind=\"new\"} 0\n"), "{first}");
    assert!(first.contains("kind=\"old\"} 9\n"), "a total of a day is no step of this minute: {first}");
    assert!(fleet.scrape().contains("steps_total{job=\"shop\"} 3\n"), "people see what there is");
    fleet.pass(minute);
    let second = seen();
    assert!(second.contains("steps_total{job=\"shop\"} 3\n") && second.contains("kind=\"new\"} 2\n"), "{second}");
}

#[test]
fn a_sender_that_moves_its_start_along_is_seen_as_it_is() {
    let fleet = Fleet::new();
    let heads = [counter("totals", Temporality::Cumulative)];
    let mut seen = String::new();
    for total in 1..5 {
        fleet.pass(Duration::from_secs(60));
        fleet.send(&heads, vec![point(0, PointValue::Int(total)).since(Duration::from_secs(60))]);
        seen = fleet.scrape_as(Format::Text, Some("prometheus"));
    }
    assert!(seen.contains("totals_total{job=\"shop\"} 4\n"), "{seen}");
}

#[test]
fn attributes_never_pass_for_the_labels_of_a_source() {
    let fleet = Fleet::new();
    fleet.send(&[head("load", "", MetricKind::Gauge)], vec![point(0, PointValue::Int(1)).with("instance", "a")]);
    assert_eq!(fleet.samples("load"), ["load{job=\"shop\",exported_instance=\"a\"} 1"]);
}

#[test]
fn what_senders_stop_repeating_goes_and_sums_of_ours_stay_for_longer() {
    let fleet = Fleet::new();
    let heads = [counter("steps", Temporality::Delta), head("load", "", MetricKind::Gauge)];
    fleet.send(&heads, vec![point(0, PointValue::Int(3)), point(1, PointValue::Int(1))]);
    fleet.pass(STALE_AFTER + Duration::from_secs(1));
    assert_eq!((fleet.samples("steps").len(), fleet.samples("load").len()), (1, 0));
    fleet.pass(FORGET_AFTER);
    fleet.metrics.tend(fleet.now.get());
    assert_eq!(fleet.scrape(), "");
    assert_eq!(fleet.metrics.stats().series, 0);
    fleet.send(&heads, vec![point(1, PointValue::Int(2))]);
    assert_eq!(fleet.samples("load"), ["load{job=\"shop\"} 2"]);
}

#[test]
fn a_series_ends_when_its_sender_says_so_and_begins_again() {
    let fleet = Fleet::new();
    let heads = [head("load", "", MetricKind::Gauge)];
    for (value, want) in [(PointValue::Int(1), 1), (PointValue::Missing, 0), (PointValue::Int(2), 1)] {
        fleet.send(&heads, vec![point(0, value)]);
        assert_eq!(fleet.samples("load").len(), want);
        fleet.pass(Duration::from_secs(1));
    }
}

#[test]
fn no_series_stands_there_twice_whatever_senders_call_it() {
    let fleet = Fleet::new();
    let heads = [
        counter("a.b", Temporality::Delta),
        counter("a_b", Temporality::Delta),
        head("wait", "", MetricKind::Histogram(Temporality::Cumulative)),
        head("wait.count", "", MetricKind::Gauge),
        head("wait", "", MetricKind::Gauge),
    ];
    let points = vec![
        point(0, PointValue::Int(1)).with("x.y", "1").with("z", "2"),
        point(1, PointValue::Int(1)).with("z", "2").with("x_y", "1"),
        point(2, histogram(&[], &[3], 1.0)),
        point(3, PointValue::Int(1)),
        point(4, PointValue::Int(1)),
    ];
    fleet.send(&heads, points);
    let text = fleet.scrape();
    let mut names: Vec<&str> = text
        .lines()
        .filter(|line| !line.starts_with('#'))
        .filter_map(|line| line.rsplit_once(' '))
        .map(|(name, _)| name)
        .collect();
    let all = names.len();
    names.sort_unstable();
    names.dedup();
    assert_eq!(names.len(), all, "{text}");
    assert!(text.contains("a_b_total{job=\"shop\",x_y=\"1\",z=\"2\"} 2\n"), "both are the same series: {text}");
    assert_eq!(fleet.metrics.stats().conflicting, 2);
}

#[test]
fn at_the_limit_new_series_are_left_out_and_the_label_at_fault_is_named() {
    let fleet = Fleet::with(LiveSeriesSettings { series_max: 10, ..LiveSeriesSettings::default() });
    let heads = [counter("logins", Temporality::Delta), counter("sent", Temporality::Delta)];
    fleet.send(&heads, vec![point(1, PointValue::Int(1))]);
    for user in 0..30 {
        fleet.send(&heads, vec![point(0, PointValue::Int(1)).with("user.id", &user.to_string()).with("method", "GET")]);
    }
    fleet.send(&heads, vec![point(1, PointValue::Int(1))]);
    assert_eq!(fleet.samples("sent"), ["sent_total{job=\"shop\"} 2"], "known series go on");
    assert_eq!((fleet.samples("logins").len(), fleet.metrics.stats().over_limit), (9, 21));
    let reached = fleet.metrics.tend(fleet.now.get());
    assert_eq!((&*reached[0].metric, &*reached[0].label, reached[0].values), ("logins_total", "user_id", 9));
    assert_eq!(
        fleet.samples("outrigger_series_limit_reached"),
        ["outrigger_series_limit_reached{metric=\"logins_total\",label=\"user_id\"} 1"]
    );
}

#[test]
fn a_snapshot_has_all_that_senders_said() {
    let fleet = Fleet::new();
    let wait = MetricKind::Histogram(Temporality::Delta);
    let heads = [counter("steps", Temporality::Delta), head("wait", "s", wait), head("load", "", MetricKind::Gauge)];
    let send = |fleet: &Fleet| {
        let points = vec![
            point(0, PointValue::Int(3)).with("kind", "a\"b"),
            point(1, histogram(&[0.5], &[1, 1], 2.0)),
            point(2, PointValue::Double(0.1)),
        ];
        fleet.send(&heads, points);
    };
    send(&fleet);
    let (position, bytes) = fleet.snapshot();
    assert_eq!(position, 2);
    let after = Fleet::new();
    assert_eq!(after.metrics.restore(&bytes), Ok(2));
    assert_eq!(after.scrape(), fleet.scrape());
    send(&fleet);
    send(&after);
    assert_eq!(after.scrape(), fleet.scrape(), "sums go on where they were");
    assert_eq!(after.metrics.restore(&bytes[..bytes.len() - 1]), Err(SnapshotError::Checksum));
}

/// A span as its columns have it.
pub(crate) struct SpanRow {
    pub(crate) stream: u32,
    pub(crate) name: &'static str,
    pub(crate) kind: u8,
    pub(crate) status: u8,
    pub(crate) id: u8,
    pub(crate) parent: u8,
    pub(crate) millis: i64,
}

pub(crate) fn spans(services: &[&str], given: &[SpanRow], now: Timestamp) -> DecodedRecords {
    let mut batch = DecodedRecords::default();
    for service in services {
        let resource = vec![("service.name".into(), Value::Str((*service).into()))];
        batch.streams.push(Stream { resource, ..Stream::default() });
    }
    batch.body = TextColumn::default();
    for span in given {
        batch.stream.push(span.stream);
        batch.body.push(span.name);
        batch.time_unix_nano.push((now.0 - span.millis * 1_000_000).cast_unsigned());
        batch.spans.duration.push(span.millis * 1_000_000);
        batch.spans.added.push(0);
        batch.spans.kind.push(span.kind);
        batch.spans.status.push(span.status);
        batch.trace_id.push([9; 16]);
        batch.span_id.push([span.id; 8]);
        batch.spans.parent_span_id.push([span.parent; 8]);
        batch.attributes.ends.push(0);
    }
    batch
}

#[test]
fn rate_errors_and_duration_of_services_come_from_their_spans() {
    let fleet = Fleet::new();
    let now = fleet.now.get();
    let given = [
        SpanRow { stream: 0, name: "GET /", kind: 2, status: 0, id: 1, parent: 0, millis: 30 },
        SpanRow { stream: 0, name: "pay", kind: 3, status: 2, id: 2, parent: 1, millis: 20 },
        SpanRow { stream: 1, name: "POST /pay", kind: 2, status: 2, id: 3, parent: 2, millis: 10 },
        // An hour late, which a scraper would see as a spike.
        SpanRow { stream: 1, name: "POST /pay", kind: 2, status: 2, id: 4, parent: 0, millis: 1 },
    ];
    let mut batch = spans(&["web", "bank"], &given, now);
    batch.time_unix_nano[3] -= 3_600_000_000_000;
    fleet.count(&batch);
    let text = fleet.scrape();
    for want in [
        "traces_spanmetrics_calls_total{service=\"web\",span_kind=\"SPAN_KIND_SERVER\",span_name=\"GET /\",status_code=\"STATUS_CODE_UNSET\"} 1\n",
        "traces_spanmetrics_calls_total{service=\"bank\",span_kind=\"SPAN_KIND_SERVER\",span_name=\"POST /pay\",status_code=\"STATUS_CODE_ERROR\"} 1\n",
        "traces_spanmetrics_latency_bucket{service=\"web\",span_kind=\"SPAN_KIND_SERVER\",span_name=\"GET /\",status_code=\"STATUS_CODE_UNSET\",le=\"0.03125\"} 1\n",
        "traces_service_graph_request_total{client=\"web\",server=\"bank\"} 1\n",
        "traces_service_graph_request_failed_total{client=\"web\",server=\"bank\"} 1\n",
        "traces_service_graph_request_server_seconds_sum{client=\"web\",server=\"bank\"} 0.01\n",
        "traces_service_graph_request_client_seconds_sum{client=\"web\",server=\"bank\"} 0.02\n",
    ] {
        assert!(text.contains(want), "{want} in\n{text}");
    }
    let with_exemplars = fleet.scrape_as(Format::OpenMetrics, None);
    assert!(
        with_exemplars.contains("# {trace_id=\"09090909090909090909090909090909\",span_id=\"0101010101010101\"} 0.03"),
        "{with_exemplars}"
    );
    let (_, bytes) = fleet.snapshot();
    let after = Fleet::new();
    after.metrics.restore(&bytes).unwrap();
    assert_eq!(after.scrape(), "", "for scrapers, each run of the process begins at 0");
}

#[test]
fn a_gateway_without_spans_for_its_calls_is_a_caller_all_the_same() {
    let fleet = Fleet::new();
    let given = [
        SpanRow { stream: 1, name: "GET /", kind: 2, status: 0, id: 2, parent: 1, millis: 10 },
        SpanRow { stream: 0, name: "ingress", kind: 2, status: 0, id: 1, parent: 0, millis: 12 },
    ];
    fleet.count(&spans(&["gateway", "web"], &given, fleet.now.get()));
    fleet.pass(Duration::from_secs(20));
    fleet.record();
    let graph = fleet.samples("traces_service_graph_request_total");
    assert_eq!(graph, ["traces_service_graph_request_total{client=\"gateway\",server=\"web\"} 1"]);
}

#[test]
fn a_scraper_gets_the_format_that_it_prefers() {
    let prometheus = "application/openmetrics-text;version=1.0.0;q=0.5,text/plain;version=0.0.4;q=0.3,*/*;q=0.1";
    assert_eq!(Format::accepted(prometheus), Format::OpenMetrics);
    assert_eq!(Format::accepted("text/plain,application/openmetrics-text;q=0.4"), Format::Text);
    assert_eq!(Format::accepted("*/*"), Format::Text);
    let protobuf = "application/vnd.google.protobuf;proto=io.prometheus.client.MetricFamily;encoding=delimited";
    assert_eq!(Format::accepted(&format!("{protobuf},{prometheus}")), Format::Protobuf);
    assert_eq!(Format::accepted(&format!("{prometheus},{protobuf};q=0.2")), Format::OpenMetrics);
    assert_eq!(Format::accepted(&protobuf.replace("delimited", "text")), Format::Text);
}

#[test]
fn exemplars_stand_at_the_bucket_of_their_value() {
    let fleet = Fleet::new();
    let heads = [head("wait", "s", MetricKind::Histogram(Temporality::Cumulative))];
    fleet.send(&heads, vec![point(0, histogram(&[0.5, 1.0], &[0, 1, 0], 0.7))]);
    let exemplar = PointExemplar { time_unix_nano: 0, value: 0.7, trace_id: [1; 16], span_id: [2; 8] };
    let mut batch = DecodedMetrics {
        streams: vec![fleet.stream.clone()],
        metrics: heads.to_vec(),
        metric: vec![0],
        start_unix_nano: vec![0],
        time_unix_nano: vec![fleet.now.get().0.cast_unsigned()],
        value: vec![histogram(&[0.5, 1.0], &[0, 1, 0], 0.7)],
        ..DecodedMetrics::default()
    };
    batch.attributes.ends.push(0);
    batch.exemplars.push((0, exemplar));
    fleet.metrics.advance(5, || fleet.metrics.take(TENANT, fleet.now.get(), batch, None));
    let text = fleet.scrape_as(Format::OpenMetrics, None);
    let marked: Vec<&str> = text.lines().filter(|line| line.contains(" # {")).collect();
    assert_eq!(marked.len(), 1, "{text}");
    assert!(marked[0].starts_with("wait_seconds_bucket{job=\"shop\",le=\"1.0\"} 1 # {trace_id=\"0101"), "{text}");
}

fn from(resource: &[(&str, String)]) -> Stream {
    let resource = resource.iter().map(|(key, value)| ((*key).into(), Value::Str(value.as_str().into()))).collect();
    Stream { resource, ..Stream::default() }
}

/// Another tool may also derive metrics from spans and send them here.
#[test]
fn a_sender_may_use_the_names_that_are_counted_from_spans() {
    let fleet = Fleet::new();
    let given = [SpanRow { stream: 0, name: "GET /", kind: 2, status: 0, id: 1, parent: 0, millis: 30 }];
    let count = || fleet.count(&spans(&["web"], &given, fleet.now.get()));
    let latency = head("traces.spanmetrics.latency", "", MetricKind::Histogram(Temporality::Cumulative));
    let labels = |point: Point| {
        let point = point.with("service", "web").with("span_kind", "SPAN_KIND_SERVER");
        point.with("span_name", "GET /").with("status_code", "STATUS_CODE_UNSET")
    };
    let most = HistogramPoint { count: u64::MAX, sum: None, bounds: vec![1.0], counts: vec![u64::MAX, u64::MAX] };
    let point_of_most = labels(point(0, PointValue::Histogram(Box::new(most))));
    fleet.send_from(Stream::default(), &[latency], vec![point_of_most]);
    count();
    assert!(fleet.scrape().contains(&format!("le=\"+Inf\"}} {}\n", u64::MAX)), "{}", fleet.scrape());

    let calls = counter("traces.spanmetrics.calls", Temporality::Delta);
    fleet.send(&[calls], vec![labels(point(0, PointValue::Int(5)))]);
    assert_eq!(fleet.samples("traces_spanmetrics_calls_total").len(), 2);
    let after = Fleet::new();
    after.metrics.restore(&fleet.snapshot().1).unwrap();
    let sent = after.samples("traces_spanmetrics_calls_total");
    assert!(sent.len() == 1 && sent[0].contains("job=\"shop\"") && sent[0].ends_with(" 5"), "{sent:?}");
}

#[test]
fn senders_that_call_themselves_anew_each_time_do_not_fill_the_memory() {
    let fleet = Fleet::with(LiveSeriesSettings { series_max: 10, ..LiveSeriesSettings::default() });
    for number in 0..1_000 {
        let source = from(&[("service.instance.id", number.to_string()), ("os.name", "linux".repeat(1_000))]);
        fleet.send_from(source, &[counter("sent", Temporality::Delta)], vec![point(0, PointValue::Int(1))]);
    }
    let stats = fleet.metrics.stats();
    assert_eq!((fleet.samples("sent").len(), fleet.samples("target_info").len(), stats.over_limit), (10, 10, 990));
    assert!((20_000..100_000).contains(&stats.memory_bytes), "texts are charged: {stats:?}");
    fleet.pass(FORGET_AFTER + Duration::from_secs(1));
    fleet.metrics.tend(fleet.now.get());
    assert_eq!(fleet.metrics.stats().memory_bytes, 0);
}

/// A point is durable before it is read, and a scrape can happen between the two.
#[test]
fn a_first_step_that_waited_while_somebody_scraped_counts_too() {
    let fleet = Fleet::new();
    let seen = || fleet.scrape_as(Format::Text, Some("prometheus"));
    let received = fleet.now.get();
    fleet.pass(Duration::from_secs(1));
    assert_eq!(seen(), "");
    let scraped = fleet.now.replace(received);
    fleet.send(&[counter("steps", Temporality::Delta)], vec![point(0, PointValue::Int(3))]);
    fleet.now.set(scraped.saturating_add(Duration::from_secs(15)));
    assert!(seen().contains("steps_total{job=\"shop\"} 0\n"));
    fleet.pass(Duration::from_secs(15));
    assert!(seen().contains("steps_total{job=\"shop\"} 3\n"));
}

#[test]
fn as_many_scrapers_as_are_remembered_each_see_what_began() {
    let fleet = Fleet::new();
    let names: Vec<String> = (0..SCRAPERS_MAX).map(|number| number.to_string()).collect();
    let visit = |name: &String| {
        fleet.pass(Duration::from_secs(1));
        fleet.scrape_as(Format::Text, Some(name))
    };
    for name in &names {
        assert_eq!(visit(name), "");
    }
    fleet.send(&[counter("steps", Temporality::Delta)], vec![point(0, PointValue::Int(3))]);
    for name in &names {
        assert!(visit(name).contains("steps_total{job=\"shop\"} 0\n"), "{name}");
    }
}

#[test]
fn metadata_of_remote_write_is_listed_survives_a_restart_and_expires() {
    let fleet = Fleet::new();
    fleet.send(&[head("load", "", MetricKind::Gauge)], vec![point(0, PointValue::Int(1))]);
    let sent = |name, help| WrittenMetadata { name, kind: MetricType::Counter, help, unit: "" };
    fleet.metrics.describe(
        TENANT,
        fleet.now.get(),
        &[sent("up_total", "old"), sent("load", ""), sent("up_total", "new")],
    );
    let after = Fleet::new();
    after.metrics.restore(&fleet.snapshot().1).unwrap();
    let listed = |fleet: &Fleet| -> Vec<String> {
        fleet
            .metrics
            .families(TENANT)
            .iter()
            .map(|family| format!("{} {} {}", family.name, family.kind, family.help))
            .collect()
    };
    assert_eq!(listed(&after), ["load gauge ", "up_total counter new"]);
    after.pass(FORGET_AFTER + Duration::from_secs(1));
    after.metrics.tend(after.now.get());
    assert_eq!((listed(&after).len(), after.metrics.stats().memory_bytes), (0, 0));
}

/// The seeds of tests/fuzz and their neighbours: any bytes on the disk are read or refused, and what is read reads back.
#[test]
fn fleet_snapshot() {
    testkit::fuzz_corpus::replay("fleet_snapshot", testkit::fuzz_corpus::Effort::default(), crate::fuzz::fuzz_snapshot);
    let seeds = testkit::fuzz_corpus::seeds("fleet_snapshot");
    let seed = seeds.into_iter().find(|seed| seed.name == "every_type").unwrap();
    let fleet = Fleet::new();
    assert_eq!(fleet.metrics.restore(&seed.bytes), Ok(7));
    assert_eq!(fleet.metrics.stats().series, 5);
}

#[test]
fn chosen_attributes_of_the_resource_are_labels_unless_the_point_has_its_own() {
    let resource_labels = ["service.name", "deployment.environment.name", "absent"].map(Box::from).into();
    let fleet = Fleet::with(LiveSeriesSettings { resource_labels, ..LiveSeriesSettings::default() })
        .with_resource("deployment.environment.name", "live")
        .with_resource("os.type", "linux");
    let labelled = point(0, PointValue::Int(2)).with("deployment_environment.name", "canary");
    fleet.send(&[head("depth", "", MetricKind::Gauge)], vec![point(0, PointValue::Int(1)), labelled]);
    let want = [
        r#"depth{job="shop",deployment_environment_name="live",service_name="shop"} 1"#,
        r#"depth{job="shop",deployment_environment_name="canary",service_name="shop"} 2"#,
    ];
    assert_eq!(fleet.samples("depth"), want);
    let info = r#"target_info{job="shop",deployment_environment_name="live",os_type="linux",service_name="shop"} 1"#;
    assert_eq!(fleet.samples("target_info"), [info]);
}
