use super::*;
use testkit::spans::{span, to_span_batch};

#[test]
fn a_copy_is_recognised_for_a_day() {
    let batch = to_span_batch(&[span("shop", "pay", (1, 1, 0), 0, 90)]);
    for (minutes, is_copy) in [(0, true), (11, true), (23 * 60, true), (25 * 60, false)] {
        let mut copies = SpanCopies::new(1 << 20);
        assert!(copies.note(TenantId::DEFAULT, &batch, Timestamp::from_seconds(1_800_000_000)).is_empty());
        let later = Timestamp::from_seconds(1_800_000_000 + minutes * 60);
        assert_eq!(copies.note(TenantId::DEFAULT, &batch, later).len(), usize::from(is_copy), "after {minutes} min");
    }
}
