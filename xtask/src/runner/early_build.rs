//! Makes the release builds of later suites in the background, while installations and earlier tests mostly wait.
//!
//! It runs at the lowest priority and prints nothing. A failure shows when the suite repeats the build.

use std::process::Stdio;
use std::sync::mpsc::{Receiver, RecvTimeoutError, SyncSender, sync_channel};
use std::thread::JoinHandle;
use std::time::Duration;

use super::{Profile, Selection};
use crate::stage;

/// How often the end of a build is checked for.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The builds in the background. Dropping it ends them: a run that is out of time must not wait for a suite that it has left out.
#[derive(Default)]
pub(crate) struct EarlyBuild {
    /// Tells once whether the binary was built.
    binary: Option<Receiver<bool>>,
    has_binary: bool,
    /// The builds end when this is dropped.
    stop: Option<SyncSender<()>>,
    thread: Option<JoinHandle<()>>,
}

impl EarlyBuild {
    /// Starts to build the release binary and then the optimised test programs, if a selection needs the binary.
    pub(crate) fn start(selections: Vec<Selection>) -> EarlyBuild {
        if selections.iter().all(|selection| selection.binary != Some(Profile::Release)) {
            return EarlyBuild::default();
        }
        let ((tx, rx), (stop, stopped)) = (sync_channel(1), sync_channel(0));
        let thread = std::thread::spawn(move || {
            if tx.send(build(&["build"], &stopped)).is_ok() {
                for selection in selections.iter().filter(|selection| selection.profile == Profile::Release) {
                    build(&[&["test", "--no-run"], selection.programs].concat(), &stopped);
                }
            }
        });
        EarlyBuild { binary: Some(rx), has_binary: false, stop: Some(stop), thread: Some(thread) }
    }

    /// Waits for the release binary, and tells whether it is there. Asking cargo would wait for the test programs too.
    pub(crate) fn wait_for_binary(&mut self) -> bool {
        if let Some(binary) = self.binary.take() {
            println!("waiting for `cargo build --release`, which runs in the background");
            self.has_binary = binary.recv() == Ok(true);
        }
        self.has_binary
    }
}

impl Drop for EarlyBuild {
    fn drop(&mut self) {
        self.stop = None;
        if self.thread.take().is_some_and(|thread| thread.join().is_err()) {
            eprintln!("the build in the background panicked");
        }
    }
}

fn build(arguments: &[&str], stopped: &Receiver<()>) -> bool {
    let mut command = stage::program("nice", &["-n", "19"]);
    command.arg(stage::cargo(&[]).get_program()).args(arguments).args(["--release", "--locked"]);
    let Ok(mut cargo) = command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).spawn() else {
        return false;
    };
    while matches!(cargo.try_wait(), Ok(None)) {
        if stopped.recv_timeout(POLL_INTERVAL) == Err(RecvTimeoutError::Disconnected) && cargo.kill().is_ok() {
            break;
        }
    }
    cargo.wait().is_ok_and(|status| status.success())
}
