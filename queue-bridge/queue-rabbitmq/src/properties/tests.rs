//! Headers byte for byte as clients of several languages write them.

#![allow(clippy::unwrap_used)]

use super::*;
use lapin::types::generation::gen_field_table;
use lapin::types::parsing::parse_field_table;
use serde_json::json;

/// The properties of a message whose table holds just this: length of the name, name, type, value.
fn with_header(header: &[u8]) -> BasicProperties {
    let whole = [&u32::try_from(header.len()).unwrap().to_be_bytes()[..], header].concat();
    let (_, table) = parse_field_table(&whole[..]).unwrap();
    BasicProperties::default().with_headers(table)
}

fn forwarded(headers: Vec<(String, HeaderValue)>) -> BasicProperties {
    message_properties(PropertySource {
        id: "m-1",
        content_type: "",
        headers,
        sequence: 7,
        expires_in: None,
        keeps_routing_key: false,
    })
}

fn written(properties: &BasicProperties) -> Vec<u8> {
    let mut buffer = vec![0; 1024];
    let table = properties.headers().as_ref().unwrap();
    let end = gen_field_table(table)(Cursor::new(&mut buffer[..]).into()).unwrap().into_inner().1;
    buffer.truncate(usize::try_from(end).unwrap());
    buffer
}

/// A header has this type and value in the queue, and goes back to the broker with the same bytes.
#[track_caller]
fn check(header: &[u8], tag: u8, bytes: &[u8]) {
    let headers = read_headers(&with_header(header), "");
    assert_eq!(headers[0].1, HeaderValue::Amqp { tag, bytes: bytes.to_vec() });
    let back = written(&forwarded(headers));
    assert!(back.windows(header.len()).any(|window| window == header), "{header:?} became {back:?}");
}

#[track_caller]
fn header_text(headers: &[(String, HeaderValue)], name: &str) -> String {
    let found = headers.iter().find(|(other, _)| other == name);
    let (_, value) = found.unwrap_or_else(|| panic!("no {name} in {headers:?}"));
    attribute_text(value.clone()).unwrap()
}

#[test]
fn a_float_of_32_bits_of_aio_pika_stays_one() {
    check(b"\x05retryf\x3f\x8c\xcc\xcd", b'f', b"\x3f\x8c\xcc\xcd");
}

#[test]
fn numbers_that_clients_have_cut_are_not_repaired() {
    // @cloudamqp/amqp-client writes 3,000,000,000 as a negative number, amqp091-go 4,294,967,303 as 7.
    check(b"\x01nI\xb2\xd0\x5e\x00", b'I', b"\xb2\xd0\x5e\x00");
    check(b"\x01nI\x00\x00\x00\x07", b'I', b"\x00\x00\x00\x07");
}

#[test]
fn numbers_keep_the_width_that_their_client_chose() {
    // 3,000,000,000 by aio-pika and by pika, 7 by aio-pika, 1.1 by Celery, 12.5 by pika.
    check(b"\x01ni\xb2\xd0\x5e\x00", b'i', b"\xb2\xd0\x5e\x00");
    check(b"\x01nl\x00\x00\x00\x00\xb2\xd0\x5e\x00", b'l', b"\x00\x00\x00\x00\xb2\xd0\x5e\x00");
    check(b"\x01nb\x07", b'b', b"\x07");
    check(b"\x01nd\x3f\xf1\x99\x99\x99\x99\x99\x9a", b'd', b"\x3f\xf1\x99\x99\x99\x99\x99\x9a");
    check(b"\x01nD\x01\x00\x00\x00\x7d", b'D', b"\x01\x00\x00\x00\x7d");
}

#[test]
fn bytes_nothing_and_lists_stay_what_they_are() {
    check(b"\x08__data__x\x00\x00\x00\x02\x00\xff", b'x', b"\x00\x00\x00\x02\x00\xff");
    // Celery writes bytes as a text that is not UTF-8, and its time limits as a list of two voids.
    check(b"\x03rawS\x00\x00\x00\x02\x00\xff", b'S', b"\x00\x00\x00\x02\x00\xff");
    check(b"\x03etaV", b'V', b"");
    check(b"\x09timelimitA\x00\x00\x00\x02VV", b'A', b"\x00\x00\x00\x02VV");
}

#[test]
fn attributes_of_events_are_read_with_each_prefix_and_written_with_one() {
    for prefix in ["ce-", "cloudEvents:", "cloudEvents_"] {
        let name = format!("{prefix}type");
        let header = [&[u8::try_from(name.len()).unwrap()], name.as_bytes(), b"S\x00\x00\x00\x04paid"].concat();
        let headers = read_headers(&with_header(&header), "");
        assert_eq!(header_text(&headers, "ce-type"), "paid");
        let back = written(&forwarded(headers));
        assert!(back.windows(16).any(|window| window == b"\x07ce-typeS\x00\x00\x00\x04pai"), "{back:?}");
    }
}

#[test]
fn an_event_keeps_its_id_beside_that_of_its_message() {
    let mut headers = read_headers(&with_header(b"\x05ce-idS\x00\x00\x00\x01\x37"), "");
    headers.push(("ce-type".to_owned(), HeaderValue::Text("paid".to_owned())));
    let id_in = |properties: &BasicProperties| properties.headers().as_ref().unwrap().inner().get("ce-id").cloned();
    assert_eq!(id_in(&forwarded(headers.clone())), Some(AMQPValue::LongString("7".into())));
    headers.remove(0);
    assert_eq!(id_in(&forwarded(headers)), Some(AMQPValue::LongString("m-1".into())));
}

#[test]
fn booleans_of_events_are_texts_as_they_came_or_as_the_specification_writes_them() {
    let python = read_headers(&with_header(b"\x09ce-urgentS\x00\x00\x00\x04True"), "");
    assert_eq!(header_text(&python, "ce-urgent"), "True");
    assert_eq!(header_text(&read_headers(&with_header(b"\x09ce-urgentt\x01"), ""), "ce-urgent"), "true");
    let time = read_headers(&with_header(b"\x07ce-timeT\x00\x00\x00\x00\x6b\x2d\x5d\xa0"), "");
    assert_eq!(header_text(&time, "ce-time"), "2026-12-24T18:00:00Z");
}

#[test]
fn an_expiration_is_milliseconds_as_text_on_either_way() {
    let properties = BasicProperties::default().with_expiration("60000".into());
    assert_eq!(expires_at(&properties), Some(When::In(Duration::from_secs(60))));
    let out = |time| {
        let message = PropertySource {
            id: "m-1",
            content_type: "",
            headers: Vec::new(),
            sequence: 7,
            expires_in: Some(time),
            keeps_routing_key: false,
        };
        message_properties(message).expiration().as_ref().map(|text| text.as_str().to_owned())
    };
    assert_eq!(out(Duration::from_millis(59_500)), Some("59500".to_owned()));
    assert_eq!(out(Duration::from_secs(60 * 86_400)), None, "a broker closes the channel at so long a one");
}

#[test]
fn a_delayed_message_of_celery_keeps_its_long_routing_key_for_consumers() {
    let key = "0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.1.0.1.celery";
    let headers = read_headers(&BasicProperties::default(), key);
    assert_eq!(header_text(&headers, "amqp-routing-key"), key);
    let back = forwarded(headers);
    assert!(!back.headers().as_ref().unwrap().contains_key("amqp-routing-key"), "it goes into the publish itself");
}

#[test]
fn properties_without_a_place_in_the_queue_travel_as_headers() {
    let properties = BasicProperties::default()
        .with_priority(5)
        .with_timestamp(1_798_135_200)
        .with_user_id("guest".into())
        .with_type("order".into());
    let headers = read_headers(&properties, "");
    assert_eq!(header_text(&headers, "amqp-user-id"), "guest");
    let back = forwarded(headers);
    assert_eq!((back.priority(), back.timestamp()), (&Some(5), &Some(1_798_135_200)));
    assert_eq!((back.kind().as_ref().unwrap().as_str(), back.user_id()), ("order", &None));
}

#[test]
fn values_that_are_no_text_can_be_read_as_json_too() {
    let value = |header: &[u8]| value_json(read_headers(&with_header(header), "").remove(0).1);
    for (header, wanted) in [
        (&b"\x05triesI\x00\x00\x00\x05"[..], json!(5)),
        (b"\x01nl\x00\x00\x00\x00\xb2\xd0\x5e\x00", json!(3_000_000_000_u64)),
        (b"\x05retryf\x3f\x8c\xcc\xcd", json!(1.1)),
        (b"\x01nD\x01\x00\x00\x00\x7d", json!(12.5)),
        (b"\x01bt\x01", json!(true)),
        (b"\x09timelimitA\x00\x00\x00\x02VV", json!([null, null])),
    ] {
        assert_eq!(value(header), Some(wanted), "{header:?}");
    }
    assert_eq!(value(b"\x08__data__x\x00\x00\x00\x02\x00\xff"), None, "bytes are in base64 alone");
}

#[test]
fn the_ordering_key_is_read_from_its_header_or_from_an_event() {
    let check = |header: &[u8], key: Option<&str>, header_count: usize| {
        let mut headers = read_headers(&with_header(header), "");
        assert_eq!((take_ordering_key(&mut headers).as_deref(), headers.len()), (key, header_count));
    };
    check(b"\x16outrigger-ordering-keyS\x00\x00\x00\x01k", Some("k"), 0);
    check(b"\x16outrigger-ordering-keyI\x00\x00\x00\x07", Some("7"), 0);
    check(b"\x18cloudEvents:partitionkeyS\x00\x00\x00\x01k", Some("k"), 1);
    check(b"\x03keyS\x00\x00\x00\x01k", None, 1);
    let long = [&b"\x16outrigger-ordering-keyS\x00\x00\x08\x00"[..], &[b'k'; 2_048]].concat();
    check(&long, Some(&"k".repeat(FIELD_BYTES_MAX)), 0);
}
