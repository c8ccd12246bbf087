//! A real Kafka cluster for a test or a measurement: its own directory, its own ports on loopback, and an end.
//!
//! `tests/real-input/queue/kafka/prepare.sh` installs it. Every node is a broker and a controller.
//!
//! Start at [`Kafka::start`].

use crate::reserve_address;
use crate::wire::Wire;
use std::fmt::Write as _;
use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::thread;
use std::time::{Duration, Instant};

const CLUSTER_ID: &str = "b3V0cmlnZ2VyLXRlc3RzIQ";
/// Longest wait until a node answers.
const START_DEADLINE: Duration = Duration::from_secs(160);
/// Options of Java that make a broker small and quick to start, at the cost of its speed.
const SMALL: [&str; 5] = [
    "-Xmx384m",
    "-XX:TieredStopAtLevel=1",
    "-XX:+UseSerialGC",
    "-XX:+UnlockDiagnosticVMOptions",
    "-XX:-BytecodeVerificationRemote",
];
/// A request for the versions of the API, which a broker answers before any sign-in.
const API_VERSIONS: [u8; 14] = [0, 0, 0, 10, 0, 18, 0, 0, 0, 0, 0, 1, 255, 255];

/// How a cluster is set up.
#[derive(Debug, Clone, Default)]
pub struct KafkaPlan {
    /// More nodes than one.
    pub more_nodes: usize,
    /// Whether clients go through a [`Wire`] to each node.
    pub has_wires: bool,
    /// Whether Java runs with its own defaults, for a measurement.
    pub is_full_speed: bool,
    /// Makes clients use TLS and SCRAM-SHA-512.
    pub security: Option<KafkaSecurity>,
}

/// The certificate of the brokers, and their one user.
#[derive(Debug, Clone)]
pub struct KafkaSecurity {
    /// A PEM file with the private key and then the certificate.
    pub key_and_certificate: PathBuf,
    /// The name of the user.
    pub user: String,
    /// Its password.
    pub password: String,
}

/// A running cluster, ended when it is dropped.
#[derive(Debug)]
pub struct Kafka {
    /// Its nodes.
    pub nodes: Vec<KafkaNode>,
}

/// One node. Started again, it has what it had.
#[derive(Debug)]
pub struct KafkaNode {
    dir: PathBuf,
    /// Where clients connect.
    pub address: SocketAddr,
    /// The relay at that address, if the plan has them.
    pub wire: Option<Wire>,
    /// Where the other nodes connect, without TLS.
    internal: SocketAddr,
    options: &'static [&'static str],
    running: Option<Child>,
}

impl Kafka {
    /// Starts a cluster with its files in `dir`, and waits until every node answers.
    ///
    /// # Errors
    /// When it is not installed, or does not start; with what it printed.
    pub fn start(dir: &Path, plan: &KafkaPlan) -> io::Result<Kafka> {
        let controllers = (0..=plan.more_nodes).map(|_| reserve_address()).collect::<io::Result<Vec<_>>>()?;
        let mut nodes = Vec::new();
        for id in 0..controllers.len() {
            let client = reserve_address()?;
            let internal = reserve_address()?;
            let wire = plan.has_wires.then(|| Wire::to(client)).transpose()?;
            let address = wire.as_ref().map_or(client, |wire| wire.address);
            let options: &[&str] = if plan.is_full_speed { &["-Xmx1g"] } else { &SMALL };
            let mut node =
                KafkaNode { dir: dir.join(format!("kafka-{id}")), address, wire, internal, options, running: None };
            fs::create_dir_all(&node.dir)?;
            fs::write(node.dir.join("server.properties"), node.properties(id, client, &controllers, plan))?;
            node.format(plan)?;
            node.spawn()?;
            nodes.push(node);
        }
        for node in &mut nodes {
            node.wait_until_up()?;
        }
        Ok(Kafka { nodes })
    }

    /// The addresses of all nodes, as `bootstrap.servers`.
    pub fn servers(&self) -> String {
        Vec::from_iter(self.nodes.iter().map(|node| node.address.to_string())).join(",")
    }
}

impl KafkaNode {
    fn properties(&self, id: usize, client: SocketAddr, controllers: &[SocketAddr], plan: &KafkaPlan) -> String {
        let voters =
            Vec::from_iter(controllers.iter().enumerate().map(|(id, address)| format!("{id}@{address}"))).join(",");
        let address = self.address;
        let internal = self.internal;
        let controller = controllers[id];
        let count = controllers.len();
        let protocol = if plan.security.is_some() { "SASL_SSL" } else { "PLAINTEXT" };
        let mut text = format!(
            "process.roles=broker,controller\nnode.id={id}\ncontroller.quorum.voters={voters}\nlog.dirs=data\n\
             listeners=CLIENT://{client},INTERNAL://{internal},CONTROLLER://{controller}\n\
             advertised.listeners=CLIENT://{address},INTERNAL://{internal}\n\
             listener.security.protocol.map=CLIENT:{protocol},INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT\n\
             controller.listener.names=CONTROLLER\ninter.broker.listener.name=INTERNAL\n\
             log.cleaner.dedupe.buffer.size=4194304\nlog.index.size.max.bytes=1048576\nnum.partitions=3\n\
             log.initial.task.delay.ms=1000\nlog.retention.check.interval.ms=2000\n\
             offsets.topic.replication.factor={count}\noffsets.topic.num.partitions=3\n\
             transaction.state.log.replication.factor={count}\ntransaction.state.log.min.isr=1\n\
             transaction.state.log.num.partitions=1\n"
        );
        if let Some(security) = &plan.security {
            let file = security.key_and_certificate.display();
            let written = write!(
                text,
                "ssl.keystore.type=PEM\nssl.keystore.location={file}\nsasl.enabled.mechanisms=SCRAM-SHA-512\n\
                 listener.name.client.scram-sha-512.sasl.jaas.config=\
                 org.apache.kafka.common.security.scram.ScramLoginModule required;\n"
            );
            basics::ignore_error(written, "a string takes all that is written");
        }
        text
    }

    fn java(&self, class: &str) -> io::Result<Command> {
        let libraries = crate::real_input_dir().join("kafka/lib");
        if !libraries.is_dir() {
            let missing = format!("no Kafka at {}; run `cargo xtask test brokers`", libraries.display());
            return Err(io::Error::new(io::ErrorKind::NotFound, missing));
        }
        let log = File::options().create(true).append(true).open(self.dir.join("printed"))?;
        let mut command = Command::new("java");
        command.args(self.options).arg("-cp").arg(libraries.join("*")).arg(class).current_dir(&self.dir);
        command.stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log);
        Ok(command)
    }

    fn format(&self, plan: &KafkaPlan) -> io::Result<()> {
        let mut command = self.java("kafka.tools.StorageTool")?;
        command.args(["format", "--cluster-id", CLUSTER_ID, "--config", "server.properties"]);
        if let Some(KafkaSecurity { user, password, .. }) = &plan.security {
            command.args(["--add-scram", &format!("SCRAM-SHA-512=[name={user},password={password}]")]);
        }
        if command.status()?.success() { Ok(()) } else { Err(self.failure()) }
    }

    fn spawn(&mut self) -> io::Result<()> {
        self.running = Some(self.java("kafka.Kafka")?.arg("server.properties").spawn()?);
        Ok(())
    }

    fn failure(&self) -> io::Error {
        io::Error::other(format!(
            "Kafka does not start:\n{}",
            fs::read_to_string(self.dir.join("printed")).unwrap_or_default()
        ))
    }

    /// A broker takes requests only once the controller has let it in.
    fn wait_until_up(&mut self) -> io::Result<()> {
        let begun = Instant::now();
        let internal = self.internal;
        let greet = || {
            let mut stream = TcpStream::connect(internal)?;
            stream.set_read_timeout(Some(Duration::from_secs(2)))?;
            stream.write_all(&API_VERSIONS)?;
            stream.read_exact(&mut [0; 4])
        };
        while greet().is_err() {
            let has_ended = self.running.as_mut().is_none_or(|child| !matches!(child.try_wait(), Ok(None)));
            if has_ended || begun.elapsed() > START_DEADLINE {
                return Err(self.failure());
            }
            thread::sleep(Duration::from_millis(100));
        }
        Ok(())
    }

    /// Starts it again after [`KafkaNode::kill`], and waits until it answers.
    ///
    /// # Errors
    /// As [`Kafka::start`].
    pub fn run(&mut self) -> io::Result<()> {
        self.spawn()?;
        self.wait_until_up()
    }

    /// Ends it without warning.
    pub fn kill(&mut self) {
        let Some(mut running) = self.running.take() else { return };
        basics::ignore_error(running.kill(), "it has ended already");
        basics::ignore_error(running.wait(), "it has been waited for already");
    }
}

impl Drop for KafkaNode {
    fn drop(&mut self) {
        self.kill();
    }
}
