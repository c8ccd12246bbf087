use super::*;

#[track_caller]
fn check(kind: Kind, method: Method, route: &str, want: Option<&str>) {
    assert_eq!(bridge_path(kind, &method, route).as_deref(), want, "{method} {route}");
}

#[test]
fn only_what_the_page_asks_is_passed_on() {
    check(Kind::Cache, Method::GET, "overview", Some("/v1/overview"));
    check(Kind::Cache, Method::GET, "stats", None);
    check(Kind::Cache, Method::POST, "overview", None);
    check(Kind::Cache, Method::GET, "cache/user/7", None);
    check(Kind::Queue, Method::GET, "topics", Some("/api/v1/queue/topics"));
    check(Kind::Queue, Method::DELETE, "topics/orders", None);
    let letters = "topics/orders/subscriptions/billing/dead-letters";
    check(Kind::Queue, Method::GET, letters, Some(&format!("/api/v1/queue/{letters}")));
    check(Kind::Queue, Method::POST, letters, None);
    check(Kind::Queue, Method::POST, &format!("{letters}/redrive"), Some(&format!("/api/v1/queue/{letters}/redrive")));
}

#[test]
fn no_path_leads_out_of_the_api_of_a_bridge() {
    for way_out in
        ["../metrics", "..", "%2e%2e", "a/../..", "a%2fb", "", "//evil.example", "@evil.example", "a?b", "a#b"]
    {
        check(Kind::Queue, Method::GET, way_out, None);
        check(Kind::Queue, Method::GET, &format!("topics/{way_out}/subscriptions/billing/dead-letters"), None);
    }
}

#[test]
fn a_path_is_about_bridges_only_as_a_whole_word() {
    assert!(Bridges::are_meant("/api/v1/caches") && Bridges::are_meant("/api/v1/queues/local/topics"));
    assert!(!Bridges::are_meant("/api/v1/cachesx") && !Bridges::are_meant("/api/v1/queue") && !Bridges::are_meant("/"));
}

#[test]
fn a_refusal_of_a_bridge_is_reported_in_the_form_of_this_api() {
    let told = |status: u16, body: &str| {
        let told = BridgeReply { status: StatusCode::from_u16(status).unwrap(), body: body.to_owned().into() };
        evaluate(Kind::Cache, "shop", told, true)
            .map_or_else(|error| error.into_response().status(), |response| response.status())
    };
    assert_eq!(told(404, r#"{"error":"not_found","message":"there is no such key"}"#), 404);
    assert_eq!(told(501, r#"{"error":"embedded_only"}"#), 501);
    // The web UI would ask its reader for another token, which would not help.
    assert_eq!(told(401, "{}"), 503);
}

#[tokio::test]
async fn a_response_of_a_bridge_is_charged_until_it_is_sent_on() {
    let beside: LocalService = Arc::new(|_| Box::pin(async { Response::new(full(vec![b' '; 1_000])) }));
    let budget = MemoryBudget::new(1 << 20);
    let caches = BridgesOfKind { named: Vec::new(), beside: Some(beside) };
    let bridges = Bridges::new(caches, BridgesOfKind::default(), budget.clone());
    let request = Request::get("/api/v1/caches/local/overview").extension(Caller::local(([127, 0, 0, 1], 9).into()));
    let unread = bridges.respond(request.body(Body::full("")).unwrap()).await;
    assert_eq!(budget.used_bytes(), 1_000);
    drop(unread);
    assert_eq!(budget.used_bytes(), 0);
}
