//! Attributes the spans that the queue-bridge reports for a consumer to that consumer's subscription.
//!
//! The bridge's span for a delivery fails when the consumer rejects the message or lets its lease expire, and is slow when the
//! consumer is. Neither is a fault of Outrigger.
//!
//! Start at [`faults`]. [`poison_messages`] names the single messages that any consumer keeps failing at.

use crate::cause::{shortened, text_of};
use crate::context::FindingsContext;
use crate::described::{DELAY_MIN, described, measure_episode, sample};
use crate::draft::Draft;
use crate::episodes::{BAD_MIN, Cell, Episode, is_confirmed};
use crate::evidence::Evidence;
use crate::fault::{DetailKind, Fault, MESSAGE_ID_KEY};
use crate::finding::Finding;
use crate::operations::{OWN_SERVICE, Operation};
use crate::related::RelatedFinding;
use crate::shared::{SAMPLE_RECORDS, SharedValue};
use basics::Timestamp;
use executor::QueryError;
use insights::query_text::{equals, for_service};
use model::{AddedAttribute, Record, SpanKind, TimeRange};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

const SUBSCRIPTION_KEY: &str = "messaging.destination.subscription.name";
/// Up to this many messages that fail again and again are to blame, rather than their consumer.
const POISON_MESSAGES_MAX: usize = 3;
/// A dead letter shows in the metrics at most this long after its last attempt.
const REPORTED_WITHIN: Duration = Duration::from_secs(60);

/// Counts a draft about deliveries for each subscription that has its bad spans.
pub(crate) fn faults(
    context: &mut FindingsContext<'_>,
    evidence: Evidence<'_>,
    draft: &Draft,
) -> Result<Vec<RelatedFinding>, QueryError> {
    let of_topic = evidence.time_series.query(&draft.operations);
    let (bad_query, _) = draft.bad_and_good(&of_topic);
    let bad = sample(context, evidence, &bad_query, draft.times(context), SAMPLE_RECORDS)?;
    let mut by_subscription: BTreeMap<&str, Vec<&Record>> = BTreeMap::new();
    for span in &bad {
        if let Some(subscription) = text_of(&span.attributes, SUBSCRIPTION_KEY) {
            by_subscription.entry(subscription).or_default().push(span);
        }
    }
    by_subscription.retain(|_, spans| spans.len() as u64 >= BAD_MIN);
    let mut found = Vec::new();
    for (subscription, spans) in by_subscription {
        let own = Draft { service: subscription.into(), passed_on_by: Vec::new(), ..draft.clone() };
        let query_text = format!("{of_topic} {}", equals(SUBSCRIPTION_KEY, subscription));
        found.extend(count(context, evidence, &own, &query_text, &spans)?);
    }
    Ok(found)
}

/// Finds the messages behind findings that hit only a few traces. The attempts at one message are one trace, and often too little
/// evidence for an episode of their own.
pub(crate) fn poison_messages(
    context: &mut FindingsContext<'_>,
    evidence: Evidence<'_>,
    found: &[RelatedFinding],
) -> Result<Vec<RelatedFinding>, QueryError> {
    let mut poison: Vec<RelatedFinding> = Vec::new();
    let mut consumers: Vec<&Operation> =
        evidence.sample.operations.iter().filter(|operation| operation.kind == SpanKind::Consumer).collect();
    consumers.sort_by_key(|operation| (!operation.is_delivery(), *operation));
    for suspect in found.iter().filter(|finding| (1..=POISON_MESSAGES_MAX).contains(&finding.hits.len())) {
        for operation in &consumers {
            let mut named = found.iter().chain(&poison).filter(|known| known.has_detail(DetailKind::Messages));
            if named.any(|known| suspect.hits.keys().any(|trace| known.hits_trace(*trace))) {
                break;
            }
            let Some(draft) = attempts(context, evidence, operation, suspect) else { continue };
            let counted = if operation.is_delivery() {
                faults(context, evidence, &draft)?
            } else {
                let query_text = evidence.time_series.query(&draft.operations);
                let bad = sample(context, evidence, &draft.bad_and_good(&query_text).0, draft.bounds, SAMPLE_RECORDS)?;
                Vec::from_iter(count(context, evidence, &draft, &query_text, &Vec::from_iter(bad.iter()))?)
            };
            poison.extend(counted.into_iter().filter(|finding| finding.has_detail(DetailKind::Messages)));
        }
    }
    Ok(poison)
}

/// A draft for the time in which a consumer failed in the traces of a finding.
fn attempts(
    context: &FindingsContext<'_>,
    evidence: Evidence<'_>,
    operation: &Operation,
    suspect: &RelatedFinding,
) -> Option<Draft> {
    let spans = &evidence.sample.spans;
    let failed: Vec<_> = evidence
        .sample
        .failures(operation, context.window())
        .filter(|(at, _)| suspect.hits_trace(spans[*at].trace()))
        .collect();
    let [(first, _), _, .., (last, _)] = failed[..] else { return None };
    let within = Cell { all: failed.len() as u64, bad: failed.len() as u64 };
    let from = context.grid.cell(spans[first].start)?;
    let until = context.grid.cell(spans[last].start)? + 1;
    let mut draft = Draft {
        bounds: TimeRange { start: Timestamp(spans[first].start), end: Timestamp(spans[last].start + 1) },
        has_failures: true,
        causes: failed.iter().map(|(_, cause)| (*cause).clone()).collect(),
        ..Draft::new(operation, Episode { from, until, within, likelier: 0.0 })
    };
    draft.exclude_other_faults(context, evidence);
    Some(draft)
}

/// Counts the spans of one consumer, of which `bad` are the newest bad ones.
fn count(
    context: &mut FindingsContext<'_>,
    evidence: Evidence<'_>,
    draft: &Draft,
    query_text: &str,
    bad: &[&Record],
) -> Result<Option<RelatedFinding>, QueryError> {
    let Some((fault, measured)) = measure_episode(context, evidence, draft, query_text, context.window())? else {
        return Ok(None);
    };
    let before = measured.before.cell();
    let is_one_pause = !draft.has_failures && measured.counted.end.since(fault.since) < DELAY_MIN;
    if is_one_pause || (before.all > 0 && !is_confirmed(measured.during.cell(), before)) {
        return Ok(None);
    }
    let mut fault = described(context, evidence, draft, fault, &measured)?;
    fault.shared.retain(|shared| !shared.field.starts_with("outrigger."));
    let ids: BTreeSet<&str> = bad.iter().filter_map(|span| text_of(&span.attributes, MESSAGE_ID_KEY)).collect();
    // A consumer that fails for every message may also get no further than the first few.
    let do_others_succeed = fault.during.affected < fault.during.stats.requests;
    let are_repeated = (1..=POISON_MESSAGES_MAX).contains(&ids.len()) && bad.len() >= 2 * ids.len();
    if draft.has_failures && are_repeated && do_others_succeed {
        fault.detail = Some(DetailKind::Messages.describe(ids.into_iter().map(Box::from)));
    }
    if draft.has_failures && fault.error.is_none() && fault.detail(DetailKind::ExpiredLeases).is_none() {
        fault.error = bad.first().and_then(|span| status_message(span));
    }
    Ok(Some(draft.found(evidence.sample, fault)))
}

/// Names the message of a single dead letter, if it is the only one that failed at that time.
pub(crate) fn with_dead_letter(
    context: &mut FindingsContext<'_>,
    evidence: Evidence<'_>,
    mut fault: Fault,
) -> Result<RelatedFinding, QueryError> {
    let topic = fault.called.as_ref().map_or("", |topic| &topic.name);
    let query_text = format!(
        "{} kind=consumer {} {} status:error",
        for_service(OWN_SERVICE),
        equals("messaging.destination.name", topic),
        equals(SUBSCRIPTION_KEY, &fault.service)
    );
    let time = TimeRange { start: fault.since.saturating_sub(REPORTED_WITHIN), end: fault.since };
    let attempts = sample(context, evidence, &query_text, time, SAMPLE_RECORDS)?;
    let ids: BTreeSet<&str> = attempts.iter().filter_map(|span| text_of(&span.attributes, MESSAGE_ID_KEY)).collect();
    let is_single = ids.len() == 1 && fault.detail.as_ref().is_some_and(|detail| detail.value < 2.0);
    if is_single && let Some(id) = ids.first() {
        let count = attempts.len() as u64;
        fault.shared =
            vec![SharedValue { field: MESSAGE_ID_KEY.into(), value: (*id).into(), records: count, of: count }];
        fault.error = status_message(&attempts[0]);
    }
    let hits =
        attempts.iter().filter_map(|span| Some((insights::trace_key(span.trace_id?.bytes()), span.position.time.0)));
    Ok(RelatedFinding::hitting(Finding::Fault(Box::new(fault)), hits))
}

/// The first line of the error with which the consumer settled a message.
fn status_message(span: &Record) -> Option<Box<str>> {
    text_of(&span.attributes, AddedAttribute::StatusMessage.key())?.lines().next().map(shortened)
}
