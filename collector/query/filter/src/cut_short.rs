//! Why a result is incomplete.

/// Why a result is incomplete. If several reasons apply, the one listed first is reported.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum CutShort {
    /// Records from before a restart are still being replayed; any part of the result may lack some.
    Replaying,
    /// A part is damaged. Its records are missing; it is named in the log of the process.
    Damaged,
    /// Records could not be fetched from the bucket or from ClickHouse, or not in time.
    Unreachable,
    /// The memory of all queries together is in use.
    Memory,
    /// The query's time was up.
    Deadline,
}

impl CutShort {
    /// The reason as it is written in results.
    pub fn name(self) -> &'static str {
        match self {
            CutShort::Replaying => "replaying",
            CutShort::Damaged => "damaged",
            CutShort::Unreachable => "unreachable",
            CutShort::Memory => "memory",
            CutShort::Deadline => "deadline",
        }
    }

    /// The reason that a result gives. `flaw` says why some part was not read.
    pub fn first(is_replaying: bool, flaw: Option<CutShort>, stopped: Option<CutShort>) -> Option<CutShort> {
        is_replaying.then_some(CutShort::Replaying).or(flaw).or(stopped)
    }
}
