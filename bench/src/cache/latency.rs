//! The latency of GET at a fixed rate.

use crate::harness::load::open_loop;
use crate::harness::stats::p99;
use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

/// Each sends one request at a time, and must be faster than its share of the rate.
const CONNECTIONS: u32 = 16;
const REQUESTS: u32 = 50_000;

/// The delay of GET that 99 of 100 do not exceed, counted from when the request was due.
pub(super) fn p99_at(address: SocketAddr, rate: f64) -> io::Result<Duration> {
    let mut streams = Vec::new();
    for _ in 0..CONNECTIONS {
        let stream = TcpStream::connect(address)?;
        stream.set_nodelay(true)?;
        streams.push(stream);
    }
    let delays = open_loop(streams, REQUESTS, Duration::from_secs_f64(1.0 / rate), |stream, _| {
        stream.write_all(b"*2\r\n$3\r\nGET\r\n$16\r\nkey:000000000001\r\n")?;
        // A reply of 64 bytes comes in one piece.
        if stream.read(&mut [0; 256])? == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        Ok(())
    })?;
    Ok(p99(&delays))
}
