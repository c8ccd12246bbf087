//! All three HTTP ports return one error body.

use serde_json::Value;
use testkit::DEADLINE;
use testkit::http_client::HttpConnection;
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan};

#[test]
fn errors_of_routes_and_of_listeners_have_one_body_on_every_port() {
    let dir = tempfile::tempdir().unwrap();
    let process = OutriggerProcess::start(&ProcessPlan::in_dir(dir.path())).unwrap();
    let foreign = [("origin", "http://elsewhere.example")];
    for (address, path) in [
        (process.web, "/api/v1/traces/1"),
        (process.cache_http(), "/v1/cache/carts/1"),
        (process.queue_http(), "/api/v1/queue/topics/orders"),
    ] {
        for (headers, status, class) in [(&[][..], 404, "not_found"), (&foreign, 403, "forbidden")] {
            let mut connection = HttpConnection::connect(address, DEADLINE).unwrap();
            let response = connection.request("GET", path, headers, b"").unwrap();
            let body: Value = serde_json::from_str(&response.text()).unwrap();
            let error = &body["error"];
            assert_eq!((response.status, error["class"].as_str()), (status, Some(class)), "{path}: {body}");
            assert!(error["code"].is_string() && error["message"].is_string(), "{path}: {body}");
        }
    }
}
