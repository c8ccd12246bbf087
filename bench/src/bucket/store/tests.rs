use super::*;
use std::time::Instant;
use testkit::http_client::HttpConnection;
use testkit::s3::LyingBucket;

#[test]
fn each_call_on_a_connection_is_delayed() {
    let bucket = LyingBucket::start();
    let mut connection = HttpConnection::connect(delay_calls(bucket.address()).unwrap(), DEADLINE).unwrap();
    let target = format!("/{BUCKET}/key");
    let body = vec![7; 3 * COPY_BYTES];
    for (method, sent, answered) in [("PUT", &body[..], &[][..]), ("GET", &[], &body), ("GET", &[], &body)] {
        let begun = Instant::now();
        assert_eq!(connection.request(method, &target, &[], sent).unwrap().body, answered);
        assert!(begun.elapsed() >= DELAY);
    }
}
