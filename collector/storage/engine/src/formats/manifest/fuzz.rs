//! Entry point for fuzzers: a manifest may hold any bytes.

use super::edit::{Edit, PartEntry, PartFile, PartId};
use super::{FORMAT, Manifest, ManifestError, NAME};
use basics::{Disk, OpenMode, TenantId, Timestamp};
use std::io::{self, IoSlice};
use std::path::Path;
use std::sync::Arc;

/// Most bytes of an input that are used; more make a run slow and find nothing new.
const INPUT_BYTES_MAX: usize = 256 * 1024;

/// Opens a manifest that holds `input` without its first byte, commits to it and opens it again. When the lowest bit of
/// that byte is set, the input is the state inside a valid file, so that the code behind the checksum is reached.
/// `disk` is empty.
///
/// Asserts that nothing panics, that a manifest that opens has the same state when it is opened again, and that it
/// accepts a commit and keeps it.
pub fn manifest(disk: Arc<dyn Disk>, input: &[u8]) {
    let Some((choice, rest)) = input.split_first() else { return };
    let bytes = rest.get(..rest.len().min(INPUT_BYTES_MAX)).unwrap_or_default();
    let dir = Path::new("store");
    lay_out(&*disk, dir, bytes).expect("a disk without faults takes a file");
    if choice & 1 != 0 {
        FORMAT.write(&*disk, &dir.join(NAME), &[bytes]).expect("a disk without faults takes a state");
    }
    let read = Manifest::read(&*disk, dir);
    let mut opened = match Manifest::open(disk.clone(), dir) {
        Ok((manifest, _)) => manifest,
        Err(error) => {
            assert!(read.is_err(), "what cannot be opened cannot be read: {error}");
            return;
        }
    };
    let mut found = read.expect("what can be opened can be read").expect("there is a file");
    found.close_open_ids();
    assert_eq!(found, **opened.state(), "reading and opening agree");
    match opened.commit(&edits(&opened)) {
        Ok(()) => {}
        Err(ManifestError::Contradiction { .. } | ManifestError::Full { .. }) => {}
        Err(error) => panic!("a disk without faults gave {error}"),
    }
    let (again, _) = Manifest::open(disk, dir).expect("what was opened once is opened again");
    let mut want = (**opened.state()).clone();
    want.close_open_ids();
    assert_eq!(**again.state(), want, "what was committed is there");
}

/// Edits that replace an existing part with a new one.
fn edits(manifest: &Manifest) -> Vec<Edit> {
    let state = manifest.state();
    let part = PartEntry {
        id: PartId(state.next_part_id()),
        tenant: TenantId::DEFAULT,
        day: 20_000,
        time_min: Timestamp(1),
        time_max: Timestamp(2),
        overhang: crate::Overhang::default(),
        sequence_min: 1,
        sequence_max: 2,
        records: 2,
        raw_bytes: 700,
        row_groups: 1,
        format_version: 1,
        min_reader: 1,
        files: vec![PartFile { kind: 1, bytes: 300, crc: 7 }],
    };
    let removed = state.parts().next().map(|part| Edit::RemovePart(part.id));
    removed.into_iter().chain([Edit::AddPart(part), Edit::Sealed(state.sealed().saturating_add(1))]).collect()
}

fn lay_out(disk: &dyn Disk, dir: &Path, bytes: &[u8]) -> io::Result<()> {
    disk.create_dir_all(dir)?;
    let file = disk.open(&dir.join(NAME), OpenMode::CreateNew)?;
    file.write_all_at(&mut [IoSlice::new(bytes)], 0)?;
    file.sync_all()
}
