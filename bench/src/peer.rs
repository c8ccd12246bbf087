//! Builds and runs VictoriaLogs and VictoriaMetrics, and waits for any server to go idle.
//!
//! Start at [`Peer::build`].

use crate::day::{POLL_INTERVAL, WORK};
use crate::process::{FilesOf, process_cpu};
use std::fs::{self, File};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::{Child, Command};
use std::time::{Duration, Instant};
use std::{io, thread};
use testkit::{DEADLINE, http_client, reserve_address};

pub(crate) const VICTORIA_LOGS: Peer = Peer { name: "VictoriaLogs", program: "victoria-logs", version: "v1.52.2" };
pub(crate) const VICTORIA_METRICS: Peer =
    Peer { name: "VictoriaMetrics", program: "victoria-metrics", version: "v1.151.0" };
/// A server that has done nothing for this long is idle. VictoriaLogs flushes every five seconds.
const QUIET: Duration = Duration::from_secs(8);
/// The longest wait, which must cover the merges after a month of data.
const WAIT_TIMEOUT: Duration = Duration::from_secs(1_800);

/// A release of a server.
pub(crate) struct Peer {
    pub(crate) name: &'static str,
    program: &'static str,
    pub(crate) version: &'static str,
}

/// A running peer. Dropping it stops the process in order.
pub(crate) struct PeerProcess {
    child: Child,
    pub(crate) address: SocketAddr,
    /// The directory of its data.
    pub(crate) store: PathBuf,
}

impl Peer {
    /// Builds the server from its Go module unless an earlier run did, and returns the binary.
    pub(crate) fn build(&self) -> io::Result<PathBuf> {
        let Peer { name, program, version } = self;
        let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("../target/bench/{program}-{version}"));
        let binary = folder.join(program);
        if binary.is_file() {
            return Ok(binary);
        }
        if let Err(error) = Command::new("go").arg("version").output() {
            let advice = "install Go (https://go.dev/dl) and put it on the PATH";
            return Err(io::Error::other(format!("cannot run `go` to build {name}: {error}; {advice}")));
        }
        eprintln!("bench: building {name} {version}, which takes a few minutes once");
        fs::create_dir_all(&folder)?;
        let package = format!("github.com/VictoriaMetrics/{name}/app/{program}@{version}");
        let status =
            Command::new("nice").args(["go", "install", &package]).env("GOBIN", folder.canonicalize()?).status()?;
        if !status.success() {
            return Err(io::Error::other(format!("`go install {package}` ended with {status}")));
        }
        Ok(binary)
    }
}

impl PeerProcess {
    /// Starts a server with its files in `dir`, and waits until it takes requests.
    pub(crate) fn start(binary: &Path, dir: &Path, flags: &[&str]) -> io::Result<PeerProcess> {
        fs::create_dir_all(dir)?;
        let address = reserve_address()?;
        let store = dir.join("data");
        let child = Command::new(binary)
            .arg(format!("-httpListenAddr={address}"))
            .arg(format!("-storageDataPath={}", store.display()))
            .arg("-search.maxQueryDuration=2m")
            .args(flags)
            .stderr(File::create(dir.join("server.log"))?)
            .spawn()?;
        let mut process = PeerProcess { child, address, store };
        wait_until("the peer to listen", || match process.child.try_wait()? {
            Some(status) => Err(io::Error::other(format!("the peer ended with {status}; see {}", dir.display()))),
            None => Ok(http_client::get(address, "/health", DEADLINE).is_ok()),
        })?;
        Ok(process)
    }

    pub(crate) fn id(&self) -> u32 {
        self.child.id()
    }
}

impl Drop for PeerProcess {
    fn drop(&mut self) {
        if matches!(self.child.try_wait(), Ok(None)) {
            let id = rustix::process::Pid::from_child(&self.child);
            basics::ignore_error(rustix::process::kill_process(id, rustix::process::Signal::TERM), "it has just ended");
            basics::ignore_error(self.child.wait(), "the process has been waited for already");
        }
    }
}

/// Waits until a server has stopped working and changing the files in `store`.
pub(crate) fn wait_idle(process_id: u32, store: &Path) -> io::Result<()> {
    let mut files = FilesOf::default();
    let mut cpu = Duration::ZERO;
    let mut busy = Instant::now();
    wait_until(&format!("process {process_id} to go idle"), || {
        let files_now = FilesOf::dir(store)?;
        let cpu_now = process_cpu(process_id)?;
        if files_now != files || cpu_now.saturating_sub(cpu) >= WORK {
            busy = Instant::now();
        }
        files = files_now;
        cpu = cpu_now;
        Ok(busy.elapsed() >= QUIET)
    })
}

pub(crate) fn wait_until(what: &str, mut is_done: impl FnMut() -> io::Result<bool>) -> io::Result<()> {
    let begun = Instant::now();
    while !is_done()? {
        if begun.elapsed() > WAIT_TIMEOUT {
            return Err(io::Error::other(format!("waited {WAIT_TIMEOUT:?} for {what}")));
        }
        thread::sleep(POLL_INTERVAL);
    }
    Ok(())
}
