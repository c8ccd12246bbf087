//! A process on the usual ports, against which the commands of a page run as printed.
//!
//! It runs in a network of its own where those ports are free (`unshare --net`, for root). Where that is not allowed, it
//! runs in ours, one test at a time, and the usual ports must be free.

use std::fs;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use testkit::eventually;
use testkit::outrigger_process::binary_path;
use tests::environment::{repository, require_program, run};
use tests::pages::commands;

/// Waits until no other test uses the usual ports. A lock on a file excludes other test processes as well as other threads.
fn lock_usual_ports() -> fs::File {
    let file = fs::File::open(repository().join("Cargo.toml")).unwrap();
    file.lock().unwrap();
    file
}

/// A process on the usual ports, and the network it is in. Dropping it sends SIGKILL.
pub(crate) struct Collector {
    child: Child,
    has_own_network: bool,
    _usual_ports: Option<fs::File>,
}

impl Collector {
    /// Starts it in `dir`, with `data` and `log` there, and waits until it is ready. `variables` are assignments of the shell.
    pub(crate) fn start(dir: &Path, variables: &str) -> Collector {
        require_program("curl");
        let binary = binary_path();
        let has_own_network = run("unshare", &["--net", "true"]).is_ok();
        let usual_ports = (!has_own_network).then(lock_usual_ports);
        let start = format!("exec env {variables} '{}' --data '{}'", binary.display(), dir.join("data").display());
        let mut command = if has_own_network {
            require_program("ip");
            let mut command = Command::new("unshare");
            command.args(["--net", "sh", "-c", &format!("ip link set lo up && {start}")]);
            command
        } else {
            let mut command = Command::new("sh");
            command.args(["-c", &start]);
            command
        };
        let log = fs::File::create(dir.join("log")).unwrap();
        command.current_dir(dir).stdin(Stdio::null()).stdout(log.try_clone().unwrap()).stderr(log);
        let child = command.spawn().unwrap();
        let mut collector = Collector { child, has_own_network, _usual_ports: usual_ports };
        collector.wait_ready(dir);
        collector
    }

    /// Runs the commands of a page of the repository in order, in `dir`, and returns the number of blocks.
    #[track_caller]
    pub(crate) fn run_page(&self, page: &str, dir: &Path) -> usize {
        let commands = commands(&fs::read_to_string(repository().join(page)).expect(page));
        for command in &commands {
            let output = self.shell(&command.script).current_dir(dir).output().unwrap();
            let printed = String::from_utf8_lossy(&output.stdout);
            let complaints = String::from_utf8_lossy(&output.stderr);
            let location = format!("{page}:{}:\n{}\nprinted:\n{printed}{complaints}", command.line, command.script);
            assert!(output.status.success(), "{location}\nended with {}", output.status);
            assert_eq!(command.first_missing(&printed), None, "{location}");
            // curl and redis-cli end well even when the response is an error.
            let has_error = [r#"{"error":{"#, r#""isError":true"#].iter().any(|mark| printed.contains(mark))
                || printed.lines().any(|line| line.starts_with("ERR "));
            assert!(!has_error || !command.printed.is_empty(), "{location}");
        }
        commands.len()
    }

    /// A shell in the collector's network.
    pub(crate) fn shell(&self, script: &str) -> Command {
        let mut command;
        if self.has_own_network {
            command = Command::new("nsenter");
            command.args(["--net", "--target", &self.child.id().to_string(), "--", "sh", "-eu", "-c", script]);
        } else {
            command = Command::new("sh");
            command.args(["-eu", "-c", script]);
        }
        let binary = binary_path();
        let paths = format!(
            "{}:{}",
            binary.parent().map(|dir| dir.display().to_string()).unwrap_or_default(),
            std::env::var("PATH").unwrap_or_default()
        );
        command.current_dir(repository()).env("PATH", paths).stdin(Stdio::null());
        command
    }

    fn wait_ready(&mut self, dir: &Path) {
        let probe = "for port in 7070 7071 7072; do curl --silent --fail --output /dev/null http://127.0.0.1:$port/readyz; done";
        eventually("the collector is ready", || {
            let printed = fs::read_to_string(dir.join("log")).unwrap_or_default();
            assert!(self.child.try_wait().unwrap().is_none(), "the collector ended; it printed:\n{printed}");
            if self.shell(probe).status().unwrap().success() { Ok(()) } else { Err(printed) }
        });
    }
}

impl Drop for Collector {
    fn drop(&mut self) {
        basics::ignore_error(self.child.kill(), "the collector has ended already");
        basics::ignore_error(self.child.wait(), "the collector has been waited for already");
        // libfaketime removes its shared memory only at a clean exit.
        for name in ["faketime_shm", "sem.faketime_sem"] {
            let path = format!("/dev/shm/{name}_{}", self.child.id());
            basics::ignore_error(fs::remove_file(path), "most processes run without it");
        }
    }
}

/// The pages of a folder of the repository, sorted.
pub(crate) fn pages_in(folder: &str) -> Vec<String> {
    let paths = fs::read_dir(repository().join(folder)).unwrap().map(|entry| entry.unwrap().path());
    let mut pages: Vec<String> = paths
        .filter(|path| path.extension().is_some_and(|end| end == "md"))
        .map(|path| format!("{folder}/{}", path.file_name().unwrap().display()))
        .collect();
    pages.sort();
    pages
}
