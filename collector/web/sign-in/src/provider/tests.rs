use super::*;
use serde_json::json;
use std::cell::Cell;

#[tokio::test]
async fn unknown_keys_cannot_make_us_flood_the_provider() {
    let document = Document::default();
    let fetches = Cell::new(0_u64);
    let begun = Instant::now();
    let fetch = || async {
        fetches.set(fetches.get() + 1);
        Ok(json!({}))
    };
    let mut keys = document.get(None, fetch()).await.unwrap();
    for _ in 0..100 {
        keys = document.get(Some(&keys), fetch()).await.unwrap();
    }
    assert!(fetches.get() <= 1 + begun.elapsed().as_secs() / FETCH_INTERVAL_MIN.as_secs());
}

#[test]
fn errors_about_our_client_or_the_providers_load_end_no_session() {
    for (status, error, ends) in [
        (400, "invalid_grant", true),
        (403, "invalid_grant", true),
        (400, "invalid_request", true),
        (400, "interaction_required", true),
        (401, "invalid_client", false),
        (400, "unauthorized_client", false),
        (429, "access_denied", false),
        (500, "invalid_request", false),
    ] {
        let response = json!({ "error": error });
        assert_eq!(is_about_the_person(StatusCode::from_u16(status).unwrap(), &response), ends, "{status} {error}");
    }
}

#[test]
fn a_description_cannot_send_secrets_over_an_open_network() {
    for (url, is_taken) in [
        ("https://login.example/token", true),
        ("http://[::1]:8080/token", true),
        ("http://login.example/token", false),
        ("http://localhost@evil.example/token", false),
        ("javascript:alert(1)", false),
    ] {
        assert_eq!(endpoint(&json!({ "e": url }), "e").is_ok(), is_taken, "{url}");
    }
}
