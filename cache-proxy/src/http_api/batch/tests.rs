use super::*;
use crate::limits::ERROR_MESSAGE_BYTES_MAX;
use basics::MemoryBudget;
use http_body_util::BodyExt;

#[test]
fn a_batch_holds_keys_and_values_and_nothing_else() {
    let value = |value: &str| {
        let mut batch = parse(format!(r#"{{"put": [{{"key": "a", "value": {value}}}]}}"#).as_bytes()).unwrap();
        batch.put.remove(0).value.into_bytes("a").map_err(|refusal| refusal.to_string())
    };
    assert_eq!(value("\"1\"").unwrap(), b"1");
    assert_eq!(value(r#"{"base64": "/w=="}"#).unwrap(), b"\xff");
    for (wrong, why) in [("1", "a number"), ("[[0, 0]]", "a list"), ("{}", "an object"), ("null", "null")] {
        assert!(value(wrong).unwrap_err().contains(why), "{wrong}");
    }
    assert!(value(r#"{"base64": "?"}"#).unwrap_err().contains("not valid base64"));
    let many = format!(r#"{{"get": [{}""]}}"#, "\"\",".repeat(BATCH_KEYS_MAX));
    assert!(parse(many.as_bytes()).unwrap_err().to_string().contains("a batch may have"));
}

#[test]
fn an_error_quotes_only_the_beginning_of_a_long_request() {
    let long = "é".repeat(100_000);
    for body in [format!(r#"{{"{long}": 1}}"#), format!(r#"{{"get": "{long}"}}"#)] {
        let message = parse(body.as_bytes()).unwrap_err().to_string();
        assert!(message.len() <= ERROR_MESSAGE_BYTES_MAX + '…'.len_utf8(), "{} bytes", message.len());
    }
}

#[tokio::test]
async fn the_response_is_reserved_before_it_is_written_and_until_it_is_dropped() {
    let budget = MemoryBudget::new(64 * 1024);
    let writer = || BatchWriter::new(["a", "b", "c"].map(str::to_owned).into(), &budget).unwrap();
    let mut short = writer();
    for value in [Some(b"1".as_slice()), Some(b"\xff"), None] {
        short.add(value).unwrap();
    }
    let text = short.finish().unwrap().into_body().collect().await.unwrap().to_bytes();
    assert_eq!(text, br#"{"values":{"a":"1","b":{"base64":"/w=="},"c":null}}"#.as_slice());
    assert!(budget.used_bytes() > 0);
    // JSON writes each of these bytes as six characters.
    assert_eq!(writer().add(Some(&[1; 20_000])), Err(ApiError::NoMemory));
    assert_eq!(writer().add(Some(&[0xff; 60_000])), Err(ApiError::NoMemory));
    drop(text);
    assert_eq!(budget.used_bytes(), 0);
}
