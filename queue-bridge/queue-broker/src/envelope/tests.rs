use super::*;

const NOW: Timestamp = Timestamp(1_800_000_000_123_456_789);

#[test]
fn an_envelope_is_read_back_from_its_headers_and_leaves_the_others() {
    let envelope = Envelope {
        has_generated_id: false,
        is_requeued: true,
        sequence: 1_800_000_000_000_001,
        published_at: Some(NOW),
        deliver_at: Some(NOW),
        expires_at: Some(NOW),
        attempts: 3,
        error: "card declined".to_owned(),
        dead: Some((DeadReason::Rejected, NOW)),
        delayed: Some((Destination::Topic("_shop.orders".to_owned()), NOW)),
        generation: 2,
    };
    let other = ("outrigger-other".to_owned(), HeaderValue::Text("stays".to_owned()));
    let mut headers: Vec<_> =
        envelope.headers().map(|(name, text)| (name.to_owned(), HeaderValue::Text(text))).collect();
    headers.push((ADDRESS.to_owned(), HeaderValue::Text("1 2 orders".to_owned())));
    assert_eq!(headers.len(), ALL.len());
    headers.push(other.clone());
    assert_eq!((Envelope::take_from(&mut headers), headers), (envelope, vec![other]));
}

#[test]
fn sequences_grow_when_the_clock_stands_still_or_goes_back() {
    let sequences = Sequences::default();
    let taken = [sequences.take(3, NOW), sequences.take(1, NOW), sequences.take(1, Timestamp(5))];
    assert_eq!(taken, [0, 3, 4].map(|later| 1_800_000_000_123_456 + later));
}
