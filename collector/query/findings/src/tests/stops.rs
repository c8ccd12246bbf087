//! Work that stops, waits or is refused.

use super::scene::*;
use super::*;
use SpanKind::{Consumer, Producer};

/// A message from `shop` to `mailer`, which takes it after `wait` milliseconds, or never.
fn message(wait: Option<i64>) -> Vec<Record> {
    let in_queue = |record| with(with(record, "messaging.system", "rabbitmq"), "messaging.destination.name", "orders");
    let mut all = vec![request("shop", "POST /", 5), in_queue(timed(Producer, "shop", "send orders", 2, 1, 1, 2))];
    all.extend(wait.map(|wait| in_queue(timed(Consumer, "mailer", "process orders", 3, 2, 3 + wait, 20))));
    all
}

#[test]
fn a_service_that_falls_silent_is_found_unless_it_only_runs_now_and_then() {
    let scene = |is_running: fn(i64) -> bool| {
        Scene::new(ENDS, |second| {
            let search = in_trace(2, is_running(second).then(|| request("search", "GET /", 5)));
            search.chain([request("shop", "GET /", 5)]).collect()
        })
    };
    scene(|second| second < BEGINS).check("search: no requests handled");
    scene(|second| second < ENDS - 30).check_calm();
    scene(|second| (BEGINS - 330..BEGINS).contains(&second)).check_calm();
    scene(|second| second % 600 < 150 && second < BEGINS).check_calm();
}

#[test]
fn an_outage_of_the_collector_is_no_silence() {
    let is_heard = |second: i64| !(1_500..1_800).contains(&second);
    Scene::new(ENDS, |second| is_heard(second).then(|| request("shop", "GET /", 5)).into_iter().collect()).check_calm();
}

#[test]
fn an_exporter_that_backs_off_after_that_outage_is_not_silent() {
    let scene = Scene::new(ENDS, |second| {
        let late = in_trace(2, (!(1_500..1_850).contains(&second)).then(|| request("search", "GET /", 5)));
        late.chain((!(1_500..1_800).contains(&second)).then(|| request("shop", "GET /", 5))).collect()
    });
    scene.check_calm();
}

#[test]
fn a_hung_consumer_is_one_incident_with_its_backlog() {
    let scene = Scene::new(ENDS, |second| message((second < BEGINS).then_some(2))).with_series(
        "rabbitmq_queue_messages_ready",
        &[("queue", "orders")],
        |second| (second - BEGINS).max(0) as f64,
    );
    let expected =
        ["mailer: no messages from rabbitmq/orders handled; 180 sent to it", "orders: 165 messages waiting in orders"];
    assert_eq!(scene.headlines(), [expected]);
}

#[test]
fn a_consumer_that_is_sent_nothing_has_not_stopped() {
    let scene = Scene::new(ENDS, |second| {
        let others = in_trace(2, [request("shop", "GET /", 5)]);
        let mut all = if second < BEGINS { message(Some(2)) } else { Vec::new() };
        all.extend(others);
        all
    });
    assert!(scene.detect().faults.iter().all(|fault| &*fault.service != "mailer"));
}

#[test]
fn a_batch_that_is_being_worked_off_is_no_backlog() {
    Scene::new(ENDS, |_| message(Some(2)))
        .with_series("rabbitmq_queue_messages_ready", &[("queue", "orders")], |second: i64| {
            if second < BEGINS { 0.0 } else { 5_000.0 - 20.0 * (second - BEGINS) as f64 }
        })
        .check_calm();
}

#[test]
fn one_waiting_message_does_not_count_towards_the_length_of_a_backlog() {
    Scene::new(ENDS, |_| Vec::new())
        .with_series("rabbitmq_queue_messages_ready", &[("queue", "orders")], |second: i64| {
            f64::from(second >= BEGINS) + 10.0 * f64::from(second >= ENDS - 30)
        })
        .check_calm();
}

#[test]
fn messages_that_wait_long_are_found() {
    let scene = Scene::new(ENDS, |second| message(Some(if second < BEGINS { 2 } else { 4_000 })));
    scene.check("mailer: messages in rabbitmq/orders wait long for it");
}

#[test]
fn a_sudden_drop_in_traffic_is_found_and_the_end_of_a_peak_is_not() {
    let scene = |count: fn(i64) -> u8| {
        Scene::new(ENDS, |second| {
            (1..=count(second)).flat_map(|trace| in_trace(trace, [request("shop", "GET /", 5)])).collect()
        })
    };
    scene(|second| if second < BEGINS { 5 } else { 1 })
        .check("shop: traffic fell to 60.0 requests a minute, was 300.0");
    scene(|second| if (1_200..BEGINS).contains(&second) { 9 } else { 1 }).check_calm();
}

#[test]
fn a_target_that_is_down_is_found_and_one_failed_scrape_is_not() {
    let scene = |is_up: fn(i64) -> bool| {
        let labels = [("job", "node"), ("instance", "db-1:9100")];
        Scene::new(ENDS, |_| Vec::new()).with_series("up", &labels, |second| f64::from(is_up(second)))
    };
    scene(|second| second < BEGINS).check("node: db-1:9100 cannot be scraped");
    scene(|second| second != BEGINS).check_calm();
    scene(|_| false).check_calm();
    let replaced = scene(|_| true).with_series("up", &[("job", "node"), ("instance", "db-0:9100")], |second: i64| {
        if second < 1_500 { f64::from(second < 1_400) } else { f64::NAN }
    });
    assert!(matches!(&replaced.detect().incidents[..], [one] if one.until.is_some()));
}

#[test]
fn a_slow_request_is_not_blamed_on_the_time_of_its_message_in_the_queue() {
    let scene = Scene::new(ENDS, |second| {
        let (took, waited) = if second < BEGINS { (10, 5) } else { (900, 20_000) };
        vec![request("shop", "POST /", took), timed(SpanKind::Internal, "outrigger", "wait in orders", 2, 1, 3, waited)]
    });
    scene.check("shop: POST / slow (p95 902ms, was 10ms)");
}

#[test]
fn a_jump_in_refused_requests_is_found() {
    let scene = Scene::new(ENDS, |second| {
        let is_refused = second % if second < BEGINS { 50 } else { 2 } == 0;
        vec![with(request("api", "GET /", 5), "http.response.status_code", if is_refused { "401" } else { "200" })]
    });
    scene.check("api: 50% refused in GET / (status 401)");
}

#[test]
fn a_service_whose_shutdown_is_marked_is_not_found_silent() {
    let scene = |marked: &'static str, at: i64| {
        Scene::new(ENDS, |second| {
            let search = in_trace(2, (second < BEGINS).then(|| request("search", "GET /", 5)));
            let mark = model::Record { event_name: "mark".into(), ..line(marked, 1, 9, "retired") };
            let mark = (second == at).then(|| with(mark, model::SHUTDOWN_KEY, "true"));
            search.chain(mark).chain([request("shop", "GET /", 5)]).collect()
        })
    };
    scene("search", BEGINS - 30).check_calm();
    scene("search", BEGINS + 30).check_calm();
    scene("search", BEGINS - 120).check("search: no requests handled");
    scene("search", BEGINS + 120).check("search: no requests handled");
    scene("shop", BEGINS).check("search: no requests handled");
}
