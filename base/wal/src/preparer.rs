//! The preparer's thread: keeps zero-filled files ready, so that a commit overwrites blocks that exist.
//!
//! A sync of a growing file also commits the file system's journal; one of a file whose blocks are written already does
//! not, which halves its time. Allocating without writing would not help: such blocks are marked in the journal as
//! well.
//!
//! Trimmed segments become spares too. While the log is busy they are kept; once it is quiet the surplus is deleted.

use crate::error::WalError;
use crate::format::SegmentHeader;
use crate::limits::{FILL_BYTES, FILL_PAUSE, FILL_SYNC_BYTES, PAGE_BYTES, SPARES_PREPARED, SURPLUS_SPARES_KEPT_FOR};
use crate::log::{LogState, SharedLog, Spare};
use crate::protection::{Protection, is_off};
use crate::writer::Step;
use basics::{OpenMode, ignore_error};
use std::io::IoSlice;
use std::path::Path;
use std::sync::Arc;

/// Fills spare segments with zeroes.
pub struct SegmentPreparer {
    shared: Arc<SharedLog>,
    zeroes: Vec<u8>,
    /// Whether it pauses while it fills; only a thread of its own may.
    pauses: bool,
    /// The segment that was being written at the last call of [`SegmentPreparer::delete_surplus`].
    last_segment: Option<u64>,
}

impl SegmentPreparer {
    pub(crate) fn new(shared: Arc<SharedLog>) -> SegmentPreparer {
        let bytes = FILL_BYTES.min(shared.settings.segment_bytes);
        let zeroes = vec![0; usize::try_from(bytes).unwrap_or(0)];
        SegmentPreparer { shared, zeroes, pauses: false, last_segment: None }
    }

    /// Works until the log is closed: the body of the preparer's thread.
    pub fn run(mut self) {
        self.pauses = true;
        loop {
            match self.step() {
                Step::Worked => {}
                Step::Closed => return,
                Step::Idle => {
                    let wake = &self.shared.wake_preparer;
                    let wait = wake.wait_while_for(&mut self.shared.lock(), is_idle, SURPLUS_SPARES_KEPT_FOR);
                    if wait.timed_out() {
                        self.delete_surplus();
                    }
                }
                Step::Failed => {
                    let pause = self.shared.settings.probe_interval;
                    let wake = &self.shared.wake_preparer;
                    wake.wait_while_for(&mut self.shared.lock(), |state| !state.is_closed, pause);
                }
            }
        }
    }

    /// Prepares one spare if one is needed. Deterministic: tests call it instead of [`SegmentPreparer::run`].
    pub fn step(&mut self) -> Step {
        let mut state = self.shared.lock();
        if state.is_closed {
            return Step::Closed;
        }
        if state.spares.len() >= SPARES_PREPARED {
            return Step::Idle;
        }
        let number = state.next_file;
        state.next_file += 1;
        drop(state);
        let path = self.shared.path_of_file(number);
        if self.prepare(&path).is_err() {
            ignore_error(
                self.shared.disk.remove_file(&path),
                "an unfinished spare holds nothing and goes at the next start",
            );
            return Step::Failed;
        }
        self.shared.lock().spares.push(Spare { path });
        Step::Worked
    }

    /// Deletes the spares beyond [`SPARES_PREPARED`] if the writer has begun no segment since the last call.
    pub(crate) fn delete_surplus(&mut self) {
        let mut state = self.shared.lock();
        let segment = state.segments.back().map(|segment| segment.id);
        if self.last_segment != segment {
            self.last_segment = segment;
            return;
        }
        let kept = state.spares.len().min(SPARES_PREPARED);
        let surplus = state.spares.split_off(kept);
        drop(state);
        for spare in surplus {
            ignore_error(self.shared.disk.remove_file(&spare.path), "the next start finds it to be a spare");
        }
    }

    fn prepare(&self, path: &Path) -> Result<(), WalError> {
        let settings = &self.shared.settings;
        let disk = &self.shared.disk;
        // Twice, because the writer must not find the disk full while this one is filled.
        if self.shared.bytes_above_reserve()? < 2 * settings.segment_bytes {
            return Err(WalError::DiskFull);
        }
        let file = disk.open(path, OpenMode::CreateNew).map_err(WalError::disk("create", path))?;
        let mut at = 0;
        while at < settings.segment_bytes {
            if self.shared.lock().is_closed {
                return Err(WalError::Closed);
            }
            let rest = usize::try_from(settings.segment_bytes - at).unwrap_or(usize::MAX);
            let zeroes = &self.zeroes[..self.zeroes.len().min(rest)];
            file.write_all_at(&mut [IoSlice::new(zeroes)], at).map_err(WalError::disk("write", path))?;
            at += zeroes.len() as u64;
            if at.is_multiple_of(FILL_SYNC_BYTES) {
                file.sync_data().map_err(WalError::disk("sync", path))?;
                self.pause();
            }
        }
        let page = SegmentHeader::SPARE.encode();
        debug_assert_eq!(page.len() as u64, PAGE_BYTES);
        file.write_all_at(&mut [IoSlice::new(page.as_slice())], 0).map_err(WalError::disk("write", path))?;
        file.sync_all().map_err(WalError::disk("sync", path))?;
        if !is_off(Protection::SpareDirSync) {
            disk.sync_dir(&settings.dir).map_err(WalError::disk("sync", &settings.dir))?;
        }
        Ok(())
    }

    /// Leaves processor and disk to the commits for a while, unless the active segment is half full and no spare is ready.
    fn pause(&self) {
        if self.pauses {
            let wake = &self.shared.wake_preparer;
            let half = self.shared.settings.segment_bytes / 2;
            wake.wait_while_for(
                &mut self.shared.lock(),
                |state: &mut LogState| !state.is_closed && (state.active_bytes < half || !state.spares.is_empty()),
                FILL_PAUSE,
            );
        }
    }
}

/// Whether the wal is open and has enough spare segments.
fn is_idle(state: &mut LogState) -> bool {
    !state.is_closed && state.spares.len() >= SPARES_PREPARED
}
