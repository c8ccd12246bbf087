//! The work that traces of an episode led to, before it is counted, and the queries for its spans.

use super::bursts::{Bursts, with_recurrences};
use super::episodes::{Episode, Grid};
use super::faults::{Called, Caller};
use super::measured::Measure;
use super::operations::{Course, Operation};
use super::query_text::{equals, of_service, one_of};
use model::{Amount, PROXY_ROLE_KEY, ProxyRefusal, ProxyRole, Record, SpanKind, SpanStatus, TimeRange};
use std::collections::{BTreeMap, BTreeSet, HashMap};

/// Most names that a query lists; with more, it lists none.
const NAMES_MAX: usize = 8;
/// Most requests above the work that are kept.
const REQUESTS_MAX: usize = 3;

/// Where traces led to.
#[derive(Debug, Clone)]
pub(super) struct Draft {
    pub(super) service: Box<str>,
    pub(super) called: Option<Called>,
    pub(super) caller: Option<Caller>,
    pub(super) refusal: Option<ProxyRefusal>,
    /// The attributes that identify the callee, with their values.
    pub(super) conditions: BTreeMap<&'static str, BTreeSet<Box<str>>>,
    pub(super) kind: SpanKind,
    /// The role of the proxy that reports the work.
    pub(super) proxy: Option<ProxyRole>,
    /// The service reports the work itself, and its proxy reports spans too.
    pub(super) is_beside_proxy: bool,
    pub(super) names: BTreeSet<Box<str>>,
    pub(super) episode: Episode,
    pub(super) has_failures: bool,
    pub(super) slow_nanos: Option<i64>,
    pub(super) passed_on_by: Vec<Box<str>>,
    /// The trouble began in the episode's own operation.
    pub(super) is_own: bool,
    pub(super) bursts: Bursts,
    /// Requests that failed or waited because of the work, the nearest first. Often only these name the tenant.
    pub(super) requests: Vec<Draft>,
}

/// One draft for each place and time. The origin of the trouble sets the time; operations that only noticed it do not
/// extend it.
pub(super) fn merged(mut drafts: Vec<Draft>) -> Vec<Draft> {
    drafts.sort_by_key(|draft| (!draft.is_own, draft.episode.from));
    let mut merged: Vec<Draft> = Vec::new();
    for draft in drafts {
        match merged.iter_mut().find(|known| known.is_same_trouble(&draft)) {
            Some(known) => known.absorb(draft),
            None => merged.push(draft),
        }
    }
    merged
}

impl Draft {
    /// All spans of an operation during an episode.
    pub(super) fn of(operation: &Operation, episode: Episode) -> Draft {
        Draft {
            service: operation.service.clone(),
            called: None,
            caller: None,
            refusal: None,
            conditions: BTreeMap::new(),
            kind: operation.kind,
            proxy: operation.proxy,
            is_beside_proxy: false,
            names: BTreeSet::from([operation.name.clone()]),
            episode,
            has_failures: false,
            slow_nanos: None,
            passed_on_by: Vec::new(),
            is_own: false,
            bursts: Bursts::ONE,
            requests: Vec::new(),
        }
    }

    /// The service whose spans show the work.
    pub(super) fn reporter(&self) -> &str {
        self.caller.as_ref().map_or(&self.service, |caller| &caller.name)
    }

    /// The duration from which a span is bad; `None` if the failed ones are.
    fn bad_from_nanos(&self) -> Option<i64> {
        self.slow_nanos.filter(|_| !self.has_failures)
    }

    pub(super) fn is_bad(&self, record: &Record) -> bool {
        record.span.is_some_and(|span| match self.bad_from_nanos() {
            Some(slow) => span.duration_nanos >= slow,
            None => span.status == SpanStatus::Error,
        })
    }

    /// The queries for the bad and the good spans among those of a query.
    pub(super) fn bad_and_good(&self, query_text: &str) -> (String, String) {
        match self.bad_from_nanos().map(Amount::of_nanos) {
            Some(slow) => (format!("{query_text} duration>={slow}"), format!("{query_text} duration<{slow}")),
            None => (format!("{query_text} status:error"), format!("{query_text} NOT status:error")),
        }
    }

    pub(super) fn measure(&self, during: TimeRange, over: TimeRange) -> Measure {
        Measure { during, over, slow_nanos: self.slow_nanos, is_about_failures: self.has_failures }
    }

    /// Extends the episode by earlier and later bursts of its operation.
    pub(super) fn add_recurrences(&mut self, courses: &HashMap<Operation, Course>, grid: Grid) {
        let course = self.names.iter().find_map(|name| {
            courses.get(&Operation {
                service: self.reporter().into(),
                proxy: self.proxy,
                kind: self.kind,
                name: name.clone(),
            })
        });
        let Some(course) = course else { return };
        let cells = self.bad_from_nanos().map_or_else(|| course.failures(), |slow| course.slower_than(slow));
        (self.episode, self.bursts) = with_recurrences(self.episode, &cells, grid);
    }

    pub(super) fn is_same_trouble(&self, other: &Draft) -> bool {
        self.is_of_one_place(other) && self.episode.meets(&other.episode)
    }

    pub(super) fn is_of_one_place(&self, other: &Draft) -> bool {
        let caller_of = |draft: &Draft| draft.caller.as_ref().map(|caller| caller.name.clone());
        self.service == other.service
            && self.called == other.called
            // A proxy's span for a call may be a server span.
            && (self.kind == other.kind || (self.caller.is_some() && self.proxy.or(other.proxy).is_some()))
            && caller_of(self) == caller_of(other)
    }

    pub(super) fn absorb(&mut self, mut other: Draft) {
        // Where a service and its proxy report the same work, only one of them is counted. The proxy knows more about
        // calls, and the service about its requests.
        let is_other_source = (self.proxy, self.kind) != (other.proxy, other.kind);
        if is_other_source
            && self.proxy.is_some() != self.caller.is_some()
            && other.proxy.is_some() == self.caller.is_some()
        {
            std::mem::swap(self, &mut other);
        }
        self.refusal = self.refusal.or(other.refusal);
        for service in other.passed_on_by {
            if !self.passed_on_by.contains(&service) {
                self.passed_on_by.push(service);
            }
        }
        for request in other.requests {
            if let Some(known) = self.requests.iter_mut().find(|known| known.is_of_one_place(&request)) {
                known.names.extend(request.names);
                known.slow_nanos = known.slow_nanos.into_iter().chain(request.slow_nanos).min();
            } else if self.requests.len() < REQUESTS_MAX {
                self.requests.push(request);
            }
        }
        if let Some((own, other)) = self.caller.as_mut().zip(other.caller) {
            own.is_refused |= other.is_refused;
        }
        if !is_other_source && (other.is_own || !self.is_own) {
            self.names.extend(other.names);
            for (key, values) in other.conditions {
                self.conditions.entry(key).or_default().extend(values);
            }
            self.bursts = self.bursts.or(other.bursts);
            self.has_failures |= other.has_failures;
            self.slow_nanos = self.slow_nanos.into_iter().chain(other.slow_nanos).min();
            self.episode.from = self.episode.from.min(other.episode.from);
            self.episode.until = self.episode.until.max(other.episode.until);
            self.episode.likelier = self.episode.likelier.max(other.episode.likelier);
        }
    }

    /// The query for all such work.
    pub(super) fn query_text(&self) -> String {
        let mut conditions = vec![of_service(self.reporter())];
        if !self.kind.name().is_empty() {
            conditions.push(equals("kind", self.kind.name()));
        }
        if self.names.len() <= NAMES_MAX && self.names.iter().all(|name| !name.is_empty()) {
            conditions.push(one_of("name", self.names.iter().map(|name| &**name)));
        }
        conditions.extend(self.proxy.map(|role| equals(PROXY_ROLE_KEY, role.name())));
        conditions.extend(self.is_beside_proxy.then(|| format!("NOT {PROXY_ROLE_KEY}:*")));
        conditions.extend(self.conditions.iter().map(|(key, values)| one_of(key, values.iter().map(|value| &**value))));
        conditions.join(" ")
    }
}
