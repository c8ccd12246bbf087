//! Scraping beside targets that misbehave, under overload, and with secrets in its configuration.

use crate::endings::stopped_cleanly;
use crate::ways_in::{doctor, now, replace, start};
use serde_json::{Value, json};
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpListener};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;
use testkit::outrigger_process::OutriggerProcess;
use testkit::{eventually, reserve_address};
use tests::prometheus::Prometheus;

/// Answers each request with a new page.
fn exporter(mut page: impl FnMut() -> String + Send + 'static) -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    std::thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            if stream.read(&mut [0; 4_096]).is_ok() {
                let body = page();
                let response =
                    format!("HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: {}\r\n\r\n{body}", body.len());
                stream.write_all(response.as_bytes()).unwrap_or_default();
            }
        }
    });
    address
}

fn clock_page() -> String {
    format!("clock_ms {}\n", now().0 / 1_000_000)
}

fn start_scraping(dir: &Path, jobs: &Value, collector_yaml: &str) -> OutriggerProcess {
    replace(&dir.join("prometheus.yml"), &json!({ "scrape_configs": jobs }).to_string());
    start(dir, &format!("scrape: {{ files: [prometheus.yml] }}\n  {collector_yaml}"))
}

/// Waits for `count` samples of `clock_ms`. Returns the time of each, and the time at which its exporter wrote it, in seconds.
fn clock_samples(process: &OutriggerProcess, count: usize) -> Vec<(f64, f64)> {
    let api = Prometheus::at(process.web, None);
    eventually("the clock was scraped", || {
        let found = api.ask("query?query=clock_ms%5B5m%5D");
        let samples = found["result"][0]["values"].as_array().cloned().unwrap_or_default();
        let times = |sample: &Value| {
            let written_ms: f64 = sample[1].as_str().unwrap().parse().unwrap();
            (sample[0].as_f64().unwrap(), written_ms / 1_000.0)
        };
        (samples.len() >= count).then(|| samples.iter().map(times).collect())
    })
}

#[test]
fn the_samples_of_a_slow_exporter_have_the_time_at_which_it_answered() {
    let dir = tempfile::tempdir().unwrap();
    let slow = exporter(|| {
        std::thread::sleep(Duration::from_millis(700));
        clock_page()
    });
    let job = json!({ "job_name": "slow", "scrape_interval": "1s", "static_configs": [{ "targets": [slow] }] });
    let process = start_scraping(dir.path(), &json!([job]), "");
    let (time, written) = clock_samples(&process, 1)[0];
    assert!(time >= written - 0.001, "stamped {} s before it was read", written - time);
    stopped_cleanly(process);
}

#[test]
fn no_list_error_log_or_label_shows_a_secret_of_a_target() {
    let dir = tempfile::tempdir().unwrap();
    let up = exporter(|| "carts 1\n".to_owned());
    let down = reserve_address().unwrap();
    let probe = json!({
        "job_name": "probe", "scrape_interval": "200ms", "params": { "module": ["http"], "api_key": ["hush-1"] },
        "static_configs": [{ "targets": [
            "https://anna:hush-2@shop/a?id=1", "https://anna:hush-3@shop/a?id=1", "https://shop/a?id=2&token=hush-4",
            "anna:hush-5@tcp(db:3306)/shop",
        ] }],
        "relabel_configs": [
            { "source_labels": ["__address__"], "target_label": "__param_target" },
            { "source_labels": ["__param_target"], "target_label": "instance" },
            { "regex": "__param_(.+)", "action": "labelmap" },
            { "target_label": "__address__", "replacement": up },
        ],
    });
    let labels = json!({ "__param_x": "hush-7", "__tmp": "hush-8", "__metrics_path__": "/m?x=hush-9" });
    let other = json!({
        "job_name": "other", "scrape_interval": "200ms", "params": { "q": ["first", "hush-6"] },
        "static_configs": [{ "targets": [down, "anna:hush-10@host:1", "host:1/m?x=hush-11"], "labels": labels }],
        "relabel_configs": [{ "source_labels": ["__tmp"], "target_label": "__param_y" }],
    });
    let process = start_scraping(dir.path(), &json!([probe, other]), "");
    let api = Prometheus::at(process.web, None);
    eventually("each target has series of its own", || api.now("up").len() == 5 && api.sum("carts") > 3.0);
    let targets = eventually("the error is listed", || {
        Some(api.ask("targets").to_string()).filter(|targets| targets.contains(r#""health":"down""#))
    });
    let series = api.ask("query?query=up").to_string();
    assert!(series.contains("shop/a?id=2") && targets.contains("module=http"), "{series} {targets}");
    for shown in [targets, series, doctor(&process, dir.path()), process.printed()] {
        assert!(!shown.contains("hush"), "{shown}");
    }
    stopped_cleanly(process);
}

#[test]
fn series_that_end_during_an_overload_are_marked_stale_after_it() {
    let dir = tempfile::tempdir().unwrap();
    let scrapes = Arc::new(AtomicUsize::new(0));
    let counted = scrapes.clone();
    // The first page uses up the quota for several intervals.
    let target = exporter(move || match counted.fetch_add(1, Ordering::Relaxed) {
        0 => (0..100).map(|number| format!("carts{{n=\"{number}\"}} 1\n")).collect(),
        _ => String::new(),
    });
    let job = json!({ "job_name": "a", "scrape_interval": "200ms", "static_configs": [{ "targets": [target] }] });
    let process = start_scraping(
        dir.path(),
        &json!([job]),
        "quotas: { each_tenant: { records_per_second: 100, burst_records: 110 } }",
    );
    let api = Prometheus::at(process.web, None);
    eventually("the first page is stored", || api.now("last_over_time(carts[5m])").len() == 100);
    eventually("its series have ended", || api.now("carts").is_empty());
    stopped_cleanly(process);
}

mod suite_limits {
    use super::*;

    #[test]
    #[ignore = "suite limits"]
    fn two_thousand_targets_that_hang_delay_no_other() {
        let dir = tempfile::tempdir().unwrap();
        // It accepts nothing: the first connections wait in its backlog, and the others are never established.
        let silent = TcpListener::bind("127.0.0.1:0").unwrap();
        let mut groups: Vec<Value> = (0..2_000)
            .map(|number| json!({ "targets": [silent.local_addr().unwrap()], "labels": { "n": number } }))
            .collect();
        groups.push(json!({ "targets": [exporter(clock_page)] }));
        let job = json!({ "job_name": "a", "scrape_interval": "3s", "scrape_timeout": "2s", "static_configs": groups });
        let process = start_scraping(dir.path(), &json!([job]), "");
        let samples = clock_samples(&process, 5);
        assert!(samples.iter().all(|(time, written)| (time - written).abs() < 1.0), "{samples:?}");
        // The second scrape moves to the target's own place in the interval.
        assert!(samples[1..].windows(2).all(|pair| pair[1].0 - pair[0].0 < 4.5), "a scrape is missing: {samples:?}");
        let api = Prometheus::at(process.web, None);
        eventually("the others are down", || api.now("up == 0").len() == 2_000);
        stopped_cleanly(process);
    }
}
