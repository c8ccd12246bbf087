//! Machines on which the commands of a page run as printed, with the usual ports and the host names of the examples.
//!
//! Each machine has a network namespace, and a directory that is also its home.

use rustix::process::{Pid, Signal, kill_process};
use std::os::unix::process::ExitStatusExt;
use std::path::PathBuf;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::{env, fs};
use tempfile::{NamedTempFile, TempDir};
use testkit::eventually;
use testkit::outrigger_process::binary_path;
use tests::network::{HUB, Network, machine_address};

pub(super) const A: usize = 0;
pub(super) const B: usize = 1;
const HOST_NAMES: [&str; 2] = ["a collector.fleet outrigger.example", "b"];

pub(super) struct Machines {
    network: Network,
    dir: TempDir,
    /// Lines of the shell that come before every command.
    pub(super) exports: Vec<String>,
}

/// A command. Dropping it sends SIGKILL.
pub(super) struct RunningCommand {
    child: Child,
    line: String,
    output: NamedTempFile,
}

impl Machines {
    pub(super) fn new() -> Machines {
        let machines = Machines { network: Network::enter(2), dir: tempfile::tempdir().unwrap(), exports: Vec::new() };
        let mut hosts = format!("127.0.0.1 localhost\n{HUB} minio\n");
        for (machine, names) in HOST_NAMES.iter().enumerate() {
            hosts += &format!("{} {names}\n", machine_address(machine));
            fs::create_dir(machines.home(machine)).unwrap();
        }
        fs::write(machines.dir.path().join("hosts"), hosts).unwrap();
        machines
    }

    pub(super) fn home(&self, machine: usize) -> PathBuf {
        self.dir.path().join(machine.to_string())
    }

    pub(super) fn write(&self, machine: usize, file: &str, text: &str) {
        fs::write(self.home(machine).join(file), text).unwrap();
    }

    /// Runs a command that must succeed and print `wanted`.
    #[track_caller]
    pub(super) fn run(&self, machine: usize, line: &str, wanted: &str) {
        let mut running = self.spawn(machine, line);
        assert!(running.wait_end().success() && running.has_printed(wanted), "wanted {wanted:?}: {running}");
    }

    /// Repeats a command until it succeeds and prints `wanted`.
    #[track_caller]
    pub(super) fn repeat(&self, machine: usize, line: &str, wanted: &str) {
        self.repeat_until(machine, line, |printed| printed.contains(wanted));
    }

    /// Repeats a command until it succeeds and its output is as expected.
    #[track_caller]
    pub(super) fn repeat_until(&self, machine: usize, line: &str, is_expected: impl Fn(&str) -> bool) {
        eventually("a command prints what is expected", || {
            let mut running = self.spawn(machine, line);
            if running.wait_end().success() && is_expected(&running.printed()) {
                Ok(())
            } else {
                Err(running.to_string())
            }
        });
    }

    /// Starts a command that goes on running, and waits until it prints `wanted`.
    #[track_caller]
    pub(super) fn start(&self, machine: usize, line: &str, wanted: &str) -> RunningCommand {
        self.start_while(machine, line, wanted, || ())
    }

    /// The same, while `cause` is called again and again.
    #[track_caller]
    pub(super) fn start_while(&self, machine: usize, line: &str, wanted: &str, cause: impl Fn()) -> RunningCommand {
        // A test that was started in the background would pass on that SIGINT is ignored.
        let mut running = self.spawn(machine, &format!("exec env --default-signal=INT {}", line.trim_end_matches('&')));
        eventually(&format!("a command prints {wanted:?}"), || {
            let is_running = running.child.try_wait().unwrap().is_none();
            if running.has_printed(wanted) {
                return Ok(());
            }
            assert!(is_running, "wanted {wanted:?}: {running}");
            cause();
            Err(running.to_string())
        });
        running
    }

    fn spawn(&self, machine: usize, line: &str) -> RunningCommand {
        let output = NamedTempFile::new_in(self.dir.path()).unwrap();
        let script = format!("mount --bind ../hosts /etc/hosts\numask 077\n{}\n{line}", self.exports.join("\n"));
        let path = format!("{}:{}", binary_path().parent().unwrap().display(), env::var("PATH").unwrap());
        let mut command = Command::new("unshare");
        command.args(["--mount", "sh", "-eu", "-c", &script]).current_dir(self.home(machine));
        command.env_clear().env("PATH", path).env("HOME", self.home(machine)).stdin(Stdio::null());
        // Unpacked programs, such as redis-cli, need their libraries.
        command.envs(std::env::var_os("LD_LIBRARY_PATH").map(|folders| ("LD_LIBRARY_PATH", folders)));
        command.stdout(output.as_file().try_clone().unwrap()).stderr(output.as_file().try_clone().unwrap());
        RunningCommand { child: self.network.on(machine, || command.spawn().unwrap()), line: line.to_owned(), output }
    }
}

impl RunningCommand {
    /// Presses Ctrl-C.
    #[track_caller]
    pub(super) fn interrupt(self) {
        self.stop(Signal::INT);
    }

    /// The command must still run, and end without an error of its own.
    #[track_caller]
    pub(super) fn stop(mut self, signal: Signal) {
        assert!(self.child.try_wait().unwrap().is_none(), "it has ended by itself: {self}");
        kill_process(Pid::from_child(&self.child), signal).unwrap();
        let status = self.wait_end();
        assert!(status.success() || status.signal() == Some(signal.as_raw()), "{status}: {self}");
    }

    fn has_printed(&self, wanted: &str) -> bool {
        self.printed().contains(wanted)
    }

    fn printed(&self) -> String {
        String::from_utf8_lossy(&fs::read(self.output.path()).unwrap()).into_owned()
    }

    #[track_caller]
    fn wait_end(&mut self) -> ExitStatus {
        eventually("a command ends", || self.child.try_wait().unwrap().ok_or_else(|| self.to_string()))
    }
}

impl std::fmt::Display for RunningCommand {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(formatter, "{}\nprinted:\n{}", self.line, self.printed())
    }
}

impl Drop for RunningCommand {
    fn drop(&mut self) {
        basics::ignore_error(self.child.kill(), "the command has ended already");
        basics::ignore_error(self.child.wait(), "the command has been waited for already");
    }
}
