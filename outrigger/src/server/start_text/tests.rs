use super::*;

fn facts() -> StartFacts {
    let collector = CollectorFacts {
        syslog: Vec::new(),
        scrape_files: Vec::new(),
        oidc: None,
        bucket: None,
        addresses: Addresses {
            otlp_grpc: "127.0.0.1:4317".parse().unwrap(),
            otlp_http: "127.0.0.1:4318".parse().unwrap(),
            web: "127.0.0.1:7070".parse().unwrap(),
        },
        storage_left_days: None,
        retention_notes: Vec::new(),
        wal_budget_bytes: 4 * basics::GIB,
        request_bytes_max: 64 * basics::MIB,
        keeps_own_logs: true,
    };
    StartFacts {
        collector: Some(collector),
        cache_proxy: Some(cache_proxy::Addresses {
            resp: "127.0.0.1:6380".parse().unwrap(),
            http: "127.0.0.1:7071".parse().unwrap(),
        }),
        embedded_cache: Some(EmbeddedCacheFacts {
            keys_bytes_max: 2 * basics::GIB,
            when_full: cache_proxy::WhenFull::Evict,
            saves_on_stop: true,
        }),
        queue_bridge: Some(queue_bridge::Addresses { http: "127.0.0.1:7072".parse().unwrap() }),
        data_dir: "/home/kim/outrigger-data".to_owned(),
        configuration: "built-in defaults (no ./outrigger.yaml)".to_owned(),
        memory_budget_bytes: 12_455_405_158,
        memory_budget_written: "50%".to_owned(),
        has_tls: false,
        wants_certificates: false,
        has_tokens: false,
        program: "target/release/outrigger".to_owned(),
    }
}

#[test]
fn a_newcomer_reads_where_things_are_and_what_to_try() {
    let version = env!("CARGO_PKG_VERSION");
    let want = format!(
        r#"Outrigger {version} is running.

  OTLP gRPC        http://127.0.0.1:4317                    collector.otlp.grpc.listen
  OTLP HTTP        http://127.0.0.1:4318                    collector.otlp.http.listen
  web UI, API      http://127.0.0.1:7070                    collector.http.listen
  cache, Redis     redis://127.0.0.1:6380                   cache.resp.listen
  cache HTTP       http://127.0.0.1:7071                    cache.http.listen
  queue HTTP       http://127.0.0.1:7072                    queue.http.listen
  data             /home/kim/outrigger-data                 data_dir
  memory           at most 11.6GiB, 50% of the machine      memory.budget
  cache memory     at most 2GiB                             cache.memory
  when cache full  evict the least frequently used keys     cache.when_full
  write-ahead log  at most 4GiB                             collector.wal.budget
  request size     at most 64MiB                            collector.otlp.request_size
  own logs         kept as tenant _self                     telemetry.self_logs
  configuration    built-in defaults (no ./outrigger.yaml)  see `outrigger config default`

Open http://127.0.0.1:7070 in a browser.
From another terminal, send your first log record and search for it:
  curl -sS http://127.0.0.1:4318/v1/logs -H 'content-type: application/json' -d '{FIRST_RECORD}'
  target/release/outrigger logs hello
Nothing to send yet? Run `target/release/outrigger demo` for sample data.

Prometheus can scrape the metrics of all services at http://127.0.0.1:7070/metrics/fleet

Press Ctrl-C to stop. Acknowledged telemetry and messages survive a stop or a crash.
The cache is saved at a stop; only its durable keys survive a crash.

"#
    );
    assert_eq!(facts().text(), want);
}

#[track_caller]
fn check(facts: &StartFacts, wanted: &[&str]) {
    let text = facts.text();
    for line in wanted {
        assert!(text.contains(line), "{line:?} is not in\n{text}");
    }
}

#[test]
fn how_long_the_space_lasts_is_shown_where_it_ends() {
    let told = |days| {
        let collector =
            facts().collector.map(|collector| CollectorFacts { storage_left_days: Some(days), ..collector });
        StartFacts { collector, ..facts() }
    };
    let row = "  storage left     about 12 days at this rate               collector.logs.retention_bytes";
    check(&told(12.4), &[row]);
    check(&told(1.5), &["about 36 hours at this rate"]);
    check(&told(0.01), &["less than an hour at this rate"]);
    check(&told(40_000.0), &["years at this rate"]);
}

#[test]
fn the_commands_fit_other_ports_and_other_addresses() {
    let mut facts = facts();
    let addresses = |facts: &mut StartFacts, web: &str| {
        let collector = facts.collector.as_mut().unwrap();
        collector.addresses.otlp_http = "0.0.0.0:14318".parse().unwrap();
        collector.addresses.web = web.parse().unwrap();
    };
    addresses(&mut facts, "[::]:17070");
    check(&facts, &["curl -sS http://127.0.0.1:14318/v1/logs -H", "outrigger logs hello --url http://[::1]:17070\n"]);
    addresses(&mut facts, "10.0.0.7:7070");
    check(&facts, &["--url http://10.0.0.7:7070\n"]);
}

#[test]
fn example_commands_include_credentials_and_tls_options() {
    let mut facts = StartFacts { has_tokens: true, ..facts() };
    check(
        &facts,
        &[
            "-H 'authorization: Bearer TOKEN' -H 'content-type",
            "logs hello --token-file FILE-WITH-TOKEN\n",
            "--token-file FILE-WITH-TOKEN\n\n`outrigger token new NAME --scope ingest,query > FILE-WITH-TOKEN` creates a TOKEN",
        ],
    );
    facts.has_tls = true;
    check(
        &facts,
        &[
            "https://127.0.0.1:4317 ",
            "curl -sS https://127.0.0.1:4318/v1/logs --cacert AUTHORITY.pem -H 'authorization: Bearer TOKEN'",
            "logs hello --url https://127.0.0.1:7070 --ca-file AUTHORITY.pem --token-file FILE-WITH-TOKEN\n",
        ],
    );
    facts.wants_certificates = true;
    check(
        &facts,
        &[
            "/v1/logs --cacert AUTHORITY.pem --cert CERTIFICATE.pem --key KEY.pem -H 'authorization",
            "--ca-file AUTHORITY.pem --certificate-file CERTIFICATE.pem --key-file KEY.pem --token-file",
        ],
    );
    facts.has_tokens = false;
    check(&facts, &["--key KEY.pem -H 'content-type", "--key-file KEY.pem\n\nPrometheus can scrape"]);
}

#[test]
fn the_first_record_is_an_otlp_request_in_json() {
    let request: serde_json::Value = serde_json::from_str(FIRST_RECORD).unwrap();
    assert_eq!(request["resourceLogs"][0]["scopeLogs"][0]["logRecords"][0]["body"]["stringValue"], "hello outrigger");
}

#[test]
fn a_program_is_named_as_it_was_called_when_a_shell_reads_that_as_one_word() {
    assert_eq!(program_name(Some("target/release/outrigger")), "target/release/outrigger");
    assert_eq!(program_name(Some("./outrigger; rm")), "outrigger");
    assert_eq!(program_name(Some("")), "outrigger");
    assert_eq!(program_name(None), "outrigger");
}

#[test]
fn a_collector_with_a_bucket_shows_it_and_its_name_there() {
    let mut facts = facts();
    facts.collector.as_mut().unwrap().bucket = Some(("s3://telemetry/shop".to_owned(), "a".to_owned()));
    let want = "  bucket           s3://telemetry/shop                      collector.bucket.url
  name in bucket   a                                        collector.bucket.name
";
    assert!(facts.text().contains(want), "{}", facts.text());
}
