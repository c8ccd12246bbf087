//! Limits of scripts, and what happens at each. Those of time and memory are in [`ScriptSettings`](crate::ScriptSettings).

use std::time::Duration;

/// How long a script may run on an event loop. Then it is rolled back, and runs again on another thread.
pub const SHORT_TIME: Duration = Duration::from_millis(1);
/// What it may allocate there, with the same consequence. This also bounds the time of a single instruction.
pub const SHORT_BYTES: usize = 256 * 1024;
/// The steps that one library call may announce there. A step takes a few nanoseconds.
pub const SHORT_STEPS: usize = 100_000;
/// The longest source that is compiled there. Lua needs quadratic time for long conditions.
pub const SHORT_SOURCE_BYTES: usize = 2 * 1024;
/// A script that needs more than [`SHORT_BYTES`] runs again with this much reserved.
pub const MEDIUM_BYTES: usize = 4 * 1024 * 1024;
/// Each further attempt gets this many times as much, up to the script's limit.
pub const GROWTH_FACTOR: usize = 8;
/// Longest source. A longer one is refused, because compiling cannot be interrupted: the worst source of this length
/// takes about a second. The longest script of BullMQ has 40 KB.
pub const SOURCE_BYTES_MAX: usize = 128 * 1024;
/// Memory that is reserved for the compiler, for each byte of a source.
pub const COMPILER_BYTES_PER_BYTE: usize = 32;
/// What a tenant's stored scripts may take, and at most an eighth of its memory for requests. At the limit those that came by
/// `EVAL` are evicted, and then `SCRIPT LOAD` is refused.
pub const STORED_BYTES_MAX: u64 = 32 * 1024 * 1024;
/// Stored scripts that came by `EVAL`. One more evicts the least recently used.
pub const EVALUATED_MAX: usize = 500;
/// Idle interpreters on one thread, each of another tenant. One more closes the least recently used.
pub const IDLE_INTERPRETERS_MAX: usize = 32;
/// An interpreter that holds more after a script is closed.
pub const IDLE_BYTES_MAX: usize = 2 * 1024 * 1024;
/// An interpreter keeps the buffers of a request up to this size.
pub const SPARE_REQUEST_BYTES_MAX: usize = 4 * 1024;
/// Most instructions between two looks at the clock.
pub const INSTRUCTIONS_PER_CHECK: u32 = 100;
/// One instruction can compare or copy all of a script's memory. An attempt with more memory looks at the clock more often, so that
/// its instructions pass over at most this much between two looks.
pub const BYTES_PER_CHECK: usize = 128 * 1024 * 1024;
/// Steps of library functions between two looks at the clock.
pub const STEPS_PER_CHECK: usize = 1_024;
/// The steps to convert one value between Lua and bytes.
pub const STEPS_PER_VALUE: usize = 16;
/// Bytes that are copied or compared in one step.
pub const BYTES_PER_STEP: usize = 16;
/// Nesting of a script's reply. A deeper table becomes an error in its place, as in Redis.
pub const REPLY_DEPTH_MAX: usize = 200;
/// Nesting of JSON and of decoded MessagePack. Deeper data raises an error, also if `cjson` is told to allow it.
pub const DATA_DEPTH_MAX: usize = 1_000;
/// Values that one function returns: Lua's own limit. More raise an error.
pub const RESULTS_MAX: usize = 8_000;
/// Places that a pattern may have to return to. More raise an error.
pub const PATTERN_CHOICES_MAX: usize = 5_000;
/// Lines of `redis.log` that a tenant may write in a second. Further ones are left out.
pub const LOG_LINES_PER_SECOND: usize = 10;
/// Longest such line, and longest error message of a script. Longer ones are cut.
pub const MESSAGE_BYTES_MAX: usize = 16 * 1024;
