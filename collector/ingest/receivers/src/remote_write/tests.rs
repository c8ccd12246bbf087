use super::*;

fn headers(pairs: &[(http::header::HeaderName, &'static str)]) -> HeaderMap {
    pairs.iter().map(|(name, value)| (name.clone(), HeaderValue::from_static(value))).collect()
}

#[test]
fn senders_are_understood_by_their_headers() {
    let protobuf = (CONTENT_TYPE, "application/x-protobuf");
    let cases = [
        (vec![protobuf.clone(), (CONTENT_ENCODING, "snappy")], Some(Coding::Snappy)),
        // npm `prometheus-remote-write` 0.5 names no encoding.
        (vec![protobuf.clone()], Some(Coding::Snappy)),
        (vec![], Some(Coding::Snappy)),
        // vmagent tries this first.
        (vec![protobuf.clone(), (CONTENT_ENCODING, "zstd")], Some(Coding::Zstd)),
        (vec![(CONTENT_TYPE, "application/x-protobuf;proto=prometheus.WriteRequest")], Some(Coding::Snappy)),
        (vec![(CONTENT_TYPE, "application/x-protobuf;proto=io.prometheus.write.v3.Request")], None),
        (vec![(CONTENT_TYPE, "application/json")], None),
        (vec![protobuf, (CONTENT_ENCODING, "gzip")], None),
    ];
    for (pairs, expected) in cases {
        let headers = headers(&pairs);
        assert_eq!(format_from_headers(&headers).and(coding_from_headers(&headers)).ok(), expected, "{pairs:?}");
        assert_ne!(format_from_headers(&headers), Ok(Format::RemoteWrite2));
    }
    for second in [
        "application/x-protobuf;proto=io.prometheus.write.v2.Request",
        "Application/X-Protobuf; charset=utf-8; Proto=\"io.prometheus.write.v2.Request\"",
    ] {
        assert_eq!(format_from_headers(&headers(&[(CONTENT_TYPE, second)])), Ok(Format::RemoteWrite2));
    }
}
