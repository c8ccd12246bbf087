//! Advice from the newest values of metrics.

use super::{Advice, Problem};
use crate::limits::ADVICE_SERVICES_MAX;
use crate::prometheus::otlp_names_of;
use crate::question::Question;
use basics::TenantId;
use live_series::FleetMetrics;
use model::{LabelMatcher, LabelTest, NAME_LABEL};

/// How the counter of k6's rate `http_req_failed` ends; its prefix is a setting of k6.
const K6_FAILED: &str = "http_req_failed_total";

pub(super) fn all(question: &Question<'_>) -> Vec<Advice> {
    let Some((metrics, tenant)) = question.state.metrics.as_deref().zip(question.tenant) else { return Vec::new() };
    let mut advice: Vec<Advice> = series_limit(metrics, tenant).into_iter().chain(overflows(metrics, tenant)).collect();
    let shared = metrics.two_writers(tenant).into_iter().take(ADVICE_SERVICES_MAX);
    advice.extend(shared.map(|found| Problem::TwoWriters.advice(&found.job, 0, &found.metric)));
    let of_k6 = metrics.families_named(tenant, &|name| name.ends_with(K6_FAILED)).into_iter().next();
    advice.extend(of_k6.map(|family| Problem::FailedCountsAll.advice("", 0, &family.name)));
    advice
}

/// Notes that may explain why a query with these selectors has an empty result.
pub(crate) fn of_empty_answer(question: &Question<'_>, selectors: &[&[LabelMatcher]]) -> Vec<String> {
    let Some((metrics, tenant)) = question.state.metrics.as_deref().zip(question.tenant) else { return Vec::new() };
    let names = selectors.iter().copied().flatten().filter_map(|matcher| match &matcher.test {
        LabelTest::Equal(name) if *matcher.name == *NAME_LABEL && !matcher.is_negated => Some(&**name),
        LabelTest::Equal(_) | LabelTest::Pattern(_) => None,
    });
    let names: std::collections::BTreeSet<&str> = names.take(ADVICE_SERVICES_MAX).collect();
    let is_counted = names.iter().any(|name| name.starts_with("traces_") || name.starts_with("log_records_"));
    let advice = series_limit(metrics, tenant).into_iter().chain(overflows(metrics, tenant).filter(|_| is_counted));
    let mut notes: Vec<String> = advice.map(|advice| format!("{}; {}", advice.message, advice.remedy)).collect();
    // Names with dots find their series as they are.
    for name in names.into_iter().filter(|name| !name.contains('.')) {
        let stored = otlp_names_of(name, &metrics.families_named(tenant, &|stored| stored.starts_with(name)));
        if let Some(longer) = stored.first().filter(|_| !stored.iter().any(|stored| stored == name)) {
            notes.push(format!(
                "did you mean {longer}? A metric sent by OTLP gets its unit and type appended to its name"
            ));
        }
    }
    notes
}

fn series_limit(metrics: &FleetMetrics, tenant: TenantId) -> Option<Advice> {
    let reached = metrics.limit_reached(tenant)?;
    Some(Problem::SeriesLimit.advice("", reached.values, &format!("{}{{{}}}", reached.metric, reached.label)))
}

fn overflows(metrics: &FleetMetrics, tenant: TenantId) -> impl Iterator<Item = Advice> {
    let found = metrics.overflows(tenant).into_iter().take(ADVICE_SERVICES_MAX);
    found.map(|found| Advice {
        remedy: found.advice(),
        ..Problem::TooManyNames.advice(&found.service, found.count, &found.example)
    })
}
