//! What the callers of a service saw, and how its callees served others. Both come from the summaries of parts, which know no
//! versions, so they are always compared with the time before.

use super::changes::{Change, ChangeKind, Effect, percent};
use super::evidence::{Contrast, Count, Share, clear_from};
use super::profile::class_weight;
use super::{Effort, Sources};
use executor::QueryError;
use insights::ServicesByAddress;
use insights::margins::{FAILURE_MARGIN, SLOWER_MARGINS, SLOWER_NANOS_MIN};
use insights::query_text::{for_service, is_meant};
use insights::traffic::{CountScope, Selection, count};
use model::{Filter, ProxyRole, TimeRange};
use record_store::traffic::{Durations, Relation};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// Another caller has the same trouble only if at least this part as many of its calls fail.
const WITNESS_PART_MIN: f64 = 0.25;

/// The calls from one service to one callee.
#[derive(Debug, Default)]
struct Calls {
    all: Count,
    failed: Count,
    /// They failed, and never reached the callee or were refused by its sidecar.
    unanswered: Count,
    /// They failed for the caller, as by a timeout or a status 4xx, while the callee reports success.
    failed_for_caller: Count,
    /// The callee reports that they failed.
    failed_at_callee: Count,
    is_served: bool,
    durations: Durations,
}

/// The calls of a time, by callee and caller, and the durations of the service's own requests.
#[derive(Debug, Default)]
pub(super) struct Neighbours(BTreeMap<(Box<str>, Box<str>), Calls>, Durations);

impl Neighbours {
    /// `service` keeps the name that the request gave it, with or without its namespace.
    pub(super) fn read(
        sources: Sources<'_>,
        service: &str,
        range: TimeRange,
        answering: &mut ServicesByAddress,
        effort: &mut Effort,
    ) -> Result<Neighbours, QueryError> {
        let selection = Selection { snapshot: sources.spans, filter: &Filter::All, range };
        let traffic = count(selection, CountScope::Calls, sources.guard)?;
        effort.add(traffic.scanned, traffic.cut_short);
        let names = traffic.names(selection, sources.guard);
        let classes = traffic.counts.classes();
        let senders = (0..).take(classes.len()).map(|class| &classes[class].service);
        let labels: BTreeSet<Box<str>> = senders.filter(|id| is_meant(id, service)).map(|id| names.label(id)).collect();
        let named = |label: Box<str>| if labels.contains(&label) { service.into() } else { label };
        let mut all = Neighbours::default();
        *answering = std::mem::take(answering).with(&traffic.counts, &names);
        for (class, total) in traffic.counts.totals.iter() {
            if classes[class].is_request() && is_meant(&classes[class].service, service) {
                all.1.absorb(&total.durations);
            }
        }
        for (link, durations) in traffic.counts.calls.links() {
            let call = &classes[link.parent];
            let result = &classes[link.child];
            let is_served = link.relation == Relation::Call;
            let callee = if is_served {
                Some(names.label(&result.service))
            } else {
                match answering.target(&names, call) {
                    Some((_, name)) if link.relation == Relation::Unanswered => Some(name),
                    _ => None,
                }
            };
            let Some(callee) = callee else { continue };
            let calls = all.0.entry((named(callee), named(names.label(&call.service)))).or_default();
            let count = Count { seen: durations.count(), weight: durations.count() as f64 * class_weight(call) };
            let is_failed = call.is_error && !call.is_not_found;
            // A sidecar responds for a service that is down, so its span alone does not show that the call arrived.
            let is_refused = is_served && result.proxy == Some(ProxyRole::Inbound) && result.facts.refusal.is_some();
            calls.all.add(count);
            calls.is_served |= is_served;
            calls.durations.absorb(durations);
            if is_failed || is_refused {
                calls.failed.add(count);
                match (is_served && !is_refused, result.is_error) {
                    (false, _) => calls.unanswered.add(count),
                    (true, false) => calls.failed_for_caller.add(count),
                    (true, true) => calls.failed_at_callee.add(count),
                }
            }
        }
        Ok(all)
    }
}

/// The neighbours since the version came, and before.
pub(super) struct Surroundings<'a> {
    pub(super) service: &'a str,
    pub(super) times: [Neighbours; 2],
}

impl Surroundings<'_> {
    /// The callers of `callee` that called it at both times.
    fn callers_for<'a>(&'a self, callee: &'a str) -> impl Iterator<Item = (&'a str, [&'a Calls; 2])> {
        let [now, before] = &self.times;
        now.0.iter().filter_map(move |(key, calls)| {
            let (called, caller) = key;
            if **called != *callee {
                return None;
            }
            Some((&**caller, [calls, before.0.get(key)?]))
        })
    }

    /// Failures that only callers see. While two versions run, a served call cannot be assigned to one of them.
    pub(super) fn callers(&self, is_beside: bool, clear: f64) -> Vec<Change> {
        let clear = clear + (self.callers_for(self.service).count().max(1) as f64).ln();
        let changes = self.callers_for(self.service).filter_map(|(caller, pair)| {
            let Contrast { new, old, .. } = risen(
                pair,
                |calls: &Calls| {
                    if is_beside {
                        calls.unanswered
                    } else {
                        Count::sum([calls.unanswered, calls.failed_for_caller].into_iter())
                    }
                },
                clear,
            )?;
            Some(Change {
                kind: ChangeKind::Callers,
                effect: Effect::Worse,
                operation: None,
                peer: Some(caller.into()),
                new,
                old,
                text: format!(
                    "calls from {caller}: {} got no response, were refused or failed only at the caller, was {}",
                    percent(new),
                    percent(old)
                ),
                query: format!("{} status:error", for_service(caller)),
                is_own: false,
            })
        });
        changes.collect()
    }

    /// Callers that wait longer by more than the service's own spans explain, as with a full accept queue. While two versions
    /// run, the calls cannot be assigned to one of them.
    pub(super) fn waiting_callers(&self, is_beside: bool, clear: f64) -> Vec<Change> {
        let clear = clear + (self.callers_for(self.service).count().max(1) as f64).ln();
        let [own_now, own_before] = self.times.each_ref().map(|time| main_percentiles(&time.1));
        let waiting =
            self.callers_for(self.service).filter(|(_, pair)| is_slower(*pair, clear)).filter_map(|(caller, pair)| {
                let [now, before] = pair.map(|calls| main_percentiles(&calls.durations));
                let is_unexplained = |at: &usize| {
                    let more = now[*at] - before[*at];
                    more >= before[*at].max(SLOWER_NANOS_MIN) && (own_now[*at] - own_before[*at]) * 2 < more
                };
                // A service without spans of its own is judged by its sidecar's.
                if self.times[0].1.count() == 0 {
                    return None;
                }
                let at = (0..now.len()).find(is_unexplained)?;
                let [times_now, times_before] = &self.times;
                let is_slow_too = |(key, calls): (&(Box<str>, Box<str>), &Calls)| {
                    let is_other = *key.1 == *caller && *key.0 != *self.service;
                    is_other && times_before.0.get(key).is_some_and(|earlier| is_slower([calls, earlier], clear))
                };
                let is_sure = !is_beside && !times_now.0.iter().any(is_slow_too);
                let new = Duration::from_nanos(now[at].unsigned_abs());
                let old = Duration::from_nanos(before[at].unsigned_abs());
                Some(Change {
                    kind: ChangeKind::Callers,
                    effect: if is_sure { Effect::Worse } else { Effect::Unclear },
                    operation: None,
                    peer: Some(caller.into()),
                    new: now[at] as f64,
                    old: before[at] as f64,
                    text: format!(
                        "calls from {caller}: p{} is {new:?}, was {old:?}; the service's own spans do not show that",
                        [50, 90, 99][at]
                    ),
                    query: format!("{} kind=client duration>={}ms", for_service(caller), new.as_millis()),
                    is_own: false,
                })
            });
        waiting.collect()
    }

    /// Whether the callee of a change may be its cause, and why.
    pub(super) fn excuse(&self, change: &Change) -> Option<(Effect, String)> {
        let callee = change.peer.as_deref()?;
        let clear = clear_from(self.callers_for(callee).count());
        let is_failure = match change.kind {
            ChangeKind::Failures => true,
            ChangeKind::Duration => false,
            ChangeKind::Callers
            | ChangeKind::CallsPerRequest
            | ChangeKind::Message
            | ChangeKind::NewCall
            | ChangeKind::VanishedCall => return None,
        };
        let suffers =
            |pair| if is_failure { risen(pair, |calls| calls.failed, clear).is_some() } else { is_slower(pair, clear) };
        let edge = self.callers_for(callee).find(|(caller, _)| *caller == self.service).map(|(_, pair)| pair);
        let others = self.callers_for(callee).filter(|(caller, pair)| *caller != self.service && suffers(*pair));
        if let Some((other, pair)) = others.max_by(|left, right| failed_share(left.1).total_cmp(&failed_share(right.1)))
        {
            return Some(
                match is_failure && failed_share(pair) < edge.map_or(change.new, failed_share) * WITNESS_PART_MIN {
                    true => {
                        (Effect::Unclear, format!("only {} of calls from {other} failed", percent(failed_share(pair))))
                    }
                    false => (Effect::Elsewhere, format!("{callee} has the same problem with calls from {other}")),
                },
            );
        }
        let edge = edge?;
        let is_inside =
            if is_failure { risen(edge, |calls| calls.failed_at_callee, clear).is_some() } else { edge[0].is_served };
        is_inside.then(|| {
            (Effect::Unclear, format!("the problem is in {callee}, and there is no other caller to compare with"))
        })
    }
}

/// Returns the share of calls that fail in the evaluated period.
fn failed_share(pair: [&Calls; 2]) -> f64 {
    let [now, _] = pair;
    now.failed.weight / now.all.weight
}

/// Returns p50, p90 and p99, or zeros if there are no durations.
fn main_percentiles(durations: &Durations) -> [i64; 3] {
    durations.percentiles([50, 90, 99]).map(Option::unwrap_or_default)
}

fn risen(pair: [&Calls; 2], bad: impl Fn(&Calls) -> Count, clear: f64) -> Option<Contrast> {
    let contrast = Contrast::from_pairs([pair.map(|calls| Share { bad: bad(calls), all: calls.all })]);
    (contrast.is_above(FAILURE_MARGIN.0, FAILURE_MARGIN.1) && contrast.evidence >= clear).then_some(contrast)
}

fn is_slower(pair: [&Calls; 2], clear: f64) -> bool {
    let usual = pair[1].durations.percentiles([50, 90, 99]);
    usual.into_iter().flatten().zip(SLOWER_MARGINS).any(|(usual, (share, _))| {
        let bound = usual.saturating_mul(2).max(usual.saturating_add(SLOWER_NANOS_MIN));
        let shares = pair
            .map(|it| Share { bad: unweighted(it.durations.count_from(bound)), all: unweighted(it.durations.count()) });
        let contrast = Contrast::from_pairs([shares]);
        contrast.new > 1.0 - share && contrast.evidence >= clear
    })
}

/// Builds a count in which every case has the weight 1.
fn unweighted(seen: u64) -> Count {
    Count { seen, weight: seen as f64 }
}
