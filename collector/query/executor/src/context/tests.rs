use super::*;
use basics::Timestamp;
use proptest::prelude::*;
use proptest::sample::Index;
use query_testkit::{
    Dataset, build_guard, build_sealed_snapshot, build_snapshot, dataset, exact, record, unlimited_guard,
};

/// The records around one of the world, by looking at all of them.
fn naive(dataset: &Dataset, request: &ContextRequest) -> (Vec<Record>, Vec<Record>) {
    let mut all = dataset.records.clone();
    all.sort_by_key(|record| record.position);
    let hit = all.iter().find(|record| record.position == request.position).unwrap().clone();
    all.retain(|record| !request.is_of_stream || exact(&record.stream) == exact(&hit.stream));
    let index = all.iter().position(|record| record.position == request.position).unwrap();
    let before = all[..index].iter().rev().take(request.before).cloned().collect();
    let mut after: Vec<Record> = all[index + 1..].iter().take(request.after).cloned().collect();
    after.reverse();
    (before, after)
}

proptest! {
    #![proptest_config(testkit::random_cases::costly_cases(256))]

    #[test]
    fn what_stands_around_a_record_are_its_neighbours(
        dataset in dataset(), of in any::<Index>(), before in 0..5usize, after in 0..5usize, is_of_stream in any::<bool>(),
    ) {
        prop_assume!(!dataset.records.is_empty());
        let position = of.get(&dataset.records).position;
        let request = ContextRequest { position, before, after, is_of_stream };
        let result = context(&dataset.snapshot, &request, &unlimited_guard()).unwrap();
        let (before, after) = naive(&dataset, &request);
        prop_assert_eq!(result.record.map(|record| record.position), Some(position));
        prop_assert_eq!(exact(&result.before), exact(&before));
        prop_assert_eq!(exact(&result.after), exact(&after));
        prop_assert_eq!(result.cut_short, None);
    }
}

fn bodies(records: &[Record]) -> Vec<String> {
    records.iter().map(|record| record.body.to_string()).collect()
}

#[test]
fn neighbours_are_found_however_far_away_they_are() {
    let seconds = [0, 1, 40, 41, 5_000, 86_400, 400_000, 400_000_000];
    let records: Vec<Record> = seconds
        .iter()
        .map(|seconds| {
            let mut record = record(&format!("at {seconds}"));
            record.position.time = Timestamp(1 + seconds * 1_000_000_000);
            record
        })
        .collect();
    for snapshot in [build_snapshot(&records), build_sealed_snapshot(&records)] {
        for index in 0..records.len() {
            let position = RecordPosition {
                time: records[index].position.time,
                sequence: 1 << 20 | index as u64,
                collector: model::CollectorId(0),
            };
            let request = ContextRequest { position, before: 2, after: 100, is_of_stream: true };
            let result = context(&snapshot, &request, &unlimited_guard()).unwrap();
            let near: Vec<Record> = records[index.saturating_sub(2)..index].iter().rev().cloned().collect();
            let later: Vec<Record> = records[index + 1..].iter().rev().cloned().collect();
            assert_eq!((bodies(&result.before), bodies(&result.after)), (bodies(&near), bodies(&later)), "{index}");
        }
    }
}

#[test]
fn a_position_without_a_record_has_no_context() {
    let snapshot = build_snapshot(&[record("a")]);
    let position = snapshot.batches()[0].position(0);
    for wrong in [
        RecordPosition { sequence: position.sequence + 1, ..position },
        RecordPosition { sequence: position.sequence - 1, ..position },
        RecordPosition { time: Timestamp(position.time.0 + 1), ..position },
        RecordPosition { time: Timestamp(position.time.0 - 1), ..position },
    ] {
        let request = ContextRequest { position: wrong, before: 5, after: 5, is_of_stream: false };
        let result = context(&snapshot, &request, &unlimited_guard()).unwrap();
        assert!(result.record.is_none() && result.before.is_empty() && result.after.is_empty(), "{wrong:?}");
    }
}

#[test]
fn without_time_the_result_says_so() {
    let snapshot = build_snapshot(&[record("a"), record("b")]);
    let position = snapshot.batches()[0].position(0);
    let request = ContextRequest { position, before: 5, after: 5, is_of_stream: true };
    let cut: Vec<Option<CutShort>> =
        (0..20).map(|checks| context(&snapshot, &request, &build_guard(checks, 1 << 30)).unwrap().cut_short).collect();
    assert_eq!((cut[0], cut[19]), (Some(CutShort::Deadline), None));
}
