//! Processors, memory, limits, the disk under the data, and the addresses of the configuration.

use super::Finding;
use crate::config::OutriggerConfig;
use crate::plural::counted;
use basics::{ByteSize, Disk, GIB, OpenMode, OsDisk};
use http::Uri;
use rustix::process::{Resource, getrlimit};
use std::io::{self, IoSlice};
use std::net::{TcpListener, TcpStream, ToSocketAddrs};
use std::path::Path;
use std::time::{Duration, Instant};

/// Syncs that are timed.
const SYNCS: usize = 15;
/// A sender waits for a sync before it is acknowledged; above this the delay is noticeable.
const SYNC_SLOW: Duration = Duration::from_millis(20);
/// Each connection and each part takes one.
const FILES_LEAST: u64 = 4_096;
const FREE_LEAST: u64 = 5 * GIB;
const CONNECT_DEADLINE: Duration = Duration::from_secs(2);

pub(super) fn check(config: &OutriggerConfig) -> Vec<Finding> {
    let memory = service::machine::memory_bytes();
    let budget = config.memory.budget.bytes(memory);
    let processors = std::thread::available_parallelism().map_or(0, usize::from);
    let mut found = vec![Finding::ok(format!(
        "{}, {} of memory, of which Outrigger uses at most {}",
        counted(processors, "CPU"),
        ByteSize(memory).rounded(),
        ByteSize(budget).rounded()
    ))];
    // The start raises the soft limit to this one.
    let files = getrlimit(Resource::Nofile).maximum.unwrap_or(u64::MAX);
    found.push(if files >= FILES_LEAST {
        Finding::ok(format!(
            "open file limit: {}",
            if files == u64::MAX { "unlimited".to_owned() } else { files.to_string() }
        ))
    } else {
        Finding::warn(
            format!("open file limit: {files}, which is too low for many senders"),
            "raise it with `ulimit -Hn 65536`, LimitNOFILE=65536 in the systemd unit, or --ulimit nofile=65536 \
             for a container",
        )
    });
    found.extend(disk(&config.data_dir));
    found
}

fn disk(data_dir: &Path) -> Vec<Finding> {
    // Before the first start the directory does not exist, so its nearest existing ancestor is checked.
    let there = data_dir.ancestors().find(|dir| !dir.as_os_str().is_empty() && dir.is_dir()).unwrap_or(Path::new("."));
    let mut found = Vec::new();
    let shown = data_dir.display();
    match OsDisk.free_bytes(there) {
        Ok(free) if free >= FREE_LEAST => {
            found.push(Finding::ok(format!("{shown}: {} free", ByteSize(free).rounded())))
        }
        Ok(free) => found.push(Finding::warn(
            format!("{shown}: only {} free", ByteSize(free).rounded()),
            "ingestion stops when the write-ahead log runs out of space; set retention_bytes for logs, traces \
             and metrics, or use a larger disk",
        )),
        Err(error) => {
            found.push(Finding::fail(format!("{shown}: {error}"), "choose a data_dir that this user can access"))
        }
    }
    match sync_time(there) {
        Ok(time) if time < SYNC_SLOW => found.push(Finding::ok(format!("{shown}: fsync takes {}", millis(time)))),
        Ok(time) => found.push(Finding::warn(
            format!("{shown}: fsync takes {}, which delays every write", millis(time)),
            "use an SSD or a dedicated disk; concurrent requests share one fsync",
        )),
        Err(error) => found.push(Finding::fail(
            format!("{shown}: not writable: {error}"),
            "choose a data_dir that this user can write to",
        )),
    }
    found
}

/// The median time of several syncs of one page each.
fn sync_time(dir: &Path) -> io::Result<Duration> {
    let path = dir.join(format!(".outrigger-doctor-{}", std::process::id()));
    let time = median_sync_time(&path);
    basics::ignore_error(
        OsDisk.remove_file(&path),
        "it is only a few kilobytes, and its name shows where it came from",
    );
    time
}

/// Creates a file and times several synced writes. The caller removes the file.
fn median_sync_time(path: &Path) -> io::Result<Duration> {
    let file = OsDisk.open(path, OpenMode::CreateNew)?;
    let mut times = Vec::with_capacity(SYNCS);
    for round in 0..SYNCS {
        let begun = Instant::now();
        file.write_all_at(&mut [IoSlice::new(&[7; 4_096])], 4_096 * round as u64)?;
        file.sync_data()?;
        times.push(begun.elapsed());
    }
    times.sort_unstable();
    Ok(times[SYNCS / 2])
}

fn millis(time: Duration) -> String {
    format!("{:.1} ms", time.as_secs_f64() * 1e3)
}

/// Checks the listen addresses, and the backends of the bridges.
pub(super) fn addresses(config: &OutriggerConfig, is_running: bool) -> Vec<Finding> {
    let mut found: Vec<Finding> =
        config.listeners().into_iter().map(|(key, address)| listener(key, &address.to_string(), is_running)).collect();
    let cache = if config.cache.backend.sentinels.is_empty() { config.cache.backend.url.as_deref() } else { None };
    found.extend(cache.map(|url| backend("cache.backend.url", url, 6_379)));
    for (host, port) in config.queue.broker_nodes() {
        let host = if host.contains(':') && !host.starts_with('[') { format!("[{host}]") } else { host };
        found.push(backend("queue.backend.url", &format!("tcp://{host}"), port));
    }
    found
}

/// Checks whether an address is free, or in use, perhaps by a running Outrigger.
fn listener(key: &str, address: &str, is_running: bool) -> Finding {
    match TcpListener::bind(address) {
        Ok(_) => Finding::ok(format!("{address} is free for {key}")),
        Err(error) if error.kind() == io::ErrorKind::AddrInUse && is_running => {
            Finding::ok(format!("{address} is in use for {key}, and Outrigger is running"))
        }
        Err(error) if error.kind() == io::ErrorKind::AddrInUse => {
            Finding::ok(format!("{address} is in use; unless Outrigger is already running there, change {key}"))
        }
        Err(error) => Finding::fail(
            format!("{address} cannot be used for {key}: {error}"),
            format!("set {key} to an address of this machine"),
        ),
    }
}

fn backend(key: &str, url: &str, usual_port: u16) -> Finding {
    // The URL may hold a password, so it is never printed.
    let Some(uri) = url.parse::<Uri>().ok().filter(|uri| uri.host().is_some()) else {
        return Finding::fail(format!("{key} is not a URL"), "run `outrigger check` to see the expected format");
    };
    let host = uri.host().unwrap_or_default();
    let port = uri.port_u16().unwrap_or(usual_port);
    let target = (host.trim_matches(['[', ']']), port);
    let connected = target.to_socket_addrs().and_then(|mut addresses| {
        let address = addresses.next().ok_or(io::ErrorKind::NotFound)?;
        TcpStream::connect_timeout(&address, CONNECT_DEADLINE)
    });
    match connected {
        Ok(_) => Finding::ok(format!("{host}:{port} is reachable ({key}); the login was not checked")),
        Err(error) => Finding::fail(
            format!("{host}:{port} is unreachable ({key}): {error}"),
            "start it, or correct the address; until then requests that need it are refused or spooled",
        ),
    }
}
