//! Keeps the position up to which the log was trimmed, and how replays went.
//!
//! The file is a mirrored [`StateFile`]: trimming is the way out of a full disk, so it must not need free space itself.

use crate::error::WalError;
use crate::format::SEQUENCE_MAX;
use crate::limits::{ATTEMPTS_KEPT_MAX, REPLAY_ATTEMPTS_MAX};
use crate::protection::{Protection, is_off};
use basics::{ByteReader, Disk, DiskEntry, StateError, StateFile, StateFormat, StateLayout};
use std::path::Path;
use std::sync::Arc;

const NAME: &str = "position";
const FORMAT: StateFormat = StateFormat {
    magic: *b"ORWALPOS",
    version: 2,
    bytes_max: 8 + 12 * ATTEMPTS_KEPT_MAX as u64,
    layout: StateLayout::Mirrored { spare_bytes: 0 },
};

/// What is remembered beside the segments.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct RememberedPositions {
    /// Everything below is forgotten.
    pub(crate) kept_from: u64,
    /// Segments whose replay panicked.
    pub(crate) attempts: [Attempts; ATTEMPTS_KEPT_MAX],
}

/// How often the replay of a segment panicked.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct Attempts {
    /// Id of the segment; 0 for none.
    pub(crate) segment_id: u64,
    pub(crate) count: u32,
}

impl RememberedPositions {
    /// Nothing is trimmed and nothing has gone wrong.
    pub(crate) const NOTHING: RememberedPositions =
        RememberedPositions { kept_from: 1, attempts: [Attempts { segment_id: 0, count: 0 }; ATTEMPTS_KEPT_MAX] };

    /// The failed attempts at a segment.
    pub(crate) fn attempts_at(&self, segment_id: u64) -> Option<&Attempts> {
        self.attempts.iter().find(|kept| kept.segment_id == segment_id)
    }

    /// Counts a panic during the replay of a segment.
    pub(crate) fn panicked_in(mut self, segment_id: u64) -> RememberedPositions {
        if is_off(Protection::ReplayGuard) {
            return self;
        }
        let count = self.attempts_at(segment_id).map_or(0, |kept| kept.count).saturating_add(1);
        // Its own slot, else a free one, else the least recently used.
        let slot = self.find_slot(segment_id).or_else(|| self.find_slot(0)).unwrap_or(ATTEMPTS_KEPT_MAX - 1);
        self.attempts[..=slot].rotate_right(1);
        self.attempts[0] = Attempts { segment_id, count };
        self
    }

    /// Finds the slot that counts a segment's attempts; ID 0 finds a free one.
    fn find_slot(&self, id: u64) -> Option<usize> {
        self.attempts.iter().position(|kept| kept.segment_id == id)
    }

    /// Says that a replay came to its end, so that only what was passed over is remembered.
    pub(crate) fn replay_ended(mut self) -> RememberedPositions {
        for attempt in self.attempts.iter_mut().filter(|kept| !kept.is_given_up()) {
            attempt.forget();
        }
        self
    }
}

impl Attempts {
    pub(crate) fn is_given_up(&self) -> bool {
        self.count >= REPLAY_ATTEMPTS_MAX
    }

    fn forget(&mut self) {
        *self = Attempts::default();
    }
}

/// The file with the position.
pub(crate) struct PositionFile {
    file: StateFile,
    /// The last write succeeded.
    is_written: bool,
    /// What is durable.
    remembered: RememberedPositions,
}

impl PositionFile {
    /// Reads the file. The state is `None` if the file is missing or cannot be trusted.
    pub(crate) fn open(
        disk: Arc<dyn Disk>,
        dir: &Path,
    ) -> Result<(PositionFile, Option<RememberedPositions>), WalError> {
        let mut file = StateFile::new(disk, dir.join(NAME), FORMAT);
        let found = trusted(file.read())?;
        let mut position = PositionFile { file, is_written: true, remembered: RememberedPositions::NOTHING };
        match found {
            Some(found) if is_off(Protection::PositionSyncAtOpen) => position.remembered = found,
            // Segments are deleted because of this position, and it may be in the page cache only.
            Some(found) => position.write(found)?,
            None => position.is_written = false,
        }
        Ok((position, found))
    }

    /// What was last made durable.
    pub(crate) fn remembered(&self) -> RememberedPositions {
        self.remembered
    }

    /// Makes `remembered` durable. After an error the old or the new one is found at the next start.
    pub(crate) fn write(&mut self, remembered: RememberedPositions) -> Result<(), WalError> {
        let written = self.file.write(&encode(remembered));
        self.is_written = written.is_ok();
        written?;
        self.remembered = remembered;
        Ok(())
    }

    /// Makes the findings of a start durable, unless the disk is full: the next start then finds them again.
    pub(crate) fn write_unless_disk_is_full(&mut self, remembered: RememberedPositions) -> Result<(), WalError> {
        if self.remembered == remembered && self.is_written {
            return Ok(());
        }
        match self.write(remembered) {
            Err(error) if error.is_disk_full() => {
                self.remembered = remembered;
                Ok(())
            }
            result => result,
        }
    }
}

/// Reads the position of a log that another process has open, and writes nothing. `None` as for [`PositionFile::open`].
pub(crate) fn read(disk: &dyn Disk, dir: &Path) -> Result<Option<RememberedPositions>, WalError> {
    trusted(FORMAT.read(disk, &dir.join(NAME)))
}

fn trusted(read: Result<Option<Vec<u8>>, StateError>) -> Result<Option<RememberedPositions>, WalError> {
    match read {
        // The headers of the segments know a position too.
        Err(StateError::Damaged { .. } | StateError::Disk { action: "read", .. }) => Ok(None),
        state => Ok(state?.and_then(|state| decode(&state))),
    }
}

/// Tells whether there is a position file, intact or not.
pub(crate) fn is_among(listing: &[DiskEntry]) -> bool {
    listing.iter().any(|entry| entry.name == NAME)
}

fn encode(remembered: RememberedPositions) -> Vec<u8> {
    let mut bytes = remembered.kept_from.to_le_bytes().to_vec();
    for kept in remembered.attempts {
        bytes.extend(kept.segment_id.to_le_bytes());
        bytes.extend(kept.count.to_le_bytes());
    }
    bytes
}

fn decode(bytes: &[u8]) -> Option<RememberedPositions> {
    let mut input = ByteReader(bytes);
    let kept_from = input.u64().filter(|position| *position <= SEQUENCE_MAX)?;
    let mut attempts = [Attempts::default(); ATTEMPTS_KEPT_MAX];
    for kept in &mut attempts {
        *kept = Attempts { segment_id: input.u64()?, count: input.u32()? };
    }
    Some(RememberedPositions { kept_from: kept_from.max(1), attempts })
}

#[cfg(test)]
mod tests;
