//! The dashboards of `dashboards/`, as Grafana would fill them: its types, a real fleet behind a real Prometheus, and where a click
//! on a panel leads.

use crate::cache::CacheProcess;
use crate::endings::{balanced, balanced_spans, start_ready, stopped_cleanly};
use crate::queue::QueueProcess;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::fs;
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use testkit::http_client::{HttpConnection, get, percent_encoded};
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan, binary_path};
use testkit::{DEADLINE, eventually};
use tests::environment::{real_input_dir, repository, require_program};
use tests::prometheus::{Prometheus, Series};
use tests::real_input::{Encoding, Fleet};

/// The variable that names the data source of logs.
const LOGS: &str = "${logs}";

/// The panels of this row need a bucket; `bucket/operations.rs` fills them.
pub(crate) const BUCKET_ROW: &str = "Bucket";
/// `suite_clickhouse/operation.rs` fills the panels of this row.
pub(crate) const CLICKHOUSE_ROW: &str = "ClickHouse";
/// The panels of this row are empty for the embedded queue.
const BROKER_ROW: &str = "Broker";

fn dashboard_files() -> Vec<PathBuf> {
    let files = fs::read_dir(repository().join("dashboards")).unwrap().map(|entry| entry.unwrap().path());
    let mut dashboards: Vec<PathBuf> = files.filter(|path| path.extension().is_some_and(|end| end == "json")).collect();
    dashboards.sort();
    assert!(dashboards.len() >= 5, "{dashboards:?}");
    dashboards
}

/// A query of a panel, or of a variable.
pub(crate) struct PanelQuery {
    /// Dashboard and panel.
    pub(crate) location: String,
    /// The title of the row that the panel is in.
    pub(crate) row: String,
    pub(crate) expression: String,
    /// The variable that names its data source.
    source: String,
    /// True for a table, which shows one moment.
    is_of_now: bool,
    /// Where clicks lead.
    links: Vec<String>,
}

impl PanelQuery {
    /// True for LogQL, which Prometheus' API does not answer.
    pub(crate) fn is_of_logs(&self) -> bool {
        self.source == LOGS
    }
}

/// All queries of a dashboard, with every variable at "All".
pub(crate) fn panel_queries(path: &Path) -> Vec<PanelQuery> {
    let dashboard: Value = serde_json::from_str(&fs::read_to_string(path).unwrap()).unwrap();
    let list = |value: &Value| value.as_array().cloned().unwrap_or_default();
    let variables = list(&dashboard["templating"]["list"]);
    let names: Vec<String> = variables.iter().map(|variable| format!("${}", text(&variable["name"]))).collect();
    let filled = |expression: &str| {
        let mut filled = expression.replace("$__rate_interval", "1m").replace("$__range", "4m");
        for name in &names {
            filled = filled.replace(name, ".*");
        }
        assert!(!filled.replace("\"$1\"", "").contains('$'), "{}: a variable is unknown: {filled}", path.display());
        filled
    };
    let mut panel_queries = Vec::new();
    for variable in variables.iter().filter(|variable| variable["type"] == "query") {
        let query = text(&variable["query"]["query"]);
        let (metric, label) =
            query.trim_start_matches("label_values(").trim_end_matches(')').rsplit_once(", ").unwrap();
        panel_queries.push(PanelQuery {
            location: format!("{} / variable {}", text(&dashboard["title"]), text(&variable["name"])),
            row: String::new(),
            expression: format!("count by ({label}) ({})", filled(metric)),
            source: text(&variable["datasource"]["uid"]).to_owned(),
            is_of_now: true,
            links: Vec::new(),
        });
    }
    let mut row = String::new();
    for panel in list(&dashboard["panels"]) {
        if panel["type"] == "row" {
            text(&panel["title"]).clone_into(&mut row);
        }
        let field = &panel["fieldConfig"];
        let overrides = list(&field["overrides"]).into_iter().flat_map(|entry| list(&entry["properties"]));
        let of_columns = overrides
            .filter(|property| property["id"] == "links")
            .flat_map(|single_override| list(&single_override["value"]));
        let links = list(&field["defaults"]["links"]).into_iter().chain(of_columns);
        let links: Vec<String> = links.map(|link| text(&link["url"]).to_owned()).collect();
        panel_queries.extend(list(&panel["targets"]).into_iter().map(|target| PanelQuery {
            location: format!("{} / {}", text(&dashboard["title"]), text(&panel["title"])),
            row: row.clone(),
            expression: filled(text(&target["expr"])),
            source: text(&target.get("datasource").unwrap_or(&panel["datasource"])["uid"]).to_owned(),
            is_of_now: target["instant"] == true,
            links: links.clone(),
        }));
    }
    panel_queries
}

/// The queries that Grafana sends when a user goes from a span to the metrics of its service, or to the logs of its trace.
fn span_queries(trace_id: &str) -> Vec<PanelQuery> {
    let sources = fs::read_to_string(repository().join("dashboards/provisioning/datasources/outrigger.yaml")).unwrap();
    let queries = sources.lines().filter_map(|line| line.trim_start().strip_prefix("query: "));
    let panel_queries: Vec<PanelQuery> = queries
        .map(|query| PanelQuery {
            location: "from a span".to_owned(),
            row: String::new(),
            expression: query
                .trim_matches('\'')
                .replace("$$__tags", "service=\"cart\"")
                .replace("$${__span.traceId}", trace_id),
            source: if query.starts_with("'{") { LOGS } else { "" }.to_owned(),
            is_of_now: false,
            links: Vec::new(),
        })
        .collect();
    assert_eq!(panel_queries.len(), 6, "three for each source of traces");
    panel_queries
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

#[track_caller]
fn promtool_passes(tests: &Value) {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("tests.yaml");
    fs::write(&file, tests.to_string()).unwrap();
    let output = Command::new("promtool").args(["test", "rules"]).arg(file).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}

/// The labels of Istio's standard metrics that the dashboard reads, for requests to `cart`.
fn istio_labels(reporter: &str, source: &str, code: u16, flags: &str) -> [(&'static str, String); 6] {
    [
        ("reporter", reporter.to_owned()),
        ("source_workload", source.to_owned()),
        ("destination_service_name", "cart".to_owned()),
        ("destination_service_namespace", "shop".to_owned()),
        ("response_code", code.to_string()),
        ("response_flags", flags.to_owned()),
    ]
}

/// Sends Istio's metrics as a collector does that has scraped them. Only Istio's own build of Envoy has them.
fn send_istio_metrics(process: &OutriggerProcess) {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap();
    let outcomes =
        [(200, "-"), (403, "-"), (404, "NR"), (429, "RL"), (503, "UO"), (503, "UH"), (503, "UF,URX"), (504, "UT")];
    let points = |value: Value| {
        let point = |(code, flags): (u16, &str)| {
            let labels = istio_labels(if code == 403 { "destination" } else { "source" }, "checkout", code, flags);
            let mut point = value.clone();
            point["attributes"] =
                labels.map(|(key, value)| json!({ "key": key, "value": { "stringValue": value } })).to_vec().into();
            point["startTimeUnixNano"] = (now - Duration::from_millis(100)).as_nanos().to_string().into();
            point["timeUnixNano"] = now.as_nanos().to_string().into();
            point
        };
        json!({ "aggregationTemporality": 2, "isMonotonic": true, "dataPoints": outcomes.map(point) })
    };
    let durations = json!({ "count": "3", "sum": 40, "explicitBounds": [10, 25], "bucketCounts": ["1", "2", "0"] });
    let metrics = json!([
        { "name": "istio_requests_total", "sum": points(json!({ "asInt": "3" })) },
        { "name": "istio_request_duration_milliseconds", "histogram": points(durations) },
    ]);
    let request = json!({ "resourceMetrics": [{ "scopeMetrics": [{ "metrics": metrics }] }] }).to_string();
    let mut connection = HttpConnection::connect(process.otlp_http, DEADLINE).unwrap();
    let response =
        connection.request("POST", "/v1/metrics", &[("content-type", "application/json")], request.as_bytes());
    assert_eq!(response.unwrap().status, 200);
}

/// Sends requests of all kinds, and says how many came to the gateway, to checkout and to cart.
fn send_requests(fleet: &Fleet) -> [f64; 3] {
    let mut counts = [0.0; 3];
    for (path, status, times, came_to) in [
        ("/checkout/7", 200, 5, [1.0, 1.0, 0.0]),
        ("/checkout/7/cart/9", 200, 10, [1.0, 1.0, 1.0]),
        ("/checkout/7/cart/broken/1", 502, 2, [1.0, 1.0, 1.0]),
        ("/cart/slow/3", 200, 3, [1.0, 0.0, 1.0]),
        // The gateway does not wait for the response.
        ("/impatient/1", 504, 2, [1.0, 0.0, 1.0]),
        ("/gone", 503, 2, [1.0, 0.0, 0.0]),
    ] {
        for _ in 0..times {
            assert_eq!(fleet.gateway.get_untraced(path).status, status, "{path}");
            for (count, came) in counts.iter_mut().zip(came_to) {
                *count += came;
            }
        }
    }
    counts
}

/// Has the collector reject a record and refuse a request, and uses the queue.
fn use_the_rest(process: &OutriggerProcess, queue: SocketAddr) {
    let post = |address, path: &str, kind, body: &str| {
        let mut connection = HttpConnection::connect(address, DEADLINE).unwrap();
        connection.request("POST", path, &[("content-type", kind)], body.as_bytes()).unwrap()
    };
    let late = json!({ "resourceLogs": [{ "scopeLogs": [{ "logRecords": [{ "timeUnixNano": "1000000000" }] }] }] });
    let rejected = post(process.otlp_http, "/v1/logs", "application/json", &late.to_string());
    assert!(rejected.text().contains("rejectedLogRecords"), "{}", rejected.text());
    assert_eq!(post(process.otlp_http, "/v1/logs", "application/json", "{").status, 400);
    use_queue(queue);
}

fn use_queue(queue: SocketAddr) {
    for path in ["messages", "subscriptions/billing/pull"] {
        let mut connection = HttpConnection::connect(queue, DEADLINE).unwrap();
        let path = format!("/api/v1/queue/topics/orders/{path}");
        let response = connection.request("POST", &path, &[("content-type", "application/json")], b"{}").unwrap();
        assert!(response.status < 300, "{}", response.text());
    }
}

/// Writes and reads a key that soon expires, and says what the cache answered.
fn use_cache(cache: SocketAddr, first: &str) -> String {
    let mut client = TcpStream::connect_timeout(&cache, DEADLINE).unwrap();
    client.set_read_timeout(Some(DEADLINE)).unwrap();
    client
        .write_all(format!("{first}SET user:7 kim\r\nGET user:7\r\nPEXPIRE user:7 50\r\nQUIT\r\n").as_bytes())
        .unwrap();
    let mut response = String::new();
    client.read_to_string(&mut response).unwrap();
    response
}

/// A process that asks for a token, with rules for a service, and a cache whose server is not there.
struct Bereft {
    process: OutriggerProcess,
    token_file: PathBuf,
    token: String,
}

impl Bereft {
    fn start(dir: &Path, more_yaml: &str) -> Bereft {
        let make = ["token", "new", "shop", "--scope", "query,admin,cache"];
        let made = Command::new(binary_path()).args(make).output().unwrap();
        let [token_file, hashes] = ["token", "tokens.yaml"].map(|name| dir.join(name));
        fs::write(&token_file, &made.stdout).unwrap();
        fs::write(&hashes, &made.stderr).unwrap();
        let more_yaml = format!(
            "security: {{ token_file: \"{}\" }}\n\
             queue: {{ http: {{ listen: \"127.0.0.1:0\" }} }}\n\
             cache: {{ resp: {{ listen: \"127.0.0.1:0\" }}, http: {{ listen: \"127.0.0.1:0\" }}, backend: {{ url: \"redis://127.0.0.1:1\" }}, \
             namespaces: [{{ name: user, near: true }}], services: [{{ name: shop }}] }}\n{more_yaml}",
            hashes.display()
        );
        let process = start_ready(&ProcessPlan { more_yaml, ..ProcessPlan::in_dir(dir) });
        let token = String::from_utf8(made.stdout).unwrap();
        Bereft { process, token_file, token }
    }

    fn ask_in_vain(&self) {
        let response = use_cache(self.process.cache_resp(), &format!("AUTH {}\r\n", self.token.trim()));
        assert!(response.contains("is unavailable"), "{response}");
    }
}

/// Looks until a query adds up to `wanted`.
#[track_caller]
pub(crate) fn counts(prometheus: &Prometheus, query: &str, wanted: f64) {
    eventually(&format!("{query} says {wanted}"), || {
        let sum = prometheus.sum(query);
        if (sum - wanted).abs() < 0.5 { Ok(()) } else { Err(sum) }
    });
}

/// Looks until a query has a response with a number in it.
#[track_caller]
pub(crate) fn evaluate(prometheus: &Prometheus, query: &PanelQuery) -> Vec<Series> {
    let expression = &query.expression;
    eventually(&format!("{} has data for {expression}", query.location), || {
        let found = if query.is_of_now { prometheus.now(expression) } else { prometheus.lately(expression) };
        let has_number = found.iter().flat_map(|series| &series.values).any(|value| value.is_finite());
        if has_number { Ok(found) } else { Err(found) }
    })
}

/// Looks until a query about logs finds lines.
#[track_caller]
fn finds_lines(process: &OutriggerProcess, query: &PanelQuery) {
    eventually(&format!("{} has lines for {}", query.location, query.expression), || {
        !crate::loki::panel_lines(process.web, &query.expression).is_empty()
    });
}

/// Follows a link to the web UI as it is for a series: its query must find what it promises.
#[track_caller]
fn follow(process: &OutriggerProcess, link: &str, labels: &BTreeMap<String, String>, location: &str) {
    let Some((page, parameters)) =
        link.strip_prefix("${page:raw}/ui/").map(|rest| rest.split_once('?').unwrap_or((rest, "")))
    else {
        assert!(link.starts_with("/d/outrigger-") || link.starts_with("/explore?"), "{location}: {link}");
        return;
    };
    let Some(query) = parameters.split('&').find(|parameter| parameter.starts_with("q=")) else { return };
    let mut query = query.to_owned();
    for (name, value) in labels {
        query = query.replace(&format!("${{__field.labels.{name}:percentencode}}"), &percent_encoded(value));
        // The names of a table's rows.
        if ["service", "client"].contains(&name.as_str()) {
            query = query.replace("${__value.text:percentencode}", &percent_encoded(value));
        }
    }
    assert!(!query.contains("${"), "{location}: {query} with {labels:?}");
    let path = format!("/api/v1/{page}/search?since=1h&{query}");
    let response = get(process.web, &path, DEADLINE).unwrap();
    assert_eq!(response.status, 200, "{location}: {path}: {}", response.text());
    let found = response.json().unwrap();
    let count = ["traces", "records"].iter().filter_map(|list| found[list].as_array()).map(Vec::len).sum::<usize>();
    assert!(count > 0 || query.contains("status%3Aerror"), "{location}: {path} finds nothing");
}

/// Lets Debian's own reader of metrics read a page. Its advice on names (status 3) is for their senders.
#[track_caller]
fn promtool_reads(address: SocketAddr, path: &str) {
    require_program("promtool");
    let page = get(address, path, DEADLINE).unwrap();
    assert_eq!(page.status, 200, "{path}: {}", page.text());
    let mut promtool = Command::new("promtool");
    promtool.args(["check", "metrics"]).stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::piped());
    let mut promtool = promtool.spawn().unwrap();
    promtool.stdin.take().unwrap().write_all(&page.body).unwrap();
    let output = promtool.wait_with_output().unwrap();
    let printed = String::from_utf8_lossy(&output.stderr);
    assert!(matches!(output.status.code(), Some(0 | 3)), "{path}: {printed}\n{}", page.text());
}

#[test]
fn the_dashboards_of_cache_and_queue_are_filled_by_processes_that_report_by_otlp() {
    let [dir, queue_dir, other_dir] = [(); 3].map(|()| tempfile::tempdir().unwrap());
    let collector = OutriggerProcess::start_accepting(&ProcessPlan::in_dir(dir.path()), DEADLINE).unwrap();
    let telemetry =
        format!("telemetry: {{ otlp: {{ endpoint: \"http://{}\", metrics_interval: 1s }} }}\n", collector.otlp_grpc);
    let cache = CacheProcess::start(&telemetry);
    let queue = QueueProcess::start_with(queue_dir.path(), &telemetry);
    let bereft = Bereft::start(other_dir.path(), &telemetry);
    bereft.ask_in_vain();
    assert!(use_cache(cache.resp, "").contains("kim"));
    use_queue(queue.address);
    let ours = Prometheus::at(collector.web, None);
    for dashboard in ["cache.json", "queue.json"] {
        for query in panel_queries(&repository().join("dashboards").join(dashboard))
            .iter()
            .filter(|query| query.row != BROKER_ROW)
        {
            drop(evaluate(&ours, query));
        }
    }
    assert!(ours.now("min_over_time(outrigger_queue_wal_limit_bytes[4m]) == 0").is_empty(), "a gauge began at 0");
}

mod suite_prometheus {
    use super::*;

    #[test]
    #[ignore = "suite prometheus"]
    fn dashboards_say_only_what_grafana_knows() {
        let dir = real_input_dir().join("boards");
        assert!(dir.join("prepared").is_file(), "Grafana's types are not installed; run `cargo xtask test prometheus`");
        let output = Command::new("node").arg(dir.join("check.mjs")).args(dashboard_files()).output().unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stdout));
    }

    #[test]
    #[ignore = "suite prometheus"]
    fn a_new_version_of_a_service_is_marked_on_the_dashboard_of_services() {
        require_program("promtool");
        let dashboard = fs::read_to_string(repository().join("dashboards/services.json")).unwrap();
        let dashboard: Value = serde_json::from_str(&dashboard).unwrap();
        let mark = text(&dashboard["annotations"]["list"][0]["target"]["expr"]).replace("$service", "checkout|cart");
        let version = |job: &str, version: &str, values: &str| json!({ "series": format!("target_info{{job=\"{job}\",service_version=\"{version}\"}}"), "values": values });
        // The new version begins in minute 10, where the old one ends.
        let series = [
            version("shop/checkout", "1", "1x9 _x10"),
            version("shop/checkout", "2", "_x10 1x9"),
            version("cart", "1", "1x20"),
            version("stock", "2", "_x10 1x9"),
        ];
        let marked = json!([{ "labels": "{job=\"shop/checkout\", service_version=\"2\"}", "value": 1 }]);
        let at =
            |minute: u8, marks: Value| json!({ "expr": mark, "eval_time": format!("{minute}m"), "exp_samples": marks });
        let checks = [at(1, json!([])), at(10, marked), at(13, json!([]))];
        let tests = json!({ "tests": [{ "interval": "1m", "input_series": series, "promql_expr_test": checks }] });
        promtool_passes(&tests);
    }

    #[test]
    #[ignore = "suite prometheus"]
    fn the_dashboard_of_gateways_counts_a_request_that_two_sidecars_of_istio_report_once() {
        require_program("promtool");
        let series = |reporter: &str, source: &str, code: u16, flags: &str, each_second: u32| {
            let labels = istio_labels(reporter, source, code, flags).map(|(name, value)| format!("{name}=\"{value}\""));
            json!({ "series": format!("istio_requests_total{{{}}}", labels.join(",")), "values": format!("0+{}x20", 15 * each_second) })
        };
        let series = [
            series("source", "istio-ingressgateway", 200, "-", 5),
            series("destination", "istio-ingressgateway", 200, "-", 5),
            series("source", "checkout", 503, "UO", 2),
            series("destination", "unknown", 200, "-", 1),
        ];
        let panel_queries = panel_queries(&repository().join("dashboards/gateway.json"));
        let check = |(panel, value): (&str, f64)| {
            let query = panel_queries.iter().find(|query| query.location.ends_with(&format!("/ {panel}"))).unwrap();
            let samples = json!([{ "labels": "{}", "value": value }]);
            json!({ "expr": format!("round(100 * sum({})) / 100", query.expression), "eval_time": "4m", "exp_samples": samples })
        };
        let wanted = [
            ("Requests", 5.0),
            ("Requests by service", 8.0),
            ("5xx rate by service", 0.25),
            ("Refused by a proxy", 2.0),
        ];
        promtool_passes(
            &json!({ "tests": [{ "interval": "15s", "input_series": series, "promql_expr_test": wanted.map(check) }] }),
        );
    }

    /// The subscription has moved from `old` to `new`, and the last samples of `old` are not stale yet.
    #[test]
    #[ignore = "suite prometheus"]
    fn the_dashboard_and_the_alerts_of_the_queue_count_a_subscription_once_and_the_work_of_all_replicas() {
        require_program("promtool");
        let subscription = r#"tenant="default",topic="orders",subscription="billing""#;
        let series = [
            ("depth_messages", subscription, "7x32", "_x33 7x7"),
            ("dead_letters", subscription, "3x32", "_x33 3x7"),
            ("published_messages_total", r#"tenant="default",topic="orders""#, "0+15x40", "0+30x40"),
            ("forwarded_requests_total", r#"outcome="answered""#, "0+15x40", "0+15x40"),
            ("backend_connected", "", "0x40", "1x40"),
            ("replicas", "", "1x40", "2x40"),
            ("delayed_messages", "", "4x40", "5x40"),
            ("spooled_messages", "", "6x40", "0x40"),
        ];
        let listed = fs::read_to_string(repository().join("docs/reference/metrics.md")).unwrap();
        let series = series.map(|(name, labels, old, new)| {
            assert!(listed.contains(&format!("`outrigger_queue_{name}`")), "{name}");
            [("old", old), ("new", new)].map(|(instance, values)| {
                json!({ "series": format!("outrigger_queue_{name}{{instance=\"{instance}\",{labels}}}"), "values": values })
            })
        });
        let check = |expression: &str, value: u32| json!({ "expr": format!("round(sum({expression}))"), "eval_time": "10m", "exp_samples": [{ "labels": "{}", "value": value }] });
        let mut checks = Vec::from(
            ["DeadLetters", "QueueBackendDown"]
                .map(|name| check(&format!("ALERTS{{alertname=\"Outrigger{name}\",alertstate=\"firing\"}}"), 1)),
        );
        let queries = panel_queries(&repository().join("dashboards/queue.json"));
        for (panel, metric, value) in [
            ("Backlog", "depth", 7),
            ("Dead letters", "dead_letters", 3),
            ("Published", "published", 3),
            ("Forwarded requests", "forwarded", 2),
            ("Connected", "connected", 1),
            ("Replicas", "replicas", 3),
            ("Delayed", "delayed", 9),
            ("Spooled", "spooled", 6),
        ] {
            let count_before = checks.len();
            let of_panel = queries.iter().filter(|query| query.location.ends_with(&format!("/ {panel}")));
            checks.extend(
                of_panel.filter(|query| query.expression.contains(metric)).map(|query| check(&query.expression, value)),
            );
            assert!(checks.len() > count_before, "{panel}");
        }
        let tests = [json!({ "interval": "15s", "input_series": series.as_flattened(), "promql_expr_test": checks })];
        promtool_passes(&json!({ "rule_files": [repository().join("dashboards/alerts.yml")], "tests": tests }));
    }

    #[test]
    #[ignore = "suite prometheus"]
    fn the_alerts_about_the_bucket_and_clickhouse_fire_for_lasting_trouble_and_not_for_a_backlog_that_shrinks() {
        require_program("promtool");
        let series = [
            ("publish_lag_seconds", "", "0+60x70", "2x70"),
            ("unpublished_bytes", "kind=\"parts\"", "900x70", "9000-10x70"),
            ("missing_collectors", "", "1x70", "0x67 1x2"),
            ("clickhouse_lag_seconds", "signal=\"logs\"", "0+60x70", "1x70"),
            ("bucket_requests_total", "operation=\"write\"", "0+100x70", "0+100x70"),
            ("bucket_failures_total", "operation=\"write\"", "0+50x70", "0+1x70"),
        ];
        let series = series.map(|(name, label, ill, well)| {
            [("ill", ill), ("well", well)].map(|(instance, values)| {
                json!({ "series": format!("outrigger_{name}{{instance=\"{instance}\",{label}}}"), "values": values })
            })
        });
        let firing = [
            "PublishingStuck",
            "PartsUnpublished",
            "CollectorMissing",
            "ClickHouseWriterStuck",
            "BucketRequestsFail",
        ]
        .map(|name| json!({ "labels": format!("{{alertname=\"Outrigger{name}\",instance=\"ill\"}}"), "value": 1 }));
        let expr = "count by (alertname, instance) (ALERTS{alertstate=\"firing\"})";
        let checks = [json!({ "expr": expr, "eval_time": "70m", "exp_samples": firing })];
        let tests = [json!({ "interval": "1m", "input_series": series.as_flattened(), "promql_expr_test": checks })];
        promtool_passes(&json!({ "rule_files": [repository().join("dashboards/alerts.yml")], "tests": tests }));
    }

    #[test]
    #[ignore = "suite prometheus"]
    fn prometheus_counts_each_request_of_the_fleet_and_every_panel_has_data() {
        let dir = tempfile::tempdir().unwrap();
        let plan = ProcessPlan::in_dir(dir.path()).with_fast_timers();
        let process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
        let cache = process.cache_resp();
        let queue = process.queue_http();
        let other_dir = tempfile::tempdir().unwrap();
        let bereft = Bereft::start(other_dir.path(), "");
        bereft.ask_in_vain();
        let targets = [("collector", process.web), ("cache-proxy", bereft.process.cache_http())];
        let prometheus = Prometheus::start(dir.path(), &bereft.token_file, &targets);
        let fleet = Fleet::start(dir.path(), &process, Encoding::Grpc, Encoding::HttpJson);
        let [to_gateway, to_checkout, to_cart] = send_requests(&fleet);
        use_the_rest(&process, queue);
        assert!(use_cache(cache, "").contains("kim"));
        // A rate needs growth that Prometheus has seen.
        bereft.ask_in_vain();

        // The gateway's statistics, the services' own metrics, and what is made from spans agree with what was sent.
        counts(
            &prometheus,
            r#"envoy_http_downstream_rq_total{job="edge",envoy_http_conn_manager_prefix="edge"}"#,
            to_gateway,
        );
        counts(&prometheus, r#"envoy_http_downstream_rq_xx_total{job="edge",envoy_response_code_class="5"}"#, 6.0);
        for (service, wanted) in [("edge", to_gateway), ("checkout", to_checkout), ("cart", to_cart)] {
            let requests = format!("{{service=\"{service}\",span_kind=\"SPAN_KIND_SERVER\"}}");
            counts(&prometheus, &format!("traces_spanmetrics_calls_total{requests}"), wanted);
            counts(&prometheus, &format!("traces_spanmetrics_latency_count{requests}"), wanted);
            if service != "edge" {
                counts(
                    &prometheus,
                    &format!("http_server_request_duration_seconds_count{{job=\"{service}\"}}"),
                    wanted,
                );
            }
        }
        for (client, server, wanted) in [("edge", "checkout", to_checkout), ("checkout", "cart", 12.0)] {
            let call = format!("traces_service_graph_request_total{{client=\"{client}\",server=\"{server}\"}}");
            counts(&prometheus, &call, wanted);
        }
        // Nor is a first request lost: who looked before sees each count begin at 0, so that its rate is right.
        for count in [
            r#"envoy_http_downstream_rq_total{envoy_http_conn_manager_prefix="edge"}"#,
            "traces_spanmetrics_calls_total",
            "http_server_request_duration_seconds_count",
        ] {
            assert!(prometheus.sum(count) > 0.0, "{count}");
            let first = prometheus.now(&format!("min_over_time({count}[4m]) > 0"));
            assert!(first.is_empty(), "{count} does not begin at 0: {first:?}");
        }
        // By now it has certainly been looked at before.
        send_istio_metrics(&process);
        bereft.ask_in_vain();
        promtool_reads(process.web, "/metrics/fleet");
        promtool_reads(process.web, "/metrics");

        // A point on a panel opens the trace of one request.
        for metric in ["traces_spanmetrics_latency_bucket", "http_server_request_duration_seconds_bucket"] {
            let traces = prometheus.exemplar_traces(metric);
            let trace = traces.first().unwrap_or_else(|| panic!("{metric} has no exemplar"));
            let found = get(process.web, &format!("/api/traces/{trace}"), DEADLINE).unwrap();
            assert_eq!(found.status, 200, "{metric}: {}", found.text());
        }

        // The dashboards work over the collector's own history as they do over a Prometheus. What it measures of itself is its own tenant's.
        let ours = [None, Some("_self")].map(|tenant| Prometheus::at(process.web, tenant));
        // The suite `infrastructure` runs the queries of these two on a cluster.
        let is_of_cluster = |path: &PathBuf| ["hosts.json", "workloads.json"].iter().any(|name| path.ends_with(name));
        for path in dashboard_files().into_iter().filter(|path| !is_of_cluster(path)) {
            let is_of_fleet = ["services.json", "gateway.json"].iter().any(|name| path.ends_with(name));
            for query in panel_queries(&path)
                .into_iter()
                .filter(|query| ![BUCKET_ROW, CLICKHOUSE_ROW, BROKER_ROW].contains(&&*query.row))
            {
                if query.is_of_logs() {
                    finds_lines(&process, &query);
                    continue;
                }
                let found = evaluate(&prometheus, &query);
                for link in &query.links {
                    follow(&process, link, &found[0].labels, &query.location);
                }
                if is_of_fleet {
                    evaluate(&ours[0], &query);
                } else if path.ends_with("collector.json") {
                    evaluate(&ours[usize::from(query.source != "${fleet}")], &query);
                }
            }
        }
        let traced = get(process.web, "/api/v1/logs/search?q=trace_id:*&limit=1", DEADLINE).unwrap().json().unwrap();
        for query in span_queries(traced["records"][0]["trace_id"].as_str().unwrap()) {
            if query.is_of_logs() {
                finds_lines(&process, &query);
                continue;
            }
            evaluate(&prometheus, &query);
            evaluate(&ours[0], &query);
        }
        fleet.stop();
        balanced_spans(&process);
        balanced(&process);
        stopped_cleanly(process);
        assert!(bereft.process.terminate(DEADLINE).unwrap().success());
    }
}
