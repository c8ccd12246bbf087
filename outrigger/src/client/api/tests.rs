use super::*;
use crate::tests::fixtures::response;
use std::path::Path;

#[test]
fn an_error_in_the_query_is_marked_in_place() {
    let response = json!({ "error": {
        "class": "invalid", "code": "invalid", "message": "no level is called wran",
        "span": { "start": 7, "end": 11 }, "suggestion": "level>=warn",
    } });
    let failure = client(None).unwrap().refusal(StatusCode::BAD_REQUEST, &response, "level>=wran");
    let want = "the collector returned 400: no level is called wran\n  level>=wran\n         ^^^^\n  did you mean: level>=warn";
    assert_eq!(failure.message, want);
}

fn client(token_file: Option<&Path>) -> Result<ApiClient, Failure> {
    let url = "http://127.0.0.1:4318".to_owned();
    let token_file = token_file.map(Path::to_owned);
    ApiClient::new(&Connection { url, token_file, ..Connection::default() })
}

#[tokio::test]
async fn a_url_is_of_http_or_https() {
    for url in ["127.0.0.1:7070", "localhost:7070/", "[::1]:7070"] {
        let connection = Connection { url: url.to_owned(), ..Connection::default() };
        let client = ApiClient::new(&connection).unwrap();
        assert_eq!(client.endpoint.url(), format!("http://{}", url.trim_end_matches('/')));
    }
    for url in ["127.0.0.1", "a b:7070", "ftp://127.0.0.1:21", "collector", ""] {
        let connection = Connection { url: url.to_owned(), ..Connection::default() };
        let want = format!("{url:?} is not a URL; examples: http://127.0.0.1:7070, https://collector.example:7070");
        assert_eq!(ApiClient::new(&connection).map(drop).unwrap_err().message, want);
    }
    for (url, want) in [("http://kim:secret@127.0.0.1", "--token-file"), ("http://kim:secret@a b", "is not a URL")] {
        let with_password = Connection { url: url.to_owned(), ..Connection::default() };
        let told = ApiClient::new(&with_password).map(drop).unwrap_err().message;
        assert!(told.contains(want) && !told.contains("secret"), "{told}");
    }
}

#[track_caller]
fn check_refusal(client: &ApiClient, status: u16, response: Value, want: &str) {
    assert_eq!(client.refusal(StatusCode::from_u16(status).unwrap(), &response, "x").message, want);
}

#[tokio::test]
async fn a_port_for_otlp_is_told_from_one_for_searches() {
    let want = |status: u16| {
        format!(
            "127.0.0.1:4318 is an OTLP endpoint and does not serve queries ({status})\n  use the address in \
             collector.http.listen, 127.0.0.1:7070 by default: --url http://127.0.0.1:7070, or OUTRIGGER_URL"
        )
    };
    let client = client(None).unwrap();
    let response = json!({ "code": 12, "message": "there is no /api/v1/logs/search; OTLP logs go to /v1/logs" });
    check_refusal(&client, 404, response, &want(404));
    check_refusal(&client, 401, json!({ "code": 16, "message": "a token is needed" }), &want(401));
    let other = json!({ "error": { "message": "there is no such page" } });
    check_refusal(&client, 404, other, "the collector returned 404: there is no such page");
}

#[tokio::test]
async fn who_lacks_a_token_hears_how_the_command_line_takes_one() {
    let refused =
        || json!({ "error": { "class": "forbidden", "message": "a token is needed: send `authorization: ...`" } });
    check_refusal(
        &client(None).unwrap(),
        401,
        refused(),
        "127.0.0.1:4318 requires a token (401)\n  pass --token-file FILE, or set OUTRIGGER_TOKEN_FILE; \
         create a token with `outrigger token new NAME --scope query`",
    );
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("kim.token");
    std::fs::write(&file, "otr_abc\n").unwrap();
    let failure = client(Some(&file)).unwrap().refusal(StatusCode::UNAUTHORIZED, &refused(), "x");
    assert!(failure.message.starts_with("127.0.0.1:4318 does not recognise the token in "), "{}", failure.message);
    assert!(failure.message.contains("kim.token") && !failure.message.contains("otr_abc"), "{}", failure.message);
}

#[test]
fn a_file_without_a_token_is_not_sent() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("tokens.yaml");
    for text in ["", " \n", "tokens:\n  - name: kim\n", "Bearer otr_abc", "otr_\u{e9}"] {
        std::fs::write(&file, text).unwrap();
        let Err(failure) = client(Some(&file)) else { panic!("{text:?} is no token") };
        assert!(failure.message.contains("does not contain a token: expected a single word"), "{}", failure.message);
    }
}

#[test]
fn a_mark_behind_wide_letters_stands_under_its_place() {
    assert_eq!(marked("검색 level>=x", 14, 15), "\n  검색 level>=x\n              ^");
    assert_eq!(marked("x", 5, 9), "", "a place outside the text marks nothing");
}

#[test]
fn a_response_becomes_a_page() {
    let page = page_from_response(response(json!({
        "records": [{ "sequence": "7" }, { "sequence": "6" }],
        "next": "1_2",
        "cut_short": null,
        "newest_sequence": "18446744073709551615",
    })));
    assert_eq!((page.records.len(), page.newest_sequence), (2, Some(u64::MAX.to_string())));
    assert_eq!((page.next.as_deref(), page.cut_short), (Some("1_2"), None));
    let page = page_from_response(response(
        json!({ "records": [], "next": null, "cut_short": "replaying", "newest_sequence": null }),
    ));
    assert_eq!((page.newest_sequence, page.cut_short.as_deref()), (None, Some("replaying")));
}

#[test]
fn a_response_of_another_shape_is_an_error_that_is_safe_to_print() {
    for json in [Value::Null, json!({}), json!({ "names": [{ "kind": "\u{1b}[2J" }] })] {
        let message = decode::<api_types::names::Names>(json).unwrap_err().message;
        assert!(message.contains("another version") && !message.contains('\u{1b}'), "{message:?}");
    }
}
