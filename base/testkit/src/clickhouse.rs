//! Real ClickHouse servers for a test or a measurement: their own directories, their own ports on loopback, and an end.
//!
//! `tests/real-input/clickhouse/prepare.sh` installs them. They have no TLS and no replicated tables.
//!
//! Start at [`ClickHouse::start`].

use crate::http_client::{HttpConnection, get};
use crate::{DEADLINE, reserve_address};
use std::fs::{self, File};
use std::io;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::thread;
use std::time::{Duration, Instant};

/// The name of the cluster, which exists when there are several servers.
pub const CLUSTER: &str = "shards";
/// The program runs as long as this query, so a server that is left behind ends after an hour.
const SERVE: &str = "SYSTEM START LISTEN TCP; SYSTEM START LISTEN HTTP; \
    SELECT sleepEachRow(1) FROM numbers(3600) SETTINGS max_block_size = 1 FORMAT Null";

/// Running servers, each of them a shard. They end when they are dropped.
#[derive(Debug)]
pub struct ClickHouse {
    /// The servers.
    pub nodes: Vec<ClickHouseNode>,
}

/// One server. Started again, it has what it had.
#[derive(Debug)]
pub struct ClickHouseNode {
    dir: PathBuf,
    /// Its HTTP interface.
    pub http: SocketAddr,
    /// Where the other servers connect.
    pub native: SocketAddr,
    running: Option<Child>,
}

impl ClickHouse {
    /// Starts `count` servers with their files in `dir`, which must be absolute, and waits until each answers.
    ///
    /// # Errors
    /// When ClickHouse is not installed, or does not start; with what it printed.
    pub fn start(dir: &Path, count: usize) -> io::Result<ClickHouse> {
        let node = |number: usize| {
            let dir = dir.join(format!("clickhouse-{number}"));
            fs::create_dir_all(&dir)?;
            Ok(ClickHouseNode { dir, http: reserve_address()?, native: reserve_address()?, running: None })
        };
        let mut nodes = (0..count).map(node).collect::<io::Result<Vec<_>>>()?;
        let shard = |node: &ClickHouseNode| {
            format!(
                "<shard><replica><host>{}</host><port>{}</port></replica></shard>",
                node.native.ip(),
                node.native.port()
            )
        };
        let shards: String = nodes.iter().map(shard).collect();
        let cluster = if count > 1 {
            format!("<remote_servers><{CLUSTER}>{shards}</{CLUSTER}></remote_servers>")
        } else {
            String::new()
        };
        for node in &mut nodes {
            fs::write(node.dir.join("config.xml"), format!("<clickhouse>{cluster}</clickhouse>"))?;
            node.run()?;
        }
        Ok(ClickHouse { nodes })
    }
}

impl ClickHouseNode {
    /// The URL of its HTTP interface.
    pub fn url(&self) -> String {
        format!("http://{}", self.http)
    }

    /// The id of its process, while it runs.
    pub fn id(&self) -> Option<u32> {
        let script = self.running.as_ref()?.id();
        fs::read_to_string(format!("/proc/{script}/task/{script}/children")).ok()?.trim().parse().ok()
    }

    /// Runs a statement, and returns its result as tab-separated text.
    pub fn sql(&self, sql: &str) -> io::Result<String> {
        let response = HttpConnection::connect(self.http, DEADLINE)?.request("POST", "/", &[], sql.as_bytes())?;
        let text = response.text().trim_end().to_owned();
        if response.status == 200 { Ok(text) } else { Err(io::Error::other(format!("{sql}\n{text}"))) }
    }

    /// Starts it unless it is running, and waits until it answers.
    pub fn run(&mut self) -> io::Result<()> {
        let begun = Instant::now();
        loop {
            // It ends at once while its predecessor still has the ports.
            if self.running.as_mut().map_or(Ok(true), |running| running.try_wait().map(|ended| ended.is_some()))? {
                self.running = Some(self.spawn()?);
            }
            if get(self.http, "/ping", DEADLINE).is_ok_and(|response| response.status == 200) {
                return Ok(());
            }
            if begun.elapsed() > DEADLINE {
                return Err(io::Error::other(format!(
                    "ClickHouse does not start:\n{}",
                    fs::read_to_string(self.dir.join("printed"))?
                )));
            }
            thread::sleep(Duration::from_millis(50));
        }
    }

    /// Restarts it with further elements in its configuration, which is the file `config.xml` in its working directory.
    pub fn restart_with(&mut self, elements: &str) -> io::Result<()> {
        let path = self.dir.join("config.xml");
        fs::write(&path, fs::read_to_string(&path)?.replace("</clickhouse>", &format!("{elements}</clickhouse>")))?;
        self.kill();
        self.run()
    }

    /// Ends it at once.
    pub fn kill(&mut self) {
        let Some(mut running) = self.running.take() else { return };
        basics::ignore_error(running.kill(), "it has ended already");
        basics::ignore_error(running.wait(), "it has been waited for already");
        // The server is a child of that process, and ends a moment later.
        let begun = Instant::now();
        while std::net::TcpStream::connect(self.http).is_ok() && begun.elapsed() < DEADLINE {
            thread::sleep(Duration::from_millis(5));
        }
    }

    fn spawn(&self) -> io::Result<Child> {
        let script = crate::real_input_dir().join("clickhouse/node.py");
        if !script.is_file() {
            let missing = format!("no ClickHouse at {}; run `cargo xtask test clickhouse`", script.display());
            return Err(io::Error::new(io::ErrorKind::NotFound, missing));
        }
        let log = File::options().create(true).append(true).open(self.dir.join("printed"))?;
        let mut command = Command::new("python3");
        command.arg(script).args(["--config-file", "config.xml", "--path"]).arg(self.dir.join("data"));
        command.args(["--listen_host", &self.http.ip().to_string(), "--query", SERVE]);
        command.args(["--tcp_port", &self.native.port().to_string(), "--http_port", &self.http.port().to_string()]);
        command.current_dir(&self.dir).stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log).spawn()
    }
}

impl Drop for ClickHouseNode {
    fn drop(&mut self) {
        self.kill();
    }
}
