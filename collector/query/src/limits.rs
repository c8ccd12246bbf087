//! Ceilings of a query, and what happens at them.

use std::time::Duration;

/// Found records are remembered in steps of so many, each reserved before it is taken.
pub(crate) const FOUND_PER_RESERVATION: usize = 256;

/// Sequences are named in steps of so many, each reserved before it is taken.
pub(crate) const SEQUENCES_PER_RESERVATION: usize = 1_024;

/// How often the bytes of an answer's records are charged: the answer is held as records, then as JSON and as text.
pub(crate) const ANSWER_COPIES: u64 = 3;
/// What a record may take that its texts do not tell: its attributes that are numbers, their keys, the record itself.
/// Reserved before it is made; what it really took is charged afterwards.
pub(crate) const RECORD_ALLOWANCE_BYTES: u64 = 16 * 1_024;

/// What a record of a row group takes while it is read, its texts aside: numbers, ids and ends of texts.
pub(crate) const GROUP_RECORD_BYTES: u64 = 256;
/// What reading some records of a row group takes beside them: a page of each column, unpacked.
pub(crate) const PICKED_BYTES: u64 = 1 << 20;
/// A picked record counts as so many, since others may be longer than it.
pub(crate) const PICKED_SHARE: u64 = 4;
/// Most workers of one query.
pub(crate) const WORKERS_MAX: usize = 8;
/// What asking the index of a row group costs, in the same units as [`evaluate::QueryGuard::spend`].
pub(crate) const WORK_PER_GROUP: usize = 4 * 1_024;

/// A pipeline reserves its memory in steps of so many bytes, or in what it needs where no more is left.
pub(crate) const HELD_STEP_BYTES: u64 = 16 * 1_024;
/// What an entry of a hash table takes beside its key's bytes: its place in the table, twice since tables grow in
/// doubles, and the allocator's share.
pub const ENTRY_BYTES: u64 = 96;
/// Patterns that are given when the pipe names no number.
pub(crate) const PATTERNS_DEFAULT: usize = 100;
/// Most fields that `parse json` and `parse logfmt` make of one text; the first ones in it are made, and what is beyond
/// is left in the text.
pub(crate) const PARSED_FIELDS_MAX: usize = 256;
/// Most records whose surroundings are looked for at once: the newest ones.
pub(crate) const CONTEXT_HITS_MAX: usize = 100;
/// How long a pipeline, or a list of traces, may take beyond its deadline to make an answer of what was found in time.
pub(crate) const PIPES_GRACE: Duration = Duration::from_secs(2);
