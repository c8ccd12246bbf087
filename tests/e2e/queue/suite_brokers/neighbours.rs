//! A broker with policies, operators and other users. Each case has a topic of its own name, which policies match.

use crate::queue::deployment::{
    Backend, Case, Client, Cluster, Replica, cases, metric, neighbour, payloads, run_cases, start_replicas,
};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::thread::sleep;
use std::time::Duration;
use testkit::eventually;
use tests::environment::series_seed;

const ON_BOTH: &[Case] = cases![
    copied_headers_give_neither_an_id_nor_an_expiry,
    a_recreated_topic_loses_no_later_message,
    what_is_removed_while_no_replica_runs_is_reported_once,
    a_second_installation_gets_every_message_too,
    a_forgotten_topic_still_gets_its_delayed_messages,
    a_subscription_sets_its_own_number_of_leases,
];

#[test]
#[ignore = "suite brokers"]
fn policies_and_neighbours_on_rabbitmq_lose_nothing_unnoticed() {
    let cluster = Cluster::start(Backend::RabbitMq, 1);
    let policies = [
        ("delivery-limit", json!({ "delivery-limit": 2 })),
        (
            "message-ttl",
            json!({ "message-ttl": 500, "dead-letter-exchange": "amq.fanout", "dead-letter-routing-key": "x" }),
        ),
        ("at-most-once", json!({ "message-ttl": 500, "dead-letter-strategy": "at-most-once" })),
        ("placement", json!({ "queue-leader-locator": "balanced", "target-group-size": 3 })),
        ("truncated[.]catalogue", json!({ "max-age": "5s", "stream-max-segment-size-bytes": 1_000 })),
        ("drop-head", json!({ "max-length": 5, "overflow": "drop-head" })),
        ("length-limit", json!({ "max-length-bytes": 100 })),
        ("queue-expiry[.]billing", json!({ "expires": 8_000 })),
        ("expiring[.]returned", json!({ "expires": 20_000 })),
        ("consumer-timeout[.]billing", json!({ "consumer-timeout": 2_000 })),
        ("letters.*stream-size", json!({ "max-length-bytes": 1_000 })),
        ("letters.*stream-age", json!({ "max-age": "1s" })),
        ("^an-alternate-exchange", json!({ "alternate-exchange": "leftovers" })),
    ];
    let policies = policies.map(|(pattern, definition)| {
        let target = if definition["alternate-exchange"].is_null() { "queues" } else { "exchanges" };
        json!({ "vhost": "/", "name": pattern, "pattern": pattern, "apply-to": target, "priority": 0, "definition": definition })
    });
    let file = tempfile::Builder::new().suffix(".json").tempfile().unwrap();
    std::fs::write(&file, json!({ "policies": policies }).to_string()).unwrap();
    cluster.rabbitmq[0].control(&["import_definitions", file.path().to_str().unwrap()]).unwrap();
    // By default, the broker looks for late acknowledgements once a minute.
    cluster.rabbitmq[0].control(&["eval", "application:set_env(rabbit, channel_tick_interval, 1000)."]).unwrap();
    let own: &[Case] = cases![
        a_truncated_catalogue_is_written_again,
        what_a_foreign_queue_drops_is_counted,
        a_purge_by_an_operator_is_counted,
        a_foreign_queue_that_stays_unbound_keeps_reporting,
        returned_messages_do_not_expire_with_their_queue,
        a_new_owner_reports_a_recreated_exchange,
        a_lease_outlasts_a_consumer_timeout,
        dead_letters_beyond_a_stream_size_are_counted,
        dead_letters_beyond_a_stream_age_are_counted,
        restarts_lose_nothing_under_a_delivery_limit,
        a_foreign_queue_keeps_its_keys_in_order_through_restarts,
        listing_keeps_dead_letters_under_a_delivery_limit,
        nothing_is_dropped_under_a_message_ttl,
        at_most_once_still_makes_dead_letters,
        placement_changes_nothing,
        drop_head_makes_dead_letters,
        a_length_limit_refuses_publishes,
        an_unused_subscription_survives_queue_expiry,
        a_deleted_queue_is_reported,
        a_full_neighbour_makes_the_outcome_unknown,
        unrouted_messages_are_shown,
        refusals_do_not_use_up_the_channels_of_a_connection,
        an_alternate_exchange_gets_the_unrouted_messages,
        binding_keys_can_be_set_and_changed,
        a_queue_that_would_lose_messages_is_not_taken_over,
        unrouted_messages_outlast_a_forgotten_topic_and_binding_keys,
        a_priority_does_not_reorder_a_key,
        a_dead_letter_keeps_lists_and_tables,
        an_evicted_unreadable_message_is_listed_with_the_others,
    ];
    run_cases(&[own, ON_BOTH].concat(), &cluster, &start_replicas(&cluster.config(), 1));
}

#[test]
#[ignore = "suite brokers"]
fn settings_and_neighbours_on_kafka_lose_nothing_unnoticed() {
    let cluster = Cluster::start(Backend::Kafka, 1);
    let own: &[Case] = cases![
        compaction_is_counted,
        an_unclean_election_gets_a_warning,
        deleted_records_are_counted,
        retention_by_time_is_counted,
        retention_by_size_is_counted,
        a_refused_timestamp_stores_nothing,
        every_compression_of_a_topic_is_read,
        small_messages_pass_a_low_size_limit,
        a_slow_key_stalls_only_its_partition,
        a_prepared_topic_keeps_all_dead_letters,
        a_catalogue_is_verified_and_written_again,
        a_compacted_topic_refuses_only_messages_without_a_key,
        a_tombstone_differs_from_an_empty_value,
        the_new_group_protocol_works,
        one_group_serves_two_topics,
        a_start_cannot_move_a_named_group,
    ];
    run_cases(&[own, ON_BOTH].concat(), &cluster, &start_replicas(&cluster.config(), 1));
}

/// A count from `least` to twice that. `BROKER_SEED` chooses another.
fn some(least: usize) -> usize {
    fastrand::Rng::with_seed(series_seed("BROKER_SEED", 1)).usize(least..=2 * least)
}

fn publish_numbers(client: &Client, count: usize) {
    client.publish_batch((0..count).map(|number| json!({ "data": number })));
}

/// Starts another replica on the client's broker, with these keys of `queue.backend`.
fn start_with(client: &Client, mut backend: Value) -> (Replica, Client) {
    let scheme = if client.backend == Backend::Kafka { "kafka" } else { "amqp" };
    backend["url"] = json!(format!("{scheme}://{}", client.servers));
    let replica = Replica::start(&backend);
    let other = Client::new(&[replica.address()], &client.topic);
    (replica, other)
}

fn start_ready(client: &Client, backend: Value) -> (Replica, Client) {
    let (replica, other) = start_with(client, backend);
    replica.wait_until_ready();
    (replica, other)
}

#[track_caller]
fn expect_metric(client: &Client, series: &str, value: usize) {
    eventually(&format!("{series} is {value}"), || {
        let found = metric(client.next_address(), series);
        if found == Some(value as f64) { Ok(()) } else { Err(found) }
    });
}

#[track_caller]
fn expect_loss(client: &Client, reason: &str, count: usize) {
    let series =
        format!(r#"outrigger_queue_lost_messages_total{{source="{}.billing",reason="{reason}"}}"#, client.topic);
    expect_metric(client, &series, count);
}

/// Acknowledges messages until `count` different ones have been delivered or are dead letters. Returns the number of the latter.
#[track_caller]
fn account_for(client: &Client, count: usize) -> usize {
    let mut seen = BTreeSet::new();
    eventually("every message is delivered or dead", || {
        let response =
            client.request("POST", "/subscriptions/billing/pull", &[], br#"{"max_messages": 1000, "wait_ms": 500}"#);
        let messages = response.json().unwrap()["messages"].as_array().cloned().ok_or(seen.len())?;
        let acks =
            Value::from_iter(messages.iter().map(|message| json!({ "receipt": message["receipt"], "action": "ack" })));
        client.request("POST", "/subscriptions/billing/settle", &[], acks.to_string().as_bytes());
        let dead = if client.backend == Backend::Kafka { Vec::new() } else { client.dead_letters() };
        seen.extend(messages.iter().chain(&dead).filter_map(|message| message["data"].as_u64()));
        if seen.len() == count { Ok(dead.len()) } else { Err(seen.len()) }
    })
}

fn copied_headers_give_neither_an_id_nor_an_expiry(client: &Client) {
    let source = Client::new(&client.addresses, "copied-source");
    if client.backend == Backend::Kafka {
        neighbour(client, "create", &json!([source.topic]));
        source.publish(&[("outrigger-ttl", "1ms")], "order");
    } else {
        neighbour(client, "recreate", &json!([source.topic]));
        source.publish(&[], "order");
    }
    client.subscribe(&json!({}));
    neighbour(client, "derive", &json!([source.topic, client.topic, ["a", "b", "c"]]));
    let lines = client.take(3);
    assert_eq!(BTreeSet::from_iter(lines.iter().map(|line| line["id"].as_str())).len(), 3, "{lines:#?}");
}

fn a_recreated_topic_loses_no_later_message(client: &Client) {
    let count = some(60);
    neighbour(client, "create", &json!([client.topic]));
    client.subscribe(&json!({}));
    client.publish_batch((0..count).map(|_| json!({ "data": "old" })));
    client.ack(&client.take(count)[1..]);
    neighbour(client, "recreate", &json!([client.topic]));
    let batch =
        json!({ "messages": Vec::from_iter((0..2 * count).map(|number| json!({ "data": number }))) }).to_string();
    eventually("the new topic confirms", || {
        !client.request("POST", "/messages/batch", &[], batch.as_bytes()).text().contains("error")
    });
    account_for(client, 2 * count);
}

fn what_is_removed_while_no_replica_runs_is_reported_once(client: &Client) {
    let config = json!({ "installation": "stopped" });
    let (first, harmed) = start_ready(client, config.clone());
    let [spared, unrouted] =
        ["spared", "unrouted"].map(|suffix| Client::new(&[first.address()], &format!("{}-{suffix}", client.topic)));
    for subscriber in [&harmed, &spared] {
        subscriber.subscribe(&json!({}));
        subscriber.publish(&[], "dead");
        subscriber.settle(&subscriber.take_one(), &json!({ "action": "reject" }));
        subscriber.publish(&[], "waiting");
    }
    unrouted.publish(&[], "unrouted");
    first.process.stop();

    let queue = format!("{}.billing", client.topic);
    let mut expected = if client.backend == Backend::Kafka {
        let internal = ["dead", "retry"].map(|kind| format!("__outrigger-stopped.{kind}.{queue}"));
        neighbour(client, "recreate", &json!([client.topic]));
        neighbour(client, "recreate", &json!([internal[0], { "cleanup.policy": "compact" }]));
        neighbour(client, "recreate", &json!([internal[1]]));
        [&internal[..], &[queue]].concat()
    } else {
        let removed = [format!("letters.{queue}"), format!("unrouted.{}", unrouted.topic)];
        let removed = removed.map(|name| format!("__outrigger-stopped.{name}"));
        for name in &removed {
            neighbour(client, "delete_queue", &json!([name]));
        }
        removed.to_vec()
    };
    expected.sort();
    let (second, _) = start_ready(client, config.clone());
    eventually("each loss is reported", || {
        let reported = sources_with_losses(&second);
        if reported == expected { Ok(()) } else { Err(reported) }
    });
    // The report comes before the record of it.
    sleep(Duration::from_secs(1));
    second.process.stop();

    let (third, _) = start_ready(client, config);
    // Nothing signals that the first count, after ten seconds, has found no loss.
    sleep(Duration::from_secs(12));
    assert_eq!(sources_with_losses(&third), Vec::<String>::new());
}

/// The sources for which a replica has reported a loss or unexplained messages, sorted.
fn sources_with_losses(replica: &Replica) -> Vec<String> {
    let metrics = replica.metrics_page();
    let mut sources = Vec::new();
    for (_, rest) in metrics.lines().filter_map(|line| line.split_once(r#"_timestamp_seconds{source=""#)) {
        let (source, _) = rest.split_once('"').unwrap();
        sources.push(source.to_owned());
    }
    sources.sort();
    sources
}

fn a_second_installation_gets_every_message_too(client: &Client) {
    let (replica, other) = start_ready(client, json!({ "installation": "team-b" }));
    client.subscribe(&json!({}));
    assert_eq!(other.request("GET", "", &[], &[]).status, 404);
    other.subscribe(&json!({}));
    other.publish(&[("outrigger-delay", "1s")], "delayed");
    client.settle(&client.take_one(), &json!({ "action": "reject" }));
    other.ack(&other.take(1));
    other.expect_counts([0, 0, 0]);
    assert_eq!(replica.metric("outrigger_queue_replicas"), Some(1.0));
}

fn a_forgotten_topic_still_gets_its_delayed_messages(client: &Client) {
    let (_replica, other) = start_ready(client, json!({ "installation": "staying" }));
    other.subscribe(&json!({}));
    client.publish(&[("outrigger-delay", "10s")], "delayed");
    assert_eq!(client.request("DELETE", "?forget=true", &[], &[]).status, 204);
    assert_eq!(other.take_one()["data"], "delayed");
}

fn a_subscription_sets_its_own_number_of_leases(client: &Client) {
    client.subscribe(&json!({ "max_in_flight": 3 }));
    for _ in 0..11 {
        publish_numbers(client, 1_000);
    }
    let first = client.take(3);
    client.expect_none();
    client.subscribe(&json!({ "max_in_flight": 10_000 }));
    client.take(9_997);
    client.expect_none();
    client.expect_counts([11_000, 10_000, 0]);
    client.ack(&first);
}

fn restarts_lose_nothing_under_a_delivery_limit(client: &Client) {
    let count = some(40);
    for round in 0..5 {
        let (_killed, other) = start_ready(client, json!({ "installation": "restarted" }));
        if round == 0 {
            other.subscribe(&json!({}));
            publish_numbers(&other, count);
            other.publish_batch([json!({ "data": count, "ordering_key": "k" })].into_iter());
        }
        if round == 4 {
            assert!(account_for(&other, count + 1) < count, "messages without a key are renewed");
        } else {
            other.take(count);
        }
    }
}

fn a_foreign_queue_keeps_its_keys_in_order_through_restarts(client: &Client) {
    let count = some(30);
    neighbour(
        client,
        "bind",
        &json!([client.topic, "theirs", "#", { "x-queue-type": "quorum", "x-delivery-limit": 2 }]),
    );
    let config = json!({ "installation": "foreign", "prefetch": some(8) });
    for round in 0..4 {
        let (replica, other) = start_ready(client, config.clone());
        if round == 0 {
            other.subscribe(&json!({ "queue": "theirs" }));
            other.publish_batch((0..count).map(|number| json!({ "data": number, "ordering_key": "k" })));
        }
        let first = other.take_one();
        assert_eq!(first["data"], 0, "round {round}");
        other.settle(&first, &json!({ "action": "release" }));
        other.expect_counts([count as u64, 0, 0]);
        replica.process.stop();
    }
    let (_replica, other) = start_ready(client, config);
    for number in 0..count {
        let message = other.take_one();
        assert_eq!(message["data"], number);
        assert_eq!(message["headers"], Value::Null);
        other.ack(&[message]);
    }
    other.expect_counts([0, 0, 0]);
}

fn what_a_foreign_queue_drops_is_counted(client: &Client) {
    let count = some(40);
    let (replica, _) = start_ready(client, json!({ "installation": "audited", "prefetch": 2 }));
    let owner = Client::new(&[replica.address()], &client.topic);
    let queues = [
        ("drained", json!({ "x-queue-type": "quorum" }), 0),
        ("purged", json!({}), 0),
        ("unread", json!({}), 0),
        ("ttl", json!({ "x-message-ttl": 500 }), count),
        ("length", json!({ "x-queue-type": "quorum", "x-max-length": 3 }), count - 3),
        ("short", json!({ "x-max-length": 5 }), count - 5),
    ];
    for (name, arguments, _) in &queues {
        neighbour(client, "bind", &json!([client.topic, name, "order.*", arguments]));
        owner.call("PUT", &format!("/subscriptions/{name}"), &json!({ "queue": name, "binding_keys": ["order.*"] }));
    }
    let message = |key: &str| json!({ "data": 0, "headers": { "amqp-routing-key": key } });
    for _ in 0..count {
        owner.publish_batch([message("order.paid"), message("cart.left")].into_iter());
    }
    assert!(owner.request("POST", "/subscriptions/purged/purge", &[], &[]).status < 300);
    let mut settle = json!([]);
    let mut pulled_count = 0;
    eventually("one queue is drained", || {
        let response = owner.call("POST", "/subscriptions/drained/pull", &json!({ "wait_ms": 500, "settle": settle }));
        settle =
            Value::from_iter(response.get("batch_receipt").map(|batch| json!({ "receipt": batch, "action": "ack" })));
        pulled_count += response["messages"].as_array().unwrap().len();
        pulled_count == count
    });
    // The queues without losses come last, when their samples are at least as far.
    for (name, _, dropped_count) in queues.iter().rev() {
        // The count leaves out the few messages that are published during a sample.
        let dropped = *dropped_count as f64;
        eventually(&format!("{name} has lost at most {dropped} messages, and most are counted"), || {
            let counted = missing_count(&replica, client, name);
            if (dropped / 2.0..=dropped).contains(&counted) { Ok(()) } else { Err(counted) }
        });
    }
}

/// The messages that a replica has found missing from a subscription's queue.
fn missing_count(replica: &Replica, client: &Client, subscription: &str) -> f64 {
    let source = format!("{}.{subscription}", client.topic);
    let series = format!(r#"outrigger_queue_unexplained_messages_total{{source="{source}",reason="shortfall"}}"#);
    assert!(!replica.metrics_page().contains(&format!(r#"lost_messages_total{{source="{source}""#)), "it has no proof");
    replica.metric(&series).unwrap_or(0.0)
}

fn a_purge_by_an_operator_is_counted(client: &Client) {
    let (replica, _) = start_ready(client, json!({ "installation": "purging", "prefetch": 2 }));
    let owner = Client::new(&[replica.address()], &client.topic);
    for name in ["by-hand", "by-api", "untouched"] {
        owner.call("PUT", &format!("/subscriptions/{name}"), &json!({ "queue": name }));
    }
    let mut published_count = 0;
    eventually("the purged messages are counted", || {
        owner.publish_batch((0..some(10)).map(|number| json!({ "data": number })));
        published_count += some(10);
        neighbour(client, "purge", &json!(["by-hand"]));
        assert!(owner.request("POST", "/subscriptions/by-api/purge", &[], &[]).status < 300);
        sleep(Duration::from_secs(2));
        missing_count(&replica, client, "by-hand") > 0.0
    });
    assert!(missing_count(&replica, client, "by-hand") <= published_count as f64);
    assert_eq!(missing_count(&replica, client, "by-api"), 0.0);
    assert_eq!(missing_count(&replica, client, "untouched"), 0.0);
}

fn a_foreign_queue_that_stays_unbound_keeps_reporting(client: &Client) {
    neighbour(client, "bind", &json!([client.topic, "unnamed-keys", "order.*", {}]));
    let (replica, _) = start_ready(client, json!({ "installation": "unbound" }));
    let owner = Client::new(&[replica.address()], &client.topic);
    owner.subscribe(&json!({ "queue": "unnamed-keys" }));
    let message = |key: &str| json!({ "data": 0, "headers": { "amqp-routing-key": key } });
    owner.publish_batch([message("order.paid")].into_iter());
    owner.settle(&owner.take_one(), &json!({ "action": "ack" }));
    neighbour(client, "recreate", &json!([client.topic]));
    let mut missed_count = 0.0;
    eventually("the messages that it misses are counted", || {
        // The queue was never bound for most of these.
        owner.publish_batch(["order.paid", "cart.left", "cart.left", "cart.left"].map(message).into_iter());
        missed_count += 1.0;
        sleep(Duration::from_secs(1));
        missing_count(&replica, client, "billing") > 1.0
    });
    assert!(missing_count(&replica, client, "billing") <= missed_count);
}

fn returned_messages_do_not_expire_with_their_queue(client: &Client) {
    neighbour(client, "bind", &json!([client.topic, "inherited", "#", { "x-queue-type": "quorum" }]));
    let config = json!({ "installation": "expiring" });
    for round in 0..2 {
        let (replica, other) = start_ready(client, config.clone());
        if round == 0 {
            other.subscribe(&json!({ "queue": "inherited" }));
            other.publish(&[("outrigger-ordering-key", "k")], "kept");
        }
        other.settle(&other.take_one(), &json!({ "action": "release" }));
        other.expect_counts([1, 0, 0]);
        replica.process.stop();
    }
    let (_replica, other) = start_ready(client, config);
    // The broker checks every five seconds, and nothing signals that it has left the queue alone.
    sleep(Duration::from_secs(27));
    assert_eq!(other.take_one()["data"], "kept");
}

fn a_new_owner_reports_a_recreated_exchange(client: &Client) {
    let config = json!({ "installation": "absent" });
    let (first, other) = start_ready(client, config.clone());
    other.subscribe(&json!({}));
    first.process.stop();
    neighbour(client, "recreate", &json!([client.topic]));
    let (second, _) = start_ready(client, config);
    let series = format!(
        r#"outrigger_queue_last_unexplained_timestamp_seconds{{source="{}.billing",reason="unbound"}}"#,
        client.topic
    );
    eventually("the gap is reported", || second.metric(&series) > Some(0.0));
}

fn a_lease_outlasts_a_consumer_timeout(client: &Client) {
    let (replica, other) = start_ready(client, json!({ "installation": "patient" }));
    other.subscribe(&json!({}));
    other.publish(&[], "slow");
    let ack = json!([{ "receipt": other.take_one()["receipt"], "action": "ack" }]).to_string();
    eventually("the broker has ended the consumer", || {
        replica.process.printed().contains("a consumer of the broker ended")
    });
    let response = eventually("the settlement is taken", || {
        let response = other.request("POST", "/subscriptions/billing/settle", &[], ack.as_bytes());
        if response.status == 200 { Ok(response) } else { Err(response.text()) }
    });
    assert_eq!(response.json().unwrap()["results"][0]["result"], "done");
    other.expect_counts([0, 0, 0]);
}

fn dead_letters_beyond_a_stream_size_are_counted(client: &Client) {
    client.subscribe(&json!({}));
    let series = format!(
        r#"outrigger_queue_lost_messages_total{{source="__outrigger.letters.{}.billing",reason="retention"}}"#,
        client.topic
    );
    let mut rejected_count = 0_u32;
    // Retention removes whole segments of 16 MB.
    eventually("each dead letter is kept or counted", || {
        if rejected_count < 12 {
            client.publish(&[("content-type", "application/json")], &format!("\"{}\"", "x".repeat(3_000_000)));
            client.settle(&client.take_one(), &json!({ "action": "reject" }));
            rejected_count += 1;
        }
        let kept = client.call("GET", "/subscriptions/billing", &Value::Null)["dead_letters"].as_f64().unwrap();
        let lost = metric(client.next_address(), &series).unwrap_or(0.0);
        if lost > 0.0 && kept + lost >= f64::from(rejected_count) { Ok(()) } else { Err([kept, lost]) }
    });
}

fn dead_letters_beyond_a_stream_age_are_counted(client: &Client) {
    dead_letters_beyond_a_stream_size_are_counted(client);
}

fn listing_keeps_dead_letters_under_a_delivery_limit(client: &Client) {
    let count = some(10);
    client.subscribe(&json!({}));
    publish_numbers(client, count);
    client.try_settle(&client.take(count), &json!({ "action": "reject" }));
    for _ in 0..8 {
        assert_eq!(client.dead_letters().len(), count);
    }
}

/// The policy also matches the installation's internal queues. Only the messages beyond the prefetch can expire.
fn nothing_is_dropped_under_a_message_ttl(client: &Client) {
    let count = some(10);
    let (_replica, other) = start_ready(client, json!({ "installation": "message-ttl", "prefetch": 2 }));
    publish_numbers(&other, count);
    other.subscribe(&json!({}));
    other.publish_batch((count..3 * count).map(|number| json!({ "data": number, "delay_ms": number % 2 * 6_000 })));
    eventually("the policy has removed messages", || !other.dead_letters().is_empty());
    account_for(&other, 3 * count);
    assert!(other.dead_letters()[0]["error"].as_str().unwrap().contains("expired"));
}

fn at_most_once_still_makes_dead_letters(client: &Client) {
    let (_replica, other) = start_ready(client, json!({ "installation": "weakened", "prefetch": 2 }));
    other.subscribe(&json!({}));
    publish_numbers(&other, some(20));
    eventually("the policy has removed messages", || !other.dead_letters().is_empty());
    account_for(&other, some(20));
}

fn placement_changes_nothing(client: &Client) {
    client.subscribe(&json!({}));
    publish_numbers(client, some(20));
    assert_eq!(account_for(client, some(20)), 0);
}

fn a_truncated_catalogue_is_written_again(client: &Client) {
    let config = json!({ "installation": "truncated" });
    let (replica, other) = start_ready(client, config.clone());
    other.subscribe(&json!({ "max_attempts": 4 }));
    other.publish(&[], "kept");
    // The broker applies the retention when it begins a segment.
    sleep(Duration::from_secs(6));
    for attempts in 1..=some(10) {
        other.call("PUT", "/subscriptions/audit", &json!({ "max_attempts": attempts }));
    }
    eventually("the replica notices", || replica.process.printed().contains("a policy has removed records"));
    let (_second, reader) = start_ready(client, config);
    eventually("a new replica knows the subscription", || {
        reader.request("GET", "/subscriptions/billing", &[], &[]).text().contains(r#""max_attempts":4"#)
    });
    assert_eq!(reader.take_one()["data"], "kept");
}

fn drop_head_makes_dead_letters(client: &Client) {
    let (_replica, other) = start_ready(client, json!({ "installation": "dropping", "prefetch": 2 }));
    other.subscribe(&json!({}));
    publish_numbers(&other, some(30));
    assert!(account_for(&other, some(30)) > 0);
}

fn a_length_limit_refuses_publishes(client: &Client) {
    let (_replica, other) = start_ready(client, json!({ "installation": "limited", "prefetch": 2 }));
    other.subscribe(&json!({}));
    eventually("the queue is full", || other.request("POST", "/messages", &[], &[b'x'; 60]).status == 504);
    assert!(other.dead_letters().is_empty());
}

fn an_unused_subscription_survives_queue_expiry(client: &Client) {
    client.subscribe(&json!({}));
    client.publish(&[], "kept");
    // The broker checks every five seconds, and nothing signals that it has left the queue alone.
    sleep(Duration::from_secs(15));
    assert_eq!(client.take_one()["data"], "kept");
}

fn a_deleted_queue_is_reported(client: &Client) {
    client.subscribe(&json!({}));
    publish_numbers(client, some(5));
    client.take(some(5));
    client.expect_counts([some(5) as u64, some(5) as u64, 0]);
    neighbour(client, "delete_queue", &json!([format!("{}.billing", client.topic)]));
    expect_loss(client, "deleted", some(5));
}

fn a_full_neighbour_makes_the_outcome_unknown(client: &Client) {
    client.subscribe(&json!({}));
    neighbour(
        client,
        "bind",
        &json!([client.topic, "full", "#", { "x-max-length": 0, "x-overflow": "reject-publish" }]),
    );
    assert_eq!(client.request("POST", "/messages", &[], b"stored").status, 504);
    client.take_one();
}

fn refusals_do_not_use_up_the_channels_of_a_connection(client: &Client) {
    let channels_max = some(20);
    let url = format!("amqp://{}/%2f?channel_max={channels_max}", client.servers);
    let replica = Replica::start(&json!({ "url": url, "installation": "few-channels" }));
    replica.wait_until_ready();
    let other = Client::new(&[replica.address()], &client.topic);
    other.subscribe(&json!({ "binding_keys": ["#"] }));
    // Each count of the topic then looks for a queue that is missing.
    neighbour(client, "delete_queue", &json!([format!("__outrigger-few-channels.unrouted.{}", client.topic)]));
    for _ in 0..2 * channels_max {
        other.call("GET", "", &Value::Null);
    }
}

fn unrouted_messages_are_shown(client: &Client) {
    neighbour(client, "bind", &json!([client.topic, format!("{}.billing", client.topic), "order.*", {}]));
    client.subscribe(&json!({}));
    publish_numbers(client, some(25));
    let series = format!(r#"outrigger_queue_unrouted_messages{{tenant="default",topic="{}"}}"#, client.topic);
    expect_metric(client, &series, some(25));
}

fn an_alternate_exchange_gets_the_unrouted_messages(client: &Client) {
    neighbour(client, "bind", &json!(["leftovers", "leftovers", "#", {}]));
    client.publish(&[], "unrouted");
    neighbour(client, "expect", &json!(["leftovers", "unrouted"]));
}

fn binding_keys_can_be_set_and_changed(client: &Client) {
    let foreign = br#"{"queue": "_bank.orders.billing"}"#;
    assert_eq!(client.request("PUT", "/subscriptions/billing", &[], foreign).status, 400);
    for (pattern, wanted) in [("*.paid", "order.paid"), ("cart.#", "cart.left")] {
        client.subscribe(&json!({ "queue": "payments inbox", "binding_keys": [pattern] }));
        for key in ["order.paid", "cart.left"] {
            client.publish(&[("outrigger-routing-key", key)], key);
        }
        assert_eq!(client.take_one()["data"], wanted);
        client.expect_none();
    }
    assert_eq!(client.request("PUT", "/subscriptions/audit", &[], br#"{"queue": "payments inbox"}"#).status, 400);
}

fn unrouted_messages_outlast_a_forgotten_topic_and_binding_keys(client: &Client) {
    publish_numbers(client, some(25));
    assert_eq!(client.request("DELETE", "?forget=true", &[], &[]).status, 204);
    client.subscribe(&json!({ "binding_keys": ["order.*"] }));
    client.expect_none();
    client.subscribe(&json!({ "binding_keys": [] }));
    client.take(some(25));
}

fn a_queue_that_would_lose_messages_is_not_taken_over(client: &Client) {
    let direct = Client::new(&client.addresses, "by-exact-key");
    neighbour(client, "create", &json!([direct.topic, "direct"]));
    let response = direct.request("PUT", "/subscriptions/billing", &[], br#"{"binding_keys": ["order.*"]}"#);
    assert!(response.status == 400 && response.text().contains("no wildcards"), "{}", response.text());
    let stream = json!({ "x-queue-type": "stream", "x-max-length-bytes": 1_000_000 });
    for (queue, declaration, reason) in [
        ("fleeting", json!({ "durable": false }), "is not durable"),
        ("vanishing", json!({ "durable": true, "auto_delete": true }), "is an auto-delete queue"),
        ("replayed", json!({ "durable": true, "arguments": stream }), "is a stream"),
    ] {
        neighbour(client, "declare", &json!([queue, declaration]));
        let settings = json!({ "queue": queue }).to_string();
        let response = client.request("PUT", "/subscriptions/billing", &[], settings.as_bytes());
        assert!(response.status == 400 && response.text().contains(reason), "{}", response.text());
        assert_eq!(client.request("GET", "", &[], &[]).status, 404);
        neighbour(client, "declare", &json!([queue, { "passive": true }]));
    }
}

fn a_priority_does_not_reorder_a_key(client: &Client) {
    let priorities = ["0", "1", "9", "2"];
    client.publish_batch(
        priorities
            .iter()
            .map(|priority| json!({ "data": 0, "ordering_key": "k", "headers": { "amqp-priority": priority } })),
    );
    for priority in priorities {
        let message = client.take_one();
        assert_eq!(message["headers"]["amqp-priority"], priority);
        client.ack(&[message]);
    }
}

fn a_dead_letter_keeps_lists_and_tables(client: &Client) {
    client.subscribe(&json!({}));
    neighbour(
        client,
        "publish",
        &json!([client.topic, { "list": [1, "a"], "table": { "a": true }, "number": 5, "none": null }]),
    );
    let message = client.take_one();
    client.settle(&message, &json!({ "action": "reject" }));
    assert_eq!(client.dead_letters()[0]["headers"], message["headers"]);
}

fn an_evicted_unreadable_message_is_listed_with_the_others(client: &Client) {
    let (_replica, other) = start_ready(client, json!({ "installation": "unreadable", "prefetch": 1 }));
    other.subscribe(&json!({}));
    other.publish(&[], "held");
    let held = other.take_one();
    neighbour(client, "publish_expired", &json!([client.topic]));
    eventually("the broker has evicted it", || payloads(&other.dead_letters()) == ["7"]);
    other.settle(&held, &json!({ "action": "reject" }));
    assert_eq!(other.call("POST", "/subscriptions/billing/dead-letters/redrive", &json!({ "all": true }))["count"], 2);
    other.expect_counts([2, 0, 0]);
}

fn compaction_is_counted(client: &Client) {
    let config = json!({ "cleanup.policy": "compact", "segment.ms": "1000", "min.cleanable.dirty.ratio": "0" });
    neighbour(client, "create", &json!([client.topic, 1, config]));
    client.subscribe(&json!({}));
    client.publish_batch((0..=some(10)).map(|number| json!({ "data": number, "ordering_key": "k" })));
    // Only a later record closes the segment.
    sleep(Duration::from_millis(1_100));
    client.publish(&[("outrigger-ordering-key", "other")], "last");
    neighbour(client, "await_compaction", &json!([client.topic]));
    client.take(2);
    let labels = format!(r#"source="{}.billing",reason="compaction""#, client.topic);
    expect_metric(client, &format!("outrigger_queue_unexplained_messages_total{{{labels}}}"), some(10));
}

fn an_unclean_election_gets_a_warning(client: &Client) {
    neighbour(client, "create", &json!([client.topic, 1, { "unclean.leader.election.enable": "true" }]));
    let backend = json!({ "url": format!("kafka://{}", client.servers) });
    let report = super::permissions::run(&backend, &["queue", "requirements", "--check", "--publish", &client.topic]);
    assert!(report.contains("set unclean.leader.election.enable=false"), "{report}");
}

fn deleted_records_are_counted(client: &Client) {
    neighbour(client, "create", &json!([client.topic]));
    client.subscribe(&json!({}));
    publish_numbers(client, some(50) + 10);
    neighbour(client, "delete_records", &json!([client.topic, some(50)]));
    client.ack(&client.take(10));
    client.expect_counts([0, 0, 0]);
    expect_loss(client, "retention", some(50));
}

fn retention_by_time_is_counted(client: &Client) {
    neighbour(client, "create", &json!([client.topic]));
    client.subscribe(&json!({}));
    publish_numbers(client, some(50));
    neighbour(client, "configure", &json!([client.topic, { "retention.ms": "1" }]));
    expect_loss(client, "retention", some(50));
    client.expect_counts([0, 0, 0]);
}

fn retention_by_size_is_counted(client: &Client) {
    neighbour(client, "create", &json!([client.topic, 1, { "retention.bytes": "1", "segment.ms": "1000" }]));
    client.subscribe(&json!({}));
    publish_numbers(client, some(50));
    // Only a later record closes the segment.
    sleep(Duration::from_millis(1_100));
    client.publish(&[], "last");
    expect_loss(client, "retention", some(50));
    assert_eq!(client.take_one()["data"], "last");
}

fn a_refused_timestamp_stores_nothing(client: &Client) {
    let config = json!({ "message.timestamp.before.max.ms": "0", "message.timestamp.after.max.ms": "0" });
    neighbour(client, "create", &json!([client.topic, 1, config]));
    let mut confirmed_count = 0;
    // A record passes only if it arrives within the millisecond of its timestamp.
    eventually("a publish is refused with the reason", || {
        let response = client.request("POST", "/messages", &[], b"late");
        confirmed_count += u64::from(response.status == 201);
        response.status == 503 && response.text().contains("check the clocks")
    });
    assert_eq!(client.call("GET", "", &Value::Null)["messages"], confirmed_count);
}

fn every_compression_of_a_topic_is_read(client: &Client) {
    neighbour(client, "create", &json!([client.topic]));
    for codec in ["gzip", "snappy", "lz4", "zstd"] {
        let config = json!({ "compression.type": codec, "message.timestamp.type": "LogAppendTime" });
        neighbour(client, "configure", &json!([client.topic, config]));
        client.publish(&[], codec);
        assert_eq!(client.take_one()["data"], codec);
    }
}

fn small_messages_pass_a_low_size_limit(client: &Client) {
    neighbour(client, "create", &json!([client.topic]));
    for limit in [some(65_536), some(3_000)] {
        neighbour(client, "configure", &json!([client.topic, { "max.message.bytes": limit.to_string() }]));
        client.publish_batch((0..400).map(|_| json!({ "data": "x".repeat(1_000) })));
    }
    assert_eq!(client.request("POST", "/messages", &[], &[b'x'; 7_000]).status, 413);
    assert_eq!(client.call("GET", "", &Value::Null)["messages"], 800);
}

fn a_slow_key_stalls_only_its_partition(client: &Client) {
    neighbour(client, "create", &json!([client.topic, 6]));
    for partition in 0..2 {
        neighbour(
            client,
            "produce",
            &json!([client.topic, partition, partition.to_string(), vec!["slow"; some(2_000)]]),
        );
        client.take_one();
    }
    neighbour(client, "produce", &json!([client.topic, 4, null, vec!["quick"; 50]]));
    assert_eq!(payloads(&client.take(50)), ["quick"; 50]);
}

fn a_prepared_topic_keeps_all_dead_letters(client: &Client) {
    let topic = format!("__outrigger.dead.{}.billing", client.topic);
    neighbour(client, "create", &json!([topic, 6, { "cleanup.policy": "compact" }]));
    publish_numbers(client, some(30));
    client.try_settle(&client.take(some(30)), &json!({ "action": "reject" }));
    assert_eq!(client.dead_letters().len(), some(30));
}

fn a_catalogue_is_verified_and_written_again(client: &Client) {
    let catalogue = "__outrigger-prepared.catalogue";
    let compacted = json!({ "cleanup.policy": "compact" });
    neighbour(client, "create", &json!([catalogue]));
    let (replica, other) = start_with(client, json!({ "installation": "prepared" }));
    eventually("the setting is named", || {
        other.request("PUT", "", &[], &[]).text().contains("set cleanup.policy=compact")
    });
    neighbour(client, "configure", &json!([catalogue, compacted]));
    replica.wait_until_ready();
    other.subscribe(&json!({ "max_attempts": 4 }));
    neighbour(client, "recreate", &json!([catalogue, compacted]));
    let (_second, reader) = start_ready(client, json!({ "installation": "prepared" }));
    eventually("a new replica knows the subscription", || {
        reader.request("GET", "", &[], &[]).text().contains(r#""max_attempts":4"#)
    });
}

fn a_compacted_topic_refuses_only_messages_without_a_key(client: &Client) {
    neighbour(client, "create", &json!([client.topic, 1, { "cleanup.policy": "compact" }]));
    let messages = json!([{ "data": 0, "ordering_key": "k" }, { "data": 1 }, { "data": 2, "delay_ms": 500 }]);
    let response = client.call("POST", "/messages/batch", &json!({ "messages": messages }));
    let codes = [0, 1, 2].map(|index| response["results"][index]["error"]["code"].as_str());
    assert_eq!(codes, [None, Some("invalid"), Some("invalid")], "{response}");
}

fn a_tombstone_differs_from_an_empty_value(client: &Client) {
    client.subscribe(&json!({}));
    neighbour(client, "produce", &json!([client.topic, 0, null, [null, ""]]));
    let messages = client.take(2);
    assert_eq!([0, 1].map(|index| messages[index]["headers"]["kafka-tombstone"].as_str()), [Some("true"), None]);
}

fn the_new_group_protocol_works(client: &Client) {
    let kafka = json!({ "properties": { "group.protocol": "consumer" } });
    let (_replica, other) = start_ready(client, json!({ "installation": "modern", "kafka": kafka }));
    other.publish(&[], "a");
    other.settle(&other.take_one(), &json!({ "action": "nack", "delay_ms": 100 }));
    other.ack(&other.take(1));
    other.expect_counts([0, 0, 0]);
}

fn one_group_serves_two_topics(client: &Client) {
    let other = Client::new(&client.addresses, "second-of-a-group");
    for round in 0..2 {
        for member in [client, &other] {
            member.subscribe(&json!({ "group": "shared" }));
            member.publish(&[], &round.to_string());
            assert_eq!(member.take_one()["data"], round.to_string(), "the earlier message is still leased");
        }
    }
}

fn a_start_cannot_move_a_named_group(client: &Client) {
    client.publish(&[], "unread");
    let response = client.request("PUT", "/subscriptions/billing", &[], br#"{"group": "theirs", "start": "latest"}"#);
    assert_eq!(response.status, 400, "{}", response.text());
    client.subscribe(&json!({ "group": "theirs" }));
    assert_eq!(client.take_one()["data"], "unread");
}
