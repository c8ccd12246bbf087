//! Links from an alert to the page, with the fixed range of time in which it happened.

use crate::alert::{Alert, AlertState, millis};
use crate::rule::RuleQuery;
use crate::template::url_query;
use basics::Timestamp;
use model::Signal;

/// A chart begins this long before its alert, to show what was normal.
const CHART_LEAD_MS: i64 = 30 * 60_000;
/// A link goes on this long after the end of its alert, or after the notification about one that still fires.
const TRAIL_MS: i64 = 5 * 60_000;

/// The path and query of the chart or the records behind an alert.
pub(crate) fn path_of(query: &RuleQuery, alert: &Alert, now_ms: i64) -> Option<String> {
    let (page, text, lead_ms) = match query {
        RuleQuery::Metrics(query) => ("metrics", query.text().trim().to_owned(), CHART_LEAD_MS),
        RuleQuery::Records(search) => {
            let page = match search.signal {
                Signal::Logs => "logs",
                Signal::Spans => "traces",
            };
            (page, search.records_of(&alert.labels, alert.active_ms)?, millis(search.window))
        }
    };
    let last_ms = if let AlertState::Resolved { at_ms } = alert.state { at_ms } else { now_ms };
    let [start, end] = [alert.earliest_ms.min(alert.active_ms.saturating_sub(lead_ms)), last_ms + TRAIL_MS].map(minute);
    Some(format!("/ui/{page}?q={}&start={start}&end={end}", url_query(&text).ok()?))
}

fn minute(time_ms: i64) -> Timestamp {
    Timestamp::from_seconds(time_ms.div_euclid(60_000) * 60)
}
