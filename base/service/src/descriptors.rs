//! Divides the process's file descriptors between its own files and incoming connections.
//!
//! Always true: connections of one kind never take descriptors reserved for another kind or for our own files. A
//! process that cannot open files cannot keep its guarantees.

use crate::limits::{
    CACHE_CLIENTS_MAX, CONNECTIONS_PER_PORT_MAX, HTTP_PORTS, LEAVING_CONNECTIONS_MAX, OWN_FILES_MAX, PAGE_SHARES,
};

/// macOS has no hard limit of open files, but by default allows a process no more than this (`OPEN_MAX`).
const PORTABLE_OPEN_FILES_MAX: u64 = 10_240;

/// How many connections of each kind there may be at once.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ConnectionPlan {
    /// For each HTTP port except that of the web UI.
    pub per_port: usize,
    /// For the port of the web UI and API.
    pub page: usize,
    /// Cache clients that use the Redis protocol.
    pub cache_clients: usize,
}

impl ConnectionPlan {
    /// Plans for `open_files_max` descriptors, of which one cache client needs up to `per_cache_client`. A quarter is
    /// reserved for our own files and other outgoing connections.
    pub fn within(open_files_max: u64, per_cache_client: usize) -> ConnectionPlan {
        let all = usize::try_from(open_files_max).unwrap_or(usize::MAX);
        let leaving = (HTTP_PORTS + 1) * LEAVING_CONNECTIONS_MAX;
        let rest = all.saturating_sub((all / 4).min(OWN_FILES_MAX) + leaving);
        // The cache gets two shares: it has more clients than any other port.
        let share = rest / (HTTP_PORTS - 1 + PAGE_SHARES + 2);
        let [per_port, page] =
            [share, share * PAGE_SHARES].map(|positions| positions.clamp(1, CONNECTIONS_PER_PORT_MAX));
        let clients = rest.saturating_sub(per_port * (HTTP_PORTS - 1) + page) / per_cache_client.max(1);
        ConnectionPlan { per_port, page, cache_clients: clients.clamp(1, CACHE_CLIENTS_MAX) }
    }
}

/// Raises the soft limit of open files to the hard one, and returns the resulting limit.
///
/// Shells and systemd set 1,024 for the sake of old programs that use select(2), and let others ask for more.
pub fn raise_open_files_limit() -> u64 {
    use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
    let given = getrlimit(Resource::Nofile);
    let raise = |current| setrlimit(Resource::Nofile, Rlimit { current, ..given });
    let raised = raise(given.maximum).or_else(|_| raise(given.current.map(|now| now.max(PORTABLE_OPEN_FILES_MAX))));
    basics::ignore_error(raised, "the lower limit is planned with");
    getrlimit(Resource::Nofile).current.unwrap_or(PORTABLE_OPEN_FILES_MAX)
}

#[cfg(test)]
mod tests;
