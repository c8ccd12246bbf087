use super::*;
use http::HeaderValue;

#[test]
fn the_server_says_when_to_come_back_within_reason() {
    let after = |text: &'static str| {
        pause_after(&HeaderMap::from_iter([(header::RETRY_AFTER, HeaderValue::from_static(text))])).as_secs()
    };
    assert_eq!(after("5"), 5);
    assert_eq!(after("0"), 1);
    assert_eq!(after("86400"), 30);
    assert_eq!(after("Fri, 31 Dec 1999 23:59:59 GMT"), 1);
    assert_eq!(pause_after(&HeaderMap::new()), PAUSE);
}
