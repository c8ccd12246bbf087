//! Makes the release builds of later suites in the background, while installations and earlier tests mostly wait.
//!
//! It runs at the lowest priority and prints nothing. A failure shows when the suite repeats the build.

use std::sync::mpsc::{Receiver, sync_channel};
use std::thread::JoinHandle;

use super::{Profile, Selection};
use crate::stage;

/// The builds in the background. Dropping it waits for them.
#[derive(Default)]
pub(crate) struct EarlyBuild {
    /// Tells once whether the binary was built.
    binary: Option<Receiver<bool>>,
    has_binary: bool,
    thread: Option<JoinHandle<()>>,
}

impl EarlyBuild {
    /// Starts to build the release binary and then the optimised test programs, if a selection needs the binary.
    pub(crate) fn start(selections: Vec<Selection>) -> EarlyBuild {
        if selections.iter().all(|selection| selection.binary != Some(Profile::Release)) {
            return EarlyBuild::default();
        }
        let (tx, rx) = sync_channel(1);
        let thread = std::thread::spawn(move || {
            if tx.send(build(&["build"])).is_ok() {
                for selection in selections.iter().filter(|selection| selection.profile == Profile::Release) {
                    build(&[&["test", "--no-run"], selection.programs].concat());
                }
            }
        });
        EarlyBuild { binary: Some(rx), has_binary: false, thread: Some(thread) }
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
        if self.thread.take().is_some_and(|thread| thread.join().is_err()) {
            eprintln!("the build in the background panicked");
        }
    }
}

fn build(arguments: &[&str]) -> bool {
    let mut command = stage::program("nice", &["-n", "19"]);
    stage::succeeds(command.arg(stage::cargo(&[]).get_program()).args(arguments).args(["--release", "--locked"]))
}
