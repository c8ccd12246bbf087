//! Follows one path as its file grows, is replaced by a longer copy, or is rotated by renaming or by copying and truncating.
//!
//! A path has one file at a time. When that file has ended, the rotated files that are newer follow, and then the file at the path.
//! A renamed file stays open until the next rotation, for workers that reopen late. A restart finds the saved position in whichever of them has it, and goes on in the same way.
//!
//! Start at [`Follower::poll`].

use super::batch::Batcher;
use super::open_file::{HEAD_BYTES, OpenFile, ends_at, find};
use super::positions::Position;
use super::read::{PAUSE, flush_quiet};
use super::rotation::rotated_files;
use super::source::{Source, calibrate, modified};
use collector::client::LogFile;
use std::collections::{HashSet, VecDeque};
use std::fs::File;
use std::io::{self, ErrorKind};
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::time::Instant;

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
    /// The parser of a file that was closed before its end, and how far it has read.
    suspended: Option<(Position, LogFile)>,
    /// The file that was last seen at the path.
    arrival: Arrival,
    /// The final positions of the files that were read completely, the most recent last.
    ended: VecDeque<Position>,
    /// The last problem that was reported.
    problem: String,
    /// The last poll has failed, for a reason that may pass.
    has_failed: bool,
}

/// A file that has come to a path. Only this one is opened there, since no other has been compared with the files of other paths.
#[derive(Default)]
pub(super) struct Arrival {
    pub(super) inode: Option<u64>,
    /// How far it was read under another name.
    pub(super) position: Option<Position>,
}

/// The inodes of the files at all followed paths.
pub(super) type FollowedFiles = HashSet<u64>;

impl Follower {
    /// `last_end` is what [`Follower::last_end`] has returned in an earlier run.
    pub(super) fn new(source: Source, saved: Option<Position>, last_end: Option<Position>) -> Follower {
        let ended = VecDeque::from_iter(last_end);
        let flushed_at = Instant::now();
        Follower {
            source,
            current: None,
            previous: None,
            flushed_at,
            saved,
            suspended: None,
            arrival: Arrival::default(),
            ended,
            problem: String::new(),
            has_failed: false,
        }
    }

    /// Where a restart must resume, once all records that were written are acknowledged.
    pub(super) fn position(&self) -> Option<Position> {
        // Bytes that were read but are not yet part of a record must be read again after a restart.
        let current = self.current.as_ref().and_then(|(opened, lines)| opened.position(lines.written_offset()).ok());
        current.or(self.saved).or(self.arrival.position).or(self.ended.back().copied())
    }

    /// Where the latest file has ended. Late lines make that file look newer than the one after it.
    pub(super) fn last_end(&self) -> Option<Position> {
        self.ended.back().copied()
    }

    /// Tells it which file is at its path now.
    pub(super) fn note_arrival(&mut self, arrival: Arrival) {
        self.arrival = arrival;
    }

    /// How many files it has open.
    pub(super) fn open_count(&self) -> usize {
        self.current.iter().chain(&self.previous).count()
    }

    /// Whether new lines can only come with a change of the file at its path.
    pub(super) fn reads_only_its_path(&self) -> bool {
        !self.has_failed
            && self.previous.is_none()
            && self.current.as_ref().is_none_or(|(opened, _)| opened.is_at(&self.source.path))
    }

    /// Whether it has read all that its open file holds.
    pub(super) fn is_at_end(&self) -> bool {
        self.current
            .as_ref()
            .is_some_and(|(opened, _)| opened.file.metadata().is_ok_and(|file| file.len() == opened.offset))
    }

    /// Sends the records that were held back, and closes its files. A later poll resumes as after a restart.
    ///
    /// An unfinished line is not sent: the position stays before it, and it is read again as a whole.
    pub(super) fn close(&mut self, out: &mut Batcher) {
        for (_, lines) in self.previous.iter_mut().chain(&mut self.current) {
            lines.flush(&mut out.records);
            out.counts.add(lines.take_counts());
        }
        if self.current.is_some() {
            self.saved = self.position();
        }
        self.current = None;
        self.previous = None;
    }

    /// Frees its descriptors for another path. Within a file, the record that is held back waits for its further lines.
    pub(super) fn suspend(&mut self, out: &mut Batcher) {
        let within = self.current.as_ref().and_then(|(opened, _)| opened.position(opened.offset).ok());
        if let Some(position) = within
            && !self.is_at_end()
        {
            self.saved = self.position();
            self.suspended = self.current.take().map(|(_, lines)| (position, lines));
        }
        self.close(out);
    }

    /// How far it has read each file that it knows.
    pub(super) fn known_positions(&self) -> impl Iterator<Item = Position> {
        self.ended.iter().copied().chain(self.arrival.position).chain(self.position())
    }

    /// Gives up a file that was renamed to another followed path, and returns how far it was read.
    pub(super) fn release(&mut self, inode: u64, out: &mut Batcher) -> Option<Position> {
        self.close(out);
        self.suspended.take_if(|(position, _)| position.inode == inode);
        self.ended.extend(self.saved.take_if(|saved| saved.inode == inode));
        self.ended.extend(self.arrival.position.take_if(|position| position.inode == inode));
        self.ended.iter().rfind(|end| end.inode == inode).copied()
    }

    /// Reads one chunk, or moves on to the next file. Returns false if there was nothing to do.
    pub(super) fn poll(&mut self, followed: &FollowedFiles, out: &mut Batcher) -> bool {
        // Late lines of the renamed file come first, because the next rotation closes that file.
        if self.read_previous(out) {
            return true;
        }
        let polled = self.step(followed, out).inspect_err(|error| {
            let problem = match error.kind() {
                ErrorKind::NotFound if !self.ended.is_empty() => return,
                ErrorKind::NotFound => format!("waiting for {} to appear", self.source.path.display()),
                _ => self.source.cannot_read(error),
            };
            // The path is retried at every poll, so a problem is reported only when it differs from the last one.
            if problem != self.problem {
                self.problem = problem;
                out.warn(&self.problem);
            }
        });
        // After a recovery, the same problem is news again.
        if matches!(polled, Ok(true)) && self.is_at_end() {
            self.problem.clear();
        }
        self.has_failed =
            polled.as_ref().is_err_and(|error| !matches!(error.kind(), ErrorKind::NotFound | ErrorKind::Unsupported));
        polled.unwrap_or(false)
    }

    /// Reads what a worker has written to a renamed file after it had ended.
    fn read_previous(&mut self, out: &mut Batcher) -> bool {
        let Some((opened, lines)) = &mut self.previous else { return false };
        let chunk = opened.read().ok().flatten();
        let has_read = chunk.as_ref().is_some_and(|chunk| !chunk.is_empty());
        // A deleted file is still read to its end. It is then closed, so that its disk space is freed.
        let is_gone = chunk.is_none() || !has_read && opened.is_deleted();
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

    /// Opens the suspended file again, if it is still at the path. Otherwise it is read again from the saved position.
    fn resume(&mut self) -> Option<(OpenFile, LogFile)> {
        let (position, lines) = self.suspended.take()?;
        let opened = find(&position, vec![self.source.path.clone()])?;
        self.saved = None;
        Some((opened, lines))
    }

    fn step(&mut self, followed: &FollowedFiles, out: &mut Batcher) -> io::Result<bool> {
        if let Some(resumed) = self.resume() {
            self.current = Some(resumed);
            return Ok(true);
        }
        // Without a current file, this step only opens the next one.
        let Some((opened, lines)) = &mut self.current else {
            let Some(opened) = self.next_file(followed, out)? else { return Ok(false) };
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
            let mut lines = self.source.lines(written.as_ref().map(modified), opened.offset);
            calibrate(&mut lines, &opened.file, opened.offset);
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
                // rsync and editors rename a longer copy over the file. A short file without times may also begin alike
                // because its program has printed the same banner again.
                let is_distinctive = opened.offset >= HEAD_BYTES as u64 || lines.timed_lines() > 0;
                if is_distinctive
                    && !opened.is_at(&self.source.path)
                    && let Some(copy) = find(&opened.position(opened.offset)?, vec![self.source.path.clone()])
                    && !rotated_files(&self.source.path).iter().any(|rotated| opened.is_at(rotated))
                {
                    *opened = copy;
                    return Ok(true);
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

    /// `None` if another file has come to the path since it was last seen.
    fn next_file(&mut self, followed: &FollowedFiles, out: &mut Batcher) -> io::Result<Option<OpenFile>> {
        let path = &self.source.path;
        // A file that cannot be opened at the moment may still be the saved one.
        if let Some(error) = File::open(path).err().filter(|error| error.kind() != ErrorKind::NotFound) {
            return Err(error);
        }
        // Most files are where they were. Listing the directory for each of thousands would take minutes.
        if let Some(saved) = self.saved.filter(|saved| saved.head_bytes > 0)
            && path.metadata().is_ok_and(|file| file.ino() == saved.inode)
            && let Some(opened) = find(&saved, vec![path.clone()])
        {
            self.saved = None;
            return Ok(Some(opened));
        }
        // A first run starts with the live file, and does not send files that were rotated before it.
        let rotated = if self.saved.is_some() || !self.ended.is_empty() { rotated_files(path) } else { Vec::new() };
        // After a restart, resume in the file that has the saved position, whatever its name is by now.
        if let Some(saved) = self.saved.take() {
            if saved.head_bytes > 0 {
                if let Some(opened) = find(&saved, rotated.iter().chain([path]).cloned().collect()) {
                    return Ok(Some(opened));
                }
                out.warn(&format!("the file that was last read at {} is gone, with any further lines", path.display()));
            }
            // The saved file is gone or was empty. Its time still tells which rotated files came after it.
            self.ended.push_back(saved);
        }
        // Several rotations may have passed, so the oldest unread rotated file comes before the live one. File times
        // are coarse, so an equal time counts as newer, and the contents decide whether a file was already read.
        let since = self.ended.back().map_or(i64::MAX, |end| end.modified);
        let newer = rotated.iter().filter(|path| is_left_to_read(path, since, followed));
        let unread = newer.filter_map(|path| Some((path, OpenFile::new(path).ok()?))).find(|(path, opened)| {
            !opened.head.is_empty() && !self.ended.iter().any(|end| opened.begins_like(end) && ends_at(path, end))
        });
        if let Some((path, opened)) = unread {
            // A worker has written late lines to it while no process had it open.
            let inode = opened.file.metadata()?.ino();
            let end = self.ended.iter().rfind(|end| end.inode == inode && end.head_bytes > 0);
            return Ok(end.and_then(|end| find(end, vec![path.clone()])).or(Some(opened)));
        }
        if let Some(opened) = self.arrival.position.take().and_then(|position| find(&position, vec![path.clone()])) {
            return Ok(Some(opened));
        }
        let opened = OpenFile::new(path)?;
        let is_expected = self.arrival.inode == Some(opened.file.metadata()?.ino());
        Ok(is_expected.then_some(opened))
    }
}

/// Whether a rotated file was written at `since` or later, and is not followed under its own name.
fn is_left_to_read(path: &Path, since: i64, followed: &FollowedFiles) -> bool {
    path.metadata().is_ok_and(|file| modified(&file).0 >= since && !followed.contains(&file.ino()))
}
