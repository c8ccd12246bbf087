use super::*;
use model::Telemetry;
use proptest::prelude::*;
use testkit::faulty_disk::{Fault, FaultyDisk, UnsyncedFate};

const NOW: Timestamp = Timestamp(1_800_000_000_000_000_000);

fn filled(requests: u64) -> Retries {
    let retries = Retries::default();
    for position in 1..=requests {
        let written = WrittenCounts { histograms: 2, exemplars: 5 };
        let receipt =
            Receipt { received: 3, rejected: 1, message: format!("odd {position}"), written, ..Receipt::default() };
        let key = RequestKey::new(TenantId(16), Telemetry::Logs, &position.to_le_bytes());
        retries.remember(
            key,
            KnownRequest {
                masked_key: None,
                position,
                received_at: Timestamp(NOW.0 + position.cast_signed()),
                receipt,
            },
        );
    }
    retries
}

#[test]
fn what_was_saved_is_known_after_a_power_cut_and_no_entry_that_the_log_still_has() {
    let disk = FaultyDisk::new(1);
    let file = RetriesFile::in_dir(Arc::new(disk.clone()), Path::new("/"));
    let retries = filled(3_000);
    let last = RequestKey::new(TenantId(16), Telemetry::Logs, &3_000u64.to_le_bytes());
    assert!(retries.is_repeat(last, 5_000, NOW));
    file.save(&retries, 2_500, NOW).unwrap();
    disk.cut_power(UnsyncedFate::Lost);
    disk.start_again();
    let again = Retries::default();
    file.load(&again).unwrap();
    let (requests, repeats) = again.kept(u64::MAX, NOW);
    assert_eq!(requests, filled(2_499).kept(u64::MAX, NOW).0);
    assert!(repeats.is_empty(), "{repeats:?}");
}

/// Whatever call fails, the file is the old one or the new one.
#[test]
fn a_disk_that_fails_leaves_a_whole_file() {
    for number in 0usize.. {
        let disk = FaultyDisk::new(3);
        let file = RetriesFile::in_dir(Arc::new(disk.clone()), Path::new("/"));
        file.save(&filled(1), u64::MAX, NOW).unwrap();
        let begin = disk.call_count();
        disk.fail_at(begin + number, Fault::Eio);
        let is_saved = file.save(&filled(2), u64::MAX, NOW).is_ok();
        let is_beyond = disk.call_count() <= begin + number;
        disk.fail_no_more();
        disk.cut_power(UnsyncedFate::Lost);
        disk.start_again();
        let again = Retries::default();
        file.load(&again).unwrap();
        let found = again.kept(u64::MAX, NOW).0.len();
        assert!(found == 2 || (found == 1 && !is_saved), "call {number}: {found}");
        if is_beyond {
            assert!(number > 4);
            break;
        }
    }
}

#[test]
fn a_list_that_is_cut_short_is_not_believed() {
    let (requests, _) = filled(2).kept(u64::MAX, NOW);
    let sound = render(&requests, &[7]);
    assert_eq!(parse(&sound), Ok((requests, vec![7])));
    for at in 0..sound.len() {
        assert!(parse(&sound[..at]).is_err(), "cut at {at}");
    }
}

proptest! {
    #![proptest_config(testkit::random_cases::cases(256))]

    #[test]
    fn any_bytes_are_safe_to_read(bytes in proptest::collection::vec(any::<u8>(), 0..200)) {
        fuzz_retries(&bytes);
        fuzz_retries(&[&[1, 0, 0, 0, 0, 0, 0, 0], &bytes[..]].concat());
    }
}
