//! A checker of the replies to concurrent clients. Versions of a key only grow, so a stale or misrouted reply is detectable: no client may
//! read a version older than one acknowledged before the read began, or one that was never written.
//!
//! It is held against the real thing, and against faults that are planted between the cache-proxy and its server, which it has
//! to find.

use super::backend::RedisServer;
use super::process::{CacheProcess, RespClient};
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::time::{Duration, Instant};
use testkit::reserve_address;
use tests::environment::rounds;

const KEYS: usize = 8;
/// How late the news of a write may be that went past the cache-proxy.
const UPDATES_WITHIN: Duration = Duration::from_millis(500);

/// What stands between the cache-proxy and its server.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Fault {
    None,
    /// The news of a change never comes, as if values were kept after it: by a fill that comes too late, or by `NOLOOP`.
    NoUpdates,
    /// One reply is left out, so that the next ones come to the wrong requests.
    Shifted,
}

/// Passes bytes on between the cache-proxy and its server, with a fault.
fn stand_between(server: SocketAddr, fault: Fault) -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    std::thread::spawn(move || {
        for client in listener.incoming() {
            let Ok(client) = client else { return };
            let Ok(upstream) = TcpStream::connect(server) else { continue };
            let mut up = upstream.try_clone().unwrap();
            let mut down = client.try_clone().unwrap();
            let mut from = client;
            let mut to = upstream;
            std::thread::spawn(move || std::io::copy(&mut from, &mut to));
            std::thread::spawn(move || {
                let mut buffer = [0; 65536];
                let mut seen = 0;
                while let Ok(count @ 1..) = up.read(&mut buffer) {
                    let mut bytes = buffer[..count].to_vec();
                    seen += 1;
                    while fault == Fault::NoUpdates
                        && let Some(index) = bytes.windows(12).position(|part| part == b">2\r\n$10\r\ninv")
                    {
                        // Six lines: the message, its kind, and the key, each behind its length.
                        let mut ends = bytes[index..].iter().enumerate().filter(|(_, byte)| **byte == b'\n');
                        let end = ends.nth(5).map_or(bytes.len(), |(end, _)| index + end + 1);
                        bytes.drain(index..end);
                    }
                    // The first replies belong to the login.
                    if fault == Fault::Shifted && seen == 200 {
                        let lines = if bytes[0] == b'$' && bytes[1] != b'-' { 2 } else { 1 };
                        let mut ends = bytes.iter().enumerate().filter(|(_, byte)| **byte == b'\n');
                        let end = ends.nth(lines - 1).map_or(bytes.len(), |(end, _)| end + 1);
                        bytes.drain(..end);
                    }
                    if down.write_all(&bytes).is_err() {
                        return;
                    }
                }
            });
        }
    });
    address
}

#[derive(Default)]
struct Versions {
    begun: [AtomicU64; KEYS],
    acknowledged: [AtomicU64; KEYS],
}

/// Writes one version after the other.
fn write(group: &str, mut client: RespClient, known: &Versions, is_over: &AtomicBool) {
    let mut version = 0;
    while !is_over.load(Ordering::Relaxed) {
        version += 1;
        for key in 0..KEYS {
            known.begun[key].store(version, Ordering::SeqCst);
            if client.say(&format!("set near:{group}:{key} {version}")) == "OK" {
                known.acknowledged[key].store(version, Ordering::SeqCst);
            }
        }
        if group == "foreign" {
            std::thread::sleep(UPDATES_WITHIN * 2);
        }
    }
}

/// Lets clients read and write for a while; returns what they were told and must not have been.
fn errors(cache: &CacheProcess, server: SocketAddr, time: Duration) -> Vec<String> {
    let versions = Versions::default();
    let foreign = Versions::default();
    let is_over = AtomicBool::new(false);
    let reads = AtomicUsize::new(0);
    let found: Vec<String> = std::thread::scope(|threads| {
        threads.spawn(|| write("own", cache.open(), &versions, &is_over));
        threads.spawn(|| write("foreign", RespClient::to(server), &foreign, &is_over));
        let reader = || {
            let mut client = cache.open();
            let mut found = Vec::new();
            while !is_over.load(Ordering::Relaxed) && found.len() < 10 {
                for key in 0..KEYS {
                    let known = versions.acknowledged[key].load(Ordering::SeqCst);
                    let told = client.say(&format!("get near:own:{key}"));
                    reads.fetch_add(1, Ordering::Relaxed);
                    let version = told.parse::<u64>().unwrap_or(0);
                    // An error is not a wrong reply.
                    let is_wrong = version < known || version > versions.begun[key].load(Ordering::SeqCst);
                    if is_wrong && !told.starts_with("UNAVAILABLE") {
                        found.push(format!("own {key}: {told:?} after {known}"));
                    }
                    let known = foreign.acknowledged[key].load(Ordering::SeqCst);
                    let told = client.say(&format!("get near:foreign:{key}"));
                    let version = told.parse::<u64>().unwrap_or(0);
                    if version < known && !told.starts_with("UNAVAILABLE") {
                        // The news may be on its way, but not for long.
                        let started = Instant::now();
                        while client.say(&format!("get near:foreign:{key}")).parse::<u64>().unwrap_or(0) < known {
                            if started.elapsed() > UPDATES_WITHIN {
                                found.push(format!("foreign {key}: {told:?} long after {known}"));
                                break;
                            }
                        }
                    }
                }
            }
            found
        };
        let readers: Vec<_> = (0..4).map(|_| threads.spawn(reader)).collect();
        std::thread::sleep(time);
        is_over.store(true, Ordering::Relaxed);
        let lost = || vec!["a client lost its connection".to_owned()];
        readers.into_iter().flat_map(|reader| reader.join().unwrap_or_else(|_| lost())).collect()
    });
    assert!(!found.is_empty() || reads.load(Ordering::Relaxed) > 500, "too little was read to say anything: {reads:?}");
    found
}

fn errors_with(fault: Fault, namespace: &str, time: Duration) -> Vec<String> {
    let address = reserve_address().unwrap();
    let _server = RedisServer::with(address, &[]);
    let dir = tempfile::tempdir().unwrap();
    let between = if fault == Fault::None { address } else { stand_between(address, fault) };
    let yaml = format!("backend: {{ url: \"redis://{between}\", timeout: 1s }}\n  namespaces: [{namespace}]");
    let cache = CacheProcess::start_in(dir.path(), &yaml, "");
    errors(&cache, address, time)
}

mod suite_limits {
    use super::*;

    #[test]
    #[ignore = "suite limits"]
    fn concurrent_clients_are_told_nothing_old_and_nothing_of_others() {
        let seconds = u64::try_from(rounds(3, 60)).unwrap();
        for namespace in ["{ name: near, near: true }", "{ name: near }"] {
            let found = errors_with(Fault::None, namespace, Duration::from_secs(seconds));
            assert!(found.is_empty(), "{namespace}: {found:#?}");
        }
    }

    #[test]
    #[ignore = "suite limits"]
    fn the_checker_of_histories_finds_the_faults_that_are_planted() {
        // Reads and writes share a connection where nothing is kept near, so one gets the reply of the other.
        for (fault, namespace) in [(Fault::NoUpdates, "{ name: near, near: true }"), (Fault::Shifted, "{ name: near }")]
        {
            let found = errors_with(fault, namespace, Duration::from_secs(4));
            assert!(!found.is_empty(), "{fault:?} was not found");
        }
    }
}
