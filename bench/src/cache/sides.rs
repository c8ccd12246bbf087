//! The servers that are compared, each with a process and a port of its own.

use crate::harness::server::{Readiness, Server, service_command};
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::Path;
use std::process::Command;
use std::{fs, io};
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

/// The running servers.
pub(super) struct Sides(BTreeMap<Side, Server>);

impl Sides {
    /// Starts the servers in this order. A proxy needs [`Side::Direct`] before it.
    pub(super) fn start(dir: &Path, wanted: &[Side]) -> io::Result<Sides> {
        let server = reserve_address()?;
        let mut sides = BTreeMap::new();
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
            sides.insert(side, Server::start(&mut command, &folder, address, Readiness::Listening)?);
        }
        Ok(Sides(sides))
    }

    pub(super) fn address(&self, side: Side) -> SocketAddr {
        self.0[&side].address
    }

    pub(super) fn process(&self, side: Side) -> u32 {
        self.0[&side].id()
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
    command.args(["-c", "nutcracker.yml", "--stats-addr", "127.0.0.1", "--stats-port", &stats]);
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
    let config = format!("cache:\n  resp: {{ listen: \"{address}\" }}\n  http: {{ listen: \"{http}\" }}\n{more}");
    service_command("cache-proxy", &config, folder)
}
