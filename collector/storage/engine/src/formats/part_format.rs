//! Names the files and versions of a kind of part, and translates between those files and their entry in the manifest.

use crate::formats::manifest::{PartEntry, PartFile, PartId};
use crate::formats::part::{FileFacts, PartFiles, WrittenPart};
use basics::{TenantId, Timestamp};

/// The files and versions of one kind of part.
#[derive(Debug, Clone, Copy)]
pub struct PartFormat {
    /// The version that this program writes.
    pub version: u32,
    /// The oldest reader that understands it, which is also this program's version as a reader.
    pub reader_version: u32,
    /// The Parquet file: its kind in the manifest, and its name.
    pub data_file: (u8, &'static str),
    /// The index file, likewise.
    pub index_file: (u8, &'static str),
}

impl PartFormat {
    /// The manifest entry of a written part.
    pub(crate) fn entry(self, id: PartId, tenant: TenantId, day: i32, written: &WrittenPart) -> PartEntry {
        let WrittenPart { records, text_bytes, times, overhang, sequences, groups, files } = written;
        PartEntry {
            id,
            tenant,
            day,
            time_min: times.start,
            time_max: Timestamp(times.end.0 - 1),
            overhang: *overhang,
            sequence_min: sequences.start,
            sequence_max: sequences.end - 1,
            records: *records,
            raw_bytes: *text_bytes,
            row_groups: *groups,
            format_version: self.version,
            min_reader: self.reader_version,
            files: vec![part_file(self.data_file.0, files.records), part_file(self.index_file.0, files.index)],
        }
    }

    /// The sizes and checksums that a manifest entry records for its files.
    pub(crate) fn files(self, entry: &PartEntry) -> PartFiles {
        PartFiles { records: file_facts(entry, self.data_file.0), index: file_facts(entry, self.index_file.0) }
    }
}

/// Returns the size and checksum that the manifest lists for a file, or zeros.
fn file_facts(entry: &PartEntry, kind: u8) -> FileFacts {
    let file = entry.files.iter().find(|file| file.kind == kind);
    file.map(|file| FileFacts { bytes: file.bytes, tail_crc32c: file.crc }).unwrap_or_default()
}

/// Describes a file for the manifest.
fn part_file(kind: u8, facts: FileFacts) -> PartFile {
    PartFile { kind, bytes: facts.bytes, crc: facts.tail_crc32c }
}
