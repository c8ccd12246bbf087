//! A private network of machines for one test: a network namespace for each, joined by a bridge in a further one, the hub.
//!
//! Always true:
//! - the network of the host is not touched;
//! - the namespaces have no names. The kernel removes them with their last process, however the test ends;
//! - sockets, threads and processes belong to the namespace of the thread that creates them.
//!
//! Start at [`Network::enter`].

use crate::environment::{require_program, require_root, run};
use std::fs::File;
use std::io::Read;
use std::net::Ipv4Addr;
use std::os::fd::AsRawFd;
use std::process::{self, Command, Stdio};

/// The address of the hub. Servers that all machines use listen there.
pub const HUB: Ipv4Addr = Ipv4Addr::new(192, 0, 2, 1);

/// How the link of a machine fails.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Cut {
    /// Its interface is down, so new connections fail at once.
    Down,
    /// All packets vanish, without an error.
    Blackhole,
    /// Its packets arrive, and those of the hub do not: requests take effect without a response.
    OneWay,
}

/// The machines, numbered from 0. Dropping it returns the thread to the network that it came from.
#[derive(Debug)]
pub struct Network {
    hub: File,
    machines: Vec<File>,
    _visit: Visit,
}

/// Returns a thread to the namespace that it has left.
#[derive(Debug)]
struct Visit {
    home: File,
}

impl Network {
    /// Makes the network, and moves this thread into its hub.
    pub fn enter(machine_count: usize) -> Network {
        require_root();
        require_program("ip");
        let hub = new_namespace();
        let visit = Visit::to(&hub);
        let network = Network { hub, machines: (0..machine_count).map(|_| new_namespace()).collect(), _visit: visit };
        ip("link set lo up");
        // Without an address of its own, a bridge changes it when a port leaves.
        ip("link add hub address 02:00:00:00:00:01 up type bridge");
        ip(&format!("address add {HUB}/24 dev hub"));
        for (machine, namespace) in network.machines.iter().enumerate() {
            let namespace = format!("/proc/{}/fd/{}", process::id(), namespace.as_raw_fd());
            ip(&format!("link add port{machine} master hub up type veth peer name eth0 netns {namespace}"));
            network.on(machine, || {
                ip("link set lo up");
                ip(&format!("address add {}/24 dev eth0", machine_address(machine)));
                ip("link set eth0 up");
            });
        }
        network
    }

    /// Runs `work` on a machine: it sees that machine's loopback, and reaches the hub over its link.
    pub fn on<T>(&self, machine: usize, work: impl FnOnce() -> T) -> T {
        let _visit = Visit::to(&self.machines[machine]);
        work()
    }

    /// Cuts the link of a machine, until [`Network::repair`].
    pub fn cut(&self, machine: usize, cut: Cut) {
        let _visit = Visit::to(&self.hub);
        match cut {
            Cut::Down => self.on(machine, || ip("link set eth0 down")),
            Cut::Blackhole => ip(&format!("link set port{machine} nomaster")),
            Cut::OneWay => {
                ip(&format!("neighbour replace {} lladdr 02:00:00:00:00:02 dev hub", machine_address(machine)))
            }
        }
    }

    /// Ends all cuts of a machine's link.
    pub fn repair(&self, machine: usize) {
        let _visit = Visit::to(&self.hub);
        self.on(machine, || ip("link set eth0 up"));
        ip(&format!("link set port{machine} master hub"));
        ip(&format!("neighbour flush to {} dev hub nud all", machine_address(machine)));
    }
}

impl Visit {
    fn to(namespace: &File) -> Visit {
        let home = File::open("/proc/thread-self/ns/net").expect("a thread has a network namespace");
        move_into(namespace);
        Visit { home }
    }
}

impl Drop for Visit {
    fn drop(&mut self) {
        move_into(&self.home);
    }
}

#[cfg(target_os = "linux")]
fn move_into(namespace: &File) {
    use rustix::thread::{LinkNameSpaceType, move_into_link_name_space};
    use std::os::fd::AsFd;
    move_into_link_name_space(namespace.as_fd(), Some(LinkNameSpaceType::Network)).expect("root may enter a namespace");
}

#[cfg(not(target_os = "linux"))]
fn move_into(_namespace: &File) {
    panic!("network namespaces need Linux");
}

/// A child makes the namespace, because a thread cannot without `unsafe`. The open file keeps it.
fn new_namespace() -> File {
    let mut command = Command::new("unshare");
    command.args(["--net", "sh", "-c", "echo && cat"]).stdin(Stdio::piped()).stdout(Stdio::piped());
    let mut child = command.spawn().expect("unshare is installed");
    let began = child.stdout.as_mut().expect("it is piped").read_exact(&mut [0]);
    let namespace = began.and_then(|()| File::open(format!("/proc/{}/ns/net", child.id())));
    // This closes its input first.
    child.wait().expect("a child can be waited for");
    namespace.expect("unshare makes a network namespace")
}

/// The address of a machine.
pub fn machine_address(machine: usize) -> String {
    format!("192.0.2.{}", machine + 10)
}

#[track_caller]
fn ip(words: &str) {
    run("ip", &words.split(' ').collect::<Vec<_>>()).unwrap_or_else(|error| panic!("{error}"));
}
