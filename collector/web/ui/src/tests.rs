use super::*;
use http::Request;
use http_body_util::BodyExt;

fn endpoints() -> Endpoints {
    let at = |port| std::net::SocketAddr::from(([127, 0, 0, 1], port));
    Endpoints {
        otlp_grpc: at(4317),
        otlp_http: at(4318),
        web: at(7070),
        queue: None,
        has_tls: false,
        has_credentials: true,
    }
}

fn ask(path: &str, headers: &[(&str, &str)]) -> Option<Response<ResponseBody>> {
    let mut request = Request::get(path);
    for (name, value) in headers {
        request = request.header(*name, *value);
    }
    respond(&request.body(()).unwrap().into_parts().0, endpoints())
}

async fn text(response: Response<ResponseBody>) -> String {
    String::from_utf8(response.into_body().collect().await.unwrap().to_bytes().to_vec()).unwrap()
}

#[tokio::test]
async fn behind_a_proxy_senders_are_pointed_at_the_proxy() {
    for (host, prefix, want) in [
        ("tools.example", "/outrigger/", "https://tools.example/outrigger"),
        ("tools.example:8443", "", "https://tools.example:8443"),
        ("tools.example", "/$(reboot)", "https://tools.example"),
    ] {
        let headers = [("host", host), ("x-forwarded-proto", "https"), ("x-forwarded-prefix", prefix)];
        let urls = text(ask("/ui/endpoints.json", &headers).unwrap()).await;
        let urls: serde_json::Value = serde_json::from_str(&urls).unwrap();
        assert_eq!([&urls["otlp_http"], &urls["web"]], [want; 2]);
    }
}

#[tokio::test]
async fn every_address_of_the_page_is_the_page() {
    let page = text(ask("/ui/", &[]).unwrap()).await;
    assert!(page.contains("\"./index.js") && !page.contains("<script>"), "{page}");
    for (path, up) in
        [("/ui/logs", ""), ("/ui/service/cart.shop", "../"), ("/ui/trace/4bf92f3577b34da6a3ce929d0e0e4736", "../")]
    {
        let response = ask(path, &[]).unwrap();
        assert_eq!(response.headers()[CONTENT_TYPE], "text/html; charset=utf-8");
        assert_eq!(text(response).await, page.replace("\"./", &format!("\"./{up}")), "{path}");
    }
}

#[test]
fn the_port_alone_leads_to_the_page_and_the_api_is_left_alone() {
    let response = ask("/", &[]).unwrap();
    assert_eq!(
        (response.status(), &response.headers()[LOCATION]),
        (StatusCode::TEMPORARY_REDIRECT, &HeaderValue::from_static("ui/"))
    );
    assert!(ask("/api/v1/logs/search", &[]).is_none());
    assert!(ask("/uix", &[]).is_none());
}

#[test]
fn a_file_that_is_known_is_not_sent_again() {
    let first = ask("/ui/index.js", &[("accept-encoding", "br, gzip")]).unwrap();
    assert_eq!(first.headers()[CONTENT_ENCODING], "gzip");
    let tag = first.headers()[ETAG].to_str().unwrap();
    assert_eq!(ask("/ui/index.js", &[("if-none-match", tag)]).unwrap().status(), StatusCode::NOT_MODIFIED);
    assert_eq!(ask("/ui/index.js", &[("if-none-match", "\"other\"")]).unwrap().status(), StatusCode::OK);
    assert!(!ask("/ui/index.js", &[("accept-encoding", "gzip;q=0")]).unwrap().headers().contains_key(CONTENT_ENCODING));
}

#[test]
fn a_file_of_an_older_version_is_not_taken_for_a_page() {
    assert_eq!(ask("/ui/old.js", &[]).unwrap().status(), StatusCode::NOT_FOUND);
    assert_eq!(ask("/ui/../Cargo.toml", &[]).unwrap().status(), StatusCode::NOT_FOUND);
}

#[tokio::test]
async fn senders_find_their_ports() {
    let told = text(ask("/ui/endpoints.json", &[]).unwrap()).await;
    assert!(
        told.contains("\"otlp_http\":\"http://127.0.0.1:4318\"") && told.contains("\"has_credentials\":true"),
        "{told}"
    );
}

#[test]
fn a_link_to_the_graph_of_prometheus_leads_to_the_chart() {
    let response = ask("/graph?g0.expr=a+%2B+b&g0.tab=1", &[]).unwrap();
    assert_eq!(response.headers()[LOCATION], "ui/metrics?q=a+%2B+b");
}

#[test]
fn the_page_has_the_conventions_of_the_collector() {
    use model::conventions::{CALLED_DESTINATION, CALLED_PROVIDER, CALLED_SERVER, HTTP_STATUS, NAMESPACE, NODE, POD};
    let want = serde_json::json!({
        "pod": POD,
        "namespace": NAMESPACE,
        "node": NODE,
        "httpStatus": HTTP_STATUS,
        "calledServer": CALLED_SERVER,
        "calledDestination": CALLED_DESTINATION,
        "calledProvider": CALLED_PROVIDER,
    });
    let found: serde_json::Value = serde_json::from_str(include_str!("../web/src/lib/conventions.json")).unwrap();
    assert_eq!(found, want, "write this into web/src/lib/conventions.json:\n{want:#}");
}
