//! The resident memory of the embedded cache beside that of Valkey, after values of changing sizes were stored and mostly deleted.

use super::EMBEDDED;
use super::locks::request;
use super::sides::{Side, Sides};
use crate::harness::process::process_peak_memory_mib;
use crate::harness::{OURS, Run};
use std::io::{self, Read, Write};
use std::net::TcpStream;

/// Each size is written until it has this many bytes. Nine of its ten keys are then deleted.
const ROUND_BYTES: usize = 250_000_000;
const SIZES: [usize; 4] = [2_000, 3_000, 4_000, 5_000];
const PIPELINE: usize = 500;

/// Both sides may keep 410 MiB of keys.
pub(super) fn measure(run: &mut Run) -> io::Result<()> {
    for (name, side) in [(OURS, Side::LimitedEmbedded), ("Valkey", Side::Valkey)] {
        let sides = Sides::start(run.dir(), &[side])?;
        let mut stream = TcpStream::connect(sides.address(side))?;
        for size in SIZES {
            let value = "x".repeat(size);
            let keys = 0..run.size(ROUND_BYTES) / size;
            send(&mut stream, keys.clone().map(|key| request(&["set", &format!("{size}:{key}"), &value])), "+OK\r\n")?;
            let deletes = keys.filter(|key| key % 10 != 0).map(|key| request(&["del", &format!("{size}:{key}")]));
            send(&mut stream, deletes, ":1\r\n")?;
        }
        let peak = process_peak_memory_mib(sides.process(side))?;
        run.table(EMBEDDED).add("peak memory with values of changing sizes, MiB", name, peak);
    }
    Ok(())
}

fn send(stream: &mut TcpStream, mut requests: impl Iterator<Item = String>, reply: &str) -> io::Result<()> {
    loop {
        let pipeline: Vec<String> = requests.by_ref().take(PIPELINE).collect();
        if pipeline.is_empty() {
            return Ok(());
        }
        stream.write_all(pipeline.concat().as_bytes())?;
        let mut replies = vec![0; reply.len() * pipeline.len()];
        stream.read_exact(&mut replies)?;
        if replies != reply.repeat(pipeline.len()).as_bytes() {
            return Err(io::Error::other(format!("not every reply was {reply:?}")));
        }
    }
}
