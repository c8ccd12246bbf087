//! A followed file, which is recognised by its bytes whatever its name.

use super::batch::Batcher;
use super::positions::Position;
use super::rotation::rotated_files;
use super::source::modified;
use super::unpack::{CHUNK_BYTES, Unpacked, unpack_text};
use basics::Clock;
use collector::client::LogFile;
use service::SystemClock;
use std::fs::File;
use std::io::{self, Read};
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use xxhash_rust::xxh3::xxh3_64;

/// A file is recognised by this many of its first bytes.
/// The inode is not enough, because a copied or compressed file has a new one.
pub(super) const HEAD_BYTES: usize = 1_024;
/// Files may begin with the same banner, so this many of the last bytes that were read are compared too.
const TAIL_BYTES: usize = 4_096;
/// A renamed file has ended when its successor has lines and the file itself has not been written for this long. A
/// server's workers reopen their log file one by one. A longer wait would delay the lines of the successor.
const ROTATION_GRACE: Duration = Duration::from_secs(1);

/// A file that is being read.
pub(super) struct OpenFile {
    pub(super) file: File,
    /// `None` for a plain file, which is read at its offset.
    pub(super) unpacked: Option<Box<dyn Read>>,
    /// Its first bytes, and the last ones that were read. If they change, it was truncated.
    pub(super) head: Vec<u8>,
    tail: Vec<u8>,
    pub(super) offset: u64,
    pub(super) last_read: Instant,
    /// Its length when that was last looked up. No read goes past it, since the bytes after it were written later.
    known_bytes: u64,
    /// The last read began with bytes that were written after those before them were read.
    has_later_write: bool,
}

/// Opens the file that has a position, at that position. The same inode is preferred, and then the newest file.
pub(super) fn find(position: &Position, mut paths: Vec<PathBuf>) -> Option<OpenFile> {
    // The inode only sets the order of the search: a copy has another one, and a deleted file's inode can be reused.
    // The sort is stable, so the other files stay in order of age.
    paths.sort_by_cached_key(|path| path.metadata().is_ok_and(|file| file.ino() == position.inode));
    let opened = paths.iter().rev().filter_map(|path| OpenFile::new(path).ok());
    opened.filter(|opened| opened.begins_like(position)).find_map(|opened| opened.skipped_to(position))
}

/// True for the file that ended at this position, or a copy of it.
pub(super) fn ends_at(path: &Path, end: &Position) -> bool {
    let Some(mut opened) = OpenFile::new(path).ok().and_then(|opened| opened.skipped_to(end)) else { return false };
    // A damaged archive has ended where it breaks off.
    opened.read().ok().flatten().is_none_or(|more| more.is_empty())
}

impl OpenFile {
    pub(super) fn new(path: &Path) -> io::Result<OpenFile> {
        let file = File::open(path)?;
        let mut head = Vec::new();
        let Unpacked { content: mut text, is_compressed, .. } = unpack_text(file.try_clone()?)?;
        text.by_ref().take(HEAD_BYTES as u64).read_to_end(&mut head)?;
        // A gzip stream cannot seek, so the bytes that were consumed to identify the file are put back in front of it.
        let unpacked = is_compressed.then(|| Box::new(io::Cursor::new(head.clone()).chain(text)) as Box<dyn Read>);
        let known_bytes = file.metadata()?.len();
        let last_read = Instant::now();
        Ok(OpenFile {
            file,
            unpacked,
            head,
            tail: Vec::new(),
            offset: 0,
            last_read,
            known_bytes,
            has_later_write: false,
        })
    }

    /// `None` if the file is shorter, or has other bytes before the position.
    fn skipped_to(mut self, position: &Position) -> Option<OpenFile> {
        let mut tail = vec![0; position.tail_bytes.min(TAIL_BYTES)];
        let start = position.offset.checked_sub(tail.len() as u64)?;
        let length = match &mut self.unpacked {
            Some(text) => {
                let skipped = io::copy(&mut text.take(start), &mut io::sink()).ok()?;
                text.read_exact(&mut tail).ok()?;
                skipped + tail.len() as u64
            }
            None => self.file.read_exact_at(&mut tail, start).and_then(|()| self.file.metadata()).ok()?.len(),
        };
        let has_position = length >= position.offset && xxh3_64(&tail) == position.tail_xxh3;
        has_position.then_some(OpenFile { offset: position.offset, tail, ..self })
    }

    /// The next bytes, which are none at its end; `None` if it was truncated.
    pub(super) fn read(&mut self) -> io::Result<Option<Vec<u8>>> {
        let mut chunk = vec![0; CHUNK_BYTES];
        let length = match &mut self.unpacked {
            Some(text) => text.read(&mut chunk)?,
            None => {
                // A chunk never mixes bytes that were already in the file with bytes that were appended later. Lines
                // without a timestamp get a neighbour's time in the first case, and the time of reading in the second.
                self.has_later_write = self.offset >= self.known_bytes;
                if self.has_later_write {
                    self.known_bytes = self.file.metadata()?.len();
                }
                let unread = usize::try_from(self.known_bytes.saturating_sub(self.offset)).unwrap_or(usize::MAX);
                self.file.read_at(&mut chunk[..unread.min(CHUNK_BYTES)], self.offset)?
            }
        };
        chunk.truncate(length);
        // The check follows the read, because a truncation between an earlier check and the read would go unnoticed.
        if self.unpacked.is_none() && !self.is_unchanged()? {
            return Ok(None);
        }
        if length > 0 {
            // A file that was short when it was opened is identified by more of its first bytes as it grows.
            let known = (self.head.len() as u64).checked_sub(self.offset).and_then(|known| usize::try_from(known).ok());
            self.head.extend(chunk.iter().skip(known.unwrap_or(length)).take(HEAD_BYTES - self.head.len()));
            self.tail.extend_from_slice(&chunk[length.saturating_sub(TAIL_BYTES)..]);
            self.tail.drain(..self.tail.len().saturating_sub(TAIL_BYTES));
            self.offset += length as u64;
            self.last_read = Instant::now();
        }
        Ok(Some(chunk))
    }

    /// Passes on the bytes of the last read.
    pub(super) fn push(&self, chunk: &[u8], lines: &mut LogFile, out: &mut Batcher) {
        if self.has_later_write {
            lines.note_later_write(SystemClock::new().now());
        }
        lines.push(chunk, &mut out.records);
    }

    fn is_unchanged(&self) -> io::Result<bool> {
        // The length alone would miss a file that was truncated and has since grown past the offset.
        for (known, offset) in [(&self.head, 0), (&self.tail, self.offset - self.tail.len() as u64)] {
            let mut found = vec![0; known.len()];
            if self.file.read_at(&mut found, offset)? < known.len() || found != *known {
                return Ok(false);
            }
        }
        Ok(self.file.metadata()?.len() >= self.offset)
    }

    /// True when a file that was read to its end has been deleted, or has been rotated and its writers seem to have
    /// moved on to a successor.
    pub(super) fn has_ended(&self, path: &Path) -> io::Result<bool> {
        let file = self.file.metadata()?;
        // The modification time lets old rotated files end without a wait. If that time is in the future, the time
        // since the last read is used.
        let unwritten = file.modified()?.elapsed().unwrap_or_else(|_| self.last_read.elapsed());
        let is_deleted = file.nlink() == 0;
        Ok(!self.is_at(path) && unwritten >= ROTATION_GRACE && (is_deleted || has_successor(path, &file)))
    }

    pub(super) fn is_deleted(&self) -> bool {
        self.file.metadata().is_ok_and(|file| file.nlink() == 0)
    }

    /// The position after its last whole line.
    pub(super) fn end_position(mut self) -> io::Result<Position> {
        let start = self.known_bytes.saturating_sub(CHUNK_BYTES as u64);
        self.tail.resize(usize::try_from(self.known_bytes - start).unwrap_or(CHUNK_BYTES), 0);
        self.file.read_exact_at(&mut self.tail, start)?;
        self.tail.truncate(self.tail.iter().rposition(|byte| *byte == b'\n').map_or(0, |at| at + 1));
        self.offset = start + self.tail.len() as u64;
        self.tail.drain(..self.tail.len().saturating_sub(TAIL_BYTES));
        self.position(self.offset)
    }

    pub(super) fn is_at(&self, path: &Path) -> bool {
        path.metadata().map(file_identity).ok() == self.file.metadata().map(file_identity).ok()
    }

    pub(super) fn begins_like(&self, position: &Position) -> bool {
        self.head.get(..position.head_bytes).is_some_and(|head| xxh3_64(head) == position.head_xxh3)
    }

    pub(super) fn position(&self, offset: u64) -> io::Result<Position> {
        let file = self.file.metadata()?;
        // The position can lie before the last byte that was read, and its hash may cover only bytes before it. If more
        // than `TAIL_BYTES` are held back, none remain, and the file is recognised by its first bytes alone.
        let unwritten = usize::try_from(self.offset.saturating_sub(offset)).unwrap_or(usize::MAX);
        let tail = &self.tail[..self.tail.len().saturating_sub(unwritten)];
        Ok(Position {
            offset,
            tail_bytes: tail.len(),
            tail_xxh3: xxh3_64(tail),
            head_bytes: self.head.len(),
            head_xxh3: xxh3_64(&self.head),
            inode: file.ino(),
            modified: modified(&file).0,
        })
    }
}

/// Returns the device and inode, which a rename does not change.
pub(super) fn file_identity(file: std::fs::Metadata) -> (u64, u64) {
    (file.dev(), file.ino())
}

/// Whether the file at `path`, or one rotated after `file`, has data.
///
/// The file at the path may be empty because it was rotated again.
fn has_successor(path: &Path, file: &std::fs::Metadata) -> bool {
    path.metadata().is_ok_and(|successor| successor.len() > 0)
        || rotated_files(path).iter().any(|rotated| rotated.metadata().is_ok_and(|later| is_later_file(file, &later)))
}

/// Whether `later` is another file that has data and is not older than `file`.
fn is_later_file(file: &std::fs::Metadata, later: &std::fs::Metadata) -> bool {
    later.len() > 0 && later.ino() != file.ino() && modified(later) >= modified(file)
}
