//! Starts the servers that are measured, each with its own directory and a port on loopback.
//!
//! Start at [`start_collector`] for Outrigger with all its services, and at [`Server::start`] for any other process.

use super::waiting::{Polling, TIMEOUT};
use rustix::process::{Pid, Signal, kill_process};
use std::fs::{self, File};
use std::io;
use std::net::{SocketAddr, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan, binary_path};
use testkit::{DEADLINE, http_client};

/// Short, because a restart is timed with it.
const START_POLL_INTERVAL: Duration = Duration::from_millis(20);

/// A running server. Dropping it stops the process with SIGTERM.
pub(crate) struct Server {
    child: Child,
    pub(crate) address: SocketAddr,
}

/// How a server shows that it takes requests.
#[derive(Clone, Copy)]
pub(crate) enum Readiness {
    /// It accepts a connection.
    Listening,
    /// This path returns 200.
    Path(&'static str),
}

impl Server {
    /// Runs `command` in `dir`, and waits until the server at `address` is ready. Its output goes to `server.log`.
    pub(crate) fn start(
        command: &mut Command,
        dir: &Path,
        address: SocketAddr,
        readiness: Readiness,
    ) -> io::Result<Server> {
        fs::create_dir_all(dir)?;
        let program = command.get_program().display().to_string();
        let log_path = dir.join("server.log");
        let log = File::create(&log_path)?;
        command.current_dir(dir).stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log);
        let child = command.spawn().map_err(|error| io::Error::other(format!("cannot run {program}: {error}")))?;
        let mut server = Server { child, address };
        Polling::every(START_POLL_INTERVAL).until(&format!("{program} to start"), || {
            if let Some(status) = server.child.try_wait()? {
                let printed = fs::read_to_string(&log_path)?;
                return Err(io::Error::other(format!("{program} ended with {status}:\n{printed}")));
            }
            Ok(readiness.is_reached(address))
        })?;
        Ok(server)
    }

    pub(crate) fn id(&self) -> u32 {
        self.child.id()
    }

    /// Ends the process with SIGKILL.
    pub(crate) fn kill(mut self) -> io::Result<()> {
        self.child.kill()?;
        self.child.wait().map(drop)
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        if matches!(self.child.try_wait(), Ok(None)) {
            basics::ignore_error(kill_process(Pid::from_child(&self.child), Signal::TERM), "it has just ended");
            basics::ignore_error(self.child.wait(), "the process has been waited for already");
        }
    }
}

impl Readiness {
    fn is_reached(self, address: SocketAddr) -> bool {
        match self {
            Readiness::Listening => TcpStream::connect(address).is_ok(),
            Readiness::Path(path) => {
                http_client::get(address, path, DEADLINE).is_ok_and(|response| response.status == 200)
            }
        }
    }
}

/// Returns the command that runs one service of Outrigger with `config`, and with its data in `dir/data`.
pub(crate) fn service_command(service: &str, config: &str, dir: &Path) -> io::Result<Command> {
    fs::create_dir_all(dir)?;
    fs::write(dir.join("outrigger.yaml"), format!("data_dir: data\n{config}"))?;
    let mut command = Command::new(outrigger_binary()?);
    command.args([service, "--config", "outrigger.yaml"]);
    Ok(command)
}

/// Starts Outrigger as the tests do, and waits until it takes records.
pub(crate) fn start_collector(plan: &ProcessPlan) -> io::Result<OutriggerProcess> {
    fs::create_dir_all(&plan.work_dir)?;
    OutriggerProcess::start_accepting(plan, TIMEOUT).map_err(io::Error::other)
}

/// The binary that is measured.
pub(crate) fn outrigger_binary() -> io::Result<PathBuf> {
    binary_path().canonicalize()
}
