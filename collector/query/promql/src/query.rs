//! The text of a query, checked and planned; it can be evaluated as often as wanted.

use crate::parse::{Extent, ParsedQuery, Patterns};
use crate::plan::{Edges, Kind, Moment, Node, ValueKind};
use crate::{Location, PromqlError, parse};
use model::{LabelMatcher, QueryWatch, SeriesError};
use std::sync::Arc;

/// What differs between servers.
#[derive(Debug, Clone)]
pub struct Settings {
    /// How long after its last sample a series still has a value.
    pub lookback_ms: i64,
    /// The step of a subquery that names none.
    pub subquery_step_ms: i64,
    /// How many samples a query may hold at once.
    pub samples_max: usize,
    /// Names of metrics that an operation takes away are gone at the end only, so that `sum by (__name__)` around it still sees them.
    /// Prometheus calls that delayed name removal and has it off.
    pub are_names_dropped_late: bool,
}

impl Default for Settings {
    fn default() -> Settings {
        Settings {
            lookback_ms: 5 * 60_000,
            subquery_step_ms: 60_000,
            samples_max: 50_000_000,
            are_names_dropped_late: false,
        }
    }
}

/// A query that can be evaluated.
#[derive(Debug, Clone)]
pub struct Query {
    text: Arc<str>,
    plan: Arc<Node>,
    /// See [`ParsedQuery::needs_extent`].
    needs_extent: bool,
}

impl Query {
    /// Parses a query from the operator. Errors are reported with their location.
    pub fn parse(text: &str) -> Result<Query, PromqlError> {
        Query::parse_under(text, &NoWatch)
    }

    /// Parses a query from any caller. Its regular expressions take time, and memory that `watch` holds as long as it
    /// lives.
    pub fn parse_under(text: &str, watch: &dyn QueryWatch) -> Result<Query, PromqlError> {
        let ParsedQuery { plan, needs_extent } = parse::parse(text, None, &mut Patterns::new(watch))?;
        Ok(Query { text: text.into(), plan: Arc::new(plan), needs_extent })
    }

    /// The query for one evaluation. If its durations depend on the steps, it is parsed again, so plans hold only numbers.
    pub(crate) fn for_extent(&self, extent: Extent, watch: &dyn QueryWatch) -> Result<Query, PromqlError> {
        if !self.needs_extent {
            return Ok(self.clone());
        }
        Ok(self.with_plan(parse::parse(&self.text, Some(extent), &mut Patterns::new(watch))?.plan))
    }

    /// The text that was read.
    pub fn text(&self) -> &str {
        &self.text
    }

    /// Whether it yields a scalar or an instant vector, as a rule must.
    pub fn has_one_value_per_series(&self) -> bool {
        !matches!(self.plan.value_kind(), ValueKind::Range | ValueKind::Text)
    }

    /// The depth of its tree, which its evaluation needs stack for. A caller that evaluates one query inside another
    /// must keep their sum within [`crate::LEVELS_MAX`].
    pub fn levels(&self) -> usize {
        fn node_depth(node: &Node) -> usize {
            1 + node.children().map(node_depth).max().unwrap_or(0)
        }
        node_depth(&self.plan)
    }

    /// The label matchers of each selector, in the order of the text: for exemplars, and for callers that prepare
    /// reading.
    pub fn selectors(&self) -> Vec<&[LabelMatcher]> {
        let mut found = Vec::new();
        self.plan.each_selector(&mut |selector| found.push(selector.matchers.as_slice()));
        found
    }

    /// Whether it has a range over a selector that tests no metric name, such as `{level="error"}[5m]`.
    pub fn has_range_without_name(&self) -> bool {
        fn is_in(node: &Node) -> bool {
            matches!(&node.kind, Kind::Range(range) if !range.selector.matchers.iter().any(|matcher: &LabelMatcher| &*matcher.name == model::NAME_LABEL))
                || node.children().any(is_in)
        }
        is_in(&self.plan)
    }

    /// Whether missing series can only remove series from its result. An alert that it raises on partial data is then true.
    pub fn tolerates_missing_series(&self) -> bool {
        self.plan.tolerates_missing_series()
    }

    pub(crate) fn plan(&self) -> &Node {
        &self.plan
    }

    pub(crate) fn with_plan(&self, plan: Node) -> Query {
        Query { text: self.text.clone(), plan: Arc::new(plan), needs_extent: false }
    }
}

/// Reads bare selectors, such as `up{job="api"}`: what each `match[]` of a request holds. They are watched as in [`Query::parse_under`].
pub fn matchers<'t>(
    texts: impl Iterator<Item = &'t str>,
    watch: &dyn QueryWatch,
) -> Result<Vec<Vec<LabelMatcher>>, PromqlError> {
    let mut patterns = Patterns::new(watch);
    texts
        .map(|text| match parse::parse(text, None, &mut patterns)? {
            ParsedQuery { plan: Node { kind: Kind::Selector(selector), .. }, needs_extent: false }
                if selector.moment == Moment::default() && selector.edges == Edges::Plain =>
            {
                Ok(selector.matchers)
            }
            _ => Err(PromqlError::Text {
                position: Some(Location::in_text(text, 0)),
                message: "expected a series selector, such as `up{job=\"api\"}`".to_owned(),
            }),
        })
        .collect()
}

/// For texts of the operator: they have limits all the same.
struct NoWatch;

impl QueryWatch for NoWatch {
    fn worked(&self, _samples: usize) -> Result<(), SeriesError> {
        Ok(())
    }

    fn holds(&self, _bytes: isize) -> Result<(), SeriesError> {
        Ok(())
    }
}

#[cfg(test)]
mod tests;
