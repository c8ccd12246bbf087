use super::incident::{HOUR, Incident, MINUTE};
use super::*;
use std::collections::HashMap;

fn hour(seed: u64) -> Emitted {
    let mut shop = Shop::new(seed, 2);
    let mut emitted = Emitted::default();
    while shop.open_until(HOUR, &mut emitted) {}
    assert_eq!(shop.requests(), 7_200);
    emitted
}

#[test]
fn every_span_lies_within_its_parent_which_is_there() {
    let emitted = hour(1);
    let spans: HashMap<(u128, u64), &Span> =
        emitted.spans.iter().map(|span| ((span.trace_id, span.id), span)).collect();
    assert_eq!(spans.len(), emitted.spans.len(), "no two spans have one id");
    for span in &emitted.spans {
        assert!(span.start <= span.end, "{span:?}");
        let Some(parent) = span.parent else { continue };
        let parent = spans.get(&(span.trace_id, parent)).unwrap_or_else(|| panic!("without its parent: {span:?}"));
        assert!(parent.start <= span.start, "{span:?}\n{parent:?}");
        // A message is taken after it was sent.
        assert!(span.kind == SpanKind::Consumer || span.end <= parent.end, "{span:?}\n{parent:?}");
    }
    for record in &emitted.records {
        let span = spans.get(&(record.trace_id, record.span_id)).unwrap_or_else(|| panic!("of no span: {record:?}"));
        assert_eq!((record.service, record.host), (span.service, span.host));
        assert!((span.start..=span.end).contains(&record.time), "{record:?}\n{span:?}");
    }
}

#[test]
fn a_trace_begins_with_one_span_of_the_gateway() {
    let emitted = hour(2);
    let roots: Vec<&Span> = emitted.spans.iter().filter(|span| span.parent.is_none()).collect();
    assert_eq!(roots.len(), 7_200);
    assert!(roots.iter().all(|span| span.service == Service::Gateway && span.kind == SpanKind::Server));
}

#[test]
fn only_the_crawler_is_rate_limited() {
    let emitted = hour(2);
    let refused: Vec<&Span> = emitted.spans.iter().filter(|span| has(span, "http.response.status_code", 429)).collect();
    assert!((60..130).contains(&refused.len()), "{}", refused.len());
    assert!(refused.iter().all(|span| has(span, "client.address", "198.51.100.7") && span.error.is_none()));
}

#[test]
fn one_seed_makes_one_shop() {
    assert_eq!(hour(7), hour(7));
    assert_ne!(hour(7), hour(8));
}

/// The share of spans in a thousand that something holds for, within an incident and outside of all.
fn shares(
    emitted: &Emitted,
    incident: Incident,
    of: impl Fn(&Span) -> bool,
    holds: impl Fn(&Span) -> bool,
) -> (usize, usize) {
    let share = |is_within: bool| {
        let counted =
            emitted.spans.iter().filter(|span| of(span) && incident.times().contains(&span.start) == is_within);
        let counted: Vec<bool> = counted.map(&holds).collect();
        counted.iter().filter(|holds| **holds).count() * 1_000 / counted.len()
    };
    (share(true), share(false))
}

#[test]
fn each_incident_is_there_in_its_time_and_at_no_other() {
    let emitted = hour(3);
    let (within, outside) = shares(
        &emitted,
        Incident::SlowDatabase,
        |span| span.name == "SELECT stock",
        |span| span.end - span.start > 500 * incident::MILLISECOND,
    );
    assert!(within > 400 && outside == 0, "{within} {outside}");
    let failed = |span: &Span| span.error.is_some();
    let (within, outside) = shares(&emitted, Incident::FailingRelease, |span| span.name == "POST /charges", failed);
    assert!(within > 800 && outside == 0, "{within} {outside}");
    let (within, outside) = shares(&emitted, Incident::RetryStorm, |span| span.name == "GET /carts/{id}", failed);
    assert!(within > 700 && outside == 0, "{within} {outside}");
}

#[test]
fn each_hour_has_a_release_that_fails_and_one_that_mends_it() {
    let versions =
        |hour: i64| [0, 31, 39].map(|minute| Service::Payment.version(hour * HOUR + minute * MINUTE).into_owned());
    assert_eq!(versions(0), ["2.13.4", "2.14.0", "2.14.1"]);
    assert_eq!(versions(1), ["2.14.1", "2.15.0", "2.15.1"]);
}

fn hour_with(incident: Incident) -> Emitted {
    let mut shop = Shop::new(5, 2).with(Incidents::new(&[incident]));
    let mut emitted = Emitted::default();
    while shop.open_until(HOUR, &mut emitted) {}
    emitted
}

fn has(span: &Span, key: &str, value: impl Into<serde_json::Value>) -> bool {
    span.attributes.contains(&(key, value.into()))
}

#[test]
fn only_the_invoices_of_one_small_tenant_get_slow() {
    let emitted = hour_with(Incident::SlowTenant);
    let is_slow = |span: &Span| span.end - span.start > SECOND;
    let (within, outside) = shares(&emitted, Incident::SlowTenant, |span| span.name == "GET /invoices", is_slow);
    assert!((15..50).contains(&within) && outside == 0, "{within} {outside}");
    let mut requests = emitted.spans.iter().filter(|span| span.kind == SpanKind::Server);
    assert!(requests.all(|span| span.error.is_none() && (!is_slow(span) || has(span, "tenant.id", "coral"))));
    assert!(emitted.records.iter().all(|record| !format!("{record:?}").contains("coral")));
}

#[test]
fn calls_fail_while_an_instance_that_ran_out_of_memory_restarts() {
    let emitted = hour_with(Incident::MemoryLeak);
    let readings: Vec<&Reading> = emitted
        .readings
        .iter()
        .filter(|reading| (reading.instance.service, reading.instance.host) == (Service::Thumbs, 0))
        .collect();
    let kills = readings.windows(2).filter(|pair| pair[1].process.is_none()).filter_map(|pair| pair[0].process);
    let fullness: Vec<i64> = kills.map(|process| process.memory_bytes * 100 / MEMORY_LIMIT_BYTES).collect();
    assert!(fullness.len() == 4 && fullness.iter().all(|share| (95..=100).contains(share)), "{fullness:?}");
    assert_eq!(readings.last().unwrap().restarts, 4);
    let failed = emitted.spans.iter().filter(|span| span.error.is_some() && span.service == Service::Gateway);
    let minutes: std::collections::BTreeSet<i64> = failed.map(|span| span.start / MINUTE).collect();
    assert_eq!(Vec::from_iter(minutes), [30, 31, 39, 40, 48, 49, 57, 58]);
}

#[test]
fn each_kill_has_a_back_off_and_a_start() {
    let emitted = hour_with(Incident::MemoryLeak);
    assert!(emitted.events.iter().all(|event| event.instance.service == Service::Thumbs));
    let events = emitted.events.iter().filter(|event| event.instance.host == 0);
    let events: Vec<String> = events.map(|event| format!("{:?} {}", event.reason, event.count)).collect();
    assert_eq!(events[..3], ["ScalingReplicaSet 1", "Scheduled 1", "Started 1"]);
    assert_eq!(events[3..7], ["BackOff 1", "Started 2", "BackOff 2", "Started 3"]);
    assert_eq!(events.len(), 3 + 2 * 4);
}

#[test]
fn no_machine_is_saturated_and_only_the_slow_database_waits_for_its_disk() {
    let emitted = hour(6);
    for name in ["node-1", "node-2", "node-3", "stock-db-1", "stock-db-2"] {
        let readings: Vec<&Machine> = emitted.machines.iter().filter(|machine| machine.name == name).collect();
        assert_eq!(readings.len(), 120);
        for pair in readings.windows(2) {
            let available = (pair[1].time - pair[0].time) * CORES;
            assert!((pair[1].idle_nanos() - pair[0].idle_nanos()) * 100 / available > 15, "{pair:?}");
            assert!(pair[1].memory_bytes * 100 / MACHINE_MEMORY_BYTES < 80, "{pair:?}");
            let waits = (pair[1].wait_nanos - pair[0].wait_nanos) * 100 / available > 30;
            assert_eq!(waits, name == "stock-db-2" && Incident::SlowDatabase.times().contains(&pair[1].time));
        }
    }
}

#[test]
fn one_order_is_delivered_again_and_again() {
    let emitted = hour_with(Incident::PoisonMessage);
    let (failed, sent): (Vec<&Span>, Vec<&Span>) = emitted
        .spans
        .iter()
        .filter(|span| span.name == "process orders" && span.start > 45 * MINUTE)
        .partition(|span| span.error.is_some());
    assert!((6..9).contains(&(failed.len() * 100 / (failed.len() + sent.len()))), "{} {}", failed.len(), sent.len());
    assert!(failed.iter().all(|span| has(span, "order.id", 88_421) && has(span, "tenant.id", "hanul")));
}

#[test]
fn a_span_is_told_when_it_has_ended() {
    let mut shop = Shop::new(4, 50);
    let mut emitted = Emitted::default();
    while shop.open_until(SECOND, &mut emitted) {}
    let all = emitted.clone();
    let known = emitted.take_known(SECOND / 2);
    assert!(known.spans.iter().all(|span| span.end <= SECOND / 2));
    assert!(!known.spans.is_empty() && !emitted.spans.is_empty());
    assert_eq!(known.spans.len() + emitted.spans.len(), all.spans.len());
    assert_eq!(known.records.len() + emitted.records.len(), all.records.len());
}
