//! Hints for a query that returns nothing.

use super::otel_names::sent_names;
use api_core::advice::{overflows, series_limit};
use api_core::limits::ADVICE_SERVICES_MAX;
use api_core::query::QueryContext;
use model::{LabelMatcher, LabelTest, NAME_LABEL};

/// Notes that may explain why a query with these selectors has an empty result.
pub(crate) fn for_empty_result(ctx: &QueryContext<'_>, selectors: &[&[LabelMatcher]]) -> Vec<String> {
    let Some(tenant) = ctx.tenant else { return Vec::new() };
    let metrics = &ctx.state.metrics.latest;
    let names = selectors.iter().copied().flatten().filter_map(|matcher| match &matcher.test {
        LabelTest::Equal(name) if *matcher.name == *NAME_LABEL && !matcher.is_negated => Some(&**name),
        LabelTest::Equal(_) | LabelTest::Pattern(_) => None,
    });
    let names: std::collections::BTreeSet<&str> = names.take(ADVICE_SERVICES_MAX).collect();
    let is_counted = names.iter().any(|name| name.starts_with("traces_") || name.starts_with("log_records_"));
    let mut advice = Vec::from_iter(series_limit(metrics, tenant));
    if is_counted {
        advice.extend(overflows(metrics, tenant));
    }
    let mut notes: Vec<String> = advice.iter().map(|advice| format!("{}; {}", advice.message, advice.remedy)).collect();
    // Names with dots find their series as they are.
    for name in names.into_iter().filter(|name| !name.contains('.')) {
        let stored = sent_names(name, &metrics.families_named(tenant, &|stored| stored.starts_with(name)));
        if let Some(longer) = stored.first()
            && !stored.iter().any(|stored| stored == name)
        {
            notes.push(format!(
                "did you mean {longer}? A metric sent by OTLP gets its unit and type appended to its name"
            ));
        }
    }
    notes
}
