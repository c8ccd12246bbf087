use super::*;
use proptest::prelude::*;

fn sample() -> IngestEntry {
    IngestEntry {
        tenant: TenantId(16),
        format: Format::Json,
        coding: Coding::Zstd,
        received_at: Timestamp(-5),
        received: 10,
        head_bytes: 1 << 40,
        rejections: vec![
            Rejection { ordinal: 0, reason: RejectReason::TooOld },
            Rejection { ordinal: 9, reason: RejectReason::TooDeep },
        ],
        message: "odd".to_owned(),
        has_untimed: false,
        may_be_duplicate: true,
        written: WrittenCounts::default(),
        left_out: None,
        series: None,
        repeated_calls: Vec::new(),
        gateway_notes: Bytes::new(),
    }
}

#[test]
fn an_entry_reads_back_as_written() {
    let mut bytes = sample().encode_header();
    bytes.extend_from_slice(b"{}");
    assert_eq!(IngestEntry::decode(&bytes), Ok((sample(), b"{}".as_slice())));
}

#[test]
fn the_layout_is_the_documented_one() {
    let bytes = sample().encode_header();
    assert_eq!(bytes[..8], [2, 2, 2, 2, 16, 0, 0, 0]);
    assert_eq!(bytes[8..16], (-5i64).to_le_bytes());
    assert_eq!(bytes[16..24], [10, 0, 0, 0, 2, 0, 0, 0]);
    assert_eq!(bytes[32..36], [3, 0, 0, 0]);
    assert_eq!(bytes[36..], [6, 0, 0, 0, 0, 3, 9, 0, 0, 0, b'o', b'd', b'd']);
}

#[test]
fn an_entry_of_remote_write_has_the_counts_that_its_sender_was_reported() {
    let entry = IngestEntry {
        format: Format::RemoteWrite2,
        written: WrittenCounts { histograms: 5, exemplars: 6 },
        ..sample()
    };
    let bytes = entry.encode_header();
    assert_eq!((&bytes[..4], &bytes[49..]), (&[2, 4, 2, 6][..], &[5, 0, 0, 0, 6, 0, 0, 0][..]));
    assert_eq!(IngestEntry::decode(&bytes), Ok((entry, &[][..])));
    assert_eq!(IngestEntry::decode(&bytes[..56]), Err(EntryError::Malformed("truncated")));
}

#[test]
fn entries_of_metrics_hold_their_budget_or_a_verdict_or_remote_spans() {
    let unwritten = WrittenCounts { histograms: 1, exemplars: 2 };
    let verdict = SeriesNote::Verdict(SeriesVerdict { position: 7, ordinals: vec![4], unwritten });
    let verdict_bytes = [7, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 2, 0, 0, 0, 1, 0, 0, 0, 4, 0, 0, 0];
    for (note, flags, tail) in [
        (SeriesNote::Request { budget_bytes: 9, awaits_verdict: true }, 26, &9u64.to_le_bytes()[..]),
        (verdict, 34, &verdict_bytes[..]),
        (SeriesNote::RemoteSides(TenantId(16), vec![8, 9].into()), 66, &[16, 0, 0, 0, 2, 0, 0, 0, 8, 9][..]),
    ] {
        let entry = IngestEntry { series: Some(note), ..sample() };
        let bytes = entry.encode_header();
        assert_eq!((bytes[3], &bytes[49..]), (flags, tail));
        assert_eq!(IngestEntry::decode(&bytes), Ok((entry, &[][..])));
        assert_eq!(IngestEntry::decode(&bytes[..bytes.len() - 1]), Err(EntryError::Malformed("truncated")));
    }
}

#[test]
fn a_masked_entry_counts_the_records_that_it_does_not_hold() {
    let left_out = Some(OmittedRecords { rejected: [(RejectReason::TooOld, 2)].into(), dropped: 7 });
    let entry = IngestEntry { rejections: Vec::new(), left_out, ..sample() };
    let bytes = [&entry.encode_header()[..], b"{}"].concat();
    assert_eq!((bytes[0], &bytes[39..]), (3, &[7, 0, 0, 0, 1, 6, 2, 0, 0, 0, b'{', b'}'][..]));
    assert_eq!(entry.receipt(), Receipt { received: 19, rejected: 2, message: "odd".to_owned(), ..Receipt::default() });
    assert_eq!(IngestEntry::decode(&bytes), Ok((entry, b"{}".as_slice())));
    assert_eq!(IngestEntry::decode(&bytes[..46]), Err(EntryError::Malformed("truncated")));
}

#[test]
fn every_reject_reason_survives_its_code() {
    for reason in RejectReason::ALL {
        assert_eq!(reason_from_code(reason_code(reason)), Some(reason));
    }
    assert_eq!(reason_from_code(0), None);
}

#[test]
fn a_newer_or_broken_entry_is_told_apart() {
    let mut newer = sample().encode_header();
    newer[0] = 6;
    assert_eq!(IngestEntry::decode(&newer), Err(EntryError::TooNew(6)));
    let mut unordered = sample().encode_header();
    unordered[37] = 9;
    assert_eq!(IngestEntry::decode(&unordered), Err(EntryError::Malformed("rejections out of order")));
    let beyond = IngestEntry { received: 9, ..sample() }.encode_header();
    assert_eq!(IngestEntry::decode(&beyond), Err(EntryError::Malformed("a rejection beyond the records")));
    let cut = &sample().encode_header()[..40];
    assert_eq!(IngestEntry::decode(cut), Err(EntryError::Malformed("truncated")));
}

proptest! {
    #![proptest_config(testkit::random_cases::cases(256))]

    #[test]
    fn any_bytes_are_safe_to_read(mut bytes in proptest::collection::vec(any::<u8>(), 0..120)) {
        fuzz_entry(&bytes);
        for version in [VERSION, MASKED_VERSION] {
            for first in bytes.iter_mut().take(1) {
                *first = version;
            }
            fuzz_entry(&bytes);
        }
    }
}

#[test]
fn the_repeated_calls_end_the_header() {
    let entry = IngestEntry { repeated_calls: vec![1, 7], ..sample() };
    let bytes = entry.encode_header();
    assert_eq!((bytes[3], &bytes[49..]), (130, &[2, 0, 0, 0, 1, 0, 0, 0, 7, 0, 0, 0][..]));
    assert_eq!(IngestEntry::decode(&bytes), Ok((entry, &[][..])));
    assert_eq!(IngestEntry::decode(&bytes[..bytes.len() - 1]), Err(EntryError::Malformed("truncated")));
}

#[test]
fn notes_about_gateways_follow_the_repeated_calls_and_raise_the_version() {
    for (left_out, version) in [(None, 4), (Some(OmittedRecords::default()), 5)] {
        let entry =
            IngestEntry { repeated_calls: vec![1], gateway_notes: Bytes::from_static(b"notes"), left_out, ..sample() };
        let bytes = entry.encode_header();
        assert_eq!(bytes[0], version);
        assert!(bytes.ends_with(b"\x01\0\0\0\x05\0\0\0notes"), "{bytes:?}");
        assert_eq!(IngestEntry::decode(&bytes), Ok((entry, &[][..])));
        assert_eq!(IngestEntry::decode(&bytes[..bytes.len() - 1]), Err(EntryError::Malformed("truncated")));
    }
}
