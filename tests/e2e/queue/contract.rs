//! What every backend must do alike. With a broker, each request goes to the next of three replicas.

use super::deployment::{Backend, Case, Client, Cluster, cases, metric, payloads, run_cases, start_replicas};
use super::sequences::{
    random_operations_end_as_the_model_says, random_operations_without_ordering_end_as_the_model_says,
};
use serde_json::{Value, json};
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpListener;
use std::process::Command;
use std::sync::mpsc::sync_channel;
use std::thread;
use std::time::{Duration, Instant};
use testkit::http_client::get;
use testkit::outrigger_process::binary_path;
use testkit::{DEADLINE, eventually};
use tests::environment::series_seed;

pub(super) const CONTRACT: &[Case] = cases![
    delays_and_retry_pauses_are_kept_and_hold_up_no_other_message,
    a_message_arrives_whole_and_is_settled_once,
    a_pull_settles_the_previous_batch_except_for_its_failures,
    a_binary_pull_returns_payloads_unchanged,
    a_compressed_payload_arrives_with_its_encoding,
    the_first_subscription_gets_what_was_published_before_it,
    every_subscription_gets_every_message_that_its_filter_admits,
    a_waiting_pull_gets_a_message_when_it_is_published,
    a_lease_ends_is_extended_or_is_released,
    failed_attempts_end_in_a_dead_letter_that_can_be_redriven,
    dead_letters_are_paged_selected_and_deleted,
    messages_of_one_key_keep_their_order_through_retries,
    a_pull_takes_runs_of_a_key_or_ignores_keys,
    a_subscription_limits_its_messages_in_flight,
    names_that_a_broker_would_join_are_refused,
    earlier_messages_reach_a_further_subscription_or_are_refused,
    random_operations_end_as_the_model_says,
    random_operations_without_ordering_end_as_the_model_says,
    an_expired_message_is_not_delivered,
    many_consumers_process_each_message_once,
    a_backlog_larger_than_the_prefetch_waits_for_a_slow_consumer,
    a_webhook_gets_each_message_once_and_its_failures_are_retried,
    settings_are_the_same_at_every_replica,
    a_backlog_is_shown_with_its_consumer_and_purged,
    a_deleted_subscription_or_topic_starts_afresh,
    an_invalid_message_of_a_batch_is_refused_alone,
    a_feature_works_or_is_refused_by_name,
    a_repeated_idempotency_key_or_event_is_stored_once,
    the_command_line_and_the_metrics_show_the_subscription,
];

#[test]
fn the_embedded_queue_keeps_the_contract() {
    let none = Cluster::start(Backend::Embedded, 0);
    run_cases(CONTRACT, &none, &start_replicas(&none.config(), 1));
}

fn a_message_arrives_whole_and_is_settled_once(client: &Client) {
    client.subscribe(&json!({}));
    let trace = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";
    let headers = [
        ("content-type", "application/json"),
        ("traceparent", trace),
        ("outrigger-header-region", "eu"),
        ("outrigger-ordering-key", "shop-7"),
        ("outrigger-routing-key", "order.paid"),
    ];
    let stored = client.publish(&headers, r#"{"total": 12.50}"#);
    let message = client.take_one();
    assert_eq!(
        (&message["id"], &message["sequence"], &message["attempt"]),
        (&stored["id"], &stored["sequence"], &json!(1))
    );
    assert_eq!(message["headers"], json!({ "traceparent": trace, "region": "eu", "amqp-routing-key": "order.paid" }));
    assert_eq!((&message["ordering_key"], &message["content_type"]), (&json!("shop-7"), &json!("application/json")));
    assert_eq!(message["data"], json!({ "total": 12.5 }));
    client.expect_counts([1, 1, 0]);
    client.settle(&message, &json!({ "action": "ack" }));
    assert_eq!(client.try_settle(&[message], &json!({ "action": "ack" })), ["lease_lost"]);

    assert_eq!(client.request("POST", "/messages", &[], &[0, 159, 146, 150]).status, 201);
    assert_eq!(client.take_one()["data_base64"], "AJ+Slg==");
    client.publish(&[], "");
    assert_eq!(client.take_one()["data"], "");
    let event = [("ce-specversion", "1.0"), ("ce-id", "e-1"), ("ce-source", "/shop"), ("ce-type", "order.paid")];
    client.publish(&event, "paid");
    let pulled = client.pull_with("billing", &json!({ "format": "cloudevents", "wait_ms": 30_000 }));
    let event = &pulled[0]["event"];
    assert_eq!(
        [&event["id"], &event["source"], &event["type"], &event["data"]],
        ["e-1", "/shop", "order.paid", "paid"]
    );
}

fn a_pull_settles_the_previous_batch_except_for_its_failures(client: &Client) {
    const PULL: &str = "/subscriptions/billing/pull";
    client.subscribe(&json!({}));
    client.publish_batch((0..40).map(|number| json!({ "data": number })));
    let mut settle = Vec::new();
    let mut count = 0;
    eventually("all messages arrive", || {
        let response = client.call("POST", PULL, &json!({ "max_messages": 15, "wait_ms": 1_000, "settle": settle }));
        assert_eq!(response["unsettled"], Value::Null);
        settle =
            Vec::from_iter(response.get("batch_receipt").map(|batch| json!({ "receipt": batch, "action": "ack" })));
        for message in response["messages"].as_array().unwrap() {
            count += 1;
            if message["data"].as_u64().unwrap() % 17 == 0 {
                settle.push(json!({ "receipt": message["receipt"], "action": "reject" }));
            }
        }
        count == 40
    });
    let invalid = json!({ "settle": [settle[0], { "receipt": "0-1-1.1+ffff", "action": "ack" }] });
    assert_eq!(client.request("POST", PULL, &[], invalid.to_string().as_bytes()).status, 400);
    let invalid = json!({ "settle": settle, "lease_ms": 0 });
    assert_eq!(client.request("POST", PULL, &[], invalid.to_string().as_bytes()).status, 400);
    let results = client.call("POST", "/subscriptions/billing/settle", &json!(settle));
    assert_eq!(results["results"][0], json!({ "receipt": settle[0]["receipt"], "result": "done" }));
    client.expect_counts([0, 0, 3]);
    assert_eq!(payloads(&client.dead_letters()), ["0", "17", "34"]);
    assert_eq!(client.call("POST", PULL, &json!({ "settle": settle }))["unsettled"][0]["result"], "lease_lost");
}

fn a_binary_pull_returns_payloads_unchanged(client: &Client) {
    const PULL: &str = "/subscriptions/billing/pull";
    client.subscribe(&json!({}));
    let mut random = fastrand::Rng::with_seed(series_seed("BROKER_SEED", 1));
    let mut sent = vec![b"\n".to_vec(), Vec::new(), b" {\n\"a\": 1.10}\n".to_vec()];
    sent.extend((0..20).map(|_| Vec::from_iter((0..random.usize(..30_000)).map(|_| random.u8(..)))));
    for payload in &sent {
        let headers = [("content-type", "application/octet-stream")];
        assert_eq!(client.request("POST", "/messages", &headers, payload).status, 201);
    }
    client.publish_batch([json!({ "data": 7, "headers": { "note": "two\nlines" } })].into_iter());
    sent.push(b"7".to_vec());
    let mut received = Vec::new();
    let mut pull = json!({ "format": "binary", "max_messages": 7, "wait_ms": 500 });
    eventually("all messages arrive, and a last pull finds none", || {
        let response = client.request("POST", PULL, &[], pull.to_string().as_bytes());
        let mut parts = response.body.splitn(2, |byte| *byte == b'\n');
        let head: Value = serde_json::from_slice(parts.next().unwrap()).unwrap();
        let mut rest = parts.next().unwrap_or_default();
        let messages = head["messages"].as_array().unwrap();
        let wanted = if messages.is_empty() { "application/json" } else { "application/vnd.outrigger.messages" };
        assert_eq!(response.header("content-type"), Some(wanted));
        for message in messages {
            assert!(message["id"].is_string() && message.get("data").is_none(), "{message}");
            let length = usize::try_from(message["data_length"].as_u64().unwrap()).unwrap();
            received.push(rest.split_off(..length).unwrap().to_vec());
        }
        assert!(rest.is_empty());
        let acks = head.get("batch_receipt").map(|batch| json!({ "receipt": batch, "action": "ack" }));
        pull["settle"] = Value::from_iter(acks);
        messages.is_empty() && received.len() >= sent.len()
    });
    // Kafka's partitions arrive in any order.
    sent.sort();
    received.sort();
    assert!(received == sent, "the payloads differ");
    client.expect_counts([0, 0, 0]);
}

fn a_compressed_payload_arrives_with_its_encoding(client: &Client) {
    let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::default());
    encoder.write_all(br#"{"order": 1017}"#).unwrap();
    let compressed = encoder.finish().unwrap();
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let push = json!({ "push": { "url": format!("http://{}/", listener.local_addr().unwrap()) } });
    client.subscribe(&json!({}));
    client.call("PUT", "/subscriptions/hook", &push);
    let headers = [("content-type", "application/json"), ("content-encoding", "gzip")];
    assert_eq!(client.request("POST", "/messages", &headers, &compressed).status, 201);

    let pulled = client.take_one();
    assert_eq!(pulled["headers"]["content-encoding"], "gzip", "{pulled}");
    assert_eq!(pulled["data_base64"], base64::Engine::encode(&base64::engine::general_purpose::STANDARD, &compressed));
    let mut pushed = BufReader::new(listener.accept().unwrap().0);
    let head: Vec<String> = (&mut pushed).lines().map(Result::unwrap).take_while(|line| !line.is_empty()).collect();
    assert!(head.iter().any(|line| line == "content-encoding: gzip"), "{head:?}");
    let mut body = vec![0; compressed.len()];
    pushed.read_exact(&mut body).unwrap();
    assert_eq!(body, compressed);
    write!(pushed.get_mut(), "HTTP/1.1 204 -\r\nconnection: close\r\n\r\n").unwrap();
}

fn the_first_subscription_gets_what_was_published_before_it(client: &Client) {
    let key = [("outrigger-ordering-key", "k")];
    client.publish(&key, "before");
    assert_eq!(client.call("GET", "", &Value::Null)["messages"], 1);
    client.subscribe(&json!({}));
    client.publish(&key, "after");
    for wanted in ["before", "after"] {
        // Without a wait, as a user who tries it out.
        let messages = client.pull_with("billing", &json!({ "wait_ms": if wanted == "before" { 0 } else { 30_000 } }));
        assert_eq!(payloads(&messages), [wanted]);
        client.ack(&messages);
    }
    client.call("PUT", "/subscriptions/late", &json!({ "start": "latest" }));
    client.publish(&[], "new");
    assert_eq!(payloads(&client.take_from("late", 1)), ["new"]);
}

fn every_subscription_gets_every_message_that_its_filter_admits(client: &Client) {
    client.subscribe(&json!({ "filter": { "not": { "prefix": { "region": "eu" } } } }));
    client.call("PUT", "/subscriptions/audit", &json!({}));
    client.publish_batch(
        ["eu-1", "us-1", "eu-2", "ap-1"]
            .into_iter()
            .map(|region| json!({ "data": region, "headers": { "region": region } })),
    );
    let wanted = client.take(2);
    assert_eq!(payloads(&wanted), ["ap-1", "us-1"]);
    // A retry is its subscription's alone.
    client.settle(&wanted[0], &json!({ "action": "nack", "delay_ms": 0 }));
    client.ack(&[client.take_one(), wanted[1].clone()]);
    client.expect_counts([0, 0, 0]);
    assert_eq!(payloads(&client.take_from("audit", 4)), ["ap-1", "eu-1", "eu-2", "us-1"]);
    assert!(client.pull_with("audit", &json!({ "wait_ms": 500 })).is_empty());
}

fn a_waiting_pull_gets_a_message_when_it_is_published(client: &Client) {
    client.expect_none();
    for _ in &client.addresses {
        thread::scope(|scope| {
            let begun = Instant::now();
            let waiting = scope.spawn(|| client.pull_with("billing", &json!({ "wait_ms": 30_000 })));
            thread::sleep(Duration::from_millis(200));
            client.publish(&[], "now");
            assert_eq!(payloads(&waiting.join().unwrap()), ["now"]);
            assert!(begun.elapsed() < Duration::from_secs(30), "it was woken, not timed out");
        });
    }
}

fn a_lease_ends_is_extended_or_is_released(client: &Client) {
    client.subscribe(&json!({ "max_attempts": 3 }));
    client.publish(&[], "a");
    let short = json!({ "lease_ms": 300, "wait_ms": 30_000 });
    let first = client.pull_with("billing", &short).remove(0);
    let second = client.pull_with("billing", &short).remove(0);
    assert_eq!((&second["id"], &second["attempt"]), (&first["id"], &json!(2)));
    assert_eq!(client.try_settle(&[first], &json!({ "action": "ack" })), ["lease_lost"]);
    client.settle(&second, &json!({ "action": "extend", "lease_ms": 600_000 }));
    client.expect_none();
    client.settle(&second, &json!({ "action": "release" }));
    for attempt in [2, 3] {
        assert_eq!(client.pull_with("billing", &short)[0]["attempt"], attempt);
    }
    let dead = eventually("the last lease has ended", || {
        client.expect_none();
        client.dead_letters().pop()
    });
    assert_eq!([&dead["reason"], &dead["error"]], ["max_attempts", "its lease ended"]);
}

fn delays_and_retry_pauses_are_kept_and_hold_up_no_other_message(client: &Client) {
    client.subscribe(&json!({}));
    client.publish(&[("outrigger-delay", "300d")], "next year");
    let begun = Instant::now();
    client.publish(&[("outrigger-delay", "9s"), ("outrigger-routing-key", "late")], "later");
    client.publish(&[], "now");
    let now = client.take_one();
    assert_eq!(now["data"], "now");
    let later = client.take_one();
    assert_eq!((&later["data"], &later["headers"]), (&json!("later"), &json!({ "amqp-routing-key": "late" })));
    assert!(begun.elapsed() >= Duration::from_secs(9));

    let begun = Instant::now();
    client.settle(&later, &json!({ "action": "nack", "delay_ms": 5_000 }));
    client.ack(&[now]);
    let again = client.take_one();
    assert!(begun.elapsed() >= Duration::from_secs(5));
    for field in ["id", "sequence", "published_at", "headers", "data"] {
        assert_eq!(again[field], later[field], "{field}");
    }
    assert_eq!(again["attempt"], 2);
    client.expect_none();
}

fn failed_attempts_end_in_a_dead_letter_that_can_be_redriven(client: &Client) {
    client.subscribe(&json!({ "max_attempts": 3, "backoff_min_ms": 50 }));
    let stored = client.publish(&[("outrigger-header-region", "eu"), ("outrigger-ttl", "1h")], "order");
    for attempt in 1..=3 {
        let message = client.take_one();
        assert_eq!(message["attempt"], attempt);
        client.settle(&message, &json!({ "action": "nack", "error": format!("card declined {attempt}") }));
    }
    let dead = client.dead_letters().remove(0);
    assert_eq!([&dead["reason"], &dead["error"], &dead["data"]], ["max_attempts", "card declined 3", "order"]);
    assert_eq!(
        (&dead["id"], &dead["attempts"], &dead["headers"]),
        (&stored["id"], &json!(3), &json!({ "region": "eu" }))
    );
    client.expect_counts([0, 0, 1]);
    assert_eq!(client.request("DELETE", "/subscriptions/billing", &[], &[]).status, 409);
    // A filter applies to new messages only.
    client.subscribe(&json!({ "filter": { "exact": { "region": "us" } } }));
    let redriven = client.call("POST", "/subscriptions/billing/dead-letters/redrive", &json!({ "all": true }));
    assert_eq!(redriven, json!({ "count": 1, "ttl_removed": 1 }));
    let again = client.take_one();
    assert_eq!((&again["id"], &again["attempt"], &again["headers"]), (&stored["id"], &json!(1), &dead["headers"]));
    client.expect_counts([1, 1, 0]);
}

fn dead_letters_are_paged_selected_and_deleted(client: &Client) {
    client.subscribe(&json!({ "max_attempts": 1 }));
    client.publish_batch((0..30).map(|number| json!({ "data": number, "ordering_key": format!("k{number}") })));
    let messages = client.take(30);
    client.try_settle(&messages[..20], &json!({ "action": "reject" }));
    client.try_settle(&messages[20..], &json!({ "action": "nack" }));
    let mut listed = Vec::new();
    let mut from = json!(0);
    while !from.is_null() {
        let page =
            client.call("GET", &format!("/subscriptions/billing/dead-letters?limit=7&from={from}"), &Value::Null);
        listed.extend(page["dead_letters"].as_array().unwrap().clone());
        from = page["next"].clone();
    }
    assert_eq!(Vec::from_iter(listed.iter().map(|letter| letter["data"].as_u64().unwrap())), Vec::from_iter(0..30));
    let change = |action: &str, value: Value| {
        client.call("POST", &format!("/subscriptions/billing/dead-letters/{action}"), &value)["count"].clone()
    };
    assert_eq!(change("redrive", json!({ "sequences": [messages[3]["sequence"], 0] })), 1);
    let again = client.take_one();
    assert_eq!((&again["data"], &again["ordering_key"]), (&messages[3]["data"], &messages[3]["ordering_key"]));
    assert_eq!(change("delete", json!({ "reason": "rejected" })), 19);
    assert_eq!(payloads(&client.dead_letters()), payloads(&messages[20..]));
    assert_eq!(change("delete", json!({ "all": true })), 10);
    client.expect_counts([1, 1, 0]);
}

fn messages_of_one_key_keep_their_order_through_retries(client: &Client) {
    client.subscribe(&json!({}));
    client
        .publish_batch((0..40).map(|number| json!({ "data": number / 4, "ordering_key": format!("k{}", number % 4) })));
    for number in 0..10 {
        let mut heads = client.take(4);
        if number % 3 == 0 {
            client.expect_none();
            client.try_settle(&heads, &json!({ "action": "nack", "delay_ms": 100 }));
            heads = client.take(4);
        }
        assert_eq!(payloads(&heads), vec![number.to_string(); 4]);
        client.try_settle(&heads, &json!({ "action": if number == 5 { "reject" } else { "ack" } }));
    }
    client.expect_counts([0, 0, 4]);
}

fn a_pull_takes_runs_of_a_key_or_ignores_keys(client: &Client) {
    let count = 150;
    assert_eq!(client.subscribe(&json!({ "ordering": "runs" }))["ordering"], "runs");
    client.call("PUT", "/subscriptions/audit", &json!({ "ordering": "none" }));
    client.publish_batch((0..count).map(|number| json!({ "data": number, "ordering_key": (number % 3).to_string() })));
    client.take_from("audit", count);
    let mut numbers = Vec::new();
    let mut pull_count = 0;
    while numbers.len() < count {
        let run = client.pull_with("billing", &json!({ "max_messages": 1_000, "wait_ms": 5_000 }));
        client.ack(&run);
        numbers.extend(run.iter().map(|message| message["data"].as_u64().unwrap()));
        pull_count += 1;
        assert!(pull_count < count / 6);
    }
    assert!((0..3).all(|key| numbers.iter().filter(|number| *number % 3 == key).is_sorted()), "{numbers:?}");
}

fn a_subscription_limits_its_messages_in_flight(client: &Client) {
    assert_eq!(client.subscribe(&json!({ "max_in_flight": 3 }))["max_in_flight"], 3);
    client.publish_batch((0..9).map(|number| json!({ "data": number })));
    let first = client.take(3);
    client.expect_none();
    client.ack(&first[..1]);
    client.take_one();
    client.expect_none();
    client.subscribe(&json!({ "max_in_flight": 5 }));
    client.take(2);
    client.expect_counts([8, 5, 0]);
    for wrong in [r#"{"max_in_flight": 0}"#, r#"{"max_in_flight_bytes": 9}"#, r#"{"ordering": "fifo"}"#] {
        let response = client.request("PUT", "/subscriptions/billing", &[], wrong.as_bytes());
        assert!(
            response.status == 400 && response.text().contains(wrong.split('"').nth(1).unwrap()),
            "{}",
            response.text()
        );
    }
}

fn names_that_a_broker_would_join_are_refused(client: &Client) {
    client.call("PUT", "/subscriptions/eu.billing", &json!({}));
    let other = Client::new(&client.addresses, &format!("{}.eu", client.topic));
    for (method, path) in [("PUT", "/subscriptions/billing"), ("POST", "/subscriptions/billing/pull")] {
        let response = other.request(method, path, &[], &[]);
        assert!(response.status == 400 && response.text().contains("choose another name"), "{}", response.text());
    }
}

fn earlier_messages_reach_a_further_subscription_or_are_refused(client: &Client) {
    client.subscribe(&json!({ "start": "earliest" }));
    client.call("PUT", "/subscriptions/early", &json!({ "start": "earliest" }));
    client.publish(&[], "before");
    client.take_one();
    let response = client.request("PUT", "/subscriptions/late", &[], br#"{"start": "earliest"}"#);
    if client.backend == Backend::RabbitMq {
        assert!(response.status == 400 && response.text().contains("does not support earlier"), "{}", response.text());
    } else {
        assert_eq!(payloads(&client.take_from("late", 1)), ["before"]);
    }
    client.call("PUT", "/subscriptions/early", &json!({ "start": "earliest" }));
}

fn an_expired_message_is_not_delivered(client: &Client) {
    client.subscribe(&json!({}));
    client.publish(&[("outrigger-ttl", "50ms")], "stale");
    client.publish(&[("outrigger-ttl", "1h")], "fresh");
    thread::sleep(Duration::from_millis(100));
    client.ack(&[client.take_one()].map(|message| {
        assert_eq!(message["data"], "fresh");
        message
    }));
    client.expect_none();
    client.expect_counts([0, 0, 0]);
}

fn many_consumers_process_each_message_once(client: &Client) {
    client.subscribe(&json!({ "backoff_min_ms": 10, "lease_ms": 600_000 }));
    client.publish_batch((0..600).map(|number| json!({ "data": number })));
    let done = parking_lot::Mutex::new(Vec::new());
    thread::scope(|scope| {
        for _ in 0..4 {
            scope.spawn(|| {
                eventually("all are processed", || {
                    let messages = client.pull_with("billing", &json!({ "max_messages": 25, "wait_ms": 200 }));
                    let (failed, processed): (Vec<Value>, Vec<Value>) = messages.into_iter().partition(|message| {
                        message["data"].as_u64().unwrap().is_multiple_of(10) && message["attempt"] == 1
                    });
                    assert!(
                        client.try_settle(&failed, &json!({ "action": "nack" })).iter().all(|result| result == "done")
                    );
                    client.ack(&processed);
                    let mut done = done.lock();
                    done.extend(processed.iter().map(|message| message["data"].as_u64().unwrap()));
                    done.len() >= 600
                });
            });
        }
    });
    let mut done = done.into_inner();
    done.sort_unstable();
    assert_eq!(done, Vec::from_iter(0..600));
    client.expect_counts([0, 0, 0]);
}

fn a_backlog_larger_than_the_prefetch_waits_for_a_slow_consumer(client: &Client) {
    client.subscribe(&json!({}));
    client.publish_batch((0..3_000).map(|number| json!({ "data": number })));
    client.expect_counts([3_000, 0, 0]);
    let mut all = Vec::new();
    for round in 0..6 {
        let messages = client.take(500);
        if round < 2 {
            client.expect_counts([3_000 - round * 500, 500, 0]);
            thread::sleep(Duration::from_millis(1_500));
        }
        client.ack(&messages);
        all.extend(messages.iter().map(|message| message["data"].as_u64().unwrap()));
    }
    all.sort_unstable();
    assert_eq!(all, Vec::from_iter(0..3_000));
    client.expect_counts([0, 0, 0]);
}

fn a_webhook_gets_each_message_once_and_its_failures_are_retried(client: &Client) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}/", listener.local_addr().unwrap());
    let (sender, received) = sync_channel(100);
    thread::spawn(move || {
        for stream in listener.incoming() {
            let mut reader = BufReader::new(stream.unwrap());
            let head: Vec<String> =
                (&mut reader).lines().map(Result::unwrap).take_while(|line| !line.is_empty()).collect();
            let header =
                |name: &str| head.iter().find_map(|line| line.strip_prefix(name)?.parse::<usize>().ok()).unwrap();
            let mut body = vec![0; header("content-length: ")];
            reader.read_exact(&mut body).unwrap();
            let call = format!("{} {}", String::from_utf8(body).unwrap(), header("outrigger-attempt: "));
            let status = if call == "flaky 1" { 500 } else { 204 };
            write!(reader.get_mut(), "HTTP/1.1 {status} -\r\ncontent-length: 0\r\nconnection: close\r\n\r\n").unwrap();
            if sender.send(call).is_err() {
                return;
            }
        }
    });
    client.subscribe(&json!({ "push": { "url": url }, "backoff_min_ms": 50 }));
    for body in ["a", "flaky", "b"] {
        drop(client.publish(&[], body));
    }
    let mut calls = Vec::from_iter((0..4).map(|_| received.recv_timeout(DEADLINE).unwrap()));
    calls.sort();
    assert_eq!(calls, ["a 1", "b 1", "flaky 1", "flaky 2"]);
    client.expect_counts([0, 0, 0]);
    assert!(received.recv_timeout(Duration::from_secs(1)).is_err());
}

fn a_backlog_is_shown_with_its_consumer_and_purged(client: &Client) {
    client.subscribe(&json!({}));
    client.call("PUT", "/subscriptions/other", &json!({}));
    for payload in ["a", "b", "c"] {
        client.publish(&[], payload);
    }
    let agent = [("user-agent", "mailer/1.0")];
    let body = json!({ "max_messages": 1, "wait_ms": 30_000 }).to_string();
    assert_eq!(client.request("POST", "/subscriptions/billing/pull", &agent, body.as_bytes()).status, 200);
    let peeked =
        || client.call("GET", "/subscriptions/billing/messages", &Value::Null)["messages"].as_array().unwrap().clone();
    let messages = eventually("all are fetched", || Some(peeked()).filter(|messages| messages.len() == 3));
    assert_eq!(messages.iter().filter(|message| message["is_in_flight"] == true).count(), 1, "{messages:?}");
    let mut shown = payloads(&messages);
    shown.sort();
    assert_eq!(shown, ["a", "b", "c"]);
    let consumers = &client.call("GET", "/subscriptions/billing/consumers", &Value::Null)["consumers"];
    assert_eq!((&consumers[0]["user_agent"], &consumers[0]["delivered"]), (&json!("mailer/1.0"), &json!(1)));
    client.expect_counts([3, 1, 0]);

    assert_eq!(client.request("POST", "/subscriptions/billing/purge?depth_max=2", &[], &[]).status, 409);
    client.expect_counts([3, 1, 0]);
    assert_eq!(client.call("POST", "/subscriptions/billing/purge?depth_max=3", &json!({}))["count"], 3);
    client.expect_counts([0, 0, 0]);
    client.publish(&[], "d");
    assert_eq!(client.take_one()["data"], "d");
    assert_eq!(client.take_from("other", 4).len(), 4);
}

fn settings_are_the_same_at_every_replica(client: &Client) {
    let filter = json!({ "any": [{ "exact": { "type": "a" } }, { "suffix": { "type": "b" } }] });
    client.subscribe(&json!({ "max_attempts": 3, "filter": filter }));
    client.subscribe(&json!({ "lease_ms": 5_000 }));
    client.publish(&[("outrigger-header-type", "a")], "a");
    client.take_one();
    for address in &client.addresses {
        let all = get(*address, "/api/v1/queue/topics", DEADLINE).unwrap().json().unwrap();
        let topic =
            all["topics"].as_array().unwrap().iter().find(|topic| topic["name"] == client.topic.as_str()).unwrap();
        let view = &topic["subscriptions"][0];
        assert_eq!((&view["max_attempts"], &view["lease_ms"], &view["filter"]), (&json!(3), &json!(5_000), &filter));
        assert!(view["in_flight"] == 1 && view["oldest_age_ms"].is_u64(), "{view}");
    }
    assert_eq!(client.request("PUT", "/subscriptions/billing", &[], br#"{"max_attempts": 0}"#).status, 400);
}

fn a_deleted_subscription_or_topic_starts_afresh(client: &Client) {
    client.subscribe(&json!({ "max_attempts": 2 }));
    client.publish_batch((0..3).map(|number| json!({ "data": number })));
    let messages = client.take(3);
    client.settle(&messages[0], &json!({ "action": "reject" }));
    client.settle(&messages[1], &json!({ "action": "nack", "delay_ms": 3_000 }));
    assert_eq!(client.request("DELETE", "/subscriptions/billing?dead_letters=delete", &[], &[]).status, 204);
    for _ in &client.addresses {
        assert_eq!(client.request("GET", "/subscriptions/billing", &[], &[]).status, 404);
    }
    assert_eq!(client.request("DELETE", "", &[], &[]).status, 204);
    for _ in &client.addresses {
        assert_eq!(client.request("GET", "", &[], &[]).status, 404);
    }
    assert_eq!(client.subscribe(&json!({}))["max_attempts"], 10);
    for _ in &client.addresses {
        client.publish(&[], "new");
    }
    let count = client.addresses.len();
    assert_eq!(payloads(&client.take(count)), vec!["new"; count]);
    assert!(client.pull_with("billing", &json!({ "wait_ms": 3_000 })).is_empty(), "the old retry is gone");
    client.expect_counts([count as u64, count as u64, 0]);
}

fn an_invalid_message_of_a_batch_is_refused_alone(client: &Client) {
    client.subscribe(&json!({}));
    let messages = json!([{ "data": 1 }, { "data": 2, "ordering_key": "x".repeat(2_000) }, { "data": 3 }]);
    let results = client.call("POST", "/messages/batch", &json!({ "messages": messages }))["results"].clone();
    assert_eq!([0, 1, 2].map(|at| results[at]["error"]["class"].as_str()), [None, Some("invalid"), None]);
    assert_eq!(payloads(&client.take(2)), ["1", "3"]);
    // Kafka's topics take a megabyte by default.
    let large = "x".repeat(2 << 20);
    for headers in [&[][..], &[("outrigger-delay", "1s")]] {
        let response = client.request("POST", "/messages", headers, large.as_bytes());
        if client.backend == Backend::Kafka {
            assert!(response.status == 413 && response.text().contains("max.message.bytes"), "{}", response.text());
        } else {
            assert!(response.status == 201 && client.take_one()["data"] == large.as_str());
        }
    }
}

fn a_feature_works_or_is_refused_by_name(client: &Client) {
    use Backend::{Embedded, Kafka};
    client.subscribe(&json!({}));
    client.publish(&[], "first");
    client.ack(&client.take(1));
    for (feature, backends, method, path, headers, body) in [
        ("seeking to a sequence", &[Embedded][..], "POST", "/subscriptions/billing/seek", &[][..], r#"{"to": 1}"#),
        ("seeking", &[Embedded, Kafka], "POST", "/subscriptions/billing/seek", &[], r#"{"to": "earliest"}"#),
        ("browsing a topic", &[Embedded], "GET", "/messages", &[], ""),
        ("topic settings", &[Embedded], "PUT", "", &[], r#"{"retention_ms": 3600000}"#),
        ("dead letter limits", &[Embedded], "PUT", "/subscriptions/billing", &[], r#"{"dead_letter_max_bytes": 9000}"#),
    ] {
        let response = client.request(method, path, headers, body.as_bytes());
        let is_named =
            |name: &str| response.status == 400 && response.text().contains(&format!("does not support {name}"));
        let is_right = if backends.contains(&client.backend) {
            response.status == 200
        } else {
            is_named(feature) || is_named("seeking")
        };
        assert!(is_right, "{feature}: {} {}", response.status, response.text());
    }
    if client.backend != Backend::RabbitMq {
        let again = client.take_one();
        assert_eq!(again["data"], "first");
        client.call("POST", "/subscriptions/billing/seek", &json!({ "to": "2200-01-01T00:00:00Z" }));
        client.expect_none();
        client.call("POST", "/subscriptions/billing/seek", &json!({ "to": "2001-01-01T00:00:00Z" }));
        assert_eq!(client.try_settle(&[again], &json!({ "action": "ack" })), ["lease_lost"]);
        assert_eq!(client.take_one()["data"], "first");
    }
}

fn a_repeated_idempotency_key_or_event_is_stored_once(client: &Client) {
    // With a broker, each replica knows its own keys.
    let client = &Client::new(&[client.next_address()], &client.topic);
    client.subscribe(&json!({}));
    let publish = |headers: &[(&str, &str)], body: &[u8]| client.request("POST", "/messages", headers, body);
    let key = [("idempotency-key", "k")];
    let [first, again] = [publish(&key, b"x"), publish(&key, b"x")];
    assert_eq!([first.status, again.status, publish(&key, b"y").status], [201, 200, 409]);
    assert_eq!(first.json().unwrap()["sequence"], again.json().unwrap()["sequence"]);
    let event = |source| [("ce-specversion", "1.0"), ("ce-id", "k"), ("ce-source", source), ("ce-type", "paid")];
    assert_eq!(["/a", "/a", "/b"].map(|source| publish(&event(source), source.as_bytes()).status), [201, 200, 201]);

    let message = |key: &str, data: &str| json!({ "idempotency_key": key, "data": data, "content_type": "text/plain" });
    let messages = [message("l", "l"), message("k", "x"), message("l", "l"), message("l", "other"), message("m", "m")];
    let batch = client.call("POST", "/messages/batch", &json!({ "messages": messages }));
    let results = batch["results"].as_array().unwrap().iter();
    let shown = Vec::from_iter(results.map(|result| result.get("duplicate").unwrap_or(&result["error"]["code"])));
    assert_eq!(json!(shown), json!([false, true, true, "id_reused", false]));
    assert_eq!(payloads(&client.take(5)), ["/a", "/b", "l", "m", "x"]);
    client.expect_none();

    assert_eq!(client.request("DELETE", "", &[], &[]).status, 204);
    assert_eq!(publish(&key, b"x").status, 201, "a new topic of the same name has no keys");
}

fn the_command_line_and_the_metrics_show_the_subscription(client: &Client) {
    let queue = |arguments: &[&str]| {
        let mut command = Command::new(binary_path());
        command.arg("queue").args(arguments).args(["--url", &format!("http://{}", client.next_address())]);
        let output = command.env_remove("OUTRIGGER_TOKEN_FILE").output().unwrap();
        assert!(output.status.success(), "{arguments:?}: {}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8(output.stdout).unwrap()
    };
    let topic = client.topic.as_str();
    queue(&["publish", topic, "bad"]);
    client.settle(&client.take_one(), &json!({ "action": "reject", "error": "no such address" }));
    assert!(queue(&["topics"]).lines().any(|line| line.split_whitespace().eq([topic, "billing", "0", "0", "1", "-"])));
    let series = format!(r#"outrigger_queue_dead_letters{{tenant="default",topic="{topic}",subscription="billing"}}"#);
    let shown: Vec<f64> = client.addresses.iter().filter_map(|address| metric(*address, &series)).collect();
    assert_eq!(shown, [1.0], "one replica reports it, so that sums are right");
    assert!(queue(&["dead", topic, "-s", "billing"]).contains("no such address"));
    assert_eq!(queue(&["redrive", topic, "-s", "billing", "--all"]), "1 message redriven\n");
    assert!(queue(&["pull", topic, "-s", "billing", "--wait", "30"]).contains("bad"));
    client.expect_counts([0, 0, 0]);
}
