//! Fuzz targets for libFuzzer and the ordinary tests: no panic, no endless run, and decoders that agree with their encoders.

use crate::{Host, LogLine, Pace, ScriptError, ScriptSettings, Scripts};
use basics::{Clock, MemoryBudget, Timestamp};
use mlua::{BString, Lua};
use resp::{Command, OwnedRequest, Protocol, Request};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

/// Any bytes as JSON: what is decoded can be encoded, and decoded again.
pub fn json(input: &[u8]) {
    let script = "cjson.encode_invalid_numbers(true)
        local is_json, value = pcall(cjson.decode, ARGV[1])
        if is_json then cjson.decode(cjson.encode(value)) end";
    check_ends_well(script, &[input]);
}

/// Any bytes as MessagePack: what is unpacked can be packed, and unpacked again.
pub fn message_pack(input: &[u8]) {
    // A table that is a key, and is nested too deeply, is packed as nil.
    let script = "local is_packed, value = pcall(cmsgpack.unpack, ARGV[1])
        local is_read, why = pcall(cmsgpack.unpack, cmsgpack.pack(is_packed and value))
        assert(is_read or why == 'table index is nil', why)";
    check_ends_well(script, &[input]);
}

/// A format of `struct`, a line end, and data: a format of a fixed size reads exactly that much.
pub fn structs(input: &[u8]) {
    let script = "local values, is_fixed, size = {pcall(struct.unpack, ARGV[1], ARGV[2])}, pcall(struct.size, ARGV[1])
        assert(not is_fixed or not values[1] or values[#values] == size + 1)
        pcall(function() struct.pack(ARGV[1], unpack(values, 2)) end)";
    check_ends_well(script, &two_lines(input));
}

/// A pattern, a line end, and a text: our matcher finds what Lua's own finds, and fails where that fails.
pub fn patterns(input: &[u8]) {
    const SCRIPT: &str = "local function shown(is_ok, ...)
            local all = {...}
            for i = 1, select('#', ...) do all[i] = tostring(all[i]) end
            return is_ok and table.concat(all, '|') or 'error'
        end
        return shown(pcall(string.find, ARGV[2], ARGV[1])) .. shown(pcall(string.gsub, ARGV[2], ARGV[1], '<%1>'))";
    // Lua's own matcher recurses for each item of the pattern.
    let [pattern, text] = two_lines(input.get(..500).unwrap_or(input));
    let Some(ours) = evaluate(SCRIPT, &[pattern, text]) else { return };
    let lua = Lua::new();
    lua.globals().set("ARGV", [pattern, text].map(BString::from)).expect("there is no limit of memory");
    let output: BString = lua.load(SCRIPT).eval().expect("the script catches errors");
    assert_eq!(BString::from(ours), [format!("${}\r\n", output.len()).as_bytes(), &output, b"\r\n"].concat());
}

fn two_lines(input: &[u8]) -> [&[u8]; 2] {
    let mut lines = input.splitn(2, |byte| *byte == b'\n');
    [(); 2].map(|()| lines.next().unwrap_or_default())
}

fn check_ends_well(script: &str, arguments: &[&[u8]]) {
    if let Some(reply) = evaluate(script, arguments) {
        assert_eq!(String::from_utf8_lossy(&reply), "$-1\r\n");
    }
}

/// Returns a script's reply; `None` if it reached a limit.
fn evaluate(script: &str, arguments: &[&[u8]]) -> Option<Vec<u8>> {
    thread_local! {
        static SCRIPTS: Scripts = scripts(&MemoryBudget::new(1 << 28));
    }
    match SCRIPTS.with(|scripts| run(scripts, &mut Recorder::default(), Pace::Long, script, arguments)) {
        Ok(reply) => Some(reply),
        Err(error) => {
            assert!(error.is_stop(), "{error}");
            None
        }
    }
}

/// A tenant whose scripts may take 16 MiB, and look at the clock 20,000 times.
pub(crate) fn scripts(budget: &MemoryBudget) -> Scripts {
    let timeout = Duration::from_millis(200);
    let settings = ScriptSettings { timeout, busy_after: timeout, bytes_max: 16 << 20 };
    Scripts::new(settings, budget, Arc::new(TickingClock::default()), 7)
}

pub(crate) fn run(
    scripts: &Scripts,
    host: &mut Recorder,
    pace: Pace,
    script: &str,
    arguments: &[&[u8]],
) -> Result<Vec<u8>, ScriptError> {
    let request =
        OwnedRequest::from_arguments([b"eval", script.as_bytes(), b"0"].into_iter().chain(arguments.iter().copied()));
    let mut out = Vec::new();
    scripts.evaluate(Command::Eval, &request.borrow(), Protocol::Two, pace, host, &mut out).map(|()| out)
}

/// Advances by ten microseconds whenever it is read, so a script stops at the same place on every machine.
#[derive(Debug, Default)]
pub(crate) struct TickingClock(AtomicU64);

impl Clock for TickingClock {
    fn now(&self) -> Timestamp {
        Timestamp(0)
    }

    fn monotonic(&self) -> Duration {
        Duration::from_micros(self.0.fetch_add(10, Ordering::Relaxed))
    }
}

/// Replies to every command with `OK`, and counts those that were committed.
#[derive(Debug, Default)]
pub(crate) struct Recorder {
    pending: usize,
    pub(crate) committed: usize,
}

impl Host for Recorder {
    fn begin(&mut self) {
        assert_eq!(self.pending, 0, "each attempt is committed or rolled back");
    }

    fn call(&mut self, _: Command, _: &Request<'_>, _: Protocol) -> Option<&[u8]> {
        self.pending += 1;
        Some(b"+OK\r\n")
    }

    fn permits(&self, _: Command, _: &Request<'_>) -> bool {
        true
    }

    fn commit(&mut self, _: &[LogLine]) {
        self.committed += std::mem::take(&mut self.pending);
    }

    fn roll_back(&mut self) {
        self.pending = 0;
    }
}

#[cfg(test)]
mod tests;
