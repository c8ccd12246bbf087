//! Finds the calls that an earlier request has reported already, because a sender has cut its batches between their spans.
//!
//! The report that came first is stored and counted, so the later one is the duplicate, whichever of them would count within one request.
//! Only a call whose parent is not in its request is remembered: a parent ends after all reports of its calls.
//!
//! Always true:
//! - a span that has tokens is a duplicate only if tokens were counted for its call;
//! - a request that comes again gets the same verdict.
//!
//! Start at [`ReportedCalls::read`] and [`RecentCalls::pair`].

use super::model_calls::Server;
use super::{Call, is_one_statement, nested_duplicate, read_spans, span_key};
use crate::limits::{RECENT_CALLS_MAX, RECENT_CALLS_WINDOW, RECENT_SIBLINGS_MAX, RECENT_STATEMENT_BYTES};
use crate::new_attributes::{self, NewAttribute, NewKey};
use basics::{TenantId, TextHash, Timestamp};
use model::{AddedAttribute, AddedAttributes, DUPLICATE_CALL, DecodedRecords, ModelCallReader, PeerKind, Stream};
use std::collections::{HashMap, HashSet};
use std::hash::{DefaultHasher, Hash, Hasher};

/// The counted calls of the last minutes, in two generations.
#[derive(Debug, Default)]
pub struct RecentCalls {
    newer: Generation,
    older: Generation,
    newer_since: Option<Timestamp>,
}

#[derive(Debug, Default)]
struct Generation {
    /// The latest reports of each [`Report::family`].
    families: HashMap<u64, Vec<Report>, TextHash>,
    /// The family of each report, by its [`Report::id`].
    family_of: HashMap<u64, u64, TextHash>,
    /// A service and a host or provider, if the service reports its requests there as model calls.
    model_callees: HashSet<u64, TextHash>,
}

/// The counted calls of one request.
#[derive(Debug, Default)]
pub struct ReportedCalls {
    reports: Vec<(usize, Report)>,
    model_callees: Vec<u64>,
}

/// What pairing needs of a span. Names are hashes, and ids include the tenant and the service.
#[derive(Debug, Clone)]
struct Report {
    id: u64,
    /// The id of its parent. Outside any span, the calls of one process are siblings.
    family: u64,
    /// Its parent is not in its request.
    is_orphan: bool,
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
    /// A request to a model API below another span, with the keys of its host and provider in [`Generation::model_callees`].
    Attempt {
        callees: [u64; 2],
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
        calls.retain(|call| *call.ids.1 != [0; 8] && !is_uncounted(batch, call.row));
        if calls.is_empty() {
            return ReportedCalls::default();
        }
        let senders: Vec<Sender> = batch.streams.iter().map(|stream| Sender::new(tenant, stream)).collect();
        let ids = batch.trace_id.iter().zip(&batch.span_id);
        let exported: HashSet<u128, TextHash> = ids.map(|(trace, id)| span_key(trace, id)).collect();
        let mut reported = ReportedCalls { reports: Vec::with_capacity(calls.len()), model_callees: Vec::new() };
        for call in &calls {
            let Some(sender) = senders.get(call.stream as usize) else { continue };
            let is_orphan = !exported.contains(&span_key(call.ids.0, call.ids.2));
            let role = reported.role(batch, models.as_ref(), sender, call);
            reported.reports.push((call.row, Report { is_orphan, role, ..Report::new(sender, call) }));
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
        if let Some(model) = models.and_then(|models| models.read(call.row)) {
            self.model_callees.push(hash((sender.service, server.host.or(Some(model.provider)))));
            return Role::Model {
                provider: hash(model.provider),
                has_tokens: model.tokens.iter().any(|count| *count > 0),
            };
        }
        if server.api.is_none() || *call.ids.2 == [0; 8] {
            return Role::Other;
        }
        Role::Attempt { callees: [server.host, server.api].map(|callee| hash((sender.service, callee))) }
    }
}

impl RecentCalls {
    /// Remembers the calls of a request, and returns the rows of those that must not be counted, in ascending order.
    pub fn pair(&mut self, reported: ReportedCalls, now: Timestamp) -> Vec<usize> {
        self.expire(now);
        self.newer.model_callees.extend(reported.model_callees);
        let mut duplicates = Vec::new();
        let mut orphans = Vec::new();
        for (row, report) in reported.reports {
            // Its request was refused after this point, and has come again.
            if self.newer.family_of.contains_key(&report.id) || self.older.family_of.contains_key(&report.id) {
                continue;
            }
            if self.is_early_attempt(&report) || self.newer.repeats(&report) || self.older.repeats(&report) {
                duplicates.push(row);
            } else if report.is_orphan && !matches!(report.role, Role::Attempt { .. }) {
                orphans.push(report);
            }
        }
        for report in orphans {
            self.newer.remember(report);
        }
        duplicates
    }

    fn expire(&mut self, now: Timestamp) {
        let age = now.since(*self.newer_since.get_or_insert(now));
        let count = self.newer.family_of.len() + self.newer.model_callees.len();
        if age < RECENT_CALLS_WINDOW && count < RECENT_CALLS_MAX {
            return;
        }
        let mut retired = std::mem::take(&mut self.newer);
        // A quiet service calls its model less often than generations change.
        if retired.model_callees.len() < RECENT_CALLS_MAX / 2 {
            self.newer.model_callees = std::mem::take(&mut retired.model_callees);
        }
        self.older = retired;
        self.newer_since = Some(now);
    }

    /// Whether it is an attempt of a model call that was still running at the export.
    fn is_early_attempt(&self, report: &Report) -> bool {
        let Role::Attempt { callees } = report.role else { return false };
        report.is_orphan && callees.iter().any(|callee| self.newer.model_callees.contains(callee))
    }
}

impl Generation {
    fn remember(&mut self, report: Report) {
        if self.family_of.insert(report.id, report.family).is_some() {
            return;
        }
        let family = self.families.entry(report.family).or_insert_with(|| Vec::with_capacity(1));
        if family.len() == RECENT_SIBLINGS_MAX {
            family.remove(0);
        }
        family.push(report);
    }

    /// Whether the call of a report is counted by its child, its parent or a sibling.
    fn repeats(&mut self, report: &Report) -> bool {
        if self.families.get(&report.id).into_iter().flatten().any(|child| is_nested_repeat(report, child, report)) {
            return true;
        }
        if self.find(report.family).is_some_and(|parent| is_nested_repeat(parent, report, report)) {
            return true;
        }
        let siblings = self.families.get_mut(&report.family).into_iter().flatten();
        // Concurrent calls enclose each other too, so a report is paired only once.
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

    fn has_tokens(&self) -> bool {
        matches!(self.role, Role::Model { has_tokens: true, .. })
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
        marks.push(NewAttribute { row, key: NewKey::Field(AddedAttribute::Uncounted), text: DUPLICATE_CALL });
    }
    new_attributes::insert(batch, &marks);
}

fn is_uncounted(batch: &DecodedRecords, row: usize) -> bool {
    batch.spans.added.get(row).is_some_and(|added| AddedAttributes(*added).has(AddedAttribute::Uncounted))
}

/// Whether a span and its child report one call, of which `later` can be left uncounted.
fn is_nested_repeat(outer: &Report, inner: &Report, later: &Report) -> bool {
    match (outer.role, inner.role) {
        (Role::Model { .. }, Role::Model { .. }) => !later.has_tokens() || outer.has_tokens() && inner.has_tokens(),
        (Role::Model { .. }, Role::Attempt { .. }) => true,
        (Role::Model { .. }, Role::Other) | (_, Role::Model { .. }) => false,
        (Role::Attempt { .. } | Role::Other, _) => nested_duplicate(outer.peer, inner.peer).is_some(),
    }
}

/// Whether two libraries report one statement or one model call, one within the time of the other.
fn is_sibling_repeat(earlier: &Report, later: &Report) -> bool {
    if earlier.library == later.library || !(earlier.encloses(later) || later.encloses(earlier)) {
        return false;
    }
    match (earlier.role, later.role) {
        (Role::Model { provider, has_tokens }, Role::Model { provider: other, .. }) => {
            provider == other && (has_tokens || !later.has_tokens())
        }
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
