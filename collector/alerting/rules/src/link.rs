//! Links from an alert to the web UI, with the fixed range of time in which it happened.

use crate::alert::{Alert, AlertState};
use crate::rule::RuleQuery;
use crate::url::url_query;
use basics::{Timestamp, millis};
use model::Signal;

/// A chart begins this long before its alert, to show what was normal.
const CHART_LEAD_MS: i64 = 30 * 60_000;
/// A link goes on this long after the end of its alert, or after the notification about one that still fires.
const TRAIL_MS: i64 = 5 * 60_000;
/// Proxies refuse longer addresses.
const QUERY_BYTES_MAX: usize = 7_000;

/// What the links of a rule's alerts share.
pub(crate) struct Links<'a> {
    page: &'static str,
    /// The parts of the page's query.
    query: Vec<String>,
    of: &'a RuleQuery,
    lead_ms: i64,
}

impl Links<'_> {
    pub(crate) fn new(of: &RuleQuery) -> Links<'_> {
        match of {
            RuleQuery::Metrics(query) => {
                Links { page: "metrics", query: vec![query.text().trim().to_owned()], of, lead_ms: CHART_LEAD_MS }
            }
            RuleQuery::Logs(metric) => Links { page: "logs", query: Vec::new(), of, lead_ms: millis(metric.window()) },
            RuleQuery::Records(search) => {
                let page = match search.signal {
                    Signal::Logs => "logs",
                    Signal::Spans => "traces",
                };
                Links { page, query: search.conditions(), of, lead_ms: millis(search.window) }
            }
        }
    }

    /// The path and query of the chart or the records behind an alert. A query that no address can hold is left out.
    pub(crate) fn path(&self, alert: &Alert, now_ms: i64) -> String {
        let of_group = match self.of {
            RuleQuery::Metrics(_) => Vec::new(),
            RuleQuery::Logs(metric) => metric.conditions(&alert.labels),
            RuleQuery::Records(search) => search.conditions_of_group(&alert.labels).collect(),
        };
        let query = url_query(&self.query.iter().cloned().chain(of_group).collect::<Vec<_>>().join(" "));
        let query = query.ok().filter(|query| query.len() <= QUERY_BYTES_MAX).unwrap_or_default();
        let first_ms = alert.earliest_ms.min(alert.active_ms.saturating_sub(self.lead_ms));
        let last_ms = if let AlertState::Resolved { at_ms } = alert.state { at_ms } else { now_ms };
        format!(
            "/ui/{}?q={query}&start={}&end={}",
            self.page,
            minute(first_ms),
            minute(last_ms.saturating_add(TRAIL_MS))
        )
    }
}

fn minute(time_ms: i64) -> Timestamp {
    Timestamp::from_seconds(time_ms.div_euclid(60_000) * 60)
}
