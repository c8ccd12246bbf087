//! The limits of this crate, and what happens at each.

use model::limits::KEY_CHARGE_BYTES;
use std::time::Duration;

/// What a log record without a severity is charged for the text of one. A longer text names no level.
pub const SEVERITY_TEXT_CHARGE_BYTES: u64 = 16;

/// Longest type, message or stack trace of an exception that is copied from a line; the rest is only in the line.
pub const EXCEPTION_TEXT_BYTES_MAX: usize = 64 * 1024;

/// What the three keys of exceptions are charged, once for a request.
pub const EXCEPTION_KEYS_CHARGE_BYTES: u64 = 3 * (KEY_CHARGE_BYTES + 20);

/// Most distinct origins (containers, services) that the lines of a request may name; the records of further ones stay
/// in the stream they were sent in. Fluent Bit sends one origin in a request, and a node runs a few hundred.
pub const LINE_STREAMS_MAX: usize = 512;

/// Longest name of a service, pod or label that is taken from a line; a longer one is ignored. Kubernetes allows 253 bytes.
pub const LINE_NAME_BYTES_MAX: usize = 256;

/// Most known fields of a logfmt line that are read; further ones are ignored.
pub const LINE_FIELDS_MAX: usize = 16;

/// Most words before the level of a plain line, and the longest of them. With more, the line has no level.
pub const LINE_HEADER_WORDS_MAX: usize = 8;
/// See [`LINE_HEADER_WORDS_MAX`].
pub const LINE_HEADER_BYTES_MAX: usize = 160;

/// Oldest time of a line, before its receipt, that becomes its record's time. Lines thus reach back one partition at most.
pub const LINE_AGE_MAX: Duration = Duration::from_secs(24 * 3600);

/// How far a line's time may be after its receipt, or, whatever its age, before its observed time.
pub const LINE_CLOCK_SKEW_MAX: Duration = Duration::from_secs(60);

/// How far a time without a zone may be from the observed time and still count as UTC. Zones are 15 minutes apart or more.
pub const LINE_ZONELESS_SKEW_MAX: Duration = Duration::from_secs(7 * 60);

/// How much of a plain line is searched for the ids of a trace, and for the request of an access log.
pub const LINE_IDS_BYTES_MAX: usize = 2_048;

/// Most lines of a record before its stack trace; a later one is not recognised.
pub const CRASH_LINES_BEFORE_MAX: usize = 64;

/// The lines from which the layout of a file is learned, not counting indented ones.
pub const LAYOUT_LINES: usize = 128;

/// Most formats of times that are learned for one file. Lines in a further one have no time.
pub const LAYOUT_FORMATS_MAX: usize = 4;

/// With more lines than this for each time, a file is the plain output of a program, and its lines are not joined.
pub const UNTIMED_LINES_PER_TIME_MAX: usize = 40;

/// How far a time of day may go back, as at the end of summer time. A larger step passes midnight.
pub const CLOCK_BACK_MAX: Duration = Duration::from_secs(65 * 60);

/// How long after its time a line may reach its file and still show the writer's zone.
pub const WRITE_DELAY_MAX: Duration = Duration::from_secs(5);

/// The lines of a sender that are searched for a column of levels.
pub const SENDER_LINES: usize = 64;
/// In fewer different lines, words of the messages could pass for such a column.
pub const SENDER_LINES_MIN: usize = 8;
