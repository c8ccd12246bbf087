//! Faults of a gateway's routes, from spans as admission leaves them.

use super::scene::*;
use super::*;
use model::gateway::{CLIENT_KEY, GATEWAY_KEY, OUTCOME_KEY, ROUTE_KEY};

const START: i64 = 600;
const END: i64 = 780;

fn of_gateway(record: Record, route: &str) -> Record {
    let mut stream = model::Stream::clone(&record.stream);
    stream.resource.push((GATEWAY_KEY.into(), Value::Str("spans".into())));
    with(Record { stream: Arc::new(stream), ..record }, ROUTE_KEY, route)
}

/// A request of Spring Cloud Gateway, with its attempt if it had one.
fn handled(trace: u8, route: &str, outcome: &str) -> Vec<Record> {
    let (status, client) = if outcome == "rate_limited" { ("429", "crawler") } else { ("200", "shop") };
    let own = with(with(request("gateway", "http get", 9), OUTCOME_KEY, outcome), CLIENT_KEY, client);
    let mut spans = vec![with(own, "http.response.status_code", status)];
    if matches!(outcome, "served" | "fallback") {
        let attempt = with(timed(SpanKind::Client, "gateway", "HTTP GET", 2, 1, 1, 5), "server.address", route);
        spans.push(failed_if(outcome == "fallback", attempt));
    }
    in_trace(trace, spans.into_iter().map(|span| of_gateway(span, route))).collect()
}

#[test]
fn a_limited_client_and_an_open_breaker_on_another_route_are_two_incidents() {
    let scene = Scene::new(END, |second| {
        let payment = match second - START {
            ..0 => "served",
            since if since < 5 || since % 8 == 0 => "fallback",
            _ => "breaker_open",
        };
        let mut all = [handled(1, "catalog", "served"), handled(2, "payments", payment)].concat();
        if second >= START {
            all.extend(handled(3, "catalog", "rate_limited"));
        }
        all
    });
    let breaker = [("job", "gateway"), ("instance", "a"), ("name", "billing"), ("state", "open")];
    let is_open = |second| f64::from(u8::from(second >= START + 10));
    let mut incidents = scene.with_series("resilience4j_circuitbreaker_state", &breaker, is_open).headlines();
    incidents.sort();
    let [limited, broken] = &incidents[..] else { panic!("{incidents:#?}") };
    assert_eq!(limited, &["gateway: 50% refused in route catalog (status 429), mostly for client crawler"]);
    assert!(broken[0].starts_with("gateway: circuit breaker open — a fallback answered "), "{broken:#?}");
    assert!(broken[0].ends_with("of route payments"), "{broken:#?}");
    assert!(broken.contains(&"gateway: circuit breaker open for billing".to_owned()), "{broken:#?}");
}
