use super::*;
use crate::{NewRecords, RecordStore};
use basics::TenantId;
use engine::Activity;
use model::{Record, Signal, message_in_body};
use proptest::prelude::*;
use testkit::decoded_records::to_log_batch;
use testkit::faulty_disk::FaultyDisk;
use testkit::spans::span;
use text_index::Splitter;

fn is_plain(body: &str) -> bool {
    Splitter::new().split(body).is_some_and(|split| is_plain_shape(split.shape))
}

#[test]
fn prose_is_plain_and_structured_or_empty_bodies_are_not() {
    assert!(["order 7 placed", "7 orders, total=3", "[main] {id=7}", " "].into_iter().all(is_plain));
    assert!(!["", r#" {"msg":"a"}"#, "level=info msg=a", "k8s.pod=a msg=b", "7=a msg=b"].into_iter().any(is_plain));
}

#[test]
fn tables_with_any_byte_changed_or_cut_off_are_refused_or_stay_within_their_piece() {
    let store = RecordStore::open(Signal::Logs, Arc::new(FaultyDisk::new(1)), "/data/logs".as_ref()).unwrap();
    let record = |number: i64| {
        let body = if number % 2 == 0 { format!("order {number}") } else { format!("a=b msg=lost{number}") };
        let severity = Severity(if number % 3 == 0 { 17 } else { 9 });
        Record { severity, span: None, ..span("shop", &body, (1, 1, 0), (number + 1) * SECOND / 4, 0) }
    };
    let tenant = TenantId::DEFAULT;
    let batch = to_log_batch(&(0..400).map(record).collect::<Vec<Record>>());
    store.append(vec![NewRecords {
        tenant,
        position: 1,
        received: Timestamp(0),
        batch,
        ordinals: None,
        reservation: None,
    }]);
    store.seal_all().unwrap();
    let piece = store.snapshot(tenant).parts()[0].part().summaries().unwrap().remove(0);
    let counted = |bytes: &[u8]| {
        let summary = PatternSummary::decode(&piece, bytes)?;
        let found = summary.patterns(0..summary.rows().len())?;
        assert!(found.slots.iter().all(|slot| slot.slot < summary.slots().count()));
        assert!(found.patterns.iter().all(|pattern| pattern.newest_at < (0, 400)));
        Some(found.slots.iter().map(|slot| slot.count).sum::<u64>())
    };
    let patterns = piece.read_table(PatternSummary::TABLE).unwrap();
    let activity = piece.read_table(Activity::TABLE).unwrap();
    assert_eq!(counted(&patterns), Some(400));
    assert_eq!(
        Activity::decode(&activity, 1).map(|found| (found.first_times, found.seconds.len())),
        Some((vec![(0, SECOND / 4)], 101))
    );
    for table in [patterns, activity] {
        for (at, byte) in (0..table.len()).flat_map(|at| [0, 1, 0x7f, 0xff].map(|byte| (at, byte))) {
            let mut changed = table.clone();
            changed[at] = byte;
            assert!(counted(&changed).is_none_or(|count| count <= 400));
            assert!(
                Activity::decode(&changed, 1)
                    .is_none_or(|found| found.first_times.iter().all(|(stream, _)| *stream == 0))
            );
            assert_eq!(counted(&table[..at]), None);
        }
    }
}

proptest! {
    #![proptest_config(testkit::random_cases::cases(512))]

    #[test]
    fn no_body_of_a_plain_shape_has_a_message_of_its_own(
        start in "[ \t]{0,2}[a-c0-9_.@é\x1a-]{0,70}[ ={]?", rest in r#"x msg=b|"msg":"b"\}|x"#,
    ) {
        let body = format!("{start}{rest}");
        prop_assert!(!is_plain(&body) || message_in_body(ValueKind::Str, &body).is_none());
    }
}
