//! Limits of a manifest, and how they fit together.

use basics::{KIB, MIB};

/// Most parts. At 12 parts a day and 30 days this is enough for 700 tenants; beyond it a commit that adds is refused.
pub const PARTS_MAX: usize = 1 << 18;
/// Most files of a part.
pub const FILES_MAX: usize = 8;
/// Most tombstones at a time. Each is checked for every record that a query reads, so there must be few.
pub const TOMBSTONES_MAX: usize = 4_096;
/// Longest reason of a quarantine; [`super::Edit::quarantine`] cuts at it.
pub const REASON_BYTES_MAX: usize = 512;
/// Most ids that are given out, unused, and lower than a used one. Beyond it the lowest are abandoned, and a part with
/// one of those is refused. Far fewer seals and merges run at a time.
pub const OPEN_IDS_MAX: usize = 1_024;
/// Space in the file that commits which add parts leave free, so that a dozen quarantines still fit on a full disk.
pub const SPARE_BYTES: u64 = 8 * KIB;
/// Longest state; a longer one is not read.
pub const STATE_BYTES_MAX: u64 = 512 * MIB;

// A part with its files and a reason takes less than a kibibyte, and so does a tombstone.
const _: () = assert!((PARTS_MAX + TOMBSTONES_MAX) as u64 * KIB <= STATE_BYTES_MAX);
