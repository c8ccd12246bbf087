//! Series that are counted from spans and log records, as PromQL sees them: late data stands at its own time.
//!
//! The tests move a clock of their own through some hours of the past, from a quarter to midnight on.

use super::harness::{Harness, Setup};
use super::prometheus::now_ms;
use basics::{TenantId, Timestamp};
use engine::MergeOutcome;
use live_series::{Arrival, Format, LiveSeries};
use model::{DecodedRecords, Stream, Value};
use std::ops::Range;
use testkit::http_client::percent_encoded;

const HOUR: i64 = 3_600;
const DAY: i64 = 24 * HOUR;
const CALLS: &str = "traces_spanmetrics_calls_total";
/// Each gives one more for every request.
const COUNTERS: [&str; 7] = [
    r#"traces_spanmetrics_calls_total{service="cart"}"#,
    r#"traces_spanmetrics_latency_count{service="cart"}"#,
    r#"traces_spanmetrics_latency_bucket{service="cart",le="+Inf"}"#,
    "traces_service_graph_request_total",
    "traces_service_graph_request_server_seconds_count",
    "traces_service_graph_request_client_seconds_count",
    "log_records_total",
];

/// A collector, and its time in seconds since `begin`.
struct Past {
    collector: Harness,
    begin: i64,
    now: i64,
    requests: u64,
}

impl Past {
    fn new() -> Past {
        // Its store writer never starts: that would record totals at the real time.
        let collector = Harness::open_held(Setup::default());
        Past { collector, begin: now_ms() / 1_000 / DAY * DAY - DAY - HOUR / 4, now: 0, requests: 0 }
    }

    fn fleet(&self) -> &LiveSeries {
        &self.collector.components.metrics.fleet
    }

    fn time(&self, second: i64) -> Timestamp {
        Timestamp((self.begin + second) * 1_000_000_000)
    }

    /// Sends the spans and the log record of a call from web to cart that ended at each of these seconds.
    fn send(&mut self, seconds: impl IntoIterator<Item = i64>, millis: i64) {
        let stream = |name: &str| Stream {
            resource: vec![("service.name".into(), Value::Str(name.into()))],
            ..Stream::default()
        };
        let mut spans = DecodedRecords { streams: vec![stream("web"), stream("cart")], ..DecodedRecords::default() };
        let mut logs = DecodedRecords { streams: vec![stream("cart")], ..DecodedRecords::default() };
        for second in seconds {
            self.requests += 1;
            let end = self.time(second).0;
            for (stream, kind, id, parent) in [(0, 3, 1, 0), (1, 2, 2, 1)] {
                spans.stream.push(stream);
                spans.body.push("basket");
                spans.time_unix_nano.push((end - millis * 1_000_000).cast_unsigned());
                spans.trace_id.push(u128::from(self.requests).to_be_bytes());
                spans.span_id.push([id; 8]);
                spans.attributes.ends.push(0);
                spans.spans.duration.push(millis * 1_000_000);
                spans.spans.parent_span_id.push([parent; 8]);
                spans.spans.kind.push(kind);
                spans.spans.status.push(0);
                spans.spans.added.push(0);
            }
            logs.stream.push(0);
            logs.time_unix_nano.push(end.cast_unsigned());
            logs.observed_time_unix_nano.push(0);
            logs.severity.push(9);
        }
        let fleet = self.fleet();
        let history = &self.collector.components.metrics.history;
        let arrival = Arrival { tenant: TenantId::DEFAULT, received: self.time(self.now), is_replayed: false };
        fleet.advance(fleet.next(), || {
            fleet.count_spans(arrival, &spans, &mut |write| history.write(arrival.tenant, |sink| write(sink)));
            fleet.count_logs(arrival, &logs, &mut |write| history.write(arrival.tenant, |sink| write(sink)));
        });
    }

    /// Lets time pass. With a delay, one request a second is sent in batches of five seconds, that much later.
    fn run(&mut self, seconds: i64, delay: Option<i64>) {
        for _ in 0..seconds {
            self.now += 1;
            if let Some(delay) = delay
                && self.now % 5 == 0
            {
                self.send(self.now - delay - 5..self.now - delay, 10);
            }
            if self.now % 15 == 7 {
                let history = &self.collector.components.metrics.history;
                self.fleet().tend(self.time(self.now));
                self.fleet().record_own(self.time(self.now), |tenant, write| history.write(tenant, |sink| write(sink)));
            }
        }
    }

    fn seal(&self) {
        let metrics = &self.collector.components.metrics;
        metrics.fleet.advance(metrics.fleet.next(), || {});
        pipeline::seal_metrics(&metrics.fleet, &metrics.history).unwrap();
    }

    async fn ask(&self, query: &str, parameters: &str) -> serde_json::Value {
        let (status, response) =
            self.collector.get(&format!("/api/v1/{parameters}&query={}", percent_encoded(query))).await;
        assert!(status == 200 && response.get("warnings").is_none(), "{query}: {response}");
        response["data"]["result"][0].clone()
    }

    /// NaN where there is no value.
    async fn at(&self, query: &str, second: i64) -> f64 {
        let series = self.ask(query, &format!("query?time={}", self.begin + second)).await;
        series["value"][1].as_str().map_or(f64::NAN, |value| value.parse().unwrap())
    }

    async fn chart(&self, query: &str, seconds: Range<i64>, step: i64) -> Vec<f64> {
        let start = self.begin + seconds.start;
        let end = self.begin + seconds.end;
        let series = self.ask(query, &format!("query_range?start={start}&end={end}&step={step}")).await;
        let points = series["values"].as_array().unwrap_or_else(|| panic!("{query} has no values"));
        assert_eq!(i64::try_from(points.len()).unwrap(), (end - start) / step + 1, "{query} has gaps");
        points.iter().map(|point| point[1].as_str().unwrap().parse().unwrap()).collect()
    }

    /// All counters rise by one a second, within a tolerance, in charts and at single moments.
    async fn check_steady(&self, range: &str, seconds: Range<i64>, tolerance: f64) {
        for counter in COUNTERS {
            let query = format!("rate({counter}[{range}])");
            let mut rates = self.chart(&query, seconds.clone(), 11).await;
            for second in seconds.clone().step_by(397).chain([seconds.end]) {
                rates.push(self.at(&query, second).await);
            }
            assert!(rates.iter().all(|rate| (rate - 1.0).abs() <= tolerance), "{query}: {rates:?}");
            let totals = self.chart(counter, seconds.clone(), 11).await;
            assert!(totals.is_sorted(), "{counter}: {totals:?}");
        }
    }

    /// All counters have the number of requests that were sent.
    async fn check_totals(&self) {
        for counter in COUNTERS {
            assert_eq!(self.at(counter, self.now).await.to_string(), self.requests.to_string(), "{counter}");
        }
    }

    fn scraped_calls(&self) -> u64 {
        let mut scrape = self.fleet().scrape(TenantId::DEFAULT, Format::Text, None, self.time(self.now));
        let mut text = Vec::new();
        while scrape.step(&mut text) {}
        let text = String::from_utf8(text).unwrap();
        let line = text.lines().find(|line| line.starts_with(CALLS) && line.contains("cart"));
        line.map_or(0, |line| line.rsplit(' ').next().unwrap().parse().unwrap())
    }
}

#[track_caller]
fn assert_near(found: f64, wanted: f64, tolerance: f64) {
    assert!((found - wanted).abs() <= tolerance, "{found} where {wanted} is right");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_outage_of_the_collector_is_filled_and_totals_continue_after_it() {
    let mut past = Past::new();
    past.run(600, Some(0));
    let fleet = past.collector.components.metrics.fleet.clone();
    let history = past.collector.components.metrics.history.clone();
    past.seal();
    fleet.restore(&history.read_newest().unwrap().unwrap()).unwrap();
    past.now += 900;
    fleet.end_replay(past.time(past.now), |tenant, write| history.write(tenant, |sink| write(sink)));
    past.send(600..1_500, 10);
    past.run(307, Some(0));
    for _ in 0..2 {
        past.check_steady("5m", 330..past.now, 0.06).await;
        past.check_totals().await;
        past.seal();
    }
    assert_eq!(past.scraped_calls(), 315);
}

#[tokio::test(flavor = "multi_thread")]
async fn rates_do_not_sag_at_their_right_edge_behind_tail_sampling() {
    let mut past = Past::new();
    past.run(300, Some(40));
    for _ in 0..15 {
        past.run(1, Some(40));
        assert_near(past.at(&format!("rate({}[1m])", COUNTERS[0]), past.now).await, 1.0, 0.001);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_sender_that_is_always_two_minutes_late_has_steady_rates_and_is_scraped() {
    let mut past = Past::new();
    past.run(1_207, Some(120));
    for _ in 0..2 {
        past.check_steady("1m", 90..1_000, 0.001).await;
        past.check_totals().await;
        past.seal();
    }
    assert_eq!(past.scraped_calls(), past.requests);
}

#[tokio::test(flavor = "multi_thread")]
async fn rare_late_spans_keep_their_series_alive_and_count_once_beside_an_earlier_run_of_it() {
    let mut past = Past::new();
    past.run(60, Some(0));
    past.run(HOUR + 60, None);
    past.now = 4 * HOUR;
    past.send([2 * HOUR, 2 * HOUR + 1_500, -3 * DAY], 10);
    past.run(30, None);
    for _ in 0..2 {
        for counter in COUNTERS {
            past.chart(counter, 2 * HOUR..3 * HOUR, 60).await;
            for (range, second, wanted) in
                [("10m", 2 * HOUR + 1_800, 1.0), ("1h", 3 - 3 * DAY + 1_800, 1.0), ("5h", past.now, 62.0)]
            {
                assert_near(past.at(&format!("increase({counter}[{range}])"), second).await, wanted, 0.2);
            }
            assert_near(past.at(counter, past.now).await, 3.0, 0.0);
        }
        past.seal();
    }
}

mod suite_proofs {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "suite proofs"]
    async fn a_sender_that_catches_up_in_any_order_beside_live_spans_fills_its_gap() {
        let mut past = Past::new();
        past.run(600, Some(0));
        past.run(1_200, None);
        past.run(300, Some(0));
        for (round, part) in (0..).zip([3, 0, 5, 1, 4, 2]) {
            past.send((600..1_800).filter(|second| second % 6 == part).rev(), 10);
            past.run(20, Some(0));
            if round % 2 == 0 {
                past.seal();
            }
        }
        past.run(7, Some(0));
        for _ in 0..2 {
            past.check_steady("5m", 330..past.now, 0.06).await;
            past.check_totals().await;
            past.seal();
        }
        assert_eq!(past.scraped_calls(), past.requests - 1_200);
        let history = &past.collector.components.metrics.history;
        let mut merges = 0;
        while let MergeOutcome::Merged(_) = history.lifecycle().merge(past.time(3 * DAY), &|| false).unwrap() {
            merges += 1;
        }
        assert!(merges > 0);
        past.check_steady("5m", 330..past.now, 0.06).await;
        past.check_totals().await;
    }

    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "suite proofs"]
    async fn an_hour_that_is_sent_at_once_stands_where_it_belongs() {
        let mut past = Past::new();
        past.now = HOUR;
        for minute in 0..60 {
            past.send(minute * 60..(minute + 1) * 60, if (20..30).contains(&minute) { 900 } else { 10 });
        }
        assert_eq!(past.scraped_calls(), 10, "a scraper sees only the last seconds");
        past.run(607, Some(0));
        for _ in 0..2 {
            past.check_steady("5m", 330..past.now, 0.05).await;
            past.check_steady("1m", 90..HOUR - 30, 0.001).await;
            past.check_steady("1m", HOUR - 30..past.now, 0.35).await;
            past.check_totals().await;
            assert_near(past.at(&format!("irate({}[1m])", COUNTERS[0]), 1_000).await, 1.0, 0.001);
            assert_near(past.at(&format!("increase({}[2h])", COUNTERS[0]), past.now).await, 4_205.0, 1.0);
            assert_near(past.at(COUNTERS[0], 1_800).await, 1_800.0, 0.0);
            assert_near(past.at(&format!("{0} - {0} offset 10m", COUNTERS[0]), 1_800).await, 600.0, 0.0);
            assert_near(past.at("sum(rate(traces_service_graph_request_failed_total[5m]))", 1_800).await, 0.0, 0.0);
            for histogram in [
                "sum(rate(traces_spanmetrics_latency[5m]))",
                "sum by (le) (rate(traces_spanmetrics_latency_bucket[5m]))",
            ] {
                for (second, wanted) in [(1_100, 0.01), (1_700, 0.9), (2_200, 0.01), (past.now, 0.01)] {
                    assert_near(
                        past.at(&format!("histogram_quantile(0.95, {histogram})"), second).await,
                        wanted,
                        wanted * 0.02,
                    );
                }
            }
            let range = format!("start={}&end={}", past.begin + 1_300, past.begin + 1_700);
            let (_, names) = past.collector.get(&format!("/api/v1/label/__name__/values?{range}")).await;
            assert!(names.to_string().contains(CALLS) && !names.to_string().contains("_total_"), "{names}");
            let (_, exemplars) =
                past.collector.get(&format!("/api/v1/query_exemplars?{range}&query=traces_spanmetrics_latency")).await;
            assert_eq!(exemplars["data"][0]["exemplars"][0]["value"], "0.9", "{exemplars}");
            past.seal();
        }
    }
}
