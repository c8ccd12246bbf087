//! Ceilings of a manifest, and how they fit together.

use basics::{KIB, MIB};

/// Most parts. At 12 parts a day and 30 days this is room for 700 tenants; beyond it a commit that adds is refused.
pub const PARTS_MAX: usize = 1 << 18;
/// Most files of a part.
pub const FILES_MAX: usize = 8;
/// Most tombstones at a time. Each is asked for every record that a query reads, so there must be few.
pub const TOMBSTONES_MAX: usize = 4_096;
/// Longest reason of a quarantine; [`super::Edit::quarantine`] cuts at it.
pub const REASON_BYTES_MAX: usize = 512;
/// Most ids that are given out, unused, and lower than one that is used. When there are more the lowest are given up,
/// and a part that comes with one of those is refused. Seals and merges under way at a time are far fewer.
pub const OPEN_IDS_MAX: usize = 1_024;
/// Room in the file that commits which add parts leave free, so that a dozen quarantines still fit on a full disk.
pub const SPARE_BYTES: u64 = 8 * KIB;
/// Longest state; a longer one is not read.
pub const STATE_BYTES_MAX: u64 = 512 * MIB;

// A part with its files and a reason takes less than a kibibyte, and so does a tombstone.
const _: () = assert!((PARTS_MAX + TOMBSTONES_MAX) as u64 * KIB <= STATE_BYTES_MAX);
