use super::*;

#[test]
fn kinds_and_statuses_have_the_numbers_of_otlp() {
    for kind in SpanKind::ALL {
        assert_eq!(SpanKind::from_number(u32::from(kind.number())), kind);
    }
    for status in SpanStatus::ALL {
        assert_eq!(SpanStatus::from_number(u32::from(status.number())), status);
    }
    assert_eq!((SpanKind::Server.number(), SpanStatus::Error.number()), (2, 2));
    assert_eq!((SpanKind::from_number(6), SpanStatus::from_number(3)), (SpanKind::Unspecified, SpanStatus::Unset));
}

#[test]
fn added_attributes_keep_their_order_whatever_is_added_first() {
    let added = AddedAttributes::default().with(AddedAttribute::Links).with(AddedAttribute::StatusMessage);
    assert_eq!(added.iter().map(AddedAttribute::key).collect::<Vec<_>>(), ["status_message", "links"]);
    assert_eq!(added.count(), 2);
}

#[test]
fn a_span_counts_for_as_many_as_its_threshold_says() {
    for (state, want) in [
        ("ot=th:0", 1.0),
        ("ot=th:8", 2.0),
        ("ot=th:c", 4.0),
        ("ot=th:4", 4.0 / 3.0),
        ("a=th:8, ot=rv:1234567890abcd;th:f0 ,b=c", 16.0),
        ("ot=th:ffffffffffffff", SAMPLING_WEIGHT_MAX),
    ] {
        assert!((sampling_weight(state) - want).abs() < 1e-12, "{state}");
    }
    for state in ["", "ot=", "ot=th:", "ot=th:g", "ot=th:+8", "ot=th:800000000000000", "not=th:8", "ot=path:8"] {
        assert!((sampling_weight(state) - 1.0).abs() < 1e-12, "{state}");
    }
}
