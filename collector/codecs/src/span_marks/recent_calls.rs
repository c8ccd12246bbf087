//! Finds the calls that an earlier request has reported already, because a sender has cut its batches between their spans.
//!
//! The report that came first is stored and counted, so only the later one can be the duplicate. Only a call whose parent is not in
//! its request is remembered: a parent ends after all reports of its calls.
//!
//! Always true:
//! - a span is no duplicate of one that lacks its tokens, its failure, or its database or queue;
//! - only the calls of durable requests are remembered, so a call is never left without a counted span.
//!
//! Start at [`ReportedCalls::read`] and [`RecentCalls::pair`].

use super::model_calls::Server;
use super::{Call, Nested, is_one_statement, nested_duplicate, read_spans, span_key};
use crate::limits::{RECENT_CALLS_MAX, RECENT_CALLS_WINDOW, RECENT_SIBLINGS_MAX, RECENT_STATEMENT_BYTES};
use crate::new_attributes::{self, NewAttribute, NewKey};
use basics::{TenantId, TextHash, Timestamp};
use model::{AddedAttribute, AddedAttributes, DUPLICATE_CALL, DecodedRecords, ModelCallReader, PeerKind, Stream};
use std::collections::{HashMap, HashSet, VecDeque};
use std::hash::{DefaultHasher, Hash, Hasher};

/// The counted calls of the last minutes, in two generations.
#[derive(Debug, Default)]
pub struct RecentCalls {
    newer: Generation,
    older: Generation,
    newer_since: Option<Timestamp>,
    /// Services, each with a host to which its requests were the attempts of model calls.
    model_hosts: HashSet<u64, TextHash>,
}

#[derive(Debug, Default)]
struct Generation {
    /// The latest reports of each [`Report::family`].
    families: HashMap<u64, VecDeque<Report>, TextHash>,
    /// The family of each report, by its [`Report::id`].
    family_of: HashMap<u64, u64, TextHash>,
}

/// The calls of one request.
#[derive(Debug, Default)]
pub struct ReportedCalls {
    /// Those that count, each with its row.
    reports: Vec<(usize, Report)>,
    /// The ids of the duplicates below each call. A child of one of them is a child of that call.
    layers: HashMap<u64, Vec<u64>, TextHash>,
    /// See [`RecentCalls::model_hosts`].
    model_hosts: Vec<u64>,
    /// Services, each with the provider of its model calls that name no host.
    providers: HashSet<u64, TextHash>,
}

/// What [`RecentCalls::remember`] takes once a request is durable.
#[derive(Debug, Default)]
pub struct OrphanedCalls(Vec<Report>);

/// What pairing needs of a span. Names are hashes, and ids include the tenant and the service.
#[derive(Debug, Clone)]
struct Report {
    id: u64,
    /// The id of its parent. Outside any span, the calls of one process are siblings.
    family: u64,
    /// Its parent is not in its request.
    is_orphan: bool,
    is_failed: bool,
    library: u64,
    start: u64,
    end: u64,
    /// The start of its statement.
    statement: Box<str>,
    peer: Option<PeerKind>,
    role: Role,
    /// The sibling that was found to repeat it.
    repeated_by: Option<u64>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Role {
    Model {
        provider: u64,
        has_tokens: bool,
    },
    /// A request to a model API below another span. Both hashes include the service.
    Attempt {
        host: u64,
        provider: u64,
    },
    Other,
}

/// The hashes of a stream.
struct Sender {
    service: u64,
    process: u64,
    library: u64,
}

impl ReportedCalls {
    /// Reads the calls of decoded spans.
    pub fn read(tenant: TenantId, batch: &DecodedRecords) -> ReportedCalls {
        let models = ModelCallReader::new(&batch.attributes);
        let (_, mut calls) = read_spans(batch, models.as_ref());
        calls.retain(|call| *call.ids.1 != [0; 8]);
        if calls.is_empty() {
            return ReportedCalls::default();
        }
        let senders: Vec<Sender> = batch.streams.iter().map(|stream| Sender::new(tenant, stream)).collect();
        let ids = batch.trace_id.iter().zip(&batch.span_id);
        let exported: HashSet<u128, TextHash> = ids.map(|(trace, id)| span_key(trace, id)).collect();
        let mut reported = ReportedCalls { reports: Vec::with_capacity(calls.len()), ..ReportedCalls::default() };
        for call in &calls {
            let Some(sender) = senders.get(call.stream as usize) else { continue };
            let is_orphan = !exported.contains(&span_key(call.ids.0, call.ids.2));
            let role = reported.role(batch, models.as_ref(), sender, call);
            let report = Report { is_orphan, role, ..Report::new(sender, call) };
            match (is_uncounted(batch, call.row), role) {
                (false, _) => reported.reports.push((call.row, report)),
                (true, Role::Attempt { host, .. }) => reported.model_hosts.push(host),
                (true, Role::Model { .. } | Role::Other) => {
                    reported.layers.entry(report.family).or_default().push(report.id)
                }
            }
        }
        reported
    }

    fn role(
        &mut self,
        batch: &DecodedRecords,
        models: Option<&ModelCallReader<'_>>,
        sender: &Sender,
        call: &Call<'_>,
    ) -> Role {
        if call.facts.peer != Some(PeerKind::External) {
            return Role::Other;
        }
        let server = Server::called_in(batch, call.row);
        let host = hash((sender.service, server.host));
        if let Some(model) = models.and_then(|models| models.read(call.row)) {
            let provider = hash((sender.service, model.provider));
            if server.host.is_some() {
                self.model_hosts.push(host);
            } else {
                self.providers.insert(provider);
            }
            return Role::Model { provider, has_tokens: model.tokens.iter().any(|count| *count > 0) };
        }
        match server.api {
            Some(api) if *call.ids.2 != [0; 8] => Role::Attempt { host, provider: hash((sender.service, api)) },
            Some(_) | None => Role::Other,
        }
    }

    /// The id of a call, and those of the duplicates below it.
    fn ids_within(&self, report: &Report) -> Vec<u64> {
        let mut ids = vec![report.id];
        let mut next = 0;
        while let Some(id) = ids.get(next)
            && ids.len() < RECENT_SIBLINGS_MAX
        {
            ids.extend(self.layers.get(id).into_iter().flatten());
            next += 1;
        }
        ids
    }
}

impl RecentCalls {
    /// Returns the rows of the calls that must not be counted, in ascending order, and the calls that a later request may repeat.
    pub fn pair(&mut self, mut reported: ReportedCalls, now: Timestamp) -> (Vec<usize>, OrphanedCalls) {
        self.expire(now);
        self.model_hosts.extend(reported.model_hosts.iter().take(RECENT_CALLS_MAX));
        let mut duplicates = Vec::new();
        let mut orphans = Vec::new();
        for (row, mut report) in std::mem::take(&mut reported.reports) {
            if self.is_early_attempt(&report, &reported) {
                duplicates.push(row);
                continue;
            }
            if self.repeats(&report, &reported) {
                duplicates.push(row);
                // It stands for the counted call towards its parent, but has no sibling to pair.
                report.repeated_by = Some(report.id);
            }
            if report.is_orphan {
                orphans.push(report);
            }
        }
        orphans.drain(..orphans.len().saturating_sub(RECENT_CALLS_MAX));
        (duplicates, OrphanedCalls(orphans))
    }

    /// Remembers the calls of a request that has become durable.
    pub fn remember(&mut self, calls: OrphanedCalls, now: Timestamp) {
        for report in calls.0 {
            self.expire(now);
            self.newer.remember(report);
        }
    }

    fn expire(&mut self, now: Timestamp) {
        if self.model_hosts.len() >= RECENT_CALLS_MAX {
            self.model_hosts.clear();
        }
        let age = now.since(*self.newer_since.get_or_insert(now));
        if age >= RECENT_CALLS_WINDOW || self.newer.family_of.len() >= RECENT_CALLS_MAX {
            self.older = std::mem::take(&mut self.newer);
            self.newer_since = Some(now);
        }
    }

    /// Whether it is an attempt of a model call that was still running at the export.
    fn is_early_attempt(&self, report: &Report, reported: &ReportedCalls) -> bool {
        let Role::Attempt { host, provider } = report.role else { return false };
        report.is_orphan && (self.model_hosts.contains(&host) || reported.providers.contains(&provider))
    }

    /// Whether the call of a report is counted by its child, its parent or a sibling.
    fn repeats(&mut self, report: &Report, reported: &ReportedCalls) -> bool {
        let ids = reported.ids_within(report);
        for generation in [&mut self.newer, &mut self.older] {
            for child in ids.iter().filter_map(|id| generation.families.get(id)).flatten() {
                if let (Role::Model { .. }, Role::Attempt { host, .. }) = (report.role, child.role) {
                    self.model_hosts.insert(host);
                } else if is_nested_repeat(report, child, Nested::Outer) {
                    return true;
                }
            }
            let parent = generation.find(report.family);
            if parent.is_some_and(|parent| is_nested_repeat(parent, report, Nested::Inner))
                || generation.pair_sibling(report)
            {
                return true;
            }
        }
        false
    }
}

impl Generation {
    fn remember(&mut self, report: Report) {
        if self.family_of.insert(report.id, report.family).is_some() {
            return;
        }
        let family = self.families.entry(report.family).or_insert_with(|| VecDeque::with_capacity(1));
        if family.len() == RECENT_SIBLINGS_MAX {
            family.pop_front();
        }
        family.push_back(report);
    }

    /// Finds the sibling that a report repeats. Concurrent calls enclose each other too, so a sibling is paired only once.
    fn pair_sibling(&mut self, report: &Report) -> bool {
        if report.statement.is_empty() && !matches!(report.role, Role::Model { .. }) {
            return false;
        }
        let siblings = self.families.get_mut(&report.family).into_iter().flatten();
        let mut free = siblings.rev().filter(|sibling| sibling.repeated_by.is_none_or(|id| id == report.id));
        let Some(sibling) = free.find(|sibling| is_sibling_repeat(sibling, report)) else { return false };
        sibling.repeated_by = Some(report.id);
        true
    }

    fn find(&self, id: u64) -> Option<&Report> {
        self.families.get(self.family_of.get(&id)?)?.iter().find(|report| report.id == id)
    }
}

impl Report {
    fn new(sender: &Sender, call: &Call<'_>) -> Report {
        let (trace, id, parent) = call.ids;
        let statement = call.facts.statement;
        Report {
            id: hash((sender.service, span_key(trace, id))),
            family: if *parent == [0; 8] { sender.process } else { hash((sender.service, span_key(trace, parent))) },
            is_orphan: false,
            is_failed: call.is_failed,
            library: sender.library,
            start: call.start,
            end: call.end,
            statement: statement.split_at(statement.floor_char_boundary(RECENT_STATEMENT_BYTES)).0.into(),
            peer: call.facts.peer,
            role: Role::Other,
            repeated_by: None,
        }
    }

    fn encloses(&self, other: &Report) -> bool {
        self.start <= other.start && other.end <= self.end
    }

    /// Whether counting `other` in its place loses neither tokens nor a failure.
    fn is_covered_by(&self, other: &Report) -> bool {
        let has_tokens = |report: &Report| matches!(report.role, Role::Model { has_tokens: true, .. });
        (has_tokens(other) || !has_tokens(self)) && (other.is_failed || !self.is_failed)
    }
}

impl Sender {
    fn new(tenant: TenantId, stream: &Stream) -> Sender {
        let mut resource = String::new();
        for (key, value) in &stream.resource {
            resource.push_str(key);
            value.write_text_form(&mut resource);
        }
        let process = hash((tenant, resource));
        Sender { service: hash((tenant, stream.service())), process, library: hash((process, &stream.scope_name)) }
    }
}

/// Marks the rows that [`RecentCalls::pair`] has returned.
pub fn mark_duplicates(batch: &mut DecodedRecords, rows: &[usize]) {
    let mut marks = Vec::with_capacity(rows.len());
    for row in rows.iter().copied().filter(|row| !is_uncounted(batch, *row)) {
        marks.push(NewAttribute::text(row, NewKey::Field(AddedAttribute::Uncounted), DUPLICATE_CALL));
    }
    new_attributes::insert(batch, &marks);
}

fn is_uncounted(batch: &DecodedRecords, row: usize) -> bool {
    batch.spans.added.get(row).is_some_and(|added| AddedAttributes(*added).has(AddedAttribute::Uncounted))
}

/// Whether a span and its child report one call, of which the `later` one can be left uncounted.
fn is_nested_repeat(outer: &Report, inner: &Report, later: Nested) -> bool {
    let is_covered = if later == Nested::Outer { outer.is_covered_by(inner) } else { inner.is_covered_by(outer) };
    match (outer.role, inner.role) {
        (Role::Model { .. }, Role::Model { .. }) => is_covered,
        (Role::Model { .. }, Role::Attempt { .. }) => later == Nested::Inner,
        (Role::Model { .. }, Role::Other) | (_, Role::Model { .. }) => false,
        (Role::Attempt { .. } | Role::Other, _) => {
            nested_duplicate(outer.peer, inner.peer) == Some(later) || outer.peer == inner.peer && is_covered
        }
    }
}

/// Whether two libraries report one statement or one model call, one within the time of the other.
fn is_sibling_repeat(earlier: &Report, later: &Report) -> bool {
    let is_side_by_side = earlier.library != later.library && (earlier.encloses(later) || later.encloses(earlier));
    if !is_side_by_side || !later.is_covered_by(earlier) {
        return false;
    }
    match (earlier.role, later.role) {
        (Role::Model { provider, .. }, Role::Model { provider: other, .. }) => provider == other,
        _ => {
            let has_statements = !earlier.statement.is_empty() && !later.statement.is_empty();
            has_statements && is_one_statement(&earlier.statement, &later.statement)
        }
    }
}

fn hash(value: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}
