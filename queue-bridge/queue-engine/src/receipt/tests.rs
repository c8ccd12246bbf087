use super::*;

#[test]
fn a_batch_is_read_as_it_was_written() {
    // Each of five messages is absent, or at its first or second delivery.
    for choice in 1..3_u32.pow(5) {
        let receipts = (0..5).rev().map(|tag| Receipt::from_session(9, tag.into(), choice / 3_u32.pow(tag) % 3));
        let batch = BatchReceipt::new(receipts.filter(|receipt| receipt.delivery > 0).collect()).unwrap();
        assert_eq!(batch.to_string().parse::<BatchReceipt>().unwrap(), batch);
    }
}

#[test]
fn a_batch_that_no_pull_can_return_is_refused() {
    assert_eq!("0-1-1.9+3e8".parse::<BatchReceipt>().unwrap().receipts().len(), 1_000);
    for text in ["0-1-1.9+0", "0-1-1.9+3e8,0-fff-1.9+1", "0-ffffffffffffffff-1.9+2", "0-1-1.9+1,", "+1"] {
        assert!(text.parse::<BatchReceipt>().is_err(), "{text}");
    }
}
