//! Compares the memory that seals and merges allocate with what they reserve.

use super::*;
use basics::{GIB, MIB, OsDisk};
use engine::{MergeOutcome, PartKind};
use std::cell::Cell;
use testkit::allocation::measure;
use testkit::faulty_disk::Chance;

/// The shape of the test's records.
#[derive(Debug, Clone, Copy)]
struct Workload {
    /// Words in each message that occur nowhere else.
    ids: usize,
    attributes: usize,
    /// How many keys the fields of JSON lines are drawn from; 0 for plain lines.
    keys: u64,
    /// Whether all parts cover the same time.
    is_overlapping: bool,
}

fn request(workload: Workload, position: u64, first_time: i64, chance: &mut Chance) -> NewRecords {
    let stream = Arc::new(Stream::default());
    let records = (0..1_000).map(|number| {
        let ids: String = (0..workload.ids).map(|_| format!(" {:012x}", chance.number() >> 16)).collect();
        let mut message = format!("order was handed to the carrier{ids}");
        if workload.keys > 0 {
            let field =
                |number| format!(r#","k{number}_{}":{}"#, chance.number() % (workload.keys / 8), chance.number() % 999);
            message = format!(r#"{{"msg":"{message}"{}}}"#, (0..8).map(field).collect::<String>());
        }
        let attribute = |key: usize| match key % 3 {
            0 => Value::Str(format!("user-{}", chance.number() % 100_000).into()),
            1 => Value::Int((chance.number() % 500).cast_signed()),
            _ => Value::Str(format!("/api/route/{}", chance.number() % 20).into()),
        };
        let attributes = (0..).map(|key| format!("key{key}").into()).zip((0..workload.attributes).map(attribute));
        Record { attributes: attributes.collect(), stream: stream.clone(), ..record(first_time + number, &message) }
    });
    new_logs(position, to_log_batch(&records.collect::<Vec<_>>()))
}

/// An estimate may miss a fifth of what is allocated, or reserve three times as much.
#[track_caller]
fn check_estimate(what: &str, allocated: u64, reserved: u64) {
    let is_close = allocated <= reserved * 5 / 4 && reserved <= allocated * 3;
    assert!(is_close, "{what} allocates {allocated} bytes and reserves {reserved}");
}

/// Seals eight heads of 2 MiB and merges them.
#[track_caller]
fn check(workload: Workload) {
    let dir = tempfile::tempdir().unwrap();
    let budget = MemoryBudget::new(GIB);
    let settings = PartSettings { group_records: 4_096, ..PartSettings::SEALED.fit_into(32 * MIB) };
    let store = RecordStore::open_with(Signal::Logs, Arc::new(OsDisk), dir.path(), settings).unwrap().charging(&budget);
    let mut chance = Chance::new(1);
    let mut time = 0;
    for _ in 0..8 {
        time = if workload.is_overlapping { 0 } else { time };
        while store.stats().memory_bytes < 2 * MIB {
            store.append(vec![request(workload, store.appended(), time, &mut chance)]);
            time += 1_000;
        }
        let reserved = store.parts().kind().seal_memory_bytes(&store.parts().active_head());
        assert!(store.freeze());
        check_estimate("a seal", measure(|| store.seal().unwrap()).1.peak_bytes, reserved);
    }
    let reserved = Cell::new(0);
    let note_reserved = || {
        reserved.set(budget.used_bytes());
        false
    };
    let (outcome, taken) = measure(|| store.parts().merge(Timestamp(0), &note_reserved).unwrap());
    assert!(matches!(outcome, MergeOutcome::Merged(_)), "{outcome:?}");
    check_estimate("a merge", taken.peak_bytes, reserved.get());
}

mod suite_proofs {
    use super::*;

    #[test]
    #[ignore = "suite proofs"]
    fn typical_records_in_time_order_take_about_what_is_reserved() {
        check(Workload { ids: 1, attributes: 6, keys: 0, is_overlapping: false });
    }

    #[test]
    #[ignore = "suite proofs"]
    fn short_records_of_one_time_take_about_what_is_reserved() {
        check(Workload { ids: 0, attributes: 0, keys: 0, is_overlapping: true });
    }

    #[test]
    #[ignore = "suite proofs"]
    fn json_lines_with_the_same_keys_take_about_what_is_reserved() {
        check(Workload { ids: 1, attributes: 0, keys: 8, is_overlapping: true });
    }

    #[test]
    #[ignore = "suite proofs"]
    fn json_lines_with_sparse_columns_take_about_what_is_reserved() {
        check(Workload { ids: 1, attributes: 0, keys: 120, is_overlapping: true });
    }

    #[test]
    #[ignore = "suite proofs"]
    fn json_lines_with_a_million_keys_take_about_what_is_reserved() {
        check(Workload { ids: 1, attributes: 0, keys: 1_000_000, is_overlapping: true });
    }

    #[test]
    #[ignore = "suite proofs"]
    fn records_full_of_ids_take_about_what_is_reserved() {
        check(Workload { ids: 40, attributes: 3, keys: 0, is_overlapping: true });
    }
}
