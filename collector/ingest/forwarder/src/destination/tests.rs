use super::*;

fn told(format: Format, status: u16, headers: &HeaderMap) -> Outcome {
    outcome(format, StatusCode::from_u16(status).unwrap(), headers, b"why")
}

#[test]
fn what_may_be_repeated_is_repeated_when_the_other_side_says() {
    let headers = HeaderMap::from_iter([(RETRY_AFTER, HeaderValue::from_static("7"))]);
    assert_eq!(told(Format::Protobuf, 200, &headers), Outcome::Taken);
    assert_eq!(
        told(Format::Protobuf, 503, &headers),
        Outcome::Later("503 Service Unavailable why".to_owned(), Some(Duration::from_secs(7)))
    );
    for status in [301, 308, 401, 403, 404, 408, 429] {
        assert!(matches!(told(Format::Protobuf, status, &HeaderMap::new()), Outcome::Later(_, None)), "{status}");
    }
    for status in [502, 504] {
        assert!(matches!(told(Format::Protobuf, status, &headers), Outcome::Failed(_)), "{status}");
    }
    assert_eq!(told(Format::Protobuf, 400, &headers), Outcome::Refused("400 Bad Request why".to_owned()));
}

#[test]
fn remote_write_2_has_arrived_only_when_the_response_has_counts() {
    let mut headers = HeaderMap::new();
    assert!(matches!(told(Format::RemoteWrite2, 204, &headers), Outcome::Refused(why) if why.contains("only 1.0")));
    headers.insert("x-prometheus-remote-write-samples-written", 3.into());
    assert_eq!(told(Format::RemoteWrite2, 204, &headers), Outcome::Taken);
}

#[test]
fn remote_write_is_sent_again_after_any_failure_of_the_other_side() {
    for status in [500, 501, 599] {
        assert!(matches!(told(Format::RemoteWrite, status, &HeaderMap::new()), Outcome::Failed(_)), "{status}");
    }
    let refused = |text: &str| Outcome::Refused(text.to_owned());
    assert_eq!(told(Format::RemoteWrite, 400, &HeaderMap::new()), refused("400 Bad Request why"));
    let otlp = told(Format::Protobuf, 500, &HeaderMap::new());
    assert_eq!(otlp, refused("500 Internal Server Error why"), "OTLP repeats only what it names");
}

#[test]
fn records_that_are_rejected_behind_a_success_are_noticed() {
    let body = br#"{"partialSuccess":{"rejectedLogRecords":"2","errorMessage":"too old"}}"#;
    let partial = outcome(Format::Json, StatusCode::OK, &HeaderMap::new(), body);
    assert_eq!(partial, Outcome::TakenInPart("2 of its records were rejected: too old".to_owned()));
    let warning = br#"{"partialSuccess":{"errorMessage":"a clock is off"}}"#;
    assert_eq!(outcome(Format::Json, StatusCode::OK, &HeaderMap::new(), warning), Outcome::Taken);
}
