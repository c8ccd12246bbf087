//! Ceilings of the history of series, and how they fit together.

use basics::MIB;
use parts::merge_plan::{MERGE_PARTS_MAX, MERGE_PARTS_MIN};

/// Of the indexes of parts so much is kept in memory.
pub const KEPT_BYTES: u64 = 128 * MIB;
/// A series that had no sample in more seals in a row than these leaves the memory. It is found in parts, and begins anew with its
/// next sample. At a seal every ten minutes that is an hour.
pub const IDLE_SEALS_MAX: u8 = 6;
/// Most parts of a day an hour after its end, its largest aside: what comes late makes small ones.
pub const CLOSED_DAY_PARTS_MAX: usize = 6;
/// Most parts of a day before that: seven of each of three sizes. A question reads all of them.
pub const OPEN_DAY_PARTS_MAX: usize = 24;
/// Most samples of a merge: at some 20 nanoseconds each it takes a minute and a half.
pub const MERGED_SAMPLES_MAX: u64 = 1 << 32;
/// Series without their samples take this part of the memory for telemetry at most, and one tenant leaves room for others. Further
/// ones are refused and counted: no seal frees them.
pub(crate) const SERIES_SHARE_OF_BUDGET: u64 = 4;
/// Questions look at so many series of the head at a time: whoever appends waits no longer than for these.
pub(crate) const SERIES_AT_ONCE: usize = 1_024;
/// The memory budget is asked for so much at a time.
pub(crate) const CHARGE_BYTES: u64 = MIB;
/// Whoever asks is asked in turn whether to go on, every so many samples.
pub(crate) const SAMPLES_AT_ONCE: usize = 8_192;

const _: () = assert!(OPEN_DAY_PARTS_MAX >= 3 * (MERGE_PARTS_MIN - 1) && MERGE_PARTS_MAX >= MERGE_PARTS_MIN);
