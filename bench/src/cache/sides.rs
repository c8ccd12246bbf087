//! The servers that are compared, each with a process and a port of its own.

use std::fs::{self, File};
use std::io;
use std::net::{SocketAddr, TcpStream};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};
use testkit::outrigger_process::binary_path;
use testkit::reserve_address;

/// Who answers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Side {
    /// `redis-server` itself.
    Direct,
    /// The cache-proxy before it.
    Proxy,
    /// `nutcracker` before it.
    Nutcracker,
    /// The embedded cache, without a server.
    Embedded,
    /// The cache-proxy before it, with values that it keeps.
    Near,
    /// `redis-server`, which syncs each change.
    DurableDirect,
    /// The embedded cache with a durable database.
    DurableEmbedded,
    /// `valkey-server` with 410 MiB for keys.
    Valkey,
    /// The embedded cache with as much, as in a container of 1 GiB.
    LimitedEmbedded,
}

impl Side {
    /// Those that keep nothing on disk.
    pub(super) const ALL: [Side; 5] = [Side::Direct, Side::Proxy, Side::Nutcracker, Side::Embedded, Side::Near];

    pub(super) fn name(self) -> &'static str {
        match self {
            Side::Direct => "redis-server",
            Side::Proxy => "through us",
            Side::Nutcracker => "nutcracker",
            Side::Embedded | Side::LimitedEmbedded => "embedded cache",
            Side::Valkey => "valkey-server",
            Side::Near => "near cache",
            Side::DurableDirect => "redis-server, synced",
            Side::DurableEmbedded => "durable embedded cache",
        }
    }
}

/// A process that ends with the measurement.
struct RunningProcess(Child);

impl Drop for RunningProcess {
    fn drop(&mut self) {
        basics::ignore_error(self.0.kill(), "it has ended already");
        basics::ignore_error(self.0.wait(), "it has been waited for already");
    }
}

/// All of them.
pub(super) struct Sides(Vec<(Side, SocketAddr, RunningProcess)>);

impl Sides {
    pub(super) fn start(dir: &Path, wanted: &[Side]) -> io::Result<Sides> {
        let server = reserve_address()?;
        let mut sides = Vec::new();
        for &side in wanted {
            let address = if side == Side::Direct { server } else { reserve_address()? };
            let folder = dir.join(format!("{side:?}"));
            fs::create_dir_all(&folder)?;
            let mut command = match side {
                Side::Direct | Side::DurableDirect => {
                    let mut command = Command::new("redis-server");
                    command.args(["--port", &address.port().to_string(), "--bind", "127.0.0.1", "--save", ""]);
                    if side == Side::DurableDirect {
                        command.args([
                            "--appendonly",
                            "yes",
                            "--appendfsync",
                            "always",
                            "--auto-aof-rewrite-percentage",
                            "0",
                        ]);
                    }
                    command
                }
                Side::Valkey => {
                    let mut command = Command::new(testkit::real_input_dir().join("cache/valkey-server"));
                    command.args(["--port", &address.port().to_string(), "--bind", "127.0.0.1", "--save", ""]);
                    command.args(["--maxmemory", "410mb"]);
                    command
                }
                Side::Nutcracker => nutcracker(&folder, address, server)?,
                Side::Proxy | Side::Near | Side::Embedded | Side::DurableEmbedded | Side::LimitedEmbedded => {
                    outrigger(&folder, side, address, server)?
                }
            };
            let log = File::create(folder.join("log"))?;
            command.current_dir(&folder).stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log);
            let running = RunningProcess(command.spawn()?);
            wait_for(address, &folder)?;
            sides.push((side, address, running));
        }
        Ok(Sides(sides))
    }

    fn get(&self, side: Side) -> Option<&(Side, SocketAddr, RunningProcess)> {
        self.0.iter().find(|(other, ..)| *other == side)
    }

    pub(super) fn address(&self, side: Side) -> SocketAddr {
        self.get(side).map_or_else(|| SocketAddr::from(([127, 0, 0, 1], 0)), |(_, address, _)| *address)
    }

    pub(super) fn process(&self, side: Side) -> u32 {
        self.get(side).map_or(0, |(_, _, running)| running.0.id())
    }
}

fn nutcracker(folder: &Path, address: SocketAddr, server: SocketAddr) -> io::Result<Command> {
    let settings = format!(
        "bench:\n  listen: {address}\n  hash: fnv1a_64\n  distribution: ketama\n  redis: true\n  servers:\n   - {server}:1\n"
    );
    fs::write(folder.join("nutcracker.yml"), settings)?;
    let stats = reserve_address()?.port().to_string();
    let mut command = Command::new("nutcracker");
    // Its default log is in /var/log, which only an installed package can write.
    command.args(["--output", "/dev/stderr"]);
    command.args(["-c", "nutcracker.yml", "-s", &stats]);
    Ok(command)
}

fn outrigger(folder: &Path, side: Side, address: SocketAddr, server: SocketAddr) -> io::Result<Command> {
    let http = reserve_address()?;
    let more = match side {
        Side::Proxy => format!("  backend: {{ url: \"redis://{server}\" }}\n"),
        Side::Near => {
            format!("  backend: {{ url: \"redis://{server}\" }}\n  namespaces: [{{ name: near, near: true }}]\n")
        }
        Side::DurableEmbedded => "  durable_databases: [0]\n  memory: 512MiB\n".to_owned(),
        Side::LimitedEmbedded => "  memory: 410MiB\nmemory: { budget: 820MiB }\n".to_owned(),
        Side::Direct | Side::DurableDirect | Side::Valkey | Side::Nutcracker | Side::Embedded => String::new(),
    };
    let settings = format!(
        "data_dir: data\ncache:\n  resp: {{ listen: \"{address}\" }}\n  http: {{ listen: \"{http}\" }}\n{more}"
    );
    fs::write(folder.join("outrigger.yaml"), settings)?;
    let mut command = Command::new(binary_path());
    command.args(["cache-proxy", "--config", "outrigger.yaml"]);
    Ok(command)
}

fn wait_for(address: SocketAddr, folder: &Path) -> io::Result<()> {
    let begun = Instant::now();
    while TcpStream::connect(address).is_err() {
        if begun.elapsed() > Duration::from_secs(20) {
            let printed = fs::read_to_string(folder.join("log")).unwrap_or_default();
            return Err(io::Error::other(format!("{} does not start:\n{printed}", folder.display())));
        }
        std::thread::sleep(Duration::from_millis(10));
    }
    Ok(())
}
