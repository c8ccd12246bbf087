//! Follows all paths: finds new files, polls each in turn, and forgets those that are gone.
//!
//! Always true:
//! - a file is read under one name, although its links and its rotated names may match a pattern too;
//! - a quiet file costs one `stat` for each poll;
//! - with more files than descriptors, files take turns at being open.
//!
//! Start at [`run`].

use super::batch::Batcher;
use super::follow::{Arrival, FollowedFiles, Follower};
use super::open_file::{OpenFile, file_identity, find};
use super::patterns::Argument;
use super::positions::{self, Position, PositionChange, PositionStore};
use super::rotation::{is_compressed, live_paths, rotated_files};
use super::source::{Source, SourceSettings, modified};
use crate::failure::Failure;
use glob::Pattern;
use std::collections::{HashMap, HashSet};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

/// How often files without new lines are checked. A longer interval delays new lines, and a shorter one costs more
/// system calls while idle.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// With many files, the interval for quiet ones grows by this much for each.
const POLL_INTERVAL_PER_FILE: Duration = Duration::from_micros(300);
/// A path is quiet after this long without a change. By then its last record is sent, and a rotated file has ended.
const QUIET_AFTER: Duration = Duration::from_secs(2);
/// How often patterns are expanded again.
const DISCOVERY_INTERVAL: Duration = Duration::from_secs(2);
/// A path that a pattern has found is forgotten when it has had no file for this long.
const FORGET_AFTER: Duration = Duration::from_secs(60);
/// A file that was moved away from such a path, and has no successor, is closed when it has been quiet for this long.
const MOVED_FILE_KEPT: Duration = Duration::from_secs(3_600);
/// A rotated file is not written later than its live file, except for this long while it is copied or its writer reopens.
const ROTATION_LAG_MAX: Duration = Duration::from_secs(2);
/// The descriptors that are left for connections, directories and positions.
const SPARE_DESCRIPTORS: u64 = 64;

/// What to follow.
pub(super) struct WatchSettings {
    pub(super) arguments: Vec<Argument>,
    pub(super) excluded: Vec<Pattern>,
    pub(super) source: Arc<SourceSettings>,
    /// On the first run with an argument, what its files already hold is not sent.
    pub(super) begins_at_end: bool,
    pub(super) store: Arc<PositionStore>,
}

struct Watch {
    settings: WatchSettings,
    paths: Vec<WatchedPath>,
    open_count: usize,
    open_max: usize,
    /// Paths that were reported as not followed.
    skipped: HashSet<PathBuf>,
    /// The matches that are named like rotated files, each with its length when it was last seen.
    rotated: HashMap<PathBuf, u64>,
    followed: FollowedFiles,
    /// At the start, the positions of the paths that have lost their file since an earlier run, by the inode of that file.
    orphaned: HashMap<u64, (PathBuf, Position)>,
    /// The files of positions that are to be deleted.
    forgotten: Vec<PositionChange>,
}

struct WatchedPath {
    path: PathBuf,
    follower: Follower,
    is_from_pattern: bool,
    position_file: PathBuf,
    /// The position that was last handed over, and whether the follower was polled since.
    reported: Option<Position>,
    may_have_moved: bool,
    reported_end: Option<Position>,
    /// What was at the path before the last poll.
    stamp: Option<Stamp>,
    /// Another file has come to the path, and the follower has not been told.
    has_arrival: bool,
    /// The device of the last file at the path.
    device: Option<u64>,
    /// When it last changed or had lines.
    active_at: Instant,
    polled_at: Instant,
    /// It is polled in this round.
    is_due: bool,
    /// Only a change of the stamp can bring new lines.
    is_settled: bool,
}

/// Differs after a file is written, truncated, replaced or made readable.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Stamp {
    device: u64,
    inode: u64,
    bytes: u64,
    changed: (i64, i64),
}

/// Refuses inputs that cannot be followed together.
pub(super) fn check(named: &[Source]) -> Result<(), Failure> {
    let paths: HashSet<&PathBuf> = named.iter().map(|source| &source.path).collect();
    for source in named {
        if source.is_pipe() {
            return Err(Failure::usage("a pipe cannot be followed together with files".to_owned()));
        }
        if source.path.is_dir() {
            return source.check_readable();
        }
        // The follower of the live file also reads its rotated files, so their lines could be sent twice.
        if let Some(live) = live_paths(&source.path).iter().find(|live| paths.contains(live)) {
            let path = source.path.display();
            let live = live.display();
            return Err(Failure::usage(format!(
                "{path} is a rotated {live}; load it without -f, and follow only {live}"
            )));
        }
    }
    Ok(())
}

/// Follows all paths until the stop.
///
/// # Errors
/// When the position of a file that is there at the start cannot be used.
pub(super) fn run(settings: WatchSettings, out: &mut Batcher) -> Result<(), Failure> {
    let descriptors = service::descriptors::raise_open_files_limit();
    // A quarter is left for renamed files, which stay open beside their successors.
    let open_max = usize::try_from(descriptors.saturating_sub(SPARE_DESCRIPTORS) / 4 * 3).unwrap_or(usize::MAX).max(1);
    let mut watch = Watch {
        settings,
        paths: Vec::new(),
        open_count: 0,
        open_max,
        skipped: HashSet::new(),
        rotated: HashMap::new(),
        followed: FollowedFiles::new(),
        orphaned: HashMap::new(),
        forgotten: Vec::new(),
    };
    watch.begin(out)?;
    let mut discovered_at = Instant::now();
    while !out.is_stopped() {
        if !watch.poll_all(out) {
            std::thread::sleep(POLL_INTERVAL);
        }
        if discovered_at.elapsed() >= DISCOVERY_INTERVAL {
            watch.forget_missing(out);
            for (path, failure) in watch.discover(&[], out) {
                watch.skip(&path, &failure.message, out);
            }
            discovered_at = Instant::now();
        }
    }
    for index in 0..watch.paths.len() {
        watch.paths[index].close(out);
        watch.hand_over_if_due(out);
    }
    out.hand_over(watch.take_positions());
    Ok(())
}

impl Watch {
    fn begin(&mut self, out: &mut Batcher) -> Result<(), Failure> {
        let WatchSettings { arguments, store, begins_at_end, excluded, .. } = &self.settings;
        for argument in arguments.iter().filter(|argument| argument.is_pattern && argument.expand(excluded).is_empty())
        {
            out.warn(&format!("waiting for files that match {}", argument.path.display()));
        }
        // A file that has appeared since an earlier run is new, and is read from its start.
        let at_end: Vec<bool> =
            arguments.iter().map(|argument| *begins_at_end && !store.has_followed(&argument.path)).collect();
        for path in store.earlier_paths().into_iter().filter(|path| !path.exists()) {
            let Some(position) = store.saved(&path) else { continue };
            // A file that was renamed several times has a position under each name.
            if self.orphaned.get(&position.inode).is_none_or(|(_, other)| other.modified <= position.modified) {
                self.orphaned.insert(position.inode, (path, position));
            }
        }
        if let Some((_, failure)) = self.discover(&at_end, out).pop() {
            return Err(failure);
        }
        self.orphaned = HashMap::new();
        for argument in
            self.settings.arguments.iter().filter(|argument| argument.is_pattern || self.settings.begins_at_end)
        {
            self.settings.store.note_followed(&argument.path)?;
        }
        Ok(())
    }

    /// Begins to follow the paths that are new. `at_end` says for each argument whether its files begin at their end.
    fn discover(&mut self, at_end: &[bool], out: &mut Batcher) -> Vec<(PathBuf, Failure)> {
        let new_paths = self.new_paths(out);
        if new_paths.is_empty() {
            return Vec::new();
        }
        let mut live: HashSet<_> = self.paths.iter().filter_map(|watched| identity(&watched.path)).collect();
        let mut failures = Vec::new();
        for (path, argument) in new_paths {
            if identity(&path).is_some_and(|identity| !live.insert(identity)) {
                self.skip(&path, "the same file is followed under another name", out);
                continue;
            }
            match self.claim(&path, at_end.get(argument) == Some(&true)) {
                Ok((file, position)) => self.add(path, argument, file, position),
                Err(failure) => failures.push((path, failure)),
            }
        }
        failures
    }

    /// Takes a path for this process. Returns the file of its position, and where to begin.
    fn claim(&self, path: &Path, begins_at_end: bool) -> Result<(PathBuf, Option<Position>), Failure> {
        let (file, saved) = self.settings.store.claim(path)?;
        let saved = self.position_before_rename(path, saved).or(saved);
        if saved.is_some() || !begins_at_end {
            return Ok((file, saved));
        }
        let end = OpenFile::new(path).and_then(OpenFile::end_position).ok();
        // A restart must not begin at a later end.
        if end.is_some() {
            positions::save(&[(file.clone(), end)])?;
        }
        Ok((file, end))
    }

    /// How far an earlier run has read the file at a path under another name, unless the follower of that name finishes it.
    fn position_before_rename(&self, path: &Path, saved: Option<Position>) -> Option<Position> {
        let (earlier, position) = self.orphaned.get(&path.metadata().ok()?.ino())?;
        // The path's own position counts if it is further in this file, or in a rotated file that must be finished.
        let is_further = saved.is_some_and(|saved| saved.inode == position.inode && saved.offset >= position.offset);
        if is_further || saved.is_some_and(|saved| find(&saved, rotated_files(path)).is_some()) {
            return None;
        }
        let is_same = !live_paths(path).contains(earlier) && find(position, vec![path.to_owned()]).is_some();
        is_same.then_some(*position)
    }

    /// The paths that are not followed yet, each with the index of its argument.
    fn new_paths(&mut self, out: &mut Batcher) -> Vec<(PathBuf, usize)> {
        let mut all: HashSet<PathBuf> = self.paths.iter().map(|watched| watched.path.clone()).collect();
        let mut found = Vec::new();
        for (index, argument) in self.settings.arguments.iter().enumerate() {
            let paths = argument.expand(&self.settings.excluded).into_iter();
            found.extend(paths.filter(|path| all.insert(path.clone())).map(|path| (path, index)));
        }
        // A live file may be absent after its rotation. Its follower still has to finish the rotated files.
        let mut absent = Vec::new();
        for (path, argument) in found.iter().filter(|(path, _)| !self.rotated.contains_key(path)) {
            let is_absent = |live: &PathBuf| !live.exists() && self.settings.store.saved(live).is_some();
            let live = live_paths(path).into_iter().filter(is_absent).filter(|live| all.insert(live.clone()));
            absent.extend(live.map(|live| (live, *argument)));
        }
        found.extend(absent);
        self.skipped.retain(|path| all.contains(path));
        let is_start = self.paths.is_empty() && self.rotated.is_empty();
        let lengths_before = std::mem::take(&mut self.rotated);
        let mut new = Vec::new();
        for (path, argument) in found {
            let live = live_paths(&path).into_iter().find(|live| all.contains(live));
            let length_before = lengths_before.get(&path).copied();
            let is_rotated =
                is_compressed(&path) || live.is_some_and(|live| !self.is_written_apart(&path, &live, length_before));
            if is_rotated && self.settings.arguments[argument].is_pattern {
                let length = path.metadata().map_or(0, |file| file.len());
                self.rotated.insert(path, length);
            } else {
                new.push((path, argument));
            }
        }
        if is_start && let Some(example) = self.rotated.keys().min() {
            let files = crate::plural::counted(self.rotated.len(), "rotated or compressed file");
            out.warn(&format!("not following {files}, such as {}; load old lines without -f", example.display()));
        }
        new
    }

    /// Whether a file that is named like a rotated `live` has a writer of its own, as `worker.1.log` may beside `worker.log`.
    fn is_written_apart(&self, path: &Path, live: &Path, length_before: Option<u64>) -> bool {
        let Ok(file) = path.metadata() else { return false };
        let is_newer = live.metadata().is_ok_and(|live| modified(&file).since(modified(&live)) > ROTATION_LAG_MAX);
        let has_grown = length_before.is_some_and(|length| file.len() > length);
        let was_followed = length_before.is_none() && self.settings.store.saved(path).is_some();
        (is_newer || has_grown || was_followed) && !self.is_read_as_rotated(path, live)
    }

    /// Whether a file begins like one that has been at `live`, whose follower then reads it.
    fn is_read_as_rotated(&self, path: &Path, live: &Path) -> bool {
        let Ok(opened) = OpenFile::new(path) else { return false };
        let follower = self.paths.iter().find(|watched| watched.path == live).map(|watched| &watched.follower);
        let known = follower.into_iter().flat_map(Follower::known_positions).chain(self.settings.store.saved(live));
        known.filter(|position| position.head_bytes > 0).any(|position| opened.begins_like(&position))
    }

    fn add(&mut self, path: PathBuf, argument: usize, position_file: PathBuf, position: Option<Position>) {
        let source = Source { path: path.clone(), settings: self.settings.source.clone() };
        let now = Instant::now();
        let last_end = position.and_then(|_| positions::read(&positions::end_file(&position_file)));
        self.paths.push(WatchedPath {
            path,
            follower: Follower::new(source, position, last_end),
            is_from_pattern: self.settings.arguments[argument].is_pattern,
            position_file,
            reported: None,
            reported_end: last_end,
            may_have_moved: true,
            stamp: None,
            has_arrival: false,
            device: None,
            active_at: now,
            polled_at: now.checked_sub(DISCOVERY_INTERVAL).unwrap_or(now),
            is_due: false,
            is_settled: false,
        });
    }

    /// Tells the followers which files have come to their paths, and how far these were read under other names.
    fn hand_over_arrivals(&mut self, out: &mut Batcher) {
        if !self.paths.iter().any(|watched| watched.has_arrival) {
            return;
        }
        self.forget_rotated_names(out);
        let mut known: HashMap<u64, Vec<(usize, Position)>> = HashMap::new();
        for (index, watched) in self.paths.iter().enumerate() {
            for position in watched.follower.known_positions() {
                known.entry(position.inode).or_default().push((index, position));
            }
        }
        for index in 0..self.paths.len() {
            if !std::mem::take(&mut self.paths[index].has_arrival) {
                continue;
            }
            let inode = self.paths[index].stamp.map(|stamp| stamp.inode);
            let readers = inode.and_then(|inode| known.get(&inode)).map_or(&[][..], Vec::as_slice);
            let position = self.take_renamed(index, readers, out);
            self.paths[index].follower.note_arrival(Arrival { inode, position });
        }
        self.followed = self.paths.iter().filter_map(|watched| Some(watched.stamp?.inode)).collect();
    }

    /// The position of the file at a path, if it was followed under another name until it was renamed. `readers` have read a
    /// file with its inode.
    fn take_renamed(&mut self, index: usize, readers: &[(usize, Position)], out: &mut Batcher) -> Option<Position> {
        // The inode of a deleted file is soon used again.
        let path = &self.paths[index].path;
        let same =
            readers.iter().filter(|(_, position)| position.offset > 0 && find(position, vec![path.clone()]).is_some());
        let (reader, position) = same.max_by_key(|(reader, position)| (position.offset, *reader == index))?;
        if *reader == index {
            return None;
        }
        self.paths[*reader].is_settled = false;
        self.paths[*reader].follower.release(position.inode, out)
    }

    /// Stops following the paths to which a followed file has been rotated.
    fn forget_rotated_names(&mut self, out: &mut Batcher) {
        let all: HashSet<&PathBuf> = self.paths.iter().map(|watched| &watched.path).collect();
        let mut rotated = HashSet::new();
        for watched in self.paths.iter().filter(|watched| watched.has_arrival && watched.is_from_pattern) {
            let live = live_paths(&watched.path).into_iter().find(|live| all.contains(live));
            if live.is_some_and(|live| self.is_read_as_rotated(&watched.path, &live)) {
                rotated.insert(watched.path.clone());
            }
        }
        for mut watched in self.paths.extract_if(.., |watched| rotated.contains(&watched.path)) {
            watched.close(out);
            self.forgotten.push((watched.position_file, None));
        }
    }

    fn skip(&mut self, path: &Path, reason: &str, out: &Batcher) {
        if self.skipped.insert(path.to_owned()) {
            out.warn(&format!("not following {}: {reason}", path.display()));
        }
    }

    fn forget_missing(&mut self, out: &mut Batcher) {
        for mut watched in self.paths.extract_if(.., |watched| watched.is_gone()) {
            watched.close(out);
            // The files of a volume that is not mounted at the moment will be back, and must not be sent again.
            let folder = watched.path.ancestors().find_map(|folder| folder.metadata().ok());
            if folder.map(|folder| folder.dev()) == watched.device {
                self.forgotten.push((watched.position_file, None));
            }
        }
    }

    /// Gives each path one chunk, so a busy file cannot starve the others. Returns false if there was nothing to do.
    fn poll_all(&mut self, out: &mut Batcher) -> bool {
        let quiet_interval = POLL_INTERVAL_PER_FILE * u32::try_from(self.paths.len()).unwrap_or(u32::MAX);
        // One rotation may rename several followed files, so all paths are looked at before any is read.
        for watched in &mut self.paths {
            watched.is_due = watched.look(quiet_interval.max(POLL_INTERVAL));
        }
        self.hand_over_arrivals(out);
        self.open_count = self.paths.iter().map(|watched| watched.follower.open_count()).sum();
        let mut has_read = false;
        for index in 0..self.paths.len() {
            if !self.paths[index].is_due {
                continue;
            }
            while self.open_count >= self.open_max && self.close_stalest(index, out) {}
            let watched = &mut self.paths[index];
            self.open_count -= watched.follower.open_count();
            has_read |= watched.poll(&self.followed, out);
            self.open_count += watched.follower.open_count();
            self.hand_over_if_due(out);
        }
        self.hand_over_if_due(out);
        has_read
    }

    /// Closes the files of the path that has been quiet longest, other than `spared`. False if there is none.
    fn close_stalest(&mut self, spared: usize, out: &mut Batcher) -> bool {
        let open = self
            .paths
            .iter_mut()
            .enumerate()
            .filter(|(index, watched)| *index != spared && watched.follower.open_count() > 0);
        let Some((_, stalest)) = open.min_by_key(|(_, watched)| watched.active_at) else { return false };
        self.open_count -= stalest.follower.open_count();
        stalest.suspend(out);
        true
    }

    fn hand_over_if_due(&mut self, out: &mut Batcher) {
        if out.is_due() {
            out.hand_over(self.take_positions());
        }
    }

    /// The positions that have changed since the last call.
    fn take_positions(&mut self) -> Vec<PositionChange> {
        let mut changes = std::mem::take(&mut self.forgotten);
        for watched in self.paths.iter_mut().filter(|watched| watched.may_have_moved) {
            watched.may_have_moved = false;
            let position = watched.follower.position();
            if position.is_some() && position != watched.reported {
                watched.reported = position;
                changes.push((watched.position_file.clone(), position));
            }
            let last_end = watched.follower.last_end();
            if last_end.is_some() && last_end != watched.reported_end {
                watched.reported_end = last_end;
                changes.push((positions::end_file(&watched.position_file), last_end));
            }
        }
        changes
    }
}

impl WatchedPath {
    /// Looks at the path if its interval has passed. Returns whether it may have new lines.
    fn look(&mut self, mut quiet_interval: Duration) -> bool {
        if self.is_from_pattern && self.stamp.is_none() {
            quiet_interval = quiet_interval.max(DISCOVERY_INTERVAL);
        }
        let has_just_read = self.active_at > self.polled_at;
        let interval =
            if self.is_settled || self.active_at.elapsed() >= QUIET_AFTER { quiet_interval } else { POLL_INTERVAL };
        if !has_just_read && self.polled_at.elapsed() < interval {
            return false;
        }
        self.polled_at = Instant::now();
        let stamp = self.path.metadata().ok().map(|file| Stamp {
            device: file.dev(),
            inode: file.ino(),
            bytes: file.len(),
            changed: (file.ctime(), file.ctime_nsec()),
        });
        if stamp != self.stamp {
            self.has_arrival |= stamp.map(|stamp| stamp.inode) != self.stamp.map(|stamp| stamp.inode);
            self.stamp = stamp;
            self.device = stamp.map(|stamp| stamp.device).or(self.device);
            self.active_at = self.polled_at;
            self.is_settled = false;
        }
        !self.is_settled
    }

    fn poll(&mut self, followed: &FollowedFiles, out: &mut Batcher) -> bool {
        self.may_have_moved = true;
        let was_closed = self.follower.open_count() == 0;
        let has_read = self.follower.poll(followed, out);
        // Opening is a step of its own, and the file may be closed again before its next turn.
        if has_read && was_closed {
            self.follower.poll(followed, out);
        }
        if has_read {
            self.active_at = Instant::now();
        } else {
            self.is_settled = self.active_at.elapsed() >= QUIET_AFTER && self.follower.reads_only_its_path();
        }
        has_read
    }

    fn suspend(&mut self, out: &mut Batcher) {
        self.is_settled = self.follower.reads_only_its_path() && self.follower.is_at_end();
        self.may_have_moved = true;
        self.follower.suspend(out);
    }

    fn close(&mut self, out: &mut Batcher) {
        self.may_have_moved = true;
        self.follower.close(out);
    }

    fn is_gone(&self) -> bool {
        let kept = if self.follower.open_count() == 0 { FORGET_AFTER } else { MOVED_FILE_KEPT };
        self.is_from_pattern && self.stamp.is_none() && self.active_at.elapsed() >= kept
    }
}

fn identity(path: &Path) -> Option<(u64, u64)> {
    path.metadata().ok().map(file_identity)
}
