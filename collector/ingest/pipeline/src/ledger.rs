//! The loss ledger: accounts for every record that was received.
//!
//! Always true, per tenant and signal: received = stored + rejected + dropped + in_flight. The five are counted
//! separately (none is computed from the others), so a bug anywhere shows as a sum that does not hold. Refused requests
//! are outside the equation, because their sender still has them; so are retries, whose records are already counted.

use crate::refused_requests::RefusedRequests;
use basics::TenantId;
use ingest_rules::RuleCount;
use model::Telemetry;
use parking_lot::{Mutex, MutexGuard};
use std::collections::BTreeMap;
use std::sync::Arc;

/// The way by which records came.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[allow(missing_docs)]
pub enum Protocol {
    Otlp,
    RemoteWrite,
    Loki,
    Elasticsearch,
    Zipkin,
    Syslog,
    Scrape,
    /// `outrigger send`.
    File,
    /// The samples that rules record.
    Rule,
    /// The spans that are made of the access logs of gateways.
    AccessLog,
}

impl Protocol {
    /// As in metric labels and the API.
    pub fn name(self) -> &'static str {
        match self {
            Protocol::Otlp => "otlp",
            Protocol::RemoteWrite => "remote_write",
            Protocol::Loki => "loki",
            Protocol::Elasticsearch => "elasticsearch",
            Protocol::Zipkin => "zipkin",
            Protocol::Syslog => "syslog",
            Protocol::Scrape => "scrape",
            Protocol::File => "file",
            Protocol::Rule => "rule",
            Protocol::AccessLog => "access_log",
        }
    }
}

/// Why a record that was acknowledged is not in the store.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum DropReason {
    /// Its log entry cannot be decoded (written by a newer version, or a bug of ours). The entry is kept.
    Undecodable,
    /// A drop rule of the operator matched it.
    Rule,
    /// It is a point of a new series beyond `collector.metrics.series`, or beyond the memory for series.
    SeriesLimit,
    /// It could not be admitted, and its protocol has no way to refuse it.
    Overload,
    /// It is an exact copy of a span, or of a log record with an id, that is stored already.
    Duplicate,
}

impl DropReason {
    /// As in metric labels and the API.
    pub fn name(self) -> &'static str {
        match self {
            DropReason::Undecodable => "undecodable",
            DropReason::Rule => "rule",
            DropReason::SeriesLimit => "series_limit",
            DropReason::Overload => "overload",
            DropReason::Duplicate => "duplicate",
        }
    }
}

/// Why a whole request was refused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum RefuseReason {
    /// The body does not match its content type.
    Malformed,
    /// Over a size or count limit.
    TooLarge,
    /// The content type or coding is not supported.
    Unsupported,
    /// The tenant's quota is used up.
    Quota,
    /// The memory budget is used up.
    Memory,
    /// The write-ahead log is at its budget, or the disk is full.
    LogFull,
    /// Too much is waiting to be written to the write-ahead log.
    LogBusy,
    /// The store is behind: records acknowledged earlier must first be written from memory to disk.
    StoreBusy,
    /// The write-ahead log takes no writes after failed syncs.
    ReadOnly,
    /// The process is stopping.
    Stopping,
    /// Body not received in time, or the connection broke.
    Incomplete,
    /// No or wrong credentials.
    Forbidden,
}

impl RefuseReason {
    /// As in metric labels and the API.
    pub fn name(self) -> &'static str {
        match self {
            RefuseReason::Malformed => "malformed",
            RefuseReason::TooLarge => "too_large",
            RefuseReason::Unsupported => "unsupported",
            RefuseReason::Quota => "quota",
            RefuseReason::Memory => "memory",
            RefuseReason::LogFull => "log_full",
            RefuseReason::LogBusy => "log_busy",
            RefuseReason::StoreBusy => "store_busy",
            RefuseReason::ReadOnly => "read_only",
            RefuseReason::Stopping => "stopping",
            RefuseReason::Incomplete => "incomplete",
            RefuseReason::Forbidden => "forbidden",
        }
    }
}

/// Requests refused as a whole.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct RefusalCounts {
    /// How many requests.
    pub requests: u64,
    /// Their bytes as far as they were read.
    pub bytes: u64,
}

/// One tenant's and signal's account, as of one moment.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct AccountView {
    /// Records counted in acknowledged requests.
    pub received: u64,
    /// Records that can be searched.
    pub stored: u64,
    /// Records reported to the sender as rejected, by reason.
    pub rejected: BTreeMap<&'static str, u64>,
    /// Records that were acknowledged and are not stored, by reason.
    pub dropped: BTreeMap<&'static str, u64>,
    /// Records acknowledged and durable, on their way to the store.
    pub in_flight: u64,
    /// Requests refused as a whole, by reason; outside the equation.
    pub refused: BTreeMap<&'static str, RefusalCounts>,
    /// Retries, which got the response of the original request; outside the equation.
    pub retries: u64,
    /// Records acknowledged during a replay. They join the equation once it is known whether their request was a retry.
    pub maybe_duplicate: u64,
    /// What each rule did since the process started; outside the equation.
    pub by_rule: RuleCounts,
    /// The records that were received since the process started, by the way they came.
    pub by_protocol: BTreeMap<Protocol, u64>,
    /// The part of the equation that earlier runs received.
    pub earlier: EarlierRecords,
}

/// Records that were found in the store or in the write-ahead log at the start.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct EarlierRecords {
    /// All of them.
    pub received: u64,
    /// Those that were reported to their sender as rejected.
    pub rejected: u64,
    /// Those that rules dropped.
    pub dropped: u64,
}

/// What the operator's rules did, by their names.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct RuleCounts {
    /// Secrets that were masked.
    pub masked: BTreeMap<Arc<str>, u64>,
    /// What each ingestion rule did.
    pub ingestion: BTreeMap<Arc<str>, RuleCount>,
}

impl AccountView {
    /// True when the equation holds.
    pub fn is_balanced(&self) -> bool {
        let rejected: u64 = self.rejected.values().sum();
        let dropped: u64 = self.dropped.values().sum();
        self.received == self.stored + rejected + dropped + self.in_flight
    }

    fn acknowledge(&mut self, received: u32, sums: &RequestSums) {
        add_all(&mut self.rejected, &sums.rejected);
        if sums.dropped > 0 {
            *self.dropped.entry(DropReason::Rule.name()).or_default() += sums.dropped;
        }
        add_all(&mut self.by_rule.masked, &sums.by_rule.masked);
        for (name, count) in &sums.by_rule.ingestion {
            self.by_rule.ingestion.entry(name.clone()).or_default().add(count);
        }
        if let Some(protocol) = sums.protocol {
            *self.by_protocol.entry(protocol).or_default() += u64::from(received);
        } else {
            self.earlier.received += u64::from(received);
            self.earlier.rejected += sums.rejected.values().sum::<u64>();
            self.earlier.dropped += sums.dropped;
        }
        self.received += u64::from(received);
        self.in_flight += u64::from(received).saturating_sub(sums.rejected.values().sum::<u64>() + sums.dropped);
    }
}

fn add_all<K: Ord + Clone>(sums: &mut BTreeMap<K, u64>, more: &BTreeMap<K, u64>) {
    for (key, count) in more {
        *sums.entry(key.clone()).or_default() += count;
    }
}

/// The records of one request that are not stored, summed by reason. Summing takes a step per record, so it is done in advance:
/// the ledger is updated on the log's writer thread, under a lock that every request takes.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct RequestSums {
    pub(crate) rejected: BTreeMap<&'static str, u64>,
    /// Records dropped by rules.
    pub(crate) dropped: u64,
    /// Empty for a replayed request.
    pub(crate) by_rule: RuleCounts,
    /// `None` for a replayed request.
    pub(crate) protocol: Option<Protocol>,
}

impl FromIterator<&'static str> for RequestSums {
    fn from_iter<I: IntoIterator<Item = &'static str>>(reasons: I) -> RequestSums {
        let mut sums = BTreeMap::new();
        for reason in reasons {
            *sums.entry(reason).or_default() += 1;
        }
        RequestSums { rejected: sums, ..RequestSums::default() }
    }
}

/// All accounts of a process. Shared by reference; each method is one consistent step.
#[derive(Debug, Default)]
pub struct Ledger {
    accounts: Mutex<BTreeMap<(TenantId, Telemetry), AccountView>>,
    refused_requests: RefusedRequests,
}

impl Ledger {
    /// An empty ledger.
    pub fn new() -> Ledger {
        Ledger::default()
    }

    /// The newest refused requests: those that [`Ledger::refuse`] counts, and those that belong to no account.
    pub fn refused_requests(&self) -> &RefusedRequests {
        &self.refused_requests
    }

    /// Opens an account with the records that earlier runs have stored.
    pub fn begin_with(&self, tenant: TenantId, signal: Telemetry, stored: u64) {
        let mut accounts = self.lock();
        let account = accounts.entry((tenant, signal)).or_default();
        account.received += stored;
        account.stored += stored;
        account.earlier.received += stored;
    }

    /// Counts an acknowledged request: its rejected and dropped records, and the rest as in flight.
    pub(crate) fn acknowledge(&self, tenant: TenantId, signal: Telemetry, received: u32, sums: &RequestSums) {
        self.lock().entry((tenant, signal)).or_default().acknowledge(received, sums);
    }

    /// Counts an acknowledged request that may still turn out to be a retry; [`Ledger::decide`] follows.
    pub(crate) fn duplicate_check(&self, tenant: TenantId, signal: Telemetry, received: u32) {
        self.lock().entry((tenant, signal)).or_default().maybe_duplicate += u64::from(received);
    }

    /// Counts such a request as a retry, or else as [`Ledger::acknowledge`] does.
    pub(crate) fn decide(
        &self,
        tenant: TenantId,
        signal: Telemetry,
        received: u32,
        sums: &RequestSums,
        is_retry: bool,
    ) {
        let mut accounts = self.lock();
        let account = accounts.entry((tenant, signal)).or_default();
        account.maybe_duplicate = account.maybe_duplicate.saturating_sub(u64::from(received));
        if is_retry {
            account.retries += 1;
        } else {
            account.acknowledge(received, sums);
        }
    }

    /// Counts a retry that got the response of the original request.
    pub(crate) fn retry(&self, tenant: TenantId, signal: Telemetry) {
        self.lock().entry((tenant, signal)).or_default().retries += 1;
    }

    /// Moves records from in flight to stored.
    pub(crate) fn store(&self, tenant: TenantId, signal: Telemetry, records: u64) {
        let mut accounts = self.lock();
        let account = accounts.entry((tenant, signal)).or_default();
        account.stored += records;
        account.in_flight = account.in_flight.saturating_sub(records);
    }

    /// Moves records from in flight to dropped.
    pub(crate) fn drop_records(&self, tenant: TenantId, signal: Telemetry, records: u64, reason: DropReason) {
        let mut accounts = self.lock();
        let account = accounts.entry((tenant, signal)).or_default();
        *account.dropped.entry(reason.name()).or_default() += records;
        account.in_flight = account.in_flight.saturating_sub(records);
    }

    /// Counts records that were not admitted, and that their sender will not send again.
    pub fn drop_unadmitted(&self, tenant: TenantId, signal: Telemetry, protocol: Protocol, records: u64) {
        let mut accounts = self.lock();
        let account = accounts.entry((tenant, signal)).or_default();
        account.received += records;
        *account.by_protocol.entry(protocol).or_default() += records;
        *account.dropped.entry(DropReason::Overload.name()).or_default() += records;
    }

    /// Counts a request that was refused as a whole.
    pub fn refuse(&self, tenant: TenantId, signal: Telemetry, bytes: u64, reason: RefuseReason) {
        let mut accounts = self.lock();
        let refused = accounts.entry((tenant, signal)).or_default().refused.entry(reason.name()).or_default();
        refused.requests += 1;
        // A counter that is only informational must not cause a panic.
        refused.bytes = refused.bytes.saturating_add(bytes);
    }

    /// All accounts as of one moment.
    pub fn view(&self) -> BTreeMap<(TenantId, Telemetry), AccountView> {
        self.lock().clone()
    }

    /// The counters are still worth showing if another thread panicked while it held the lock.
    fn lock(&self) -> MutexGuard<'_, BTreeMap<(TenantId, Telemetry), AccountView>> {
        self.accounts.lock()
    }
}

#[cfg(test)]
mod tests;
