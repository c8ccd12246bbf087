//! Words the findings of an incident file from their stored facts.
//!
//! Always true: a file stores no wording. One that was made before masking could hold a secret.

use api_types::findings::{Fault, FaultStats, FaultWording, Findings};
use api_types::infrastructure::ProblemFacts;
use api_types::range::Range;
use findings::{CallTarget, Caller, Detail, DetailKind, FaultKind, Novelty, Only, SharedValue};
use infrastructure::{Facts, ObjectId, ObjectKind, ProblemKind};
use insights::{NodeKind, Stats};
use model::TimeRange;
use service::json::Time;

/// Removes the wordings from findings that will be stored.
pub(crate) fn remove(found: &mut Findings) {
    for fault in &mut found.faults {
        fault.wording = None;
    }
    for pattern in &mut found.patterns {
        pattern.wording = None;
    }
}

/// Adds the wordings to stored findings. A fault whose kind this build does not know keeps only its title.
pub(crate) fn add(found: &mut Findings) {
    for stored in &mut found.faults {
        stored.wording =
            restore(stored).map(|fault| FaultWording { headline: fault.wording(), work: fault.work(usize::MAX) });
    }
    for pattern in &mut found.patterns {
        let has_warning = pattern.record.as_ref().is_some_and(|record| record["level"] == "warn");
        let novelty = match (&pattern.returned_in, pattern.is_warning.unwrap_or(has_warning)) {
            (Some(_), _) => Novelty::Returned,
            (None, true) => Novelty::Warning,
            (None, false) => Novelty::Error,
        };
        pattern.wording = Some(novelty.wording(&pattern.message));
    }
}

/// Restores the parts of a fault that its headline shows.
fn restore(stored: &Fault) -> Option<findings::Fault> {
    let kind = FaultKind::ALL.into_iter().find(|kind| kind.name() == stored.kind)?;
    let mut fault = findings::Fault::new(kind, &stored.service, String::new(), stored.since.timestamp());
    fault.until = stored.until.map(Time::timestamp);
    fault.called =
        stored.calls.as_ref().map(|callee| CallTarget { name: (*callee.name).into(), kind: NodeKind::Service });
    fault.caller =
        stored.caller.as_ref().map(|caller| Caller { name: (*caller.name).into(), is_refused: caller.refused });
    fault.only = stored.only.as_ref().map(|only| Only {
        field: (*only.field).into(),
        value: (*only.value).into(),
        others: restore_stats(&only.others),
    });
    fault.operations.clone_from(&stored.operations);
    fault.during = restore_stats(&stored.during);
    fault.before = restore_stats(&stored.before);
    fault.counted = stored.counted.as_ref().map_or(fault.counted, restore_range);
    fault.baseline = stored.baseline.as_ref().map_or(fault.baseline, restore_range);
    fault.is_sampled_unevenly = stored.is_sampled_unevenly;
    fault.slow_nanos = stored.slow_from_nano;
    fault.error.clone_from(&stored.error);
    for shared in &stored.shared {
        let field = (*shared.field).into();
        let value = (*shared.value).into();
        fault.shared.push(SharedValue { field, value, records: shared.records, of: shared.of });
    }
    if let Some(detail) = &stored.detail {
        let kind = DetailKind::ALL.into_iter().find(|kind| kind.name() == detail.kind)?;
        let names = detail.names.clone();
        fault.detail = Some(Detail { kind, names, value: detail.value, before: detail.before, query: String::new() });
    }
    if let FaultKind::Infrastructure(kind) = kind {
        fault.infrastructure = Some(restore_problem(kind, stored.infrastructure.as_ref()?)?);
    }
    Some(fault)
}

fn restore_stats(stored: &FaultStats) -> findings::FaultStats {
    let stats = Stats {
        requests: stored.spans,
        errors: stored.errors,
        p50_nanos: stored.p50_nano,
        p95_nanos: stored.p95_nano,
        p99_nanos: None,
    };
    findings::FaultStats { stats, slow: stored.slow, affected: stored.affected }
}

fn restore_range(stored: &Range) -> TimeRange {
    TimeRange { start: stored.start.timestamp(), end: stored.end.timestamp() }
}

fn restore_problem(kind: ProblemKind, stored: &ProblemFacts) -> Option<Facts> {
    let object = ObjectId {
        cluster: (*stored.cluster).into(),
        namespace: (*stored.namespace).into(),
        name: (*stored.object_name).into(),
        kind: ObjectKind::ALL.into_iter().find(|kind| kind.name() == stored.object_kind)?,
    };
    Some(Facts {
        kind,
        object,
        part: (*stored.part).into(),
        reason: (*stored.reason).into(),
        value: stored.value,
        target: stored.target,
        pods: stored.pods.iter().map(|pod| (**pod).into()).collect(),
        nodes: Vec::new(),
    })
}
