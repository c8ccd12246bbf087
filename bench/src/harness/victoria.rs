//! Builds and starts VictoriaLogs and VictoriaMetrics.
//!
//! Start at [`Peer::start`].

use super::output_dir;
use super::server::{Readiness, Server};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{fs, io};
use testkit::reserve_address;

pub(crate) const VICTORIA_LOGS: Peer = Peer { name: "VictoriaLogs", program: "victoria-logs", version: "v1.52.2" };
pub(crate) const VICTORIA_METRICS: Peer =
    Peer { name: "VictoriaMetrics", program: "victoria-metrics", version: "v1.151.0" };

/// A release of a server.
pub(crate) struct Peer {
    pub(crate) name: &'static str,
    program: &'static str,
    pub(crate) version: &'static str,
}

impl Peer {
    /// Starts the server with its data in `dir/data`, and waits until it takes requests.
    pub(crate) fn start(&self, dir: &Path, retention_days: u32) -> io::Result<Server> {
        let address = reserve_address()?;
        let mut command = Command::new(self.build()?.canonicalize()?);
        command.arg(format!("-httpListenAddr={address}"));
        command.arg(format!("-retentionPeriod={retention_days}d"));
        command.args(["-storageDataPath=data", "-search.maxQueryDuration=2m"]);
        Server::start(&mut command, dir, address, Readiness::Path("/health"))
    }

    /// Builds the server from its Go module unless an earlier run did, and returns the binary.
    pub(crate) fn build(&self) -> io::Result<PathBuf> {
        let Peer { name, program, version } = self;
        let folder = output_dir().join(format!("{program}-{version}"));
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
