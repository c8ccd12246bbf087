use super::*;
use crate::command::RequestSummary;
use basics::TenantName;
use resp::{Command, OwnedRequest};
use serde_json::Value;
use service::SystemClock;
use std::time::Duration;

fn show(tail: &Tail, service: &str, tenant: &TenantName, line: &str) {
    let request = OwnedRequest::from_arguments(line.split(' ').map(str::as_bytes));
    let request = request.borrow();
    let summary = RequestSummary::new(Command::find(request.arg(0)), &request, Instant::now());
    let took = Duration::from_micros(250);
    tail.show(&CompletedCommand { service: service.into(), tenant, summary: &summary, outcome: Outcome::Done, took });
}

fn told(lines: &mut Lines) -> Vec<Value> {
    std::iter::from_fn(|| lines.0.try_recv().ok()).map(|line| serde_json::from_slice(&line).unwrap()).collect()
}

#[test]
fn a_viewer_sees_only_matching_and_permitted_commands() {
    let tail = Tail::new(Arc::new(SystemClock::new()));
    let caller = Caller::local("127.0.0.1:1".parse().unwrap());
    let filter = |service: &str, namespace: &str, command: &str| {
        let word = |word: &str| (!word.is_empty()).then(|| word.to_owned());
        Filter { service: word(service), namespace: word(namespace), command: word(command) }
    };
    let mut all = tail.begin(&caller, Filter::default()).unwrap();
    let mut some = tail.begin(&caller, filter("shop", "user", "set")).unwrap();
    let tenant = TenantName::default_tenant();
    let other = "other".parse().unwrap();
    show(&tail, "shop", &tenant, "set user:7 secret");
    for (service, tenant, line) in [
        ("cart", &tenant, "set user:7 x"),
        ("shop", &tenant, "get user:7"),
        ("shop", &tenant, "set users:7 x"),
        ("shop", &other, "set user:7 x"),
    ] {
        show(&tail, service, tenant, line);
    }
    let all = told(&mut all);
    let some = told(&mut some);
    assert_eq!((all.len(), some.len()), (4, 1), "{all:?} {some:?}");
    assert_eq!([&some[0]["key"], &some[0]["took_us"]], [&json!("user:7"), &json!(250)]);
    assert!(!some[0].to_string().contains("secret"));
}

#[test]
fn excess_lines_are_omitted_and_counted() {
    let tail = Tail::new(Arc::new(SystemClock::new()));
    let mut lines = tail.begin(&Caller::local("127.0.0.1:1".parse().unwrap()), Filter::default()).unwrap();
    let tenant = TenantName::default_tenant();
    for _ in 0..20_000 {
        show(&tail, "shop", &tenant, "get a");
    }
    let first = told(&mut lines);
    assert!((1..=TAIL_LINES_WAITING).contains(&first.len()), "{}", first.len());
    std::thread::yield_now();
    while told(&mut lines).is_empty() {
        show(&tail, "shop", &tenant, "get a");
    }
    drop(lines);
    show(&tail, "shop", &tenant, "get a");
    assert!(!tail.is_on(), "nobody looks, so nobody pays");
}
