//! A replica shows each record of its owner once, wherever the owner's seals fall.

use super::{RECEIVED, TENANT, new_logs, record};
use crate::{NewRecords, RecordStore};
use basics::{Disk, DiskFile, GIB, MemoryBudget, OpenMode, OsDisk};
use engine::manifest::{Manifest, ManifestState};
use engine::{RemoteFile, RemoteParts, SideFiles};
use model::{CollectorId, Signal};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use testkit::decoded_records::log_batch_of;

/// The parts of the store in a directory.
struct PartsIn(PathBuf);

impl RemoteParts for PartsIn {
    fn open(&self, file: &RemoteFile) -> std::io::Result<Box<dyn DiskFile>> {
        OsDisk.open(&self.0.join(format!("parts/{:016x}/{}", file.part.0, file.name)), OpenMode::Read)
    }

    fn prefetch(&self, _: &[RemoteFile]) {}
}

fn published(dir: &Path) -> (ManifestState, SideFiles) {
    let state = Manifest::open(Arc::new(OsDisk), dir).unwrap().1;
    let files = engine::tombstone_files(&state).into_iter();
    let files = files.map(|path| (path.clone(), std::fs::read(dir.join(path)).unwrap().into()));
    ((*state).clone(), SideFiles(files.collect()))
}

/// The position of each record that is not deleted, and its body.
fn shown(store: &RecordStore) -> Vec<(u64, String)> {
    let (snapshot, mut all) = (store.parts().snapshot(TENANT), Vec::new());
    let groups = snapshot.parts().iter().flat_map(|part| part.part().groups().unwrap());
    for batch in groups.map(|group| Arc::new(group.open())).chain(snapshot.batches().cloned()) {
        let records = (0..batch.len()).map(|row| crate::RecordColumns::of(&batch).record(row));
        let records = records.filter(|record| !snapshot.hidden().hides(record.position.sequence));
        all.extend(records.map(|record| (record.position.sequence >> 20, format!("{:?}", record.body))));
    }
    all.sort();
    all
}

#[test]
fn a_seal_in_the_middle_of_a_merged_batch_moves_each_record_once() {
    const REQUESTS: u64 = 8;
    // Times fall, or rise, as positions rise.
    for (sealed, step) in (1..=REQUESTS).flat_map(|sealed| [(sealed, -1), (sealed, 1)]) {
        let new = |position: u64| {
            let time = 100 + step * position.cast_signed();
            new_logs(position, log_batch_of(&[record(time, &format!("number {position}"))]))
        };
        let (dir, budget) = (tempfile::tempdir().unwrap(), MemoryBudget::new(GIB));
        let owner = RecordStore::open(Signal::Logs, Arc::new(OsDisk), dir.path()).unwrap();
        let replica = owner.new_replica(CollectorId(7), Arc::new(PartsIn(dir.path().to_owned())));
        owner.append((0..sealed).map(new).collect());
        owner.seal_all().unwrap();
        owner.append((sealed..REQUESTS).map(new).collect());
        owner.hide(TENANT, vec![3 << 20], (RECEIVED, RECEIVED), RECEIVED).unwrap();
        let want = shown(&owner);
        drop(owner);

        let charged = |position| NewRecords { reservation: budget.try_reserve(1), ..new(position) };
        replica.append((0..REQUESTS).map(charged).collect());
        let before = replica.parts().snapshot(TENANT);
        assert!(before.batches().count() < 4, "the requests were merged");
        let (state, side_files) = published(dir.path());
        assert!(replica.follow(state.clone(), &SideFiles::default()).is_err(), "a delete must not be skipped");
        assert_eq!(shown(&replica).len() as u64, REQUESTS);
        replica.follow(state, &side_files).unwrap();
        assert_eq!((want.len() as u64, shown(&replica)), (REQUESTS - 1, want));
        let head = replica.stats();
        assert_eq!((head.records, head.memory_bytes), (REQUESTS - sealed, budget.used_bytes()));
        assert_eq!(before.batches().map(|batch| batch.len() as u64).sum::<u64>(), REQUESTS);
    }
}
