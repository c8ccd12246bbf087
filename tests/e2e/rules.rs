//! Rules in a file of Prometheus, alerts at Debian's Alertmanager and at a webhook.

mod charts;
pub(crate) mod incidents;
pub(crate) mod recording;
mod reloading;
pub(crate) mod sampled;
mod searches;
mod silences;
pub(crate) mod slos;
mod webhooks;

use serde_json::{Value, json};
use std::fs;
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpListener};
use std::path::Path;
use std::process::Command;
use std::sync::mpsc;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};
use testkit::http_client::{HttpConnection, get, percent_encoded};
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan, binary_path};
use testkit::{DEADLINE, eventually, reserve_address};
use tests::environment::{repository, require_program};
use tests::real_input::ExternalProcess;

/// Notifications that may wait to be read.
const HEARD_MAX: usize = 64;

const RULES: &str = r#"
groups:
  - name: shop
    interval: 1s
    rules:
      - record: job:queue:max
        expr: max by (job) (queue_length)
      - alert: QueueLong
        expr: job:queue:max > 10
        for: 2s
        labels: { severity: page }
        annotations: { summary: "{{ $labels.job }} has {{ $value }} waiting" }
"#;

/// Sends the length of a queue.
fn send(process: &OutriggerProcess, length: u32) {
    let nanos = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_nanos().to_string();
    let points = json!([{ "asInt": length.to_string(), "timeUnixNano": nanos }]);
    let service = json!([{ "key": "service.name", "value": { "stringValue": "shop" } }]);
    let metrics = json!([{ "name": "queue.length", "gauge": { "dataPoints": points } }]);
    let of_shop = json!({ "resource": { "attributes": service }, "scopeMetrics": [{ "metrics": metrics }] });
    let body = json!({ "resourceMetrics": [of_shop] }).to_string();
    let mut connection = HttpConnection::connect(process.otlp_http, DEADLINE).unwrap();
    let response =
        connection.request("POST", "/v1/metrics", &[("content-type", "application/json")], body.as_bytes()).unwrap();
    assert_eq!(response.status, 200, "{}", response.text());
}

/// Takes what is posted to it, for as long as the test lasts, after it has refused the first `refusals`.
pub(crate) fn webhook(refusals: usize) -> (SocketAddr, mpsc::Receiver<Value>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    let (posted, received) = mpsc::sync_channel(HEARD_MAX);
    std::thread::spawn(move || {
        for (number, stream) in listener.incoming().enumerate() {
            let mut stream = stream.unwrap();
            // A sender that is killed leaves a connection without a whole request, or does not read the response.
            let Some(body) = read_json_body(&mut stream) else { continue };
            if number < refusals {
                stream.write_all(b"HTTP/1.1 400 No\r\ncontent-length: 3\r\nconnection: close\r\n\r\nodd").unwrap();
                continue;
            }
            let answered = stream.write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 0\r\nconnection: close\r\n\r\n");
            basics::ignore_error(answered, "the sender was killed");
            if posted.send(body).is_err() {
                return;
            }
        }
    });
    (address, received)
}

/// Reads an HTTP request. Returns `None` if the connection ends before its body is whole.
fn read_json_body(stream: &mut impl Read) -> Option<Value> {
    let mut request = Vec::new();
    let mut piece = [0; 4_096];
    loop {
        let count = stream.read(&mut piece).ok()?;
        if count == 0 {
            return None;
        }
        request.extend_from_slice(&piece[..count]);
        if let Some((_, body)) = String::from_utf8_lossy(&request).split_once("\r\n\r\n")
            && let Ok(body) = serde_json::from_str(body)
        {
            return Some(body);
        }
    }
}

fn alertmanager(dir: &Path) -> (ExternalProcess, SocketAddr) {
    let address = reserve_address().unwrap();
    (alertmanager_at(dir, address, &["--cluster.listen-address=".to_owned()]), address)
}

fn alertmanager_at(dir: &Path, address: SocketAddr, cluster: &[String]) -> ExternalProcess {
    require_program("prometheus-alertmanager");
    let config = dir.join("alertmanager.yml");
    if !config.exists() {
        fs::write(&config, "route: { receiver: nobody }\nreceivers: [{ name: nobody }]\n").unwrap();
    }
    let mut command = Command::new("prometheus-alertmanager");
    // An unpacked Alertmanager finds its templates from there (tests/real-input/debian.sh).
    let unpacked = tests::environment::real_input_dir().join("debian");
    if unpacked.is_dir() {
        command.current_dir(unpacked);
    }
    command
        .arg(format!("--config.file={}", config.display()))
        .arg(format!("--storage.path={}", dir.join("alerts").display()));
    command.arg(format!("--web.listen-address={address}")).arg("--log.level=warn").args(cluster);
    ExternalProcess::start("alertmanager", command, address, dir)
}

#[test]
fn an_alert_keeps_its_start_across_a_kill_and_ends_when_its_rule_is_gone() {
    let dir = tempfile::tempdir().unwrap();
    let (hook, received) = webhook(0);
    let rules = dir.path().join("shop.rules");
    let pattern = json!(dir.path().join("*.rules"));
    let collector_yaml = format!(
        "  rules: {{ files: [{pattern}], webhooks: [\"http://{hook}\"], external_labels: {{ region: eu }} }}\n"
    );
    let plan = ProcessPlan { collector_yaml, ..ProcessPlan::in_dir(dir.path()) };
    let start = |text: &str| {
        fs::write(&rules, text).unwrap();
        OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap()
    };
    let next = || received.recv_timeout(DEADLINE).unwrap()["alerts"][0].take();
    let process = start(RULES);
    send(&process, 17);
    let first = next();
    process.kill().unwrap();
    assert_eq!((&first["status"], &first["labels"]["region"]), (&json!("firing"), &json!("eu")));

    // A rule with an error prevents neither the start nor the other rules.
    let process = start(&format!("{RULES}      - {{ alert: Broken, expr: \"sum(\" }}\n"));
    let active =
        || get(process.web, "/api/v1/alerts", DEADLINE).unwrap().json().unwrap()["data"]["alerts"].get(0).cloned();
    assert_eq!(eventually("the alert is restored", active)["state"], "firing");
    let listed = get(process.web, "/api/v1/rules", DEADLINE).unwrap().json().unwrap();
    let broken = &listed["data"]["groups"][0]["rules"][2];
    assert_eq!((&broken["name"], &broken["health"]), (&json!("Broken"), &json!("err")), "{listed}");
    assert!(process.printed().contains("shop.rules:13:"), "{}", process.printed());
    process.kill().unwrap();

    let _process = start("groups: []");
    // The kill may have come before the first message was noted as delivered.
    let last = std::iter::repeat_with(next).find(|alert| *alert != first).unwrap();
    assert_eq!(last["status"], "resolved");
    assert_eq!((&last["startsAt"], &last["fingerprint"]), (&first["startsAt"], &first["fingerprint"]));
}

#[test]
fn rules_run_for_a_tenant_that_has_sent_nothing() {
    let dir = tempfile::tempdir().unwrap();
    let (hook, received) = webhook(0);
    let rules = dir.path().join("rules.yml");
    fs::write(&rules, "groups: [{ name: g, rules: [{ alert: Silent, expr: absent(up) }] }]").unwrap();
    let collector_yaml =
        format!("  rules: {{ files: [{}], tenant: shop, webhooks: [\"http://{hook}\"] }}\n", json!(rules));
    let plan = ProcessPlan { collector_yaml, ..ProcessPlan::in_dir(dir.path()) };
    let _process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
    assert_eq!(received.recv_timeout(DEADLINE).unwrap()["alerts"][0]["labels"]["alertname"], "Silent");
}

#[test]
fn an_alert_that_is_refused_for_good_is_kept_with_the_reason_and_sent_again() {
    let dir = tempfile::tempdir().unwrap();
    let (hook, received) = webhook(1);
    let rules = dir.path().join("rules.yml");
    // Evaluated once, so that only a retry can send it again.
    fs::write(&rules, "groups: [{ name: once, interval: 1h, rules: [{ alert: Always, expr: vector(1) }] }]").unwrap();
    let collector_yaml = format!("  rules: {{ files: [{}], webhooks: [\"http://{hook}/secret\"] }}\n", json!(rules));
    let plan = ProcessPlan { collector_yaml, ..ProcessPlan::in_dir(dir.path()) };
    let mut process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
    send(&process, 1);
    let web = process.web;
    let shown = || get(web, "/api/v1/alerts/receivers", DEADLINE).unwrap().json().unwrap()["receivers"][0].take();
    process.wait_until("kept the alert", DEADLINE, || Ok(shown()["kept"] == 1)).unwrap();
    assert_eq!(shown()["kept_alerts"][0]["reason"], "400 Bad Request odd");
    let metrics = get(web, "/metrics", DEADLINE).unwrap().text();
    assert!(
        metrics.contains(&format!("outrigger_kept_alerts{{receiver=\"webhooks[0] http://{hook}\"}} 1")),
        "{metrics}"
    );
    let mut connection = HttpConnection::connect(web, DEADLINE).unwrap();
    assert_eq!(connection.request("POST", "/api/v1/alerts/retry", &[], &[]).unwrap().json().unwrap()["retried"], 1);
    assert_eq!(received.recv_timeout(DEADLINE).unwrap()["alerts"][0]["labels"]["alertname"], "Always");
    process.wait_until("forgot the alert", DEADLINE, || Ok(shown()["kept"] == 0)).unwrap();
    assert!(process.terminate(DEADLINE).unwrap().success());
}

#[test]
fn the_shipped_rules_work_in_the_default_tenant_and_name_metrics_that_exist() {
    let text = fs::read_to_string(repository().join("dashboards/alerts.yml")).unwrap();
    let listed = fs::read_to_string(repository().join("docs/reference/metrics.md")).unwrap();
    let words = text.split(|sign: char| !sign.is_ascii_lowercase() && sign != '_');
    for name in words.filter(|word| word.starts_with("outrigger_")) {
        assert!(listed.contains(&format!("`{}`", name.trim_end_matches("_sum"))), "{name}");
    }
    let dir = tempfile::tempdir().unwrap();
    // The same rules, evaluated every second.
    let rules = dir.path().join("alerts.yml");
    fs::write(&rules, &text).unwrap();
    let collector_yaml = format!("  rules: {{ files: [{}], interval: 1s }}\n", json!(rules));
    let plan = ProcessPlan { collector_yaml, ..ProcessPlan::in_dir(dir.path()) }.with_fast_timers();
    let mut process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
    let web = process.web;
    let mut queue = HttpConnection::connect(process.queue_http(), DEADLINE).unwrap();
    let mut post = |path: &str, body: &Value| {
        let path = format!("/api/v1/queue/topics/orders/{path}");
        let kind = [("content-type", "application/json")];
        let response = queue.request("POST", &path, &kind, body.to_string().as_bytes()).unwrap();
        assert!(response.status < 300, "{}", response.text());
        response.json().unwrap_or_default()
    };
    post("messages", &json!({}));
    let pulled = post("subscriptions/billing/pull", &json!({}));
    post("subscriptions/billing/settle", &json!([{ "receipt": pulled["messages"][0]["receipt"], "action": "reject" }]));
    let mut cache = HttpConnection::connect(process.cache_http(), DEADLINE).unwrap();
    assert_eq!(cache.request("GET", "/v1/cache/user/7", &[], &[]).unwrap().status, 404);
    let shown = |path: &str| get(web, path, DEADLINE).unwrap().text();
    process
        .wait_until("evaluated all rules", DEADLINE, || {
            Ok(shown("/api/v1/rules").matches(r#""health":"ok""#).count() == text.matches("- alert:").count())
        })
        .unwrap();
    process
        .wait_until("alerted", DEADLINE, || {
            Ok(shown("/api/v1/alerting").contains("orders / billing has dead letters (1)"))
        })
        .unwrap();
    let names = shown("/api/v1/label/__name__/values");
    for name in ["outrigger_queue_dead_letters", "outrigger_cache_", "outrigger_event_loop_stall_seconds_sum"] {
        assert!(names.contains(name), "{name} is not in {names}");
    }
    assert!(!names.contains("outrigger_received_records_total"), "{names}");
    assert!(process.terminate(DEADLINE).unwrap().success());
}

/// An alert that fires at once, and a query that takes many seconds.
const SLOW_RULES: &str = r#"
groups:
  - name: at once
    interval: 1s
    rules: [{ alert: Always, expr: vector(1) }]
  - name: slow
    interval: 1s
    rules: [{ record: slow, expr: "count_over_time((quantile_over_time(0.5, vector(1)[5h:1s]))[3d:1s])" }]
"#;

#[test]
fn a_rule_has_the_limits_of_a_query_and_needs_no_memory_of_queries() {
    let dir = tempfile::tempdir().unwrap();
    let (hook, received) = webhook(0);
    let growing = (0..4).fold("queue_length".to_owned(), |inner, _| {
        format!("label_replace({inner}, `job`, `{}`, `job`, `(.*)`)", "$1".repeat(10))
    });
    let rules = dir.path().join("rules.yml");
    // More than queries have memory for.
    let large = "count_over_time(vector(1)[15m:1ms])";
    let more =
        format!("      - record: growing\n        expr: {growing}\n      - record: large\n        expr: {large}\n");
    fs::write(&rules, format!("{RULES}{more}")).unwrap();
    let collector_yaml = format!(
        "  query: {{ memory: 8MiB }}\n  rules: {{ files: [\"{}\"], webhooks: [\"http://{hook}/alerts\"] }}\n",
        rules.display()
    );
    let plan = ProcessPlan { collector_yaml, ..ProcessPlan::in_dir(dir.path()) };
    let process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
    send(&process, 17);
    assert_eq!(received.recv_timeout(DEADLINE).unwrap()["status"], "firing");
    let ask = |query| get(process.web, &format!("/api/v1/query?query={}", percent_encoded(query)), DEADLINE).unwrap();
    assert_eq!(ask(large).status, 503);
    let recorded =
        eventually("the large rule is recorded", || ask("large").json().unwrap()["data"]["result"].get(0).cloned());
    assert_eq!(recorded["value"][1], "900000");
    let shown = get(process.web, "/api/v1/rules", DEADLINE).unwrap().text();
    assert!(shown.contains("exceeds the limit of 2048"), "{shown}");
}

/// Sends errors of the service `cart` with an `order.type`, each this long ago.
fn send_errors(process: &OutriggerProcess, errors: &[(&str, Duration)]) {
    let service = json!([{ "key": "service.name", "value": { "stringValue": "cart" } }]);
    let records: Vec<Value> = errors.iter().map(|(kind, age)| {
        let nanos = (SystemTime::now().duration_since(UNIX_EPOCH).unwrap() - *age).as_nanos().to_string();
        let attributes = json!([{ "key": "order.type", "value": { "stringValue": kind } }]);
        json!({ "timeUnixNano": nanos, "severityNumber": 17, "body": { "stringValue": "no" }, "attributes": attributes })
    }).collect();
    let of_cart = json!({ "resource": { "attributes": service }, "scopeLogs": [{ "logRecords": records }] });
    let body = json!({ "resourceLogs": [of_cart] }).to_string();
    let mut connection = HttpConnection::connect(process.otlp_http, DEADLINE).unwrap();
    let response =
        connection.request("POST", "/v1/logs", &[("content-type", "application/json")], body.as_bytes()).unwrap();
    assert_eq!(response.status, 200, "{}", response.text());
}

#[test]
fn late_records_ring_in_a_chat_once_and_a_check_finds_them_at_their_own_time() {
    const SEARCHES: &str = r#"
groups:
  - name: cart
    interval: 1s
    rules:
      - alert: OrdersFail
        search: level>=error service:cart | stats count() as n by order.type | where n > 1
        window: 3s
        annotations: { summary: "{{ $value }} {{ $labels.order_type }} orders failed" }
      - { alert: Quiet, search: "name:nothing", signal: spans }
"#;
    let dir = tempfile::tempdir().unwrap();
    let (hook, received) = webhook(0);
    let rules = dir.path().join("rules.yml");
    let url_file = dir.path().join("url");
    fs::write(&rules, SEARCHES).unwrap();
    fs::write(&url_file, format!("http://{hook}/hooks/T0SECRET?key=1\n")).unwrap();
    let chats = json!([{ "format": "discord", "url_file": url_file }]);
    let collector_yaml =
        format!("  rules: {}\n", json!({ "files": [rules], "chats": chats, "external_url": "http://o" }));
    let plan = ProcessPlan { collector_yaml, ..ProcessPlan::in_dir(dir.path()) };
    let process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
    let hour = Duration::from_secs(3_600);
    send_errors(&process, &[("gift", hour), ("gift", hour), ("rush", hour)]);

    let next = || received.recv_timeout(DEADLINE).unwrap()["content"].as_str().unwrap().to_owned();
    let message = next();
    assert!(message.starts_with("`OrdersFail`: 1 firing\n🔴 `2 gift orders failed` · `order_type=gift`"), "{message}");
    // The link finds the records, although they are older than the window.
    let ask = |web, path: &str| get(web, path, DEADLINE).unwrap().json().unwrap();
    assert!(message.contains("<http://o/ui/alerts?open="), "{message}");
    let link = message.split_once("&rule=OrdersFail&in=logs&").unwrap().1.trim_end_matches(">)");
    assert_eq!(
        ask(process.web, &format!("/api/v1/logs/search?{link}"))["records"].as_array().unwrap().len(),
        2,
        "{link}"
    );
    assert!(next().starts_with("`OrdersFail`: 1 resolved\n"));
    assert!(!ask(process.web, "/api/v1/alerts/receivers").to_string().contains("SECRET"));
    let listed = ask(process.web, "/api/v1/rules?rule_name[]=Quiet")["data"]["groups"][0]["rules"].take();
    assert_eq!((&listed[0]["search"], &listed[1]), (&json!({ "signal": "spans", "window": 300.0 }), &Value::Null));

    // After a restart only the records that arrive then are late.
    assert!(process.terminate(DEADLINE).unwrap().success());
    let process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
    send_errors(&process, &[("bulk", hour * 3 / 2); 3]);
    let message = next();
    assert!(message.contains(": 1 firing") && message.contains("🔴 `3 bulk orders failed`"), "{message}");

    let url = format!("http://{}", process.web);
    let mut check = Command::new(binary_path());
    let checked = check.args(["check", "--since", "2h", "--url", &url]).arg(&rules).output().unwrap();
    let text = String::from_utf8_lossy(&checked.stdout);
    assert!(checked.status.success(), "{text}{}", String::from_utf8_lossy(&checked.stderr));
    for expected in [
        "OrdersFail (group cart): 2 fired, 0 pending without firing\n",
        "{order_type=\"gift\"} 2 gift orders failed\n",
        "Quiet (group cart): 0 fired",
    ] {
        assert!(text.contains(expected), "{text}");
    }
    assert!(process.terminate(DEADLINE).unwrap().success());
}

#[test]
fn the_alerts_of_a_folder_that_cannot_be_listed_go_on() {
    let dir = tempfile::tempdir().unwrap();
    let (hook, received) = webhook(0);
    let folder = dir.path().join("rules");
    fs::create_dir(&folder).unwrap();
    fs::write(folder.join("a.yml"), "groups: [{ name: g, rules: [{ alert: Always, expr: vector(1) }] }]").unwrap();
    let rules = json!({ "files": [folder.join("*.yml")], "webhooks": [format!("http://{hook}")] });
    let plan = ProcessPlan { collector_yaml: format!("  rules: {rules}\n"), ..ProcessPlan::in_dir(dir.path()) };
    let process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
    assert_eq!(received.recv_timeout(DEADLINE).unwrap()["status"], "firing");
    assert!(process.terminate(DEADLINE).unwrap().success());
    // Permissions do not stop root, but a link to itself does.
    fs::remove_dir_all(&folder).unwrap();
    std::os::unix::fs::symlink(&folder, &folder).unwrap();
    let process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
    let firing =
        || get(process.web, "/api/v1/alerts", DEADLINE).unwrap().json().unwrap()["data"]["alerts"].get(0).cloned();
    assert_eq!(eventually("the alert is restored", firing)["state"], "firing");
    assert!(process.terminate(DEADLINE).unwrap().success());
    assert_eq!(received.try_recv().ok(), None);
}

#[test]
fn check_and_doctor_say_why_no_alert_arrives() {
    use std::os::unix::fs::PermissionsExt;
    let dir = tempfile::tempdir().unwrap();
    let run = |args: &[&str]| {
        let output = Command::new(binary_path()).args(args).current_dir(dir.path()).output().unwrap();
        [output.stdout, output.stderr].map(|bytes| String::from_utf8(bytes).unwrap())
    };
    let write = |name: &str, text: &str| {
        let path = dir.path().join(name);
        fs::write(&path, text).unwrap();
        fs::set_permissions(&path, fs::Permissions::from_mode(0o600)).unwrap();
        path
    };
    let rules = "[{ alert: Always, expr: vector(1) }, { alert: Typo, expr: qeue > 1 }]";
    let rules = write("rules.yml", &format!("groups: [{{ name: g, interval: 1s, rules: {rules} }}]"));
    let broken = write("broken.yml", "groups: [{ name: g, rules: [{ alert: Broken, expr: 'sum(' }] }]");
    // The server of OTLP answers 404 to any other path.
    let other_dir = tempfile::tempdir().unwrap();
    let tenant_yaml = format!("  rules: {}\n", json!({ "files": [rules], "tenant": "shop" }));
    let other = ProcessPlan { collector_yaml: tenant_yaml, ..ProcessPlan::in_dir(other_dir.path()) };
    let other = OutriggerProcess::start_accepting(&other, DEADLINE).unwrap();
    let chats = json!([{ "format": "discord", "url": format!("http://{}/hooks/T0SECRET", other.otlp_http) }]);
    let collector_yaml = format!("  rules: {}\n", json!({ "files": [rules, broken], "chats": chats }));
    let plan = ProcessPlan { collector_yaml, ..ProcessPlan::in_dir(dir.path()) };
    let mut process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
    let web = process.web;
    process
        .wait_until("failed to deliver", DEADLINE, || {
            Ok(get(web, "/api/v1/alerts/receivers", DEADLINE)?.text().contains(r#""failing":true"#))
        })
        .unwrap();
    let no_sender = "the rules read the tenant `shop`, but no token or certificate may send to it";
    process.wait_until("saw the other one warn", DEADLINE, || Ok(other.printed().contains(no_sender))).unwrap();
    assert!(!process.printed().contains("may send to it"), "{}", process.printed());

    // Both commands take the address from the configuration.
    let config = json!({ "collector": { "http": { "listen": web }, "rules": { "files": [rules], "tenant": "shop" } } });
    write("shop.yaml", &config.to_string());
    let told =
        [run(&["doctor", "-c", "shop.yaml"]), run(&["check", "--since", "1m", "-c", "shop.yaml"])].concat().concat();
    for expected in [
        &format!("FAIL  chats[0] (discord) http://{} is not accepting alerts: 404 Not Found", other.otlp_http),
        "FAIL  rule Broken is failing: ",
        &format!("warning: collector.rules.tenant: {no_sender}"),
        "this check reads the tenant `default`, but the running rules read `shop`",
        "note: qeue matched no series in this range",
    ] {
        assert!(told.contains(expected), "{expected} is not in {told}");
    }
    assert!(!told.contains("SECRET"), "{told}");

    // Only a token that may send counts.
    let token = |name, digit: &str, scope, tenant| json!({ "name": name, "hashes": [format!("sha256:{}", digit.repeat(64))], "scopes": [scope], "tenants": [tenant] });
    let tokens = [token("sender", "a", "ingest", "shop"), token("reader", "b", "query", "default")];
    let tokens = write("tokens.yaml", &json!({ "tokens": tokens }).to_string());
    for (tenant, warns) in [("default", true), ("shop", false), ("_self", false)] {
        let collector = json!({ "rules": { "files": [rules], "tenant": tenant } });
        write(
            "tokens-of-shop.yaml",
            &json!({ "security": { "token_file": tokens }, "collector": collector }).to_string(),
        );
        let told = run(&["check", "-c", "tokens-of-shop.yaml"]).concat();
        assert!(
            told.starts_with("configuration is valid: ") && told.contains("may send to it") == warns,
            "{tenant}: {told}"
        );
    }
}

mod suite_prometheus {
    use super::*;

    #[test]
    #[ignore = "suite prometheus"]
    fn an_alert_reaches_alertmanager_and_a_webhook_and_so_does_its_end() {
        let dir = tempfile::tempdir().unwrap();
        let (_process, manager) = alertmanager(dir.path());
        let (hook, received) = webhook(0);
        let rules = dir.path().join("rules.yml");
        fs::write(&rules, RULES).unwrap();
        let more_yaml = format!(
            "  rules:\n    files: [\"{}\"]\n    alertmanagers: [\"http://{manager}\"]\n    webhooks: [\"http://{hook}/alerts\"]\n",
            rules.display()
        );
        let plan = ProcessPlan { collector_yaml: more_yaml, ..ProcessPlan::in_dir(dir.path()) };
        let process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
        send(&process, 17);

        let told = received.recv_timeout(DEADLINE).unwrap();
        let alert = &told["alerts"][0];
        assert_eq!((&told["status"], &alert["status"]), (&json!("firing"), &json!("firing")), "{told}");
        assert_eq!(alert["labels"], json!({ "alertname": "QueueLong", "job": "shop", "severity": "page" }));
        assert_eq!(alert["annotations"]["summary"], "shop has 17 waiting");
        let known = eventually("Alertmanager knows the alert", || {
            let known = get(manager, "/api/v2/alerts", DEADLINE).unwrap().json().unwrap();
            if known[0]["labels"]["alertname"] == "QueueLong" { Ok(known) } else { Err(known) }
        });
        assert_eq!(known[0]["status"]["state"], "active", "{known}");
        assert_eq!(known[0]["fingerprint"], alert["fingerprint"]);

        // The API shows the same, and a recorded series is a metric like any other.
        let ask = |path: &str| get(process.web, path, DEADLINE).unwrap().json().unwrap()["data"].take();
        assert_eq!(ask("/api/v1/alerts")["alerts"][0]["state"], "firing");
        let rule = &ask("/api/v1/rules?type=alert")["groups"][0]["rules"][0];
        assert_eq!(
            (&rule["name"], &rule["state"], &rule["health"]),
            (&json!("QueueLong"), &json!("firing"), &json!("ok"))
        );
        for (filter, count) in [
            ("rule_group[]=other&rule_group[]=shop", 2),
            ("rule_group[]=other", 0),
            ("file[]=other.yml", 0),
            ("match[]=%7Bseverity%3D~%22pa.*%22%7D", 1),
        ] {
            let groups = ask(&format!("/api/v1/rules?{filter}"))["groups"].take();
            assert_eq!(groups[0]["rules"].as_array().map_or(0, Vec::len), count, "{filter}: {groups}");
        }
        let recorded = ask(&format!("/api/v1/query?query={}", percent_encoded("job:queue:max{job=\"shop\"}")));
        assert_eq!(recorded["result"][0]["value"][1], "17", "{recorded}");

        send(&process, 3);
        let over = received.recv_timeout(DEADLINE).unwrap();
        assert_eq!((&over["status"], &over["alerts"][0]["status"]), (&json!("resolved"), &json!("resolved")), "{over}");
        assert!(process.terminate(DEADLINE).unwrap().success());
    }
}

mod suite_limits {
    use super::*;

    #[test]
    #[ignore = "suite limits"]
    fn a_silent_alertmanager_and_a_slow_rule_do_not_hold_up_a_stop() {
        let dir = tempfile::tempdir().unwrap();
        // The kernel accepts connections, but no response is ever sent.
        let silent = TcpListener::bind("127.0.0.1:0").unwrap();
        let rules = dir.path().join("rules.yml");
        fs::write(&rules, SLOW_RULES).unwrap();
        let more_yaml = format!(
            "  rules:\n    files: [\"{}\"]\n    alertmanagers: [\"http://{}\"]\n",
            rules.display(),
            silent.local_addr().unwrap()
        );
        let plan = ProcessPlan { collector_yaml: more_yaml, ..ProcessPlan::in_dir(dir.path()) };
        let process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
        send(&process, 17);
        let (_told, _) = silent.accept().unwrap();
        // Until the slow rule is at work as well.
        std::thread::sleep(Duration::from_millis(1_500));
        let begun = Instant::now();
        assert!(process.terminate(DEADLINE).unwrap().success());
        assert!(begun.elapsed() < Duration::from_secs(5), "the stop took {:?}", begun.elapsed());
    }
}
