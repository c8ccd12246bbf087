//! What a store notices of its manifest, one rule at a time.

use super::edits::{StoreOperation, add, part, tombstone};
use super::run::{DIR, End, Run, open};
use crate::formats::manifest::limits::{OPEN_IDS_MAX, REASON_BYTES_MAX};
use crate::formats::manifest::{Edit, FORMAT, Manifest, ManifestError, PartId, TombstoneId};
use basics::{Disk, ErrorClass, OsDisk, TenantId};
use std::path::Path;
use std::sync::Arc;
use testkit::faulty_disk::{Call, Fault, FaultyDisk, UnsyncedFate};

/// What a commit with a contradiction is told, and that nothing of it is true.
#[track_caller]
fn refuses(manifest: &mut Manifest, edits: &[Edit], want: &str) {
    let before = manifest.state().clone();
    let error = manifest.commit(edits).unwrap_err();
    assert_eq!(error.to_string(), want);
    assert_eq!(*manifest.state(), before);
}

#[test]
fn edits_of_a_commit_become_true_together_or_not_at_all() {
    let mut manifest = open(&FaultyDisk::new(0));
    manifest.commit(&[add(1), add(2), Edit::Sealed(10)]).unwrap();
    let want = "commit to a manifest refused: edit 2: there is no part 9";
    refuses(&mut manifest, &[add(3), Edit::Sealed(20), Edit::RemovePart(PartId(9))], want);
    manifest.commit(&[add(3)]).unwrap();
    assert_eq!((manifest.state().parts().len(), manifest.state().sealed()), (3, 10));
}

#[test]
fn a_part_id_is_never_used_again() {
    let disk = FaultyDisk::new(0);
    let mut manifest = open(&disk);
    manifest.commit(&[add(1)]).unwrap();
    manifest.commit(&[Edit::RemovePart(PartId(1))]).unwrap();
    let want = "commit to a manifest refused: edit 0: part id 1 is not free";
    refuses(&mut manifest, &[add(1)], want);
    let mut manifest = open(&disk);
    refuses(&mut manifest, &[add(1)], want);
    assert_eq!(manifest.state().next_part_id(), 2);
}

/// A merge that began after a seal may end before it.
#[test]
fn ids_may_be_used_in_another_order_than_they_were_given_out() {
    let disk = FaultyDisk::new(0);
    let mut manifest = open(&disk);
    manifest.commit(&[add(3)]).unwrap();
    manifest.commit(&[add(1)]).unwrap();
    for id in 10..30 {
        manifest.commit(&[add(id), Edit::RemovePart(PartId(id))]).unwrap();
    }
    manifest.commit(&[add(2)]).unwrap();
    // The file agrees, until the next restart.
    assert!(Manifest::read(&disk, Path::new(DIR)).unwrap().is_some_and(|state| state == **manifest.state()));
    refuses(&mut manifest, &[add(2)], "commit to a manifest refused: edit 0: part id 2 is not free");
    // After a restart no part is in progress, so skipped ids are abandoned.
    let mut manifest = open(&disk);
    refuses(&mut manifest, &[add(5)], "commit to a manifest refused: edit 0: part id 5 is not free");
}

#[test]
fn a_huge_part_id_opens_only_the_ids_just_below_it() {
    let mut manifest = open(&FaultyDisk::new(0));
    let huge = 1u64 << 40;
    manifest.commit(&[Edit::AddPart(crate::formats::manifest::PartEntry { id: PartId(huge), ..part(1) })]).unwrap();
    let lowest = huge - OPEN_IDS_MAX as u64;
    for (id, is_free) in [(lowest - 1, false), (lowest, true), (huge - 1, true), (1, false)] {
        let added =
            manifest.commit(&[Edit::AddPart(crate::formats::manifest::PartEntry { id: PartId(id), ..part(1) })]);
        assert_eq!(added.is_ok(), is_free, "{id}");
    }
    let last = Edit::AddPart(crate::formats::manifest::PartEntry { id: PartId(u64::MAX), ..part(1) });
    assert!(manifest.commit(&[last]).is_err(), "there would be no next id");
}

#[test]
fn watermarks_keep_ids_that_were_given_out_and_lost_from_being_given_out_again() {
    let disk = FaultyDisk::new(0);
    let mut manifest = open(&disk);
    let ids = |part, open: &[u64]| Edit::NextIds { part, tombstone: 4, open_parts: open.to_vec() };
    manifest.commit(&[ids(10, &[7, 8])]).unwrap();
    refuses(&mut manifest, &[add(6)], "commit to a manifest refused: edit 0: part id 6 is not free");
    manifest.commit(&[add(7)]).unwrap();
    let falls = "commit to a manifest refused: edit 0: the next part id would decrease from 10 to 9";
    refuses(&mut manifest, &[ids(9, &[])], falls);
    let taken = "commit to a manifest refused: edit 0: open part ids: one of them is not free";
    refuses(&mut manifest, &[ids(12, &[7])], taken);
    refuses(&mut manifest, &[tombstone(3, 1)], "commit to a manifest refused: edit 0: tombstone id 3 is not free");
    let manifest = open(&disk);
    assert_eq!((manifest.state().next_part_id(), manifest.state().next_tombstone_id()), (10, 4));
}

#[test]
fn numbers_that_never_fall_do_not() {
    let mut manifest = open(&FaultyDisk::new(0));
    let base = |stored| Edit::LedgerBase { tenant: TenantId(16), stored };
    manifest.commit(&[Edit::Sealed(10), base(100)]).unwrap();
    manifest.commit(&[Edit::Sealed(10), base(100)]).unwrap();
    let sealed = "commit to a manifest refused: edit 0: the sealed position would decrease from 10 to 9";
    refuses(&mut manifest, &[Edit::Sealed(9)], sealed);
    let ledger = "commit to a manifest refused: edit 0: the ledger's base would decrease from 100 to 99";
    refuses(&mut manifest, &[base(99)], ledger);
    assert_eq!((manifest.state().ledger_base(TenantId(16)), manifest.state().ledger_base(TenantId(17))), (100, 0));
}

#[test]
fn records_are_counted_without_overflow() {
    let mut manifest = open(&FaultyDisk::new(0));
    let many = |id, records| Edit::AddPart(crate::formats::manifest::PartEntry { records, ..part(id) });
    manifest.commit(&[many(1, u64::MAX)]).unwrap();
    let want = "commit to a manifest refused: edit 0: part 2: the number of records overflows";
    refuses(&mut manifest, &[many(2, 1)], want);
    manifest.commit(&[Edit::RemovePart(PartId(1)), many(2, 5)]).unwrap();
    assert_eq!(manifest.state().records(), 5);
}

#[test]
fn a_quarantine_stays_until_its_part_goes() {
    let disk = FaultyDisk::new(0);
    let mut manifest = open(&disk);
    let long = "é".repeat(REASON_BYTES_MAX);
    manifest.commit(&[add(1), Edit::quarantine(PartId(1), &long)]).unwrap();
    let manifest_again = open(&disk);
    let reason = manifest_again.state().quarantine_for(PartId(1)).unwrap();
    assert_eq!(reason.len(), REASON_BYTES_MAX);
    assert!(long.starts_with(reason));
    let mut manifest = manifest_again;
    manifest.commit(&[Edit::RemovePart(PartId(1))]).unwrap();
    assert_eq!(manifest.state().quarantined().len(), 0);
}

#[test]
fn tombstones_come_and_go_and_their_ids_do_not_come_back() {
    let disk = FaultyDisk::new(0);
    let mut manifest = open(&disk);
    manifest.commit(&[tombstone(1, 1), tombstone(2, 16_384)]).unwrap();
    manifest.commit(&[Edit::DropTombstone(TombstoneId(2))]).unwrap();
    let mut manifest = open(&disk);
    assert_eq!(manifest.state().tombstones().len(), 1);
    refuses(&mut manifest, &[tombstone(2, 1)], "commit to a manifest refused: edit 0: tombstone id 2 is not free");
    let none = "commit to a manifest refused: edit 0: there is no tombstone 2";
    refuses(&mut manifest, &[Edit::DropTombstone(TombstoneId(2))], none);
}

#[test]
fn a_tombstone_that_cannot_be_is_refused() {
    let mut manifest = open(&FaultyDisk::new(0));
    let none = "commit to a manifest refused: edit 0: tombstone 1: it hides nothing";
    refuses(&mut manifest, &[tombstone(1, 0)], none);
    let Edit::AddTombstone(mut tombstone) = tombstone(1, 2) else { unreachable!("it is one") };
    tombstone.sequence_max = 6;
    let want = "commit to a manifest refused: edit 0: tombstone 1: its sequence range is reversed";
    refuses(&mut manifest, &[Edit::AddTombstone(tombstone)], want);
}

#[test]
fn commits_are_numbered_without_gaps_across_refusals_and_restarts() {
    let disk = FaultyDisk::new(0);
    let mut manifest = open(&disk);
    manifest.commit(&[add(1)]).unwrap();
    disk.fail_at(disk.call_count(), Fault::Eio);
    manifest.commit(&[add(2)]).unwrap_err();
    let mut manifest = open(&disk);
    assert_eq!(manifest.state().commit_number(), 1);
    manifest.commit(&(2..20_000).map(add).collect::<Vec<_>>()).unwrap();
    assert_eq!((open(&disk).state(), manifest.state().commit_number()), (manifest.state(), 2));
}

#[test]
fn a_missing_manifest_beside_other_files_is_an_error() {
    let disk = FaultyDisk::new(0);
    drop(open(&disk));
    disk.put(&Path::new(DIR).join("part-7/records.parquet"), b"x");
    disk.take_away(&Path::new(DIR).join("manifest"));
    let error = Manifest::open(Arc::new(disk.clone()), Path::new(DIR)).err().unwrap();
    assert_eq!(error.class(), ErrorClass::Corrupt);
    assert!(error.to_string().starts_with("there is no manifest in data/logs, although part-7 exists"), "{error}");
}

#[test]
fn a_manifest_of_a_newer_program_is_refused_with_one_line() {
    let disk = FaultyDisk::new(0);
    drop(open(&disk));
    let path = Path::new(DIR).join("manifest");
    basics::StateFormat { version: 4, ..FORMAT }.write(&disk, &path, &[]).unwrap();
    let error = Manifest::open(Arc::new(disk), Path::new(DIR)).err().unwrap();
    let want = "data/logs/manifest has format 4 but this version reads format 3; use the version that wrote it";
    assert_eq!((error.to_string().as_str(), error.class()), (want, ErrorClass::Unavailable));
}

#[test]
fn a_damaged_copy_is_reported_once_and_repaired() {
    let disk = FaultyDisk::new(0);
    assert_eq!(open(&disk).repair(), None);
    disk.flip(&Path::new(DIR).join("manifest"), 33, 1);
    let repair = open(&disk).repair().map(str::to_owned).unwrap();
    assert!(repair.starts_with("data/logs/manifest is damaged: at byte 0, the checksum is"), "{repair}");
    assert_eq!(open(&disk).repair(), None);
}

#[test]
fn a_state_that_a_reader_holds_does_not_change() {
    let mut manifest = open(&FaultyDisk::new(0));
    manifest.commit(&[add(1)]).unwrap();
    let held = manifest.state().clone();
    manifest.commit(&[Edit::RemovePart(PartId(1))]).unwrap();
    assert_eq!((held.parts().len(), manifest.state().parts().len()), (1, 0));
}

/// A commit whose sync fails is refused for good, and the next one is taken.
#[test]
fn a_failed_sync_refuses_one_commit_and_no_more() {
    let mut run = Run::new(0);
    run.start().unwrap();
    assert!(run.commit(StoreOperation::Seal(1)).unwrap());
    let calls = run.disk.call_count();
    assert!(run.commit(StoreOperation::Seal(1)).unwrap());
    let sync = calls + run.disk.calls()[calls..].iter().position(|call| *call == Call::Sync).unwrap();
    for fault in [Fault::Eio, Fault::LostSync, Fault::LyingSync, Fault::Enospc] {
        let mut run = Run::new(0);
        run.start().unwrap();
        assert!(run.commit(StoreOperation::Seal(1)).unwrap());
        run.disk.fail_at(sync, fault);
        assert!(!run.commit(StoreOperation::Seal(1)).unwrap());
        assert_eq!(run.disk.faults(), [(sync, fault)]);
        assert!(!run.manifest.as_ref().unwrap().is_in_doubt());
        assert!(run.commit(StoreOperation::Seal(1)).unwrap());
        run.end_and_start(End::PowerCut(UnsyncedFate::Kept)).unwrap();
        assert_eq!(run.truth.parts().len(), 2);
    }
}

/// While a commit is in doubt, later ones are refused without doubt; settling ends it.
#[test]
fn a_commit_in_doubt_is_settled_once_the_disk_works() {
    let mut run = Run::new(0);
    run.start().unwrap();
    assert!(run.commit(StoreOperation::Seal(1)).unwrap());
    run.disk.fail_from(run.disk.call_count(), Fault::LostSync);
    let edits = StoreOperation::Seal(1).edits(&run.truth);
    let manifest = run.manifest.as_mut().unwrap();
    let error = manifest.commit(&edits).unwrap_err();
    assert!(matches!(error, ManifestError::InDoubt { .. }), "{error:?}");
    assert_eq!(error.class(), ErrorClass::Unavailable);
    assert!(error.to_string().ends_with("manifest, and the outcome of the commit is unknown"), "{error}");
    assert!(matches!(manifest.commit(&edits).unwrap_err(), ManifestError::Disk { .. }));
    assert!(manifest.settle().is_err() && manifest.is_in_doubt());
    run.disk.fail_no_more();
    manifest.settle().unwrap();
    assert!(!manifest.is_in_doubt());
    run.end_and_start(End::Kill).unwrap();
    assert_eq!(run.truth.parts().len(), 1);
}

#[test]
fn the_file_does_not_grow_with_the_number_of_commits() {
    let disk = FaultyDisk::new(0);
    let (mut manifest, _) = Manifest::open(Arc::new(disk.clone()), Path::new(DIR)).unwrap();
    let path = Path::new(DIR).join("manifest");
    let mut longest = 0;
    for id in 1..700 {
        manifest.commit(&[add(id)]).unwrap();
        if id > 20 {
            manifest.commit(&[Edit::RemovePart(PartId(id - 20))]).unwrap();
        }
        longest = longest.max(disk.bytes(&path).len() as u64);
    }
    assert!(longest < 64 * 1024, "{longest}");
    assert_eq!(disk.paths(), [path], "nothing else is left");
}

#[test]
fn a_real_disk_keeps_a_manifest() {
    let folder = std::env::temp_dir().join(format!("outrigger-manifest-{}", std::process::id()));
    let disk: Arc<dyn Disk> = Arc::new(OsDisk);
    let dir = folder.join("store");
    let (mut manifest, state) = Manifest::open(disk.clone(), &dir).unwrap();
    assert_eq!(state.parts().len(), 0);
    manifest.commit(&[add(1), tombstone(1, 5_000), Edit::Sealed(7)]).unwrap();
    let want = manifest.state().clone();
    let (_, state) = Manifest::open(disk.clone(), &dir).unwrap();
    assert_eq!(state, want);
    disk.remove_dir_all(&folder).unwrap();
}
