//! A part: an immutable file of messages of one topic. docs/formats/queue.md draws it.
//!
//! A part is written whole and synced before the state names it; a file that the state does not name is a left-over. It is
//! read in groups, each with a checksum.
//!
//! Start at [`PartWriter`] for writing, at [`Part::read_group`] for reading.

use crate::QueueError;
use crate::bytes_at::{Reader, length_u32};
use crate::expiries::{Expiries, Run};
use crate::limits::{GROUP_BYTES, MESSAGE_BYTES_MAX};
use crate::message::Message;
use basics::{Disk, DiskFile, OpenMode, Timestamp};
use bytes::Bytes;
use std::io::ErrorKind::UnexpectedEof;
use std::io::IoSlice;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

const MAGIC: &[u8; 8] = b"OTRQPART";
const VERSION: u32 = 1;
const HEADER_BYTES: usize = 32;
/// "QPRG" as stored in the file.
const GROUP_MAGIC: u32 = u32::from_le_bytes(*b"QPRG");
const GROUP_HEADER_BYTES: usize = 32;

/// A group's location and summary.
#[derive(Debug)]
pub(crate) struct Group {
    pub(crate) offset: u64,
    /// With its header.
    pub(crate) bytes: u32,
    pub(crate) first: u64,
    pub(crate) last: u64,
    pub(crate) count: u32,
    /// When its first message was published.
    pub(crate) begins_at: Timestamp,
    pub(crate) expiries: Expiries,
    pub(crate) is_damaged: AtomicBool,
    /// Steady time in nanoseconds of the first of consecutive failed reads; 0 if the last read succeeded.
    pub(crate) failing_since: AtomicU64,
}

/// A part of a topic.
#[derive(Debug)]
pub(crate) struct Part {
    pub(crate) id: u64,
    pub(crate) topic: u32,
    /// When its newest message was published.
    pub(crate) ends_at: Timestamp,
    /// At least one.
    pub(crate) groups: Vec<Group>,
    /// Of all groups.
    count: u64,
    expiries: Expiries,
}

impl Group {
    pub(crate) fn run(&self) -> Run<'_> {
        Run { first: self.first, last: self.last, count: u64::from(self.count), expiries: &self.expiries }
    }

    /// Replaces `bytes` with the group and its header. Bytes that do not fit their checksum are read a second time.
    fn read(&self, file: &dyn DiskFile, path: &Path, bytes: &mut Vec<u8>) -> Result<(), QueueError> {
        bytes.resize(usize::try_from(self.bytes).unwrap_or(usize::MAX), 0);
        for _ in 0..2 {
            match file.read_exact_at(bytes, self.offset) {
                Ok(()) if self.matches(bytes) == Some(true) => return Ok(()),
                Err(error) if error.kind() != UnexpectedEof => return Err(QueueError::disk("read", path)(error)),
                Ok(()) | Err(_) => {}
            }
        }
        Err(QueueError::Corrupt { path: path.to_owned(), reason: "a group of messages does not match its checksum" })
    }

    /// Tells whether these bytes are this group, undamaged; `None` when they are shorter than a header.
    fn matches(&self, bytes: &[u8]) -> Option<bool> {
        let (header, messages) = bytes.split_at_checked(GROUP_HEADER_BYTES)?;
        let mut reader = Reader(header);
        let magic = reader.u32()?;
        let length = reader.u32()?;
        let first = reader.u64()?;
        let last = reader.u64()?;
        let count = reader.u32()?;
        let checksum = reader.u32()?;
        let found = crc32c::crc32c_append(crc32c::crc32c(header.get(..GROUP_HEADER_BYTES - 4)?), messages);
        Some(
            magic == GROUP_MAGIC
                && usize::try_from(length).ok() == Some(messages.len())
                && (first, last, count) == (self.first, self.last, self.count)
                && checksum == found,
        )
    }
}

impl Part {
    pub(crate) fn new(id: u64, topic: u32, ends_at: Timestamp, groups: Vec<Group>) -> Part {
        let mut expiries = Expiries::default();
        for group in &groups {
            expiries.absorb(&group.expiries);
        }
        let count = groups.iter().map(|group| u64::from(group.count)).sum();
        Part { id, topic, ends_at, groups, count, expiries }
    }

    pub(crate) fn run(&self) -> Run<'_> {
        Run { first: self.first(), last: self.last(), count: self.count, expiries: &self.expiries }
    }

    pub(crate) fn first(&self) -> u64 {
        self.groups.first().map_or(0, |group| group.first)
    }

    pub(crate) fn last(&self) -> u64 {
        self.groups.last().map_or(0, |group| group.last)
    }

    pub(crate) fn count(&self) -> u64 {
        self.count
    }

    pub(crate) fn bytes(&self) -> u64 {
        self.groups.last().map_or(0, |group| group.offset + u64::from(group.bytes))
    }

    pub(crate) fn has_damage(&self) -> bool {
        self.groups.iter().any(|group| group.is_damaged.load(Ordering::Relaxed))
    }

    /// The group that holds a sequence, or the first one behind it.
    pub(crate) fn group_at(&self, sequence: u64) -> usize {
        self.groups.partition_point(|group| group.last < sequence)
    }

    pub(crate) fn path(&self, dir: &Path) -> PathBuf {
        part_path(dir, self.topic, self.id)
    }

    /// Reads the messages of a group.
    pub(crate) fn read_group(&self, disk: &dyn Disk, dir: &Path, index: usize) -> Result<Vec<Message>, QueueError> {
        let path = self.path(dir);
        let file = disk.open(&path, OpenMode::Read).map_err(QueueError::disk("open", &path))?;
        let Some(group) = self.groups.get(index) else { return Ok(Vec::new()) };
        let mut bytes = Vec::new();
        group.read(file.as_ref(), &path, &mut bytes)?;
        let messages = Message::all_of(Bytes::from(bytes).slice(GROUP_HEADER_BYTES..));
        messages.ok_or(QueueError::Corrupt { path, reason: "a group holds something other than messages" })
    }
}

/// Where the file of a part is.
pub(crate) fn part_path(dir: &Path, topic: u32, part: u64) -> PathBuf {
    dir.join(format!("{topic:08x}-{part:016x}.part"))
}

/// Writes one part.
pub(crate) struct PartWriter {
    path: PathBuf,
    file: Box<dyn DiskFile>,
    topic: u32,
    id: u64,
    ends_at: Timestamp,
    groups: Vec<Group>,
    written_bytes: u64,
    /// Messages of the group that is being filled.
    waiting: Vec<Message>,
    waiting_bytes: u64,
}

impl PartWriter {
    pub(crate) fn begin(disk: &dyn Disk, dir: &Path, topic: u32, id: u64) -> Result<PartWriter, QueueError> {
        let path = part_path(dir, topic, id);
        let file = disk.open(&path, OpenMode::CreateNew).map_err(QueueError::disk("create", &path))?;
        let mut header = Vec::with_capacity(HEADER_BYTES);
        header.extend_from_slice(MAGIC);
        header.extend_from_slice(&VERSION.to_le_bytes());
        header.extend_from_slice(&topic.to_le_bytes());
        header.extend_from_slice(&id.to_le_bytes());
        header.extend_from_slice(&[0; 4]);
        header.extend_from_slice(&crc32c::crc32c(&header).to_le_bytes());
        file.write_all_at(&mut [IoSlice::new(&header)], 0).map_err(QueueError::disk("write", &path))?;
        Ok(PartWriter {
            path,
            file,
            topic,
            id,
            ends_at: Timestamp::MIN,
            groups: Vec::new(),
            written_bytes: HEADER_BYTES as u64,
            waiting: Vec::new(),
            waiting_bytes: 0,
        })
    }

    pub(crate) fn bytes(&self) -> u64 {
        self.written_bytes + self.waiting_bytes
    }

    /// Adds the next message, in the order of sequences.
    pub(crate) fn push(&mut self, message: Message) -> Result<(), QueueError> {
        let length = message.bytes().len() as u64;
        debug_assert!(length <= MESSAGE_BYTES_MAX, "a message was checked when it was published");
        if self.waiting_bytes > 0 && self.waiting_bytes + length > GROUP_BYTES {
            self.end_group()?;
        }
        self.ends_at = self.ends_at.max(message.published_at());
        self.waiting_bytes += length;
        self.waiting.push(message);
        Ok(())
    }

    fn end_group(&mut self) -> Result<(), QueueError> {
        let waiting = std::mem::take(&mut self.waiting);
        let Some(first) = waiting.first() else { return Ok(()) };
        let Some(last) = waiting.last() else { return Ok(()) };
        let length = u32::try_from(self.waiting_bytes).expect("a group is short, or one message");
        let mut header = Vec::with_capacity(GROUP_HEADER_BYTES);
        header.extend_from_slice(&GROUP_MAGIC.to_le_bytes());
        header.extend_from_slice(&length.to_le_bytes());
        header.extend_from_slice(&first.sequence().to_le_bytes());
        header.extend_from_slice(&last.sequence().to_le_bytes());
        header.extend_from_slice(&length_u32(waiting.len()).to_le_bytes());
        let begun = crc32c::crc32c(&header);
        let checksum = waiting.iter().fold(begun, |crc, message| crc32c::crc32c_append(crc, message.bytes()));
        header.extend_from_slice(&checksum.to_le_bytes());
        let messages = waiting.iter().map(|message| IoSlice::new(message.bytes()));
        let mut slices: Vec<IoSlice<'_>> = std::iter::once(IoSlice::new(&header)).chain(messages).collect();
        self.file.write_all_at(&mut slices, self.written_bytes).map_err(QueueError::disk("write", &self.path))?;
        let bytes = length + length_u32(GROUP_HEADER_BYTES);
        let mut expiries = Expiries::default();
        for message in &waiting {
            message.count_into(&mut expiries);
        }
        self.groups.push(Group {
            offset: self.written_bytes,
            bytes,
            first: first.sequence(),
            last: last.sequence(),
            count: length_u32(waiting.len()),
            begins_at: first.published_at(),
            expiries,
            is_damaged: AtomicBool::new(false),
            failing_since: AtomicU64::new(0),
        });
        self.written_bytes += u64::from(bytes);
        self.waiting_bytes = 0;
        Ok(())
    }

    /// Makes the file durable and reads it back; its name is durable once the directory is synced.
    pub(crate) fn finish(mut self) -> Result<Part, QueueError> {
        self.end_group()?;
        self.file.sync_data().map_err(QueueError::disk("sync", &self.path))?;
        let mut bytes = Vec::new();
        for group in &self.groups {
            group.read(self.file.as_ref(), &self.path, &mut bytes)?;
        }
        Ok(Part::new(self.id, self.topic, self.ends_at, self.groups))
    }
}
