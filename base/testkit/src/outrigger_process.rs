//! Runs the real binary for a test: its own ports, its own data directory, its own configuration, and an end.
//!
//! Always true:
//! - a process started here is ended here, by its id: when the value is dropped, at the latest;
//! - it listens on loopback only, on ports that the kernel chooses and the start text reports;
//! - what it prints goes to a file beside its configuration, and a failing test shows it.
//!
//! The binary is the one that the plan names, else [`binary_path`].
//!
//! Start at [`OutriggerProcess::start`].

use crate::DEADLINE;
use crate::http_client::{self, HttpConnection};
use rustix::process::{Pid, Signal, kill_process};
use std::fs::{self, File};
use std::io;
use std::net::{Ipv4Addr, SocketAddr, SocketAddrV4};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::thread;
use std::time::{Duration, Instant};

/// Pause between two polls. Unlike those of [`eventually`](crate::eventually) it does not grow, because benchmarks time a start with it.
const POLL_INTERVAL: Duration = Duration::from_millis(2);
/// The address of a service that does not run. Connecting to it fails at once.
const NOT_LISTENING: SocketAddr = SocketAddr::V4(SocketAddrV4::new(Ipv4Addr::LOCALHOST, 0));

/// How a process is to be started.
#[derive(Debug, Clone)]
pub struct ProcessPlan {
    /// The data directory; made when it is not there.
    pub data_dir: PathBuf,
    /// Directory for the configuration and the output; must exist and be outside the data directory.
    pub work_dir: PathBuf,
    /// More configuration: lines below `collector:`, indented by two. Empty means defaults.
    pub collector_yaml: String,
    /// More configuration beside the section `collector`.
    pub more_yaml: String,
    /// Where OTLP over HTTP is to be taken; `None` is any free port.
    pub otlp_http: Option<SocketAddr>,
    /// A program and its arguments to run the binary under, for example a tracer.
    pub wrapper: Vec<String>,
    /// Another binary than the one under test, for example that of an older version; `None` is [`binary_path`].
    pub binary: Option<PathBuf>,
    /// The factor by which the process shortens its fixed pauses and intervals; see `service::timers`.
    pub timer_speedup: u32,
}

impl ProcessPlan {
    /// Defaults, with everything in `dir`.
    pub fn in_dir(dir: &Path) -> ProcessPlan {
        ProcessPlan {
            data_dir: dir.join("data"),
            work_dir: dir.to_owned(),
            collector_yaml: String::new(),
            more_yaml: String::new(),
            otlp_http: None,
            wrapper: Vec::new(),
            binary: None,
            timer_speedup: 1,
        }
    }

    /// Shortens the fixed pauses and intervals of the process to a tenth. Timeouts keep their length.
    pub fn with_fast_timers(mut self) -> ProcessPlan {
        self.timer_speedup = 10;
        self
    }

    /// Sets the segment size of the write-ahead log, for example `1MiB`, so that a small load rotates segments.
    pub fn with_segments(mut self, segment: &str) -> ProcessPlan {
        self.collector_yaml.push_str(&format!("  wal: {{ segment_size: {segment} }}\n"));
        self
    }

    /// Keeps all records in memory and in the log, so that a start replays all of them.
    pub fn without_sealing(mut self) -> ProcessPlan {
        self.collector_yaml.push_str("  logs: { seal: false }\n");
        self
    }

    /// Seals the head at 1 MiB, so that a small load produces parts.
    pub fn with_small_heads(mut self) -> ProcessPlan {
        self.collector_yaml.push_str("  logs: { head_size: 1MiB, head_age: 1s }\n");
        self
    }
}

/// Why a process is not there.
#[derive(Debug, thiserror::Error)]
pub enum ProcessError {
    /// There is no binary.
    #[error(
        "no binary at {}; build it in the same profile with `cargo build -p outrigger`, or name another one with OUTRIGGER_BIN",
        path.display()
    )]
    NoBinary {
        /// Where it was looked for.
        path: PathBuf,
    },
    /// Something failed on our side.
    #[error("cannot {action}: {source}")]
    Io {
        /// What was attempted.
        action: &'static str,
        /// What went wrong.
        source: io::Error,
    },
    /// It ended by itself.
    #[error("the process ended with {status} before it {awaited}; it printed:\n{printed}")]
    Ended {
        /// How it ended.
        status: ExitStatus,
        /// What was waited for.
        awaited: &'static str,
        /// All it printed.
        printed: String,
    },
    /// It did not do in time what was waited for.
    #[error("within {} s the process has not {awaited}; it printed:\n{printed}", waited.as_secs_f32())]
    TooSlow {
        /// What was waited for.
        awaited: &'static str,
        /// How long.
        waited: Duration,
        /// All it printed.
        printed: String,
    },
}

/// A running `outrigger`.
#[derive(Debug)]
pub struct OutriggerProcess {
    child: Child,
    started: Instant,
    log_path: PathBuf,
    /// How much of the file is from earlier processes of the same plan.
    earlier_bytes: u64,
    /// Where OTLP over HTTP is taken.
    pub otlp_http: SocketAddr,
    /// Where OTLP over gRPC is taken.
    pub otlp_grpc: SocketAddr,
    /// Where the API, health and metrics are.
    pub web: SocketAddr,
}

impl OutriggerProcess {
    /// Starts the binary and waits until it listens or has ended; see [`OutriggerProcess::wait_accepting`].
    ///
    /// A refused start is no error here, so that a test can check it. A service that does not run has port 0.
    pub fn start(plan: &ProcessPlan) -> Result<OutriggerProcess, ProcessError> {
        OutriggerProcess::start_within(plan, DEADLINE)
    }

    fn start_within(plan: &ProcessPlan, deadline: Duration) -> Result<OutriggerProcess, ProcessError> {
        let binary = existing(plan.binary.clone().unwrap_or_else(default_binary))?;
        let config_path = plan.work_dir.join("outrigger.yaml");
        fs::write(&config_path, config_text(plan)).map_err(failed("write the configuration"))?;
        let log_path = plan.work_dir.join("outrigger.log");
        let log = File::options()
            .create(true)
            .append(true)
            .open(&log_path)
            .map_err(failed("open the file for what it prints"))?;
        let earlier_bytes = log.metadata().map_err(failed("measure the file for what it prints"))?.len();
        let log_too = log.try_clone().map_err(failed("share the file for what it prints"))?;
        let mut words = plan.wrapper.iter().map(String::as_str).chain([binary.to_str().unwrap_or("outrigger")]);
        let mut command = Command::new(words.next().unwrap_or("outrigger"));
        command.args(words).arg("--config").arg(&config_path);
        command.current_dir(&plan.work_dir).stdin(Stdio::null()).stdout(log).stderr(log_too);
        for name in ["HTTPS_PROXY", "HTTP_PROXY", "ALL_PROXY", "NO_PROXY"] {
            command.env_remove(name).env_remove(name.to_lowercase());
        }
        command.env("OUTRIGGER_TIMER_SPEEDUP", plan.timer_speedup.to_string());
        let started = Instant::now();
        let child = command.spawn().map_err(failed("start the process"))?;
        let [otlp_http, otlp_grpc, web] = [NOT_LISTENING; 3];
        let mut process = OutriggerProcess { child, started, log_path, earlier_bytes, otlp_http, otlp_grpc, web };
        // The start text is written at once, so one row stands for all.
        process.poll("printed its addresses", deadline, |process| {
            Ok((process.address("web UI, API") != NOT_LISTENING || !process.is_running()).then_some(()))
        })?;
        [process.otlp_http, process.otlp_grpc, process.web] =
            ["OTLP HTTP", "OTLP gRPC", "web UI, API"].map(|name| process.address(name));
        Ok(process)
    }

    /// Starts the binary and waits until it takes requests.
    pub fn start_accepting(plan: &ProcessPlan, deadline: Duration) -> Result<OutriggerProcess, ProcessError> {
        let mut process = OutriggerProcess::start_within(plan, deadline)?;
        process.wait_accepting(deadline)?;
        Ok(process)
    }

    /// Waits until an empty OTLP request is answered with 200, and says how long after the start that was.
    pub fn wait_accepting(&mut self, deadline: Duration) -> Result<Duration, ProcessError> {
        let address = self.otlp_http;
        self.wait_until("accepted a request", deadline, || {
            let response = HttpConnection::connect(address, DEADLINE)?.request(
                "POST",
                "/v1/logs",
                &[("content-type", "application/x-protobuf")],
                &[],
            )?;
            Ok(response.status == 200)
        })
    }

    /// Waits until all that the log holds can be searched, and says how long after the start that was.
    pub fn wait_replayed(&mut self, deadline: Duration) -> Result<Duration, ProcessError> {
        let address = self.web;
        self.wait_until("replayed its log", deadline, || {
            let response = http_client::get(address, "/api/v1/logs/search?limit=1", DEADLINE)?;
            Ok(response.status == 200 && response.json()?.get("cut_short").is_none_or(serde_json::Value::is_null))
        })
    }

    /// Looks again and again until `look` says yes; a look that fails is a no.
    pub fn wait_until(
        &mut self,
        awaited: &'static str,
        deadline: Duration,
        mut check: impl FnMut() -> io::Result<bool>,
    ) -> Result<Duration, ProcessError> {
        self.poll(awaited, deadline, |process| {
            if check().unwrap_or(false) {
                return Ok(Some(process.age()));
            }
            match process.child.try_wait().map_err(failed("look after the process"))? {
                Some(status) => Err(ProcessError::Ended { status, awaited, printed: process.printed() }),
                None => Ok(None),
            }
        })
    }

    /// Like [`eventually`](crate::eventually), but a timeout is an error, as benchmarks need it.
    fn poll<T>(
        &mut self,
        awaited: &'static str,
        deadline: Duration,
        mut check: impl FnMut(&mut OutriggerProcess) -> Result<Option<T>, ProcessError>,
    ) -> Result<T, ProcessError> {
        let begun = Instant::now();
        loop {
            if let Some(value) = check(self)? {
                return Ok(value);
            }
            if begun.elapsed() > deadline {
                return Err(ProcessError::TooSlow { awaited, waited: deadline, printed: self.printed() });
            }
            thread::sleep(POLL_INTERVAL);
        }
    }

    /// Where the cache takes the protocol of Redis.
    pub fn cache_resp(&self) -> SocketAddr {
        self.address("cache, Redis")
    }

    /// Where the cache takes HTTP.
    pub fn cache_http(&self) -> SocketAddr {
        self.address("cache HTTP")
    }

    /// Where the queue takes HTTP.
    pub fn queue_http(&self) -> SocketAddr {
        self.address("queue HTTP")
    }

    fn address(&self, name: &str) -> SocketAddr {
        let all = fs::read(&self.log_path).unwrap_or_default();
        let latest = usize::try_from(self.earlier_bytes).ok().and_then(|start| all.get(start..)).unwrap_or_default();
        listening_address(&String::from_utf8_lossy(latest), name).unwrap_or(NOT_LISTENING)
    }

    /// The id of the process; with a wrapper, of the wrapper.
    pub fn id(&self) -> u32 {
        self.child.id()
    }

    /// How long ago it was started.
    pub fn age(&self) -> Duration {
        self.started.elapsed()
    }

    /// All that it, and an earlier process of the same plan, printed so far.
    pub fn printed(&self) -> String {
        fs::read(&self.log_path).map(|bytes| String::from_utf8_lossy(&bytes).into_owned()).unwrap_or_default()
    }

    /// True while it runs.
    pub fn is_running(&mut self) -> bool {
        matches!(self.child.try_wait(), Ok(None))
    }

    /// Ends it without warning (SIGKILL) and waits for its end.
    pub fn kill(mut self) -> Result<ExitStatus, ProcessError> {
        self.child.kill().map_err(failed("kill the process"))?;
        self.child.wait().map_err(failed("wait for the killed process"))
    }

    /// Asks it to stop (SIGTERM) and waits for its end.
    pub fn terminate(mut self, deadline: Duration) -> Result<ExitStatus, ProcessError> {
        self.signal(Signal::TERM)?;
        self.wait_end(deadline)
    }

    /// Waits for its end.
    pub fn wait_end(&mut self, deadline: Duration) -> Result<ExitStatus, ProcessError> {
        self.poll("ended", deadline, |process| process.child.try_wait().map_err(failed("look after the process")))
    }

    /// Sends a signal.
    pub fn signal(&self, signal: Signal) -> Result<(), ProcessError> {
        let id = i32::try_from(self.child.id()).ok().and_then(Pid::from_raw);
        let Some(id) = id else { return Ok(()) };
        kill_process(id, signal).map_err(io::Error::from).map_err(failed("signal the process"))
    }
}

impl Drop for OutriggerProcess {
    fn drop(&mut self) {
        // Fails only when it has ended already, which is what is wanted.
        basics::ignore_error(self.child.kill(), "the process has ended already");
        basics::ignore_error(self.child.wait(), "the process has been waited for already");
        if thread::panicking() {
            eprintln!("{}:\n{}", self.log_path.display(), self.printed());
        }
    }
}

/// The binary under test: that of `OUTRIGGER_BIN`, else the one of the profile that the running program was built in.
///
/// # Panics
/// When it does not exist.
#[track_caller]
pub fn binary_path() -> PathBuf {
    existing(default_binary()).unwrap_or_else(|error| panic!("{error}"))
}

fn default_binary() -> PathBuf {
    let beside_this_program = || binary_beside(&std::env::current_exe().unwrap_or_default());
    std::env::var_os("OUTRIGGER_BIN").map_or_else(beside_this_program, PathBuf::from)
}

/// Cargo puts binaries into the folder of their profile, and test programs into `build/PACKAGE/HASH/out` below it.
fn binary_beside(program: &Path) -> PathBuf {
    let is_test_program = program.parent().is_some_and(|folder| folder.ends_with("out"));
    let profile = program.ancestors().nth(if is_test_program { 5 } else { 1 });
    profile.unwrap_or(program).join("outrigger")
}

fn existing(path: PathBuf) -> Result<PathBuf, ProcessError> {
    if path.is_file() { Ok(path) } else { Err(ProcessError::NoBinary { path }) }
}

/// The address in the row `name` of the start text, such as `OTLP HTTP` or `cache, Redis`; of the last start, if there are several.
pub fn listening_address(printed: &str, name: &str) -> Option<SocketAddr> {
    printed.lines().rev().find_map(|line| {
        let (scheme, rest) = line.strip_prefix("  ")?.strip_prefix(name)?.trim_start().split_once("://")?;
        // The key follows the address, so a row that is only half written is not taken for a shorter port.
        let (address, _key) = rest.split_once(' ')?;
        if scheme.contains(' ') { None } else { address.parse().ok() }
    })
}

/// The cache and the queue listen on any free port too, unless the plan configures one of them.
const ON_ANY_PORT: &str = "cache: { resp: { listen: \"127.0.0.1:0\" }, http: { listen: \"127.0.0.1:0\" } }\n\
                           queue: { http: { listen: \"127.0.0.1:0\" } }\n";

fn config_text(plan: &ProcessPlan) -> String {
    let any_port = SocketAddr::from((Ipv4Addr::LOCALHOST, 0));
    format!(
        "data_dir: {data}\n\
         {others}\
         {beside}\
         collector:\n\
         \x20 otlp: {{ grpc: {{ listen: \"{any_port}\" }}, http: {{ listen: \"{otlp_http}\" }} }}\n\
         \x20 http: {{ listen: \"{any_port}\" }}\n\
         {more}",
        data = plan.data_dir.display(),
        otlp_http = plan.otlp_http.unwrap_or(any_port),
        others = if plan.more_yaml.contains("cache:") || plan.more_yaml.contains("queue:") { "" } else { ON_ANY_PORT },
        beside = plan.more_yaml,
        more = plan.collector_yaml,
    )
}

fn failed(action: &'static str) -> impl FnOnce(io::Error) -> ProcessError {
    move |source| ProcessError::Io { action, source }
}

#[cfg(test)]
mod tests;
