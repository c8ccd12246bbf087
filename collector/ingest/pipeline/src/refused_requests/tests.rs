use super::*;

fn request(agent: &str) -> RefusedRequest {
    RefusedRequest {
        protocol: "http",
        path: "/v1/logs".to_owned(),
        address: "10.0.0.7".to_owned(),
        agent: agent.to_owned(),
        reason: "unsupported",
        message: "the content type must be application/json".to_owned(),
    }
}

fn tenant(name: &str) -> TenantName {
    name.parse().unwrap()
}

fn at(seconds: i64) -> Timestamp {
    Timestamp::from_seconds(seconds)
}

#[test]
fn a_sender_that_tries_again_is_one_line_and_the_newest_stands_first() {
    let refused = RefusedRequests::default();
    for (agent, second) in [("a", 1), ("b", 2), ("a", 3), ("a", 4)] {
        refused.note(&tenant("shop"), request(agent), at(second));
    }
    let lines = refused.newest(None);
    let told: Vec<_> =
        lines.iter().map(|(_, line)| (&*line.request.agent, line.requests, line.first, line.last)).collect();
    assert_eq!(told, [("a", 3, at(1), at(4)), ("b", 1, at(2), at(2))]);
}

#[test]
fn a_tenant_sees_its_own_requests_only() {
    let refused = RefusedRequests::default();
    refused.note(&tenant("shop"), request("a"), at(1));
    assert_eq!(refused.newest(Some(&tenant("shop"))).len(), 1);
    assert!(refused.newest(Some(&tenant("other"))).is_empty());
}

#[test]
fn strangers_fill_no_memory() {
    let refused = RefusedRequests::default();
    for second in 0..1_000 {
        refused.note(&tenant("shop"), request(&format!("{second} {}", "é".repeat(10_000))), at(second));
    }
    let lines = refused.newest(None);
    assert_eq!(lines.len(), PER_TENANT_MAX);
    assert!(
        lines[0].1.request.agent.starts_with("999 ") && lines[0].1.request.agent.chars().count() <= TEXT_CHARS_MAX + 1
    );
    for number in 0..1_000 {
        refused.note(&tenant(&format!("t{number}")), request("a"), at(2_000 + number));
    }
    let lines = refused.newest(None);
    assert_eq!(lines.len(), TENANTS_MAX, "the tenants that were refused last are kept");
    assert_eq!(lines[0].0, tenant("t999"));
}
