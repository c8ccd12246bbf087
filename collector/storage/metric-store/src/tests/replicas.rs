//! A store that includes the replica of another answers as if it had taken in everything itself.

use super::*;
use crate::{MetricDescription, MetricReplica};
use basics::{DiskFile, MIB, OpenMode};
use engine::manifest::Manifest;
use engine::{DeletedSeries, Peer, RemoteFile, RemoteParts, SideFiles, tombstone_files};
use model::CollectorId;
use std::io;

/// Reads the parts of the owner from its disk, in place of a bucket.
struct OwnerDisk(FaultyDisk);

impl RemoteParts for OwnerDisk {
    fn open(&self, file: &RemoteFile) -> io::Result<Box<dyn DiskFile>> {
        self.0.open(&Path::new(DIR).join(format!("parts/{:016x}/{}", file.part.0, file.name)), OpenMode::Read)
    }

    fn prefetch(&self, _: &[RemoteFile]) {}
}

/// An owner, and a store that has a replica of it.
struct Pair {
    disk: FaultyDisk,
    owner: MetricStore,
    reader: MetricStore,
    replica: Arc<MetricReplica>,
}

impl Pair {
    fn new(replica_budget: u64) -> Pair {
        let disk = FaultyDisk::new(7);
        let (owner, reader) = (open(&disk).unwrap(), open(&FaultyDisk::new(8)).unwrap());
        owner.record_changes();
        let replica = reader.new_replica(Arc::new(OwnerDisk(disk.clone())), &MemoryBudget::new(replica_budget));
        let (peer, replica) = (Peer::new("b".into(), CollectorId(2)), Arc::new(replica));
        peer.set_tenants(TENANTS.into_iter().map(|tenant| (tenant, tenant)).collect());
        reader.replicas().set(Arc::new(peer), replica.clone());
        Pair { disk, owner, reader, replica }
    }

    fn copy_changes(&self) {
        loop {
            let changes = self.owner.take_changes(100);
            self.replica.apply(&changes.bytes).unwrap();
            if !changes.has_more {
                return;
            }
        }
    }

    fn copy_manifest(&self) {
        let state = Manifest::read(&self.disk, Path::new(DIR)).unwrap().unwrap();
        let read = |path: std::path::PathBuf| {
            let file = self.disk.open(&Path::new(DIR).join(&path), OpenMode::Read).unwrap();
            let mut bytes = vec![0; usize::try_from(file.len().unwrap()).unwrap()];
            file.read_exact_at(&mut bytes, 0).unwrap();
            (path, bytes.into())
        };
        let side_files = SideFiles(tombstone_files(&state).into_iter().map(read).collect());
        self.replica.follow(state, &side_files).unwrap();
    }
}

proptest! {
    #![proptest_config(testkit::random_cases::costly_cases(40))]

    #[test]
    fn a_replica_has_each_sample_once_whenever_its_manifest_arrives(steps in steps(), turns in any::<u64>()) {
        let mut pair = Pair::new(GIB);
        let (mut log, mut requests): (Vec<Request>, Vec<Request>) = (Vec::new(), Vec::new());
        for (number, step) in steps.into_iter().enumerate() {
            // Only a seal leaves the parts of the previous manifest on the owner's disk.
            let may_lag = matches!(step, Step::Write(_) | Step::Seal);
            match step {
                Step::Write(request) => {
                    write(&pair.owner, &request);
                    log.push(request.clone());
                    requests.push(request);
                }
                Step::Delete(tenant, selection) => {
                    delete(&pair.owner, &log, tenant, &selection).unwrap();
                    requests = without(&requests, tenant, &selection);
                }
                Step::Seal => seal(&pair.owner, &requests).unwrap(),
                Step::Merge => drop(pair.owner.lifecycle().merge(LATER, &|| false).unwrap()),
                Step::Restart => {
                    pair.disk.cut_power(Unsynced::Lost);
                    pair.owner = open(&pair.disk).unwrap();
                    pair.owner.record_changes();
                    replay(&pair.owner, &log);
                }
            }
            let (is_early, is_late) = (turns >> number & 1 == 1, turns >> (63 - number) & 1 == 1);
            if is_early {
                pair.copy_manifest();
            }
            pair.copy_changes();
            if is_late || !may_lag {
                pair.copy_manifest();
            }
            prop_assert!(pair.replica.is_complete());
            check_all(&pair.reader, &requests);
        }
    }
}

proptest! {
    #![proptest_config(cases(40))]

    #[test]
    fn a_delete_that_the_owner_has_not_applied_hides_its_samples_in_parts_and_heads(steps in steps()) {
        let (pair, mut log, mut deletes) = (Pair::new(GIB), Vec::new(), Vec::new());
        for step in steps {
            match step {
                Step::Write(request) => {
                    write(&pair.owner, &request);
                    log.push(request);
                }
                Step::Seal => seal(&pair.owner, &log).unwrap(),
                Step::Delete(tenant, selection) => deletes.push((tenant, selection)),
                Step::Merge | Step::Restart => {}
            }
        }
        pair.copy_changes();
        pair.copy_manifest();
        let (mut left, mut requested) = (log.clone(), Vec::new());
        for (number, selection) in deletes {
            left = without(&left, number, &selection);
            let (tenant, SeriesSelection { matchers, first_ms, last_ms }) = (TENANTS[number], selection);
            let delete = SeriesDelete { tenant, selectors: vec![matchers], first_ms, last_ms };
            let series = pair.reader.matching(&delete, &Patient).unwrap().iter().map(crate::stored_hash).collect();
            let [time_min, time_max] = [first_ms, last_ms].map(|time_ms| Timestamp(time_ms * 1_000_000));
            requested.push(DeletedSeries { tenant, series, time_min, time_max, now: DELETED_AT });
            pair.replica.hide_requested(requested.clone());
            check_all(&pair.reader, &left);
        }
        pair.replica.hide_requested([]);
        check_all(&pair.reader, &log);
    }
}

#[test]
fn a_series_that_waits_for_its_delete_is_in_no_list_and_stays_at_other_collectors() {
    let pair = Pair::new(GIB);
    write(&pair.owner, &Request::floats(0, [(1, 1_000, 1), (4, 1_000, 1)]));
    write(&pair.reader, &Request::floats(0, [(1, 2_000, 2)]));
    pair.copy_changes();
    let (series, time_min, time_max) =
        ([1, 4].map(|number| crate::stored_hash(&series(number))).into(), Timestamp::MIN, Timestamp::MAX);
    pair.replica.hide_requested([DeletedSeries { tenant: TENANTS[0], series, time_min, time_max, now: DELETED_AT }]);
    check_all(&pair.reader, &[Request::floats(0, [(1, 2_000, 2)])]);
    let instances = pair.reader.snapshot(TENANTS[0]).label_values("instance", &all_time(), &Patient).unwrap();
    assert_eq!(instances, [Box::from("host-0")]);
}

#[test]
fn a_part_that_cannot_be_fetched_is_not_called_damaged_and_stops_no_delete_of_own_samples() {
    let (pair, requests) = (Pair::new(GIB), [Request::floats(0, [(1, 1_000, 1)])]);
    write(&pair.owner, &requests[0]);
    write(&pair.reader, &requests[0]);
    seal(&pair.owner, &requests).unwrap();
    pair.copy_manifest();
    pair.disk.paths().iter().filter(|path| path.ends_with("index")).for_each(|path| pair.disk.take_away(path));
    let error = answered(&pair.reader.snapshot(TENANTS[0]), &all_time()).unwrap_err();
    assert!(matches!(&error, SeriesError::Stopped(why) if why.ends_with("from the bucket; try again")), "{error}");
    let all = SeriesDelete { tenant: TENANTS[0], selectors: vec![Vec::new()], first_ms: 0, last_ms: 2_000 };
    let deleted = pair.reader.delete_own(&all, DELETED_AT, &|freeze| freeze(1, &Vec::new), &Patient);
    assert_eq!(deleted.unwrap().len(), 1);
    assert_eq!(answered(&pair.reader.own_snapshot(TENANTS[0]), &all_time()).unwrap(), Everything::new());
}

/// `UPDATE_EXPECT=1` writes the sample if it is missing, also as a seed for the fuzzer.
#[test]
fn the_recorded_changes_of_version_1_are_read() {
    let (pair, requests) = (Pair::new(GIB), super::sample_part::requests());
    let described =
        MetricDescription { name: "up".into(), kind: "gauge".into(), unit: "1".into(), help: "Runs.".into() };
    let tests = Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../../../tests"));
    let path = tests.join("formats/bucket-1/samples");
    if std::env::var_os("UPDATE_EXPECT").is_some() && !path.exists() {
        requests.iter().for_each(|request| write(&pair.owner, request));
        pair.owner.describe(|| vec![(TENANTS[0], vec![described.clone()])]);
        let mut bytes = pair.owner.take_changes(usize::MAX).bytes;
        crate::changes::Frame::Gap.write(&mut bytes);
        std::fs::write(tests.join("fuzz/corpus/bucket_samples/every_kind"), &bytes).unwrap();
        std::fs::write(&path, bytes).unwrap();
    }
    pair.replica.apply(&std::fs::read(path).unwrap()).unwrap();
    check_all(&pair.reader, &requests);
    assert_eq!(pair.reader.descriptions_of_peers(TENANTS[0]), [Arc::from([described])]);
    assert!(!pair.replica.is_complete(), "it ends with a gap");
}

#[test]
fn any_bytes_as_changes_are_survived() {
    testkit::fuzz_corpus::replay("bucket_samples", testkit::fuzz_corpus::Effort::default(), crate::fuzz_changes);
}

#[test]
fn the_samples_of_one_series_on_two_collectors_are_one_series() {
    let pair = Pair::new(GIB);
    let requests: Vec<Request> =
        (0..6i64).map(|step| Request::floats(1, [(0, step * 1_000, step.cast_unsigned())])).collect();
    for (number, request) in requests.iter().enumerate() {
        let store = [&pair.owner, &pair.reader][number % 2];
        write(store, request);
        if number < 4 {
            seal(store, &requests[..=number]).unwrap();
        }
    }
    pair.copy_changes();
    pair.copy_manifest();
    check_all(&pair.reader, &requests);
}

#[test]
fn a_tenant_sees_the_peers_series_of_its_own_name_only() {
    let pair = Pair::new(GIB);
    pair.reader.replicas().all()[0].0.set_tenants([(TENANTS[0], TENANTS[1])].into());
    write(&pair.owner, &Request::floats(0, [(0, 1_000, 1)]));
    write(&pair.owner, &Request::floats(1, [(1, 2_000, 2)]));
    let described = MetricDescription { name: "up".into(), kind: "gauge".into(), unit: "".into(), help: "".into() };
    pair.owner.describe(|| vec![(TENANTS[1], vec![described.clone()])]);
    pair.copy_changes();
    check_all(&pair.reader, &[Request::floats(0, [(1, 2_000, 2)])]);
    assert_eq!(pair.reader.descriptions_of_peers(TENANTS[0]), [Arc::from([described])]);
    assert!(pair.reader.descriptions_of_peers(TENANTS[1]).is_empty());
}

#[test]
fn samples_that_could_not_wait_for_the_bucket_are_missing_until_they_are_in_parts() {
    let pair = Pair::new(GIB);
    // One sample over and over: the head keeps it once, but each write is recorded.
    let repeats = usize::try_from(crate::limits::CHANGES_BYTES_MAX / 20).unwrap();
    pair.owner.write(TENANTS[0], |sink| {
        let number = sink.series(&series(0)).unwrap();
        (0..repeats).for_each(|_| assert!(sink.append(number, 1_000, f64::from_bits(1))));
    });
    let mut requests = vec![Request::floats(0, [(0, 1_000, 1)]), Request::floats(0, [(1, 2_000, 2)])];
    write(&pair.owner, &requests[1]);
    assert!(!pair.owner.is_seal_awaited(), "a new head would be lost as well");
    pair.copy_changes();
    assert!(!pair.replica.is_complete());
    assert!(pair.owner.is_seal_awaited());

    seal(&pair.owner, &requests).unwrap();
    requests.push(Request::floats(0, [(1, 3_000, 3)]));
    write(&pair.owner, &requests[2]);
    pair.copy_changes();
    assert!(!pair.replica.is_complete());
    pair.copy_manifest();
    assert!(pair.replica.is_complete());
    check_all(&pair.reader, &requests);
}

#[test]
fn a_replica_says_that_it_lacks_the_samples_that_its_owner_is_replaying() {
    let (mut pair, requests) = (Pair::new(GIB), [Request::floats(0, [(1, 1_000, 1)])]);
    write(&pair.owner, &requests[0]);
    pair.copy_changes();
    // The second time the end of the replay never arrives, as when it falls into a gap.
    for is_end_recorded in [true, false] {
        assert!(!pair.replica.awaits_replay());
        pair.disk.cut_power(Unsynced::Lost);
        pair.owner = open(&pair.disk).unwrap();
        pair.owner.record_changes();
        pair.owner.set_replaying(true);
        pair.copy_changes();
        check_all(&pair.reader, &[]);
        assert!(pair.replica.awaits_replay());
        write(&pair.owner, &requests[0]);
        if is_end_recorded {
            pair.owner.set_replaying(false);
        } else {
            seal(&pair.owner, &requests).unwrap();
            pair.copy_changes();
            assert!(pair.replica.awaits_replay());
            pair.copy_manifest();
        }
        pair.copy_changes();
        assert!(!pair.replica.awaits_replay());
        check_all(&pair.reader, &requests);
    }
}

#[test]
fn a_replica_without_memory_says_so_until_the_samples_are_in_parts() {
    let pair = Pair::new(MIB / 256);
    let requests = [Request::floats(0, (0..300).map(|number| (number, 1_000, 1)))];
    write(&pair.owner, &requests[0]);
    pair.copy_changes();
    assert!(!pair.replica.is_complete());
    seal(&pair.owner, &requests).unwrap();
    pair.copy_manifest();
    assert!(pair.replica.is_complete());
    check_all(&pair.reader, &requests);
}

proptest! {
    #![proptest_config(cases(200))]

    #[test]
    fn damaged_changes_never_panic(request in request(), place in any::<prop::sample::Index>(), byte in any::<u8>()) {
        let pair = Pair::new(GIB);
        write(&pair.owner, &request);
        let mut bytes = pair.owner.take_changes(usize::MAX).bytes;
        *place.get_mut(&mut bytes) = byte;
        if pair.replica.apply(&bytes).is_err() {
            prop_assert!(!pair.replica.is_complete());
        }
        for tenant in TENANTS {
            answered(&pair.reader.snapshot(tenant), &all_time()).unwrap();
        }
    }
}
