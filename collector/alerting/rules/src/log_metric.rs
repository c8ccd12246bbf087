//! Rules whose `expr` is a metric query in LogQL, as in Loki's rule files.
//!
//! Both languages accept `rate({app="cart"}[5m])`. In PromQL it would read every metric with that label, which few rules
//! want. So an `expr` that is valid LogQL and selects no `__name__` is LogQL.

use crate::error::RuleError;
use logql::{MetricQuery, SERVICE_NAME};
use model::{Field, Filter, LabelSet, NAME_LABEL, QueryWatch, Signal};
use promql::Query;
use std::sync::Arc;

/// A metric query in LogQL.
#[derive(Debug, Clone)]
pub struct LogMetric {
    text: Arc<str>,
    /// Its range aggregations.
    pub query: Arc<MetricQuery>,
    /// The expression around them.
    pub promql: Query,
    /// The memory that its regular expressions need.
    pub regex_bytes: usize,
}

impl LogMetric {
    /// Reads a query. `None` if it is valid, but meant as PromQL.
    ///
    /// # Errors
    /// Why it is not a metric query in LogQL.
    pub fn parse(text: &str, watch: &dyn QueryWatch) -> Result<Option<LogMetric>, RuleError> {
        let parsed = logql::parse(text, promql::from_re2)?;
        let logql::Query::Metric(query) = parsed.query else {
            return Err(RuleError::Invalid(
                "a rule needs a number, not lines; count them with count_over_time({…}[5m])".to_owned(),
            ));
        };
        let mut labels = query.ranges.iter().flat_map(|range| &range.logs.selected_labels);
        if query.ranges.is_empty() || labels.any(|name| **name == *NAME_LABEL) {
            return Ok(None);
        }
        watch.holds(isize::try_from(parsed.regex_bytes).unwrap_or(isize::MAX))?;
        let promql = Query::parse_under(&query.promql, watch)?;
        Ok(Some(LogMetric { text: text.trim().into(), query: query.into(), promql, regex_bytes: parsed.regex_bytes }))
    }

    /// Whether it is an `absent_over_time` of a bare selector, which is a common rule in PromQL too.
    pub(crate) fn is_ambiguous(&self) -> bool {
        self.text.contains("absent_over_time") && Query::parse(&self.text).is_ok()
    }

    /// As it was written.
    pub fn text(&self) -> &str {
        &self.text
    }

    /// The length of its longest range.
    pub fn window(&self) -> std::time::Duration {
        self.query.ranges.iter().map(|range| range.range).max().unwrap_or_default()
    }

    /// Tests in the search language that narrow a link to the records behind a series with these labels. A label with an
    /// underscore may stand for several keys, so it narrows nothing.
    pub(crate) fn conditions(&self, labels: &LabelSet) -> Vec<String> {
        let logs = &self.query.ranges[0].logs;
        let of_series =
            labels.iter().filter(|(name, _)| **name == *SERVICE_NAME).map(|(name, value)| (&**name, &**value));
        let mut pairs: Vec<_> = logs.equalities().chain(of_series).collect();
        pairs.sort_unstable();
        pairs.dedup();
        pairs
            .into_iter()
            .filter(|(_, value)| !value.is_empty())
            .filter_map(|(name, value)| {
                let field = match name {
                    SERVICE_NAME => Field::Service,
                    _ if name.contains('_') => return None,
                    _ => Field::Attribute(name.into()),
                };
                search_lang::render(&Filter::Equals { field, value: value.into() }, Signal::Logs)
            })
            .collect()
    }
}
