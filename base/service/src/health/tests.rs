//! Alive and ready are two queries.

use http_body_util::BodyExt;

use super::*;

#[tokio::test]
async fn readiness_names_what_is_waited_for() {
    let health = Health::new();
    assert_eq!(health.respond("/readyz").unwrap().status(), StatusCode::OK);
    health.wait_for("replay", "reading the log: 3 of 9 segments");
    let response = health.clone().respond("/readyz").unwrap();
    assert_eq!(response.status(), StatusCode::SERVICE_UNAVAILABLE);
    assert_eq!(response.headers()[header::RETRY_AFTER], "1");
    let body = response.into_body().collect().await.unwrap().to_bytes();
    let body: serde_json::Value = serde_json::from_slice(&body).unwrap();
    assert_eq!(body["waiting_for"]["replay"], "reading the log: 3 of 9 segments");
    assert_eq!(health.respond("/healthz").unwrap().status(), StatusCode::OK, "who waits is alive");
    health.ready("replay");
    assert!(health.is_ready());
    assert!(health.respond("/other").is_none());
}
