//! A real RabbitMQ for a test or a measurement: its own directory, its own ports on loopback, and an end.
//!
//! `tests/real-input/queue/prepare.sh` installs it.
//!
//! Start at [`RabbitMq::start`].

use crate::{DEADLINE, reserve_address};
use rustix::process::{Pid, Signal, kill_process_group};
use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::net::{Ipv4Addr, TcpStream};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::thread;
use std::time::{Duration, Instant};

/// Longest wait until it takes connections.
const START_DEADLINE: Duration = Duration::from_secs(160);
/// Longest wait for a response of one that is there.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(5);
/// What a client of AMQP 0-9-1 begins with. A broker that is there answers with a method.
const GREETING: &[u8] = b"AMQP\0\0\x09\x01";
const METHOD: u8 = 1;

/// A running RabbitMQ with an empty directory; started again it has what it had. Ended when it is dropped.
#[derive(Debug)]
pub struct RabbitMq {
    dir: PathBuf,
    node: String,
    /// Where it takes connections by AMQP.
    pub port: u16,
    names_port: u16,
    /// Whether dropping it ends the server of names, which the nodes of a cluster share.
    ends_names: bool,
    distribution_port: u16,
    running: Option<Child>,
}

/// Where `prepare.sh` installs RabbitMQ and Erlang.
fn installed() -> PathBuf {
    crate::real_input_dir().join("queue/rabbitmq")
}

/// The path of one of RabbitMQ's start scripts.
fn script(name: &str) -> PathBuf {
    installed().join("lib/rabbitmq/sbin").join(name)
}

impl RabbitMq {
    /// Starts RabbitMQ 4, with its files in `dir` and the settings of `rabbitmq.conf` there.
    ///
    /// # Errors
    /// When it is not installed, or does not start; with what it printed.
    pub fn start(dir: &Path) -> io::Result<RabbitMq> {
        let mut broker = RabbitMq::new(dir)?;
        broker.run()?;
        Ok(broker)
    }

    /// Starts a cluster of RabbitMQ 4, each node with a directory in `dir`.
    ///
    /// # Errors
    /// As [`RabbitMq::start`].
    pub fn start_cluster(dir: &Path, count: usize) -> io::Result<Vec<RabbitMq>> {
        let mut nodes = Vec::<RabbitMq>::new();
        for index in 0..count {
            let dir = dir.join(format!("rabbitmq-{index}"));
            let mut node = RabbitMq::new(&dir)?;
            node.node = format!("outrigger-test-{index}@localhost");
            fs::create_dir_all(&dir)?;
            if let Some(first) = nodes.first() {
                node.names_port = first.names_port;
                fs::copy(first.dir.join(".erlang.cookie"), dir.join(".erlang.cookie"))?;
                let peers = format!(
                    "cluster_formation.peer_discovery_backend = classic_config\n\
                     cluster_formation.classic_config.nodes.1 = {}\ncluster_formation.classic_config.nodes.2 = {}\n",
                    first.node, node.node
                );
                fs::write(dir.join("rabbitmq.conf"), peers)?;
            }
            node.run()?;
            nodes.push(node);
        }
        // The server of names can be ended only with the last node.
        for node in nodes.iter_mut().rev().skip(1) {
            node.ends_names = false;
        }
        Ok(nodes)
    }

    fn new(dir: &Path) -> io::Result<RabbitMq> {
        let port = || reserve_address().map(|address| address.port());
        Ok(RabbitMq {
            dir: dir.to_owned(),
            node: "outrigger-test@localhost".to_owned(),
            port: port()?,
            names_port: port()?,
            ends_names: true,
            distribution_port: port()?,
            running: None,
        })
    }

    fn command(&self, program: &Path) -> Command {
        let path = |name: &str| self.dir.join(name);
        let mut command = Command::new(program);
        // Named when it is there only: a missing one keeps a broker from starting.
        let config = path("rabbitmq.conf");
        if config.is_file() {
            command.env("RABBITMQ_CONFIG_FILE", config);
        }
        let system = std::env::var("PATH").unwrap_or_default();
        command.env("PATH", format!("{}:{system}", installed().join("bin").display()));
        command
            .env("HOME", &self.dir)
            .env("ERL_EPMD_PORT", self.names_port.to_string())
            .env("ERL_EPMD_ADDRESS", "127.0.0.1")
            .env("RABBITMQ_NODENAME", &self.node)
            .env("RABBITMQ_NODE_IP_ADDRESS", "127.0.0.1")
            .env("RABBITMQ_NODE_PORT", self.port.to_string())
            .env("RABBITMQ_DIST_PORT", self.distribution_port.to_string())
            .env("RABBITMQ_MNESIA_BASE", path("mnesia"))
            .env("RABBITMQ_LOG_BASE", path("log"))
            .env("RABBITMQ_ENABLED_PLUGINS_FILE", path("plugins"))
            .env("RABBITMQ_PID_FILE", path("pid"))
            // By default, each broker of the machine binds its first scheduler to the same core.
            .env("RABBITMQ_SCHEDULER_BIND_TYPE", "u")
            .env("RABBITMQ_CONF_ENV_FILE", "/dev/null")
            .stdin(Stdio::null());
        command
    }

    /// Starts it again after [`RabbitMq::kill`], and waits until it takes connections.
    ///
    /// # Errors
    /// As [`RabbitMq::start`].
    pub fn run(&mut self) -> io::Result<()> {
        let server = script("rabbitmq-server");
        if !server.is_file() {
            let missing = format!("no RabbitMQ at {}; run `cargo xtask test brokers`", server.display());
            return Err(io::Error::new(io::ErrorKind::NotFound, missing));
        }
        fs::write(self.dir.join("plugins"), "[].")?;
        let log = File::create(self.dir.join("printed"))?;
        let mut command = self.command(&server);
        command.stdout(log.try_clone()?).stderr(log).process_group(0);
        self.running = Some(command.spawn()?);
        let begun = Instant::now();
        while !self.is_up() {
            if begun.elapsed() > START_DEADLINE {
                let printed = fs::read_to_string(self.dir.join("printed")).unwrap_or_default();
                return Err(io::Error::other(format!("RabbitMQ does not start:\n{printed}")));
            }
            thread::sleep(Duration::from_millis(100));
        }
        Ok(())
    }

    fn is_up(&self) -> bool {
        let greet = || {
            let mut stream = TcpStream::connect((Ipv4Addr::LOCALHOST, self.port))?;
            stream.set_read_timeout(Some(RESPONSE_TIMEOUT))?;
            stream.write_all(GREETING)?;
            let mut first = [0];
            stream.read_exact(&mut first)?;
            io::Result::Ok(first == [METHOD])
        };
        greet().unwrap_or(false)
    }

    /// Tells the running broker something, as `rabbitmqctl` does, and gives what it prints.
    ///
    /// # Errors
    /// When it refuses, with what it printed, or does not answer in time.
    pub fn control(&self, arguments: &[&str]) -> io::Result<String> {
        // `rabbitmqctl` itself would wait for ever for a broker that does not stop.
        let mut command = self.command(Path::new("timeout"));
        command.arg(DEADLINE.as_secs().to_string()).arg(script("rabbitmqctl"));
        let output = command.args(arguments).output()?;
        if output.status.success() {
            return Ok(String::from_utf8_lossy(&output.stdout).into_owned());
        }
        Err(io::Error::other(format!("{arguments:?}: {}", String::from_utf8_lossy(&output.stderr))))
    }

    /// Ends it without warning, with all processes that it started.
    pub fn kill(&mut self) {
        let Some(mut running) = self.running.take() else { return };
        if let Some(group) = i32::try_from(running.id()).ok().and_then(Pid::from_raw) {
            basics::ignore_error(kill_process_group(group, Signal::KILL), "it has ended already");
        }
        basics::ignore_error(running.wait(), "it has been waited for already");
    }

    /// Where clients connect, and as whom.
    pub fn url(&self) -> String {
        format!("amqp://guest:guest@127.0.0.1:{}/%2f", self.port)
    }
}

impl Drop for RabbitMq {
    fn drop(&mut self) {
        self.kill();
        if !self.ends_names {
            return;
        }
        let epmd = installed().join("bin/epmd");
        // The server of names leaves the group of processes, so it is ended by its own command.
        // It refuses until it has noticed that the broker is gone.
        let is_ended = || {
            let ended = self.command(&epmd).arg("-kill").stdout(Stdio::null()).stderr(Stdio::null()).status();
            ended.is_ok_and(|status| status.success())
        };
        for _ in 0..20 {
            if is_ended() {
                return;
            }
            thread::sleep(Duration::from_millis(100));
        }
    }
}
