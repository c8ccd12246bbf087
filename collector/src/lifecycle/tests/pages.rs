//! What web pages of other origins get, over real sockets, as a browser asks.

use super::*;
use harness::JSON;

use crate::tests::harness;

const LISTED: (&str, &str) = ("origin", "https://grafana.example");
const STRANGER: (&str, &str) = ("origin", "https://evil.example");

/// A collector that lets pages of one origin call.
async fn started_for_pages(dir: &Path) -> Collector {
    let guard = Guard::new(&[], &[LISTED.1.to_owned()]);
    Collector::start(&config(), ProcessContext { guard, ..context(dir) }).await.unwrap()
}

async fn call(
    address: SocketAddr,
    method: &'static str,
    path: &'static str,
    headers: &[(&'static str, &'static str)],
    body: &'static str,
) -> HttpResponse {
    let headers = headers.to_vec();
    spawn_blocking(move || HttpConnection::connect(address, DEADLINE)?.request(method, path, &headers, body.as_bytes()))
        .await
        .unwrap()
        .unwrap()
}

/// What the response tells a browser it may do.
fn permissions(response: &HttpResponse) -> Vec<&str> {
    let names = response.headers.iter().map(|(name, _)| name.as_str());
    names.filter(|name| name.starts_with("access-control-")).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn point_24_no_page_of_another_origin_is_let_in() {
    let dir = tempfile::tempdir().unwrap();
    let collector = started_for_pages(dir.path()).await;
    let Addresses { otlp_http, web, .. } = collector.addresses();
    let query = [STRANGER, ("access-control-request-method", "POST"), ("connection", "close")];
    let responses = [
        call(otlp_http, "OPTIONS", "/v1/logs", &query, "").await,
        call(otlp_http, "POST", "/v1/logs", &[("content-type", JSON), STRANGER], ONE_RECORD).await,
        call(otlp_http, "POST", "/v1/logs", &[("content-type", "text/plain"), STRANGER], ONE_RECORD).await,
        call(web, "POST", "/v1/logs", &[("content-type", JSON), STRANGER], ONE_RECORD).await,
        call(web, "OPTIONS", "/api/v1/logs/search", &query, "").await,
        call(web, "GET", "/api/v1/logs/search", &[STRANGER], "").await,
        call(web, "GET", "/api/v1/logs/search", &[("sec-fetch-site", "cross-site")], "").await,
    ];
    for response in &responses {
        assert_eq!(response.status, 403, "{}", response.text());
        assert_eq!(permissions(response), Vec::<&str>::new());
    }
    assert_eq!(found(web).await, 0, "nothing was taken");
    stopped_whole(collector).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_page_of_a_listed_origin_may_call_and_read_the_response() {
    let dir = tempfile::tempdir().unwrap();
    let collector = started_for_pages(dir.path()).await;
    let Addresses { otlp_http, web, .. } = collector.addresses();
    let query =
        [LISTED, ("access-control-request-method", "POST"), ("access-control-request-headers", "authorization")];
    for (port, path) in [(otlp_http, "/v1/logs"), (web, "/v1/logs"), (web, "/api/v1/logs/search")] {
        let permission = call(port, "OPTIONS", path, &query, "").await;
        assert_eq!(permission.status, 204, "{}", permission.text());
        assert_eq!(permission.header("access-control-allow-origin"), Some(LISTED.1));
        assert_eq!(permission.header("access-control-allow-methods"), Some("GET, POST"));
        assert!(permission.header("access-control-allow-headers").unwrap().contains("authorization"));
        assert_eq!(permission.header("access-control-allow-private-network"), None, "nobody asked for it");
        let query = [&query[..], &[("access-control-request-private-network", "true")]].concat();
        let permission = call(port, "OPTIONS", path, &query, "").await;
        assert_eq!(permission.header("access-control-allow-private-network"), Some("true"));
    }
    let sent = call(otlp_http, "POST", "/v1/logs", &[("content-type", JSON), LISTED], ONE_RECORD).await;
    let listed = call(web, "GET", "/api/v1/logs/search", &[LISTED, ("sec-fetch-site", "cross-site")], "").await;
    let invalid = call(web, "GET", "/api/v1/logs/search?limit=0", &[LISTED], "").await;
    for (response, status) in [(&sent, 200), (&listed, 200), (&invalid, 400)] {
        assert_eq!(response.status, status, "{}", response.text());
        assert_eq!(response.header("access-control-allow-origin"), Some(LISTED.1), "mistakes can be read too");
        assert_eq!(response.header("vary"), Some("origin"), "no cache gives it to another page");
        assert_eq!(response.header("access-control-allow-credentials"), None);
    }
    let own_page = call(web, "GET", "/api/v1/logs/search", &[], "").await;
    assert_eq!((own_page.status, permissions(&own_page)), (200, Vec::new()));
    stopped_whole(collector).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_permission_to_ask_is_none_to_pass() {
    let dir = tempfile::tempdir().unwrap();
    let (auth, [token]) = quotas::credentials(dir.path(), ["shop"]);
    let guard = Guard::new(&[], &[LISTED.1.to_owned()]);
    let context = ProcessContext { guard, auth, ..context(dir.path()) };
    let collector = Collector::start(&config(), context).await.unwrap();
    let web = collector.addresses().web;
    let query = [LISTED, ("access-control-request-method", "GET")];
    let permission = call(web, "OPTIONS", "/api/v1/logs/search", &query, "").await;
    assert_eq!(permission.status, 204, "a browser asks without the token");
    let without = call(web, "GET", "/api/v1/logs/search", &[LISTED], "").await;
    assert_eq!(without.status, 401);
    assert_eq!(without.header("access-control-allow-origin"), Some(LISTED.1), "the page may know why");
    let with_token = move || {
        let headers = [LISTED, ("authorization", token.as_str())];
        HttpConnection::connect(web, DEADLINE)?.request("GET", "/api/v1/logs/search", &headers, &[])
    };
    assert_eq!(spawn_blocking(with_token).await.unwrap().unwrap().status, 200);
    stopped_whole(collector).await;
}
