//! How the file descriptors of the process are divided among its own files and those who connect.
//!
//! Always true: connections of one kind never take descriptors that were meant for another, and none takes those of our own
//! files. A process that can open no file can keep no promise.

use crate::limits::{
    CACHE_CLIENTS_MAX, CONNECTIONS_PER_PORT_MAX, HTTP_PORTS, LEAVING_CONNECTIONS_MAX, OWN_FILES_MAX, PAGE_SHARES,
};

/// How many connections of each kind there may be at once.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ConnectionPlan {
    /// To each port that speaks HTTP, but for the next one.
    pub per_port: usize,
    /// To the port of page and API.
    pub page: usize,
    /// Clients of the cache that speak the protocol of Redis.
    pub cache_clients: usize,
}

impl ConnectionPlan {
    /// Of a process that may have `open_files_max` descriptors, of which a client of the cache needs up to
    /// `per_cache_client`. A quarter is kept for its own files and for other connections that it makes.
    pub fn within(open_files_max: u64, per_cache_client: usize) -> ConnectionPlan {
        let all = usize::try_from(open_files_max).unwrap_or(usize::MAX);
        let leaving = (HTTP_PORTS + 1) * LEAVING_CONNECTIONS_MAX;
        let rest = all.saturating_sub((all / 4).min(OWN_FILES_MAX) + leaving);
        // The cache has two shares: its clients are more than those of any other port.
        let share = rest / (HTTP_PORTS - 1 + PAGE_SHARES + 2);
        let [per_port, page] = [share, share * PAGE_SHARES].map(|places| places.clamp(1, CONNECTIONS_PER_PORT_MAX));
        let clients = rest.saturating_sub(per_port * (HTTP_PORTS - 1) + page) / per_cache_client.max(1);
        ConnectionPlan { per_port, page, cache_clients: clients.clamp(1, CACHE_CLIENTS_MAX) }
    }
}

/// Raises the soft limit of open files to the hard one, and returns what holds then.
///
/// Shells and systemd give 1,024 for the sake of old programs that use select(2), and let the others ask for more.
pub fn raise_open_files_limit() -> u64 {
    use rustix::process::{Resource, getrlimit, setrlimit};
    let mut limit = getrlimit(Resource::Nofile);
    let given = limit.current;
    limit.current = limit.maximum;
    let raised = basics::carry_on(setrlimit(Resource::Nofile, limit), "the lower limit is planned with");
    let current = if raised.is_some() { limit.maximum } else { given };
    current.unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests;
