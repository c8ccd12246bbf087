//! Support for fuzzers of stored parts: files of arbitrary bytes with valid checksums, so that the code behind the
//! checksums is reached, and their manifest entries.

use crate::formats::manifest::{Edit, Manifest, PartEntry, PartFile, PartId};
use crate::formats::part::{FileFacts, INDEX_FILE, RECORDS_FILE, repair_chunk_checksums, repair_index_checksums};
use crate::lifecycle::store::{PARTS_DIR, PartKind, Records, dir_name};
use basics::{Disk, OpenMode, TenantId, Timestamp};
use std::io::{self, IoSlice};
use std::path::Path;

/// The files of a part that a fuzzer generated.
#[derive(Debug, Clone, Copy)]
pub struct FuzzedFiles<'a> {
    /// `records.parquet`.
    pub records: &'a [u8],
    /// `index`.
    pub index: &'a [u8],
}

/// Writes a store of one part into an empty directory. The manifest accepts the files whatever they hold, and the
/// checksums in both files are made valid.
///
/// # Errors
/// When the disk fails.
pub fn lay_out(
    disk: &std::sync::Arc<dyn Disk>,
    dir: &Path,
    tenant: TenantId,
    files: FuzzedFiles<'_>,
) -> io::Result<()> {
    const DAY: i32 = 20_780;
    let id = PartId(1);
    let mut records = files.records.to_vec();
    let mut index = files.index.to_vec();
    repair_chunk_checksums(&mut records);
    repair_index_checksums(&mut index);
    let part_dir = dir.join(PARTS_DIR).join(dir_name(id));
    let (mut manifest, _) = Manifest::open(disk.clone(), dir).map_err(io::Error::other)?;
    disk.create_dir_all(&part_dir)?;
    write(&**disk, &part_dir.join(RECORDS_FILE), &records)?;
    write(&**disk, &part_dir.join(INDEX_FILE), &index)?;
    let entry = PartEntry {
        id,
        tenant,
        day: DAY,
        time_min: Timestamp::MIN,
        time_max: Timestamp::MAX,
        overhang: crate::Overhang::default(),
        sequence_min: 0,
        sequence_max: u64::MAX,
        records: 1,
        raw_bytes: 1,
        row_groups: 1,
        format_version: 1,
        min_reader: 1,
        files: vec![
            part_file(Records::FORMAT.data_file.0, records_facts(&records)),
            part_file(
                Records::FORMAT.index_file.0,
                FileFacts { bytes: index.len() as u64, tail_crc32c: crc32c::crc32c(index_tail(&index)) },
            ),
        ],
    };
    manifest.commit(&[Edit::AddPart(entry)]).map_err(io::Error::other)
}

/// Describes a file for the manifest.
fn part_file(kind: u8, facts: FileFacts) -> PartFile {
    PartFile { kind, bytes: facts.bytes, crc: facts.tail_crc32c }
}

/// The manifest's facts about a records file. The length of the tail is taken from the end of the file.
fn records_facts(records: &[u8]) -> FileFacts {
    let end = records.len().checked_sub(8).and_then(|at| records.get(at..)?.first_chunk::<4>());
    let footer = end.map_or(0, |length| u32::from_le_bytes(*length) as usize).saturating_add(8);
    let tail = records.len().checked_sub(footer).and_then(|at| records.get(at..)).unwrap_or_default();
    FileFacts { bytes: records.len() as u64, tail_crc32c: crc32c::crc32c(tail) }
}

/// The directory of an index and the bytes after it.
fn index_tail(index: &[u8]) -> &[u8] {
    let count = index.len().checked_sub(16).and_then(|at| index.get(at..)?.first_chunk::<4>());
    let tail = count.map_or(0, |count| u32::from_le_bytes(*count) as usize).saturating_mul(28).saturating_add(16);
    index.len().checked_sub(tail).and_then(|at| index.get(at..)).unwrap_or_default()
}

fn write(disk: &dyn Disk, path: &Path, bytes: &[u8]) -> io::Result<()> {
    let file = disk.open(path, OpenMode::CreateNew)?;
    file.write_all_at(&mut [IoSlice::new(bytes)], 0)?;
    file.sync_all()
}
