//! Requests at a fixed rate, whether earlier ones are answered or not: a stall delays all that were due meanwhile, and counts for
//! each of them.

use crate::stats::p99;
use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::{Duration, Instant};

/// Each sends one request at a time, and must be faster than its share of the rate.
const CONNECTIONS: u32 = 16;
const TIME: Duration = Duration::from_secs(2);

/// The delay of GET that 99 of 100 do not exceed, counted from when the request was due.
pub(super) fn p99_at(address: SocketAddr, rate: f64) -> io::Result<Duration> {
    let interval = Duration::from_secs_f64(f64::from(CONNECTIONS) / rate);
    let begin = Instant::now() + Duration::from_millis(50);
    std::thread::scope(|threads| {
        let connections: Vec<_> = (0..CONNECTIONS)
            .map(|number| threads.spawn(move || delays(address, begin + interval * number / CONNECTIONS, interval)))
            .collect();
        let mut all = Vec::new();
        for connection in connections {
            all.extend(connection.join().map_err(|_| io::Error::other("a connection of the load has failed"))??);
        }
        Ok(p99(&all))
    })
}

fn delays(address: SocketAddr, begin: Instant, interval: Duration) -> io::Result<Vec<Duration>> {
    let mut stream = TcpStream::connect(address)?;
    stream.set_nodelay(true)?;
    let mut due = begin;
    let mut delays = Vec::new();
    let mut reply = [0; 256];
    while due < begin + TIME {
        std::thread::sleep(due.saturating_duration_since(Instant::now()));
        stream.write_all(b"*2\r\n$3\r\nGET\r\n$16\r\nkey:000000000001\r\n")?;
        // A reply of 64 bytes comes in one piece.
        if stream.read(&mut reply)? == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        delays.push(due.elapsed());
        due += interval;
    }
    Ok(delays)
}
