//! Real ClickHouse servers for a test or a measurement: their own directories, their own ports on loopback, and an end.
//!
//! `tests/real-input/clickhouse/prepare.sh` installs them. They have no TLS and no replicated tables.
//! A server that ends by itself stays down, and a failing test says so.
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
/// Runs the library as a server.
const SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/real-input/clickhouse/node.py");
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
    settings: &'static [&'static str],
    running: Option<Child>,
}

impl ClickHouse {
    /// Starts `count` servers with their files in `dir`, which must be absolute, and waits until each answers.
    ///
    /// # Errors
    /// When ClickHouse is not installed, or does not start; with what it printed.
    pub fn start(dir: &Path, count: usize) -> io::Result<ClickHouse> {
        ClickHouse::start_with(dir, count, &[])
    }

    /// Like [`ClickHouse::start`], with other defaults for the settings of queries, such as `--max_threads=1`.
    pub fn start_with(dir: &Path, count: usize, settings: &'static [&'static str]) -> io::Result<ClickHouse> {
        let node = |number: usize| {
            let dir = dir.join(format!("clickhouse-{number}"));
            fs::create_dir_all(&dir)?;
            Ok(ClickHouseNode { dir, http: reserve_address()?, native: reserve_address()?, settings, running: None })
        };
        let mut nodes = (0..count).map(node).collect::<io::Result<Vec<_>>>()?;
        let shards: String = nodes
            .iter()
            .map(|node| {
                format!(
                    "<shard><replica><host>{}</host><port>{}</port></replica></shard>",
                    node.native.ip(),
                    node.native.port()
                )
            })
            .collect();
        let cluster = if count > 1 {
            format!("<remote_servers><{CLUSTER}>{shards}</{CLUSTER}></remote_servers>")
        } else {
            String::new()
        };
        for node in &mut nodes {
            fs::write(node.dir.join("config.xml"), format!("<clickhouse>{cluster}</clickhouse>"))?;
            node.running = Some(node.spawn()?);
        }
        for node in &mut nodes {
            node.wait_until_up()?;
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
        self.running.as_ref().map(Child::id)
    }

    /// Runs a statement, and returns its result as tab-separated text.
    pub fn sql(&self, sql: &str) -> io::Result<String> {
        let response = HttpConnection::connect(self.http, DEADLINE)?.request("POST", "/", &[], sql.as_bytes())?;
        let text = response.text().trim_end().to_owned();
        if response.status == 200 { Ok(text) } else { Err(io::Error::other(format!("{sql}\n{text}"))) }
    }

    /// Starts it again after [`ClickHouseNode::kill`], and waits until it answers.
    pub fn run(&mut self) -> io::Result<()> {
        self.running = Some(self.spawn()?);
        self.wait_until_up()
    }

    fn wait_until_up(&mut self) -> io::Result<()> {
        let begun = Instant::now();
        while !get(self.http, "/ping", DEADLINE).is_ok_and(|response| response.status == 200) {
            if self.has_ended() || begun.elapsed() > DEADLINE {
                return Err(io::Error::other(format!("ClickHouse does not start:\n{}", self.printed())));
            }
            thread::sleep(Duration::from_millis(50));
        }
        Ok(())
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
    }

    /// Whether it has ended without being killed.
    fn has_ended(&mut self) -> bool {
        self.running.as_mut().is_some_and(|running| !matches!(running.try_wait(), Ok(None)))
    }

    fn printed(&self) -> String {
        fs::read_to_string(self.dir.join("printed")).unwrap_or_default()
    }

    fn spawn(&self) -> io::Result<Child> {
        let library = crate::real_input_dir().join("clickhouse/libchdb.so");
        if !library.is_file() {
            let missing = format!("no ClickHouse at {}; run `cargo xtask test clickhouse`", library.display());
            return Err(io::Error::new(io::ErrorKind::NotFound, missing));
        }
        let log = File::options().create(true).append(true).open(self.dir.join("printed"))?;
        let mut command = Command::new("python3");
        command.arg(SCRIPT).arg(library);
        command.args(["--config-file", "config.xml", "--path"]).arg(self.dir.join("data"));
        command.args(["--listen_host", &self.http.ip().to_string(), "--query", SERVE]);
        command.args(["--tcp_port", &self.native.port().to_string(), "--http_port", &self.http.port().to_string()]);
        command.args(self.settings);
        command.current_dir(&self.dir).stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log).spawn()
    }
}

impl Drop for ClickHouseNode {
    fn drop(&mut self) {
        if thread::panicking() && self.has_ended() {
            eprintln!("ClickHouse at {} has ended by itself:\n{}", self.http, self.printed());
        }
        self.kill();
    }
}
