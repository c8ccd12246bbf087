//! Follows files as they grow, and through rotation by renaming or by copying and truncating.
//!
//! A path has one file at a time. When that file has ended, the rotated files that are newer follow, and then the file at the path.
//! A renamed file stays open until the next rotation, for workers that reopen late. A restart finds the saved position in whichever of them has it, and goes on in the same way.
//!
//! Start at [`Follower::poll`].

use super::positions::Position;
use super::read::{Batcher, CHUNK_BYTES, PAUSE, Source, decoded, flush_quiet, modified};
use super::rotation::{is_rotated, rotated_files};
use crate::failure::Failure;
use basics::Clock;
use collector::client::LogFile;
use service::SystemClock;
use std::collections::VecDeque;
use std::fs::File;
use std::io::{self, ErrorKind, Read};
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use xxhash_rust::xxh3::xxh3_64;

/// How often files without new lines are checked. A longer interval delays new lines, and a shorter one costs more
/// system calls while idle.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// A file is recognised by this many of its first bytes.
/// The inode is not enough, because a copied or compressed file has a new one.
const HEAD_BYTES: usize = 1_024;
/// Files may begin with the same banner, so this many of the last bytes that were read are compared too.
const TAIL_BYTES: usize = 4_096;
/// A renamed file has ended when its successor has lines and the file itself has not been written for this long. A
/// server's workers reopen their log file one by one. A longer wait would delay the lines of the successor.
const ROTATION_GRACE: Duration = Duration::from_secs(1);
/// How many ended files are remembered, so that none is read twice.
/// Older files are ruled out by their modification times alone.
const ENDED_MAX: usize = 64;

/// A followed path.
pub(super) struct Follower {
    source: Source,
    current: Option<(OpenFile, LogFile)>,
    /// The file that ended last.
    previous: Option<(OpenFile, LogFile)>,
    flushed_at: Instant,
    /// Where to resume, as long as no file is open.
    saved: Option<Position>,
    /// The final positions of the files that were read completely, the most recent last.
    ended: VecDeque<Position>,
    /// The last problem that was reported.
    problem: String,
}

/// A file that is being read.
struct OpenFile {
    file: File,
    /// `None` for a plain file, which is read at its offset.
    unpacked: Option<Box<dyn Read + Send>>,
    /// Its first bytes, and the last ones that were read. If they change, it was truncated.
    head: Vec<u8>,
    tail: Vec<u8>,
    offset: u64,
    last_read: Instant,
    /// Its length when that was last looked up. No read goes past it, since the bytes after it were written later.
    known_bytes: u64,
    /// The last read began with bytes that were written after those before them were read.
    has_later_write: bool,
}

/// Refuses inputs that cannot be followed together.
pub(super) fn check(sources: &[Source]) -> Result<(), Failure> {
    for Source { path, .. } in sources {
        // The follower of the live file also reads its rotated files, so their lines could be sent twice.
        if let Some(live) = sources.iter().find(|live| is_rotated(&live.path, path)) {
            let path = path.display();
            let live = live.path.display();
            return Err(Failure::usage(format!(
                "{path} is a rotated {live}; load it without -f, and follow only {live}"
            )));
        }
    }
    match sources.iter().find(|source| source.is_pipe() || source.path.is_dir()) {
        Some(source) if source.is_pipe() => {
            Err(Failure::usage("a pipe cannot be followed together with files".to_owned()))
        }
        Some(folder) => folder.check_readable(),
        None => Ok(()),
    }
}

/// Follows all paths until the stop.
pub(super) fn run(mut followers: Vec<Follower>, out: &mut Batcher) {
    while !out.is_stopped() {
        let mut has_read = false;
        // Each path gets one chunk per round, so a busy file cannot starve the others.
        for index in 0..followers.len() {
            has_read |= followers[index].poll(out);
            if out.is_due() {
                out.hand_over(followers.iter().map(Follower::position).collect());
            }
        }
        if !has_read {
            std::thread::sleep(POLL_INTERVAL);
        }
    }
    // On a stop, send the records that were held back for a possible stack trace. An unfinished line is not sent: the
    // position stays before it, and the next run reads it whole.
    for (_, lines) in
        followers.iter_mut().flat_map(|follower| follower.previous.iter_mut().chain(&mut follower.current))
    {
        lines.flush(&mut out.records);
        out.counts.add(lines.take_counts());
    }
    out.hand_over(followers.iter().map(Follower::position).collect());
}

impl Follower {
    pub(super) fn new(source: Source, saved: Option<Position>) -> Follower {
        let ended = VecDeque::new();
        let flushed_at = Instant::now();
        Follower { source, current: None, previous: None, flushed_at, saved, ended, problem: String::new() }
    }

    /// Where a restart must resume, once all records that were written are acknowledged.
    fn position(&self) -> Option<Position> {
        // Bytes that were read but are not yet part of a record must be read again after a restart.
        let current = self.current.as_ref().and_then(|(opened, lines)| opened.position(lines.written_offset()).ok());
        current.or(self.saved).or(self.ended.back().copied())
    }

    /// Reads one chunk, or moves on to the next file. Returns false if there was nothing to do.
    fn poll(&mut self, out: &mut Batcher) -> bool {
        // Late lines of the renamed file come first, because the next rotation closes that file.
        if self.read_previous(out) {
            return true;
        }
        let polled = self.step(out).inspect_err(|error| {
            let problem = match error.kind() {
                ErrorKind::NotFound => format!("waiting for {} to appear", self.source.path.display()),
                _ => self.source.cannot_read(error),
            };
            // The path is retried at every poll, so a problem is reported only when it differs from the last one.
            if problem != self.problem {
                self.problem = problem;
                out.progress.suspend(|| eprintln!("warning: {}", self.problem));
            }
        });
        polled.unwrap_or(false)
    }

    /// Reads what a worker has written to a renamed file after it had ended.
    fn read_previous(&mut self, out: &mut Batcher) -> bool {
        let Some((opened, lines)) = &mut self.previous else { return false };
        let chunk = opened.read().ok().flatten();
        let has_read = chunk.as_ref().is_some_and(|chunk| !chunk.is_empty());
        // A deleted file is still read to its end. It is then closed, so that its disk space is freed.
        let is_gone = chunk.is_none() || !has_read && opened.file.metadata().is_ok_and(|file| file.nlink() == 0);
        opened.push(&chunk.unwrap_or_default(), lines, out);
        if is_gone {
            lines.finish(&mut out.records);
        } else if opened.last_read.elapsed() >= PAUSE {
            lines.flush(&mut out.records);
        }
        // Move the recorded end past the late lines, or the file would look unread and be sent again. The recorded time
        // stays, because a later one could hide rotated files that have not been read.
        if has_read
            && let Some(end) = self.ended.back_mut()
            && let Ok(later) = opened.position(opened.offset)
        {
            *end = Position { modified: end.modified, ..later };
        }
        out.counts.add(lines.take_counts());
        self.previous.take_if(|_| is_gone);
        has_read
    }

    fn step(&mut self, out: &mut Batcher) -> io::Result<bool> {
        // Without a current file, this step only opens the next one.
        let Some((opened, lines)) = &mut self.current else {
            let opened = self.next_file(out)?;
            // An empty file cannot be recognised, and may be written and rotated between two polls. If no file has
            // ended yet, the time of the empty one is recorded, so that the search for newer rotated files has a
            // starting point.
            if opened.head.is_empty() {
                if let Ok(position) = opened.position(0)
                    && self.ended.is_empty()
                {
                    self.ended.push_back(position);
                }
                return Ok(false);
            }
            // Dates without a year take it from a rotated file's modification time, and from the clock in a live file.
            let written = (!opened.is_at(&self.source.path)).then(|| opened.file.metadata()).transpose()?;
            let lines = self.source.lines(written.as_ref().map(modified), opened.offset);
            self.current = Some((opened, lines));
            return Ok(true);
        };
        // Read one chunk. Only a file that yields no bytes can have ended.
        let has_ended = match opened.read() {
            Ok(Some(chunk)) if chunk.is_empty() => {
                // The last record is held back, since the next line may continue it. A pause of the writer ends it.
                if opened.last_read.elapsed() >= PAUSE {
                    lines.flush(&mut out.records);
                }
                opened.has_ended(&self.source.path)?
            }
            Ok(Some(chunk)) => {
                opened.push(&chunk, lines, out);
                flush_quiet(lines, &mut self.flushed_at, out);
                out.progress.inc(chunk.len() as u64);
                out.counts.add(lines.take_counts());
                return Ok(true);
            }
            // The file was truncated, as by `copytruncate`. Its unread lines are in the copy, if there is one. The
            // parser is kept, so a line or a stack trace continues across the switch.
            Ok(None) => match find(&opened.position(opened.offset)?, rotated_files(&self.source.path)) {
                Some(copy) => {
                    *opened = copy;
                    return Ok(true);
                }
                None => true,
            },
            // A damaged archive must not hold up the files after it.
            Err(error) if opened.unpacked.is_some() && !opened.is_at(&self.source.path) => {
                out.errors.push(format!("cannot read a rotated file of {}: {error}", self.source.path.display()));
                true
            }
            Err(error) => return Err(error),
        };
        // Record where the file ended, so that it is recognised among the rotated files and not read again.
        if has_ended {
            let mut end = opened.position(opened.offset)?;
            // A truncated file's copy may lack the last lines that were read, and then does not match this position. It
            // may also have the time of the truncation. One more nanosecond keeps it from counting as newer.
            end.modified += i64::from(opened.is_at(&self.source.path));
            lines.finish(&mut out.records);
            self.ended.drain(..self.ended.len().saturating_sub(ENDED_MAX));
            self.ended.push_back(end);
        }
        out.counts.add(lines.take_counts());
        if has_ended {
            // A worker that reopens late still writes to the renamed file, so that file stays open until the next one
            // ends. An archive gets no more lines, and a truncated file is opened again from its start.
            let is_renamed = opened.unpacked.is_none() && !opened.is_at(&self.source.path);
            let retired = self.previous.take();
            if is_renamed {
                self.previous = self.current.take();
            } else {
                self.current = None;
            }
            if let Some((_, mut lines)) = retired {
                lines.finish(&mut out.records);
                out.counts.add(lines.take_counts());
            }
        }
        Ok(has_ended)
    }

    fn next_file(&mut self, out: &mut Batcher) -> io::Result<OpenFile> {
        let path = &self.source.path;
        // A file that cannot be opened at the moment may still be the saved one.
        if let Some(error) = File::open(path).err().filter(|error| error.kind() != ErrorKind::NotFound) {
            return Err(error);
        }
        // A first run starts with the live file, and does not send files that were rotated before it.
        let rotated = if self.saved.is_some() || !self.ended.is_empty() { rotated_files(path) } else { Vec::new() };
        // After a restart, resume in the file that has the saved position, whatever its name is by now.
        if let Some(saved) = self.saved.take() {
            if saved.head_bytes > 0 {
                if let Some(opened) = find(&saved, rotated.iter().chain([path]).cloned().collect()) {
                    return Ok(opened);
                }
                let warning =
                    format!("the file that was last read at {} is gone, with any further lines", path.display());
                out.progress.suspend(|| eprintln!("warning: {warning}"));
            }
            // The saved file is gone or was empty. Its time still tells which rotated files came after it.
            self.ended.push_back(saved);
        }
        // Several rotations may have passed, so the oldest unread rotated file comes before the live one. File times
        // are coarse, so an equal time counts as newer, and the contents decide whether a file was already read.
        let since = self.ended.back().map_or(i64::MAX, |end| end.modified);
        let newer = rotated.iter().filter(|path| path.metadata().is_ok_and(|file| modified(&file).0 >= since));
        let unread = newer.filter_map(|path| Some((path, OpenFile::new(path).ok()?))).find(|(path, opened)| {
            !opened.head.is_empty() && !self.ended.iter().any(|end| opened.begins_like(end) && ends_at(path, end))
        });
        unread.map_or_else(|| OpenFile::new(path), |(_, opened)| Ok(opened))
    }
}

/// Opens the file that has a position, at that position. The same inode is preferred, and then the newest file.
fn find(position: &Position, mut paths: Vec<PathBuf>) -> Option<OpenFile> {
    // The inode only sets the order of the search: a copy has another one, and a deleted file's inode can be reused.
    // The sort is stable, so the other files stay in order of age.
    paths.sort_by_cached_key(|path| path.metadata().is_ok_and(|file| file.ino() == position.inode));
    let opened = paths.iter().rev().filter_map(|path| OpenFile::new(path).ok());
    opened.filter(|opened| opened.begins_like(position)).find_map(|opened| opened.skipped_to(position))
}

/// True for the file that ended at this position, or a copy of it.
fn ends_at(path: &Path, end: &Position) -> bool {
    let Some(mut opened) = OpenFile::new(path).ok().and_then(|opened| opened.skipped_to(end)) else { return false };
    // A damaged archive has ended where it breaks off.
    opened.read().ok().flatten().is_none_or(|more| more.is_empty())
}

impl OpenFile {
    fn new(path: &Path) -> io::Result<OpenFile> {
        let file = File::open(path)?;
        let mut head = Vec::new();
        let (mut text, is_compressed) = decoded(file.try_clone()?)?;
        text.by_ref().take(HEAD_BYTES as u64).read_to_end(&mut head)?;
        // A gzip stream cannot seek, so the bytes that were consumed to identify the file are put back in front of it.
        let unpacked =
            is_compressed.then(|| Box::new(io::Cursor::new(head.clone()).chain(text)) as Box<dyn Read + Send>);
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
    fn read(&mut self) -> io::Result<Option<Vec<u8>>> {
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
    fn push(&self, chunk: &[u8], lines: &mut LogFile, out: &mut Batcher) {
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

    /// True when a file that was read to its end has been rotated, and its writers seem to have moved on to a
    /// successor.
    fn has_ended(&self, path: &Path) -> io::Result<bool> {
        let file = self.file.metadata()?;
        // The modification time lets old rotated files end without a wait. If that time is in the future, the time
        // since the last read is used.
        let unwritten = file.modified()?.elapsed().unwrap_or_else(|_| self.last_read.elapsed());
        Ok(!self.is_at(path) && unwritten >= ROTATION_GRACE && has_successor(path, &file))
    }

    fn is_at(&self, path: &Path) -> bool {
        path.metadata().map(file_identity).ok() == self.file.metadata().map(file_identity).ok()
    }

    fn begins_like(&self, position: &Position) -> bool {
        self.head.get(..position.head_bytes).is_some_and(|head| xxh3_64(head) == position.head_xxh3)
    }

    fn position(&self, offset: u64) -> io::Result<Position> {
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
fn file_identity(file: std::fs::Metadata) -> (u64, u64) {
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
