//! The file `published` in a data directory: its name in the bucket, and its starts since the last one that reached the bucket.
//! Drawn in docs/formats/bucket.md.
//!
//! The start after a run says how far the directory had come when that run ended. A restored copy has come less far than the
//! bucket, however much it takes in afterwards.

use super::{PublishError, PublishedData};
use crate::limits::STARTS_MAX;
use basics::{ByteReader, Disk, StateError, StateFormat, StateLayout};
use pipeline::PUBLISHED_FILE;
use std::path::Path;

const START_BYTES: usize = 24;
const FORMAT: StateFormat = StateFormat {
    magic: *b"ORPUBLIS",
    version: 1,
    bytes_max: (1 + u8::MAX as usize + STARTS_MAX * START_BYTES) as u64,
    layout: StateLayout::Mirrored { spare_bytes: 0 },
};

/// One start of a data directory.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Start {
    /// Its run; 0 without a bucket.
    pub(crate) run: u64,
    /// The end of the write-ahead log.
    pub(crate) next: u64,
    /// The sum of the commit numbers of the manifests.
    pub(crate) commits: u64,
}

/// Starts, oldest first.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Starts(pub(crate) Vec<Start>);

/// True when the data directory has been used with a bucket, so that parts may be evicted.
pub fn has_published(disk: &dyn Disk, dir: &Path) -> bool {
    disk.open(&dir.join(PUBLISHED_FILE), basics::OpenMode::Read).is_ok()
}

/// The name under which the data directory has published, once it has reached the bucket.
///
/// # Errors
/// When its file is damaged, or the disk fails.
pub fn published_name(disk: &dyn Disk, dir: &Path) -> Result<Option<String>, PublishError> {
    Ok(read_file(disk, dir)?.map(|(name, _)| name).filter(|name| !name.is_empty()))
}

/// Notes a start without a bucket, if the data directory has had one.
///
/// # Errors
/// [`PublishError::Evicted`], or when the disk fails.
pub fn note_start_without_bucket(data: &PublishedData) -> Result<(), PublishError> {
    let Some(starts) = Starts::read(&*data.disk, &data.dir)? else { return Ok(()) };
    match data.evicted_parts()? {
        0 if starts.0.last().is_some_and(|last| last.run == 0) => Ok(()),
        0 => Ok(starts.and(Start::new(0, data)).write(&*data.disk, &data.dir)?),
        parts => Err(PublishError::Evicted { parts }),
    }
}

impl Start {
    pub(super) fn new(run: u64, data: &PublishedData) -> Start {
        let commits =
            data.stores().iter().map(|(_, store)| store.manifest().commit_number()).fold(0, u64::saturating_add);
        Start { run, next: data.ingest.log().kept().end, commits }
    }
}

impl Starts {
    pub(super) fn read(disk: &dyn Disk, dir: &Path) -> Result<Option<Starts>, StateError> {
        Ok(read_file(disk, dir)?.map(|(_, starts)| starts))
    }

    /// Keeps the name that the file has.
    pub(crate) fn write(&self, disk: &dyn Disk, dir: &Path) -> Result<(), StateError> {
        self.write_as(&read_file(disk, dir)?.unwrap_or_default().0, disk, dir)
    }

    pub(crate) fn write_as(&self, name: &str, disk: &dyn Disk, dir: &Path) -> Result<(), StateError> {
        let length = u8::try_from(name.len()).expect("the name of a collector is short");
        let numbers = self.0.iter().flat_map(|start| [start.run, start.next, start.commits]);
        let bytes: Vec<u8> = numbers.flat_map(u64::to_le_bytes).collect();
        FORMAT.write(disk, &dir.join(PUBLISHED_FILE), &[&[length], name.as_bytes(), &bytes])
    }

    /// Adds a start. At the limit one from the middle is dropped: the bucket knows one of the first, or the last.
    pub(super) fn and(mut self, start: Start) -> Starts {
        if self.0.len() >= STARTS_MAX {
            self.0.remove(STARTS_MAX / 2);
        }
        self.0.push(start);
        self
    }

    /// The start that followed a run of this directory.
    pub(super) fn after(&self, run: u64) -> Option<&Start> {
        self.0.iter().skip_while(|start| start.run != run).nth(1)
    }
}

fn read_file(disk: &dyn Disk, dir: &Path) -> Result<Option<(String, Starts)>, StateError> {
    let path = dir.join(PUBLISHED_FILE);
    let Some(bytes) = FORMAT.read(disk, &path)? else { return Ok(None) };
    let mut input = ByteReader(&bytes);
    let name = input.u8().and_then(|length| std::str::from_utf8(input.take(length.into())?).ok());
    let name = name.ok_or_else(|| StateError::damaged(&path, "it does not begin with a name"))?;
    Ok(Some((name.to_owned(), Starts(std::iter::from_fn(|| read_start(&mut input)).collect()))))
}

/// Reads the next start, unless the input has ended.
fn read_start(input: &mut ByteReader<'_>) -> Option<Start> {
    Some(Start { run: input.u64()?, next: input.u64()?, commits: input.u64()? })
}
