//! The newest refused requests, for operators who wonder why nothing arrives.
//!
//! The ledger only counts them; this list has their sender, their path, and the remedy. Senders retry, so identical
//! requests share one line with the time of the last.
//!
//! Always true:
//! - nothing of a body, a credential header or a query string is kept;
//! - texts chosen by senders are truncated, and at most [`TENANTS_MAX`] tenants have at most [`PER_TENANT_MAX`] lines
//!   each.

use basics::{TenantName, Timestamp};
use parking_lot::{Mutex, MutexGuard};
use std::collections::BTreeMap;

/// Most lines per tenant; the least recently seen is evicted.
const PER_TENANT_MAX: usize = 50;
/// Most tenants with lines; the least recently refused is evicted. Together about 2 MB at most.
const TENANTS_MAX: usize = 64;
/// Longest path, user agent and message, in characters.
const TEXT_CHARS_MAX: usize = 200;

/// The details of a refused request. Requests with identical details share one line.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RefusedRequest {
    /// `grpc`, `http` or `syslog`.
    pub protocol: &'static str,
    /// Its path, without the query string.
    pub path: String,
    /// The address that it came from.
    pub address: String,
    /// The sender's user agent; empty when it sent none.
    pub agent: String,
    /// The reason as the ledger names it, or why the request did not reach the ledger.
    pub reason: &'static str,
    /// What the sender was told.
    pub message: String,
}

/// Refused requests with identical details.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RefusedLine {
    /// What they have in common.
    pub request: RefusedRequest,
    /// When the first came.
    pub first: Timestamp,
    /// When the last came.
    pub last: Timestamp,
    /// How many came.
    pub requests: u64,
}

/// The newest refused requests of each tenant, in memory.
#[derive(Debug, Default)]
pub struct RefusedRequests {
    /// Newest last.
    lines: Mutex<BTreeMap<TenantName, Vec<RefusedLine>>>,
}

impl RefusedRequests {
    /// Notes a request that was refused now.
    pub fn note(&self, tenant: &TenantName, request: RefusedRequest, now: Timestamp) {
        let request = request.cut();
        let mut all = self.lock();
        if !all.contains_key(tenant) && all.len() >= TENANTS_MAX {
            let quietest =
                all.iter().min_by_key(|(_, lines)| lines.last().map(|line| line.last)).map(|(name, _)| name.clone());
            quietest.and_then(|name| all.remove(&name));
        }
        let lines = all.entry(tenant.clone()).or_default();
        let before = lines.iter().position(|line| line.request == request).map(|index| lines.remove(index));
        if before.is_none() && lines.len() >= PER_TENANT_MAX {
            lines.remove(0);
        }
        let (first, requests) = before.map_or((now, 0), |before| (before.first, before.requests));
        lines.push(RefusedLine { request, first, last: now, requests: requests + 1 });
    }

    /// The lines of a tenant, or of all, the newest first.
    pub fn newest(&self, tenant: Option<&TenantName>) -> Vec<(TenantName, RefusedLine)> {
        let all = self.lock();
        let selected = all.iter().filter(|(name, _)| tenant.is_none_or(|tenant| tenant == *name));
        let mut lines: Vec<_> =
            selected.flat_map(|(name, lines)| lines.iter().map(|line| (name.clone(), line.clone()))).collect();
        drop(all);
        lines.sort_by_key(|(_, line)| std::cmp::Reverse(line.last));
        lines
    }

    /// The lines stay valid even if another thread panicked while it held the lock.
    fn lock(&self) -> MutexGuard<'_, BTreeMap<TenantName, Vec<RefusedLine>>> {
        self.lines.lock()
    }
}

impl RefusedRequest {
    fn cut(self) -> RefusedRequest {
        RefusedRequest {
            path: truncate(self.path),
            agent: truncate(self.agent),
            message: truncate(self.message),
            ..self
        }
    }
}

/// Shortens a long text and ends it with an ellipsis.
fn truncate(text: String) -> String {
    match text.char_indices().nth(TEXT_CHARS_MAX) {
        Some((end, _)) => format!("{}…", text.get(..end).unwrap_or_default()),
        None => text,
    }
}

#[cfg(test)]
mod tests;
