//! The processor time of a lock that is taken with `SET NX PX` and released by a script, as lock libraries do.
//!
//! `redis-benchmark` repeats one command, so most of its locks would be neither free nor its own.

use super::sides::{Side, Sides};
use crate::harness::process::process_cpu;
use crate::harness::stats::micros_each;
use std::io::{self, Read, Write};
use std::net::TcpStream;

const CONNECTIONS: u32 = 50;
const RELEASE: &str =
    "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) else return 0 end";
const TOKEN: &str = "6f1c2a9e4b7d4e0f8a3c5d2e1b9f7a60";

/// Microseconds for each of about `locks` locks, when each connection takes and then releases `pipeline` locks at a time.
pub(super) fn cpu_us(sides: &Sides, side: Side, pipeline: u32, locks: u32) -> io::Result<f64> {
    let mut streams =
        (0..CONNECTIONS).map(|_| TcpStream::connect(sides.address(side))).collect::<io::Result<Vec<_>>>()?;
    let mut loaded = [0; b"$40\r\n\r\n".len() + 40];
    streams[0].write_all(request(&["script", "load", RELEASE]).as_bytes())?;
    streams[0].read_exact(&mut loaded)?;
    let digest = String::from_utf8_lossy(&loaded[5..45]);
    let step = |words: &dyn Fn(&str) -> String, reply: &str| {
        let pipeline_of = |client| (0..pipeline).map(|lock| words(&format!("lock:{client}:{lock}"))).collect();
        ((0..CONNECTIONS).map(pipeline_of).collect::<Vec<String>>(), reply.repeat(pipeline as usize))
    };
    let steps = [
        step(&|key| request(&["set", key, TOKEN, "nx", "px", "30000"]), "+OK\r\n"),
        step(&|key| request(&["evalsha", &digest, "1", key, TOKEN]), ":1\r\n"),
    ];
    let rounds = locks.div_ceil(CONNECTIONS * pipeline);
    let before = process_cpu(sides.process(side))?;
    for (requests, wanted) in (0..rounds).flat_map(|_| &steps) {
        for (stream, request) in streams.iter_mut().zip(requests) {
            stream.write_all(request.as_bytes())?;
        }
        let mut replies = vec![0; wanted.len()];
        for stream in &mut streams {
            stream.read_exact(&mut replies)?;
            if replies != wanted.as_bytes() {
                return Err(io::Error::other(format!("{side:?} replied {:?}", String::from_utf8_lossy(&replies))));
            }
        }
    }
    let cpu = process_cpu(sides.process(side))?.saturating_sub(before);
    Ok(micros_each(cpu, u64::from(rounds * CONNECTIONS * pipeline)))
}

pub(super) fn request(words: &[&str]) -> String {
    words
        .iter()
        .fold(format!("*{}\r\n", words.len()), |request, word| format!("{request}${}\r\n{word}\r\n", word.len()))
}
