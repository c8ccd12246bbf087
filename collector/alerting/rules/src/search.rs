//! Rules whose query is a search over log records or spans.
//!
//! Each row of the result is one series: its groups are the labels, and its first figure is the value. The query engine
//! is behind [`Records`].
//!
//! Always true:
//! - a record counts in the windows of its own time, however [`late`] it arrives;
//! - a sampled record counts as the number of records that it stands for;
//! - a group that has fallen silent counts 0 for a while ([`silence`]);
//! - an incomplete result is an error, so it resolves no alert;
//! - label names are those that Prometheus and Alertmanager have always accepted: `order.type` is `order_type`.
//!
//! Start at [`Search::parse`] and [`Search::points`].

mod curves;
mod late;
mod silence;

use crate::error::RuleError;
use crate::limits::{LINK_VALUE_BYTES_MAX, SEARCH_ROWS_MAX};
use crate::log_metric::LogMetric;
use basics::Timestamp;
use model::{CollectorId, Field, Filter, GroupColumn, LabelSet, Pipe, Present, Signal, StatColumn, StatFunction};
use model::{Comparison, Literal, SortKey, StatGroup, TimeRange, Zone};
use promql::{Point, Series, Steps};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

pub use curves::Curves;
pub(crate) use late::{LateAlerts, Schedule};
pub(crate) use silence::KnownGroups;

/// One sequence for each of some collectors. The sequences of a collector grow in the order of arrival.
pub type Sequences = BTreeMap<CollectorId, u64>;
/// The values of a group's fields as texts. A missing value is empty.
pub type GroupTexts = Vec<Box<str>>;

/// Answers searches: the seam to the query engine.
pub trait Records {
    /// For each collector the sequence of the record that arrived last, or 0. `None` while the store is being replayed.
    fn newest_sequences(&self, signal: Signal) -> Option<Sequences>;

    /// The whole result, of which [`SEARCH_ROWS_MAX`] rows and one more are enough.
    ///
    /// # Errors
    /// Why there is none, or only a part of it.
    fn search(&self, request: &SearchRequest) -> Result<Table, RuleError>;

    /// Answers a search for `count` windows, each `step` after the one before, until `each` returns false. Its first
    /// pipe other than `where` and `parse` must be a `stats` by fields.
    ///
    /// # Errors
    /// Why not all windows were answered.
    fn slide(
        &self,
        first: &SearchRequest,
        step: Duration,
        count: u32,
        each: &mut dyn FnMut(&Table) -> bool,
    ) -> Result<(), RuleError>;

    /// The series of a metric query in LogQL, each with its samples at these steps.
    ///
    /// # Errors
    /// Why not all lines were counted.
    fn log_metric(&self, metric: &LogMetric, steps: Steps) -> Result<LogSeries, RuleError>;
}

/// The result of a metric query in LogQL.
#[derive(Debug, Default)]
pub struct LogSeries {
    /// Each has its samples at the steps.
    pub series: Vec<Series>,
    /// True when quantiles are estimates, within 1 %.
    pub is_approximate: bool,
    /// True when some of the lines that it is about were sampled.
    pub is_sampled: bool,
}

/// One evaluation of a search.
#[derive(Debug, Clone)]
pub struct SearchRequest {
    /// Which records.
    pub signal: Signal,
    /// What must match.
    pub filter: Filter,
    /// They always make a table.
    pub pipes: Vec<Pipe>,
    /// The window.
    pub range: TimeRange,
    /// Which of the window's records count.
    pub arrivals: Arrivals,
    /// Above 0, the result lists its [`Table::groups`]. In [`Records::slide`], a group gets a row for this long after its
    /// last record.
    pub group_retention: Duration,
    /// In [`Records::search`], these groups get a row even without records.
    pub expected_groups: Vec<GroupTexts>,
    /// The memory that its regular expressions need.
    pub regex_bytes: usize,
}

/// Selects records by when they arrived. A record is *late* if its time is before `before`, and its sequence is higher than
/// that of its collector in `after`. A record of another collector is late if it arrived at `before` or later.
#[derive(Debug, Clone)]
#[expect(missing_docs, reason = "the type's comment explains the fields")]
pub enum Arrivals {
    /// Every record.
    All,
    /// Only late records.
    Late { after: Sequences, before: Timestamp },
    /// All but the late records.
    Punctual { after: Sequences, before: Timestamp },
}

/// The result of a search.
#[derive(Debug, Clone, Default)]
pub struct Table {
    /// The names of the columns.
    pub columns: Vec<Box<str>>,
    /// Each has a cell for each column.
    pub rows: Vec<Vec<TableCell>>,
    /// Groups that have records, whether or not a `where` kept their rows.
    pub groups: Vec<GroupTexts>,
    /// True when quantiles or distinct counts are estimates, within 1 %.
    pub is_approximate: bool,
    /// True when some of the records that it is about were sampled. [`Records::slide`] does not tell.
    pub is_sampled: bool,
}

/// One value of a row.
#[derive(Debug, Clone, Default)]
pub struct TableCell {
    /// As a label; empty for a missing value.
    pub text: String,
    /// As a figure. Durations and times are in seconds, sizes in bytes.
    pub number: Option<f64>,
}

/// The query of a search rule.
#[derive(Debug, Clone)]
pub struct Search {
    text: Arc<str>,
    /// The records that are searched.
    pub signal: Signal,
    /// How far back each evaluation looks; at least the interval of its group.
    pub window: Duration,
    /// How long a group without records counts 0. It is 0 if that makes no difference.
    pub(crate) group_retention: Duration,
    /// What its last `where` pipes make of a count of 0.
    at_zero: silence::ZeroVerdict,
    /// Its last `where` asks for values below a threshold.
    pub(crate) is_lower_worse: bool,
    /// The columns of its result, except those that a `parse` adds to a table.
    columns: Arc<[(String, Role)]>,
    /// Its line and column in its file.
    pub(crate) position: (usize, usize),
}

/// What a column means for an alert.
#[derive(Debug, Clone, PartialEq)]
enum Role {
    /// With the field of the records that it shows, unless a pipe made the value.
    Label(Option<Field>),
    TimeBucket,
    /// A figure that is 0 without records.
    Count,
    Statistic,
    /// The example of a pattern, which changes from one evaluation to the next.
    Example,
}

impl Search {
    /// Reads a search.
    ///
    /// # Errors
    /// What is wrong with it.
    pub fn parse(text: &str, signal: Signal, window: Duration) -> Result<Search, RuleError> {
        let (group_retention, at_zero, is_lower_worse, columns, position) = Default::default();
        let text = text.trim().into();
        let mut search = Search { text, signal, window, group_retention, at_zero, is_lower_worse, columns, position };
        let pipes = search.request(0)?.pipes;
        let columns = output_columns(&pipes);
        search.at_zero = silence::ZeroVerdict::from_pipes(&pipes);
        search.is_lower_worse = matches!(
            pipes.iter().rfind(|pipe| matches!(pipe, Pipe::Where(_))),
            Some(Pipe::Where(Filter::Compare { comparison: Comparison::Less | Comparison::LessOrEqual, .. }))
        );
        if columns.iter().any(|(_, role)| *role == Role::TimeBucket) {
            return Err(RuleError::Invalid(
                "each time bucket would be a new alert; remove the interval from `by` and set `window`".to_owned(),
            ));
        }
        let mut names = BTreeSet::from(["alertname".to_owned(), model::NAME_LABEL.to_owned()]);
        let mut labels = columns.iter().filter(|(_, role)| matches!(role, Role::Label(_)));
        if let Some((column, _)) = labels.find(|(column, _)| !names.insert(label_name(column))) {
            let label = label_name(column);
            return Err(RuleError::Invalid(format!(
                "`{column}` would become the label {label:?}, which is already in use; rename it with `as`"
            )));
        }
        search.columns = columns.into();
        Ok(search)
    }

    /// As it was written.
    pub fn text(&self) -> &str {
        &self.text
    }

    pub(crate) fn is_same(&self, other: &Search) -> bool {
        (&self.text, self.signal, self.window) == (&other.text, other.signal, other.window)
    }

    /// The evaluation at a time. Relative times in the text are counted from there.
    pub(crate) fn request(&self, time_ms: i64) -> Result<SearchRequest, RuleError> {
        let end = Timestamp::from_millis(time_ms);
        let signal = self.signal;
        let present = Present { now: end, zone: Zone::Utc, signal };
        let (filter, mut pipes) = search_lang::parse_pipeline(&self.text, present)?;
        match pipes.iter().enumerate().find(|(_, pipe)| is_aggregate(pipe)) {
            None => pipes.push(count_by(None)),
            // Only a `stats` can slide, and merges a number with its text.
            Some((index, Pipe::Top { count, field })) => {
                let same = top_as_stats(field, *count);
                pipes.splice(index..=index, same);
            }
            Some(_) => {}
        }
        let range = TimeRange { start: end.saturating_sub(self.window), end };
        let regex_bytes = search_lang::regex_bytes(&self.text, present);
        let arrivals = Arrivals::All;
        let group_retention = self.group_retention;
        let expected_groups = Vec::new();
        Ok(SearchRequest { signal, filter, pipes, range, arrivals, group_retention, expected_groups, regex_bytes })
    }

    /// Like [`Search::request`], if one scan can answer it for many windows, which excludes a relative time.
    pub(crate) fn sliding_request(&self, time_ms: i64) -> Option<SearchRequest> {
        const YEAR_MS: i64 = 365 * 86_400_000;
        let request = self.request(time_ms).ok()?;
        let earlier = self.request(time_ms - YEAR_MS).ok()?;
        ((&request.filter, &request.pipes) == (&earlier.filter, &earlier.pipes) && request.can_slide())
            .then_some(request)
    }

    /// Narrows a request with too many rows to the worst ones that a result can have.
    pub(crate) fn worst_rows(&self, mut request: SearchRequest) -> SearchRequest {
        if let Some((column, _)) = self.statistic() {
            let field = Field::Attribute(column.as_str().into());
            request.pipes.push(Pipe::Sort(vec![SortKey { field, is_descending: !self.is_lower_worse }]));
        }
        request.pipes.push(Pipe::Limit(SEARCH_ROWS_MAX as u64));
        request
    }

    fn statistic(&self) -> Option<&(String, Role)> {
        self.columns.iter().find(|(_, role)| matches!(role, Role::Count | Role::Statistic))
    }

    /// The series of a result. A row whose figure is missing is left out, or counts 0 where silence matters. Without any
    /// figure the value is 1.
    pub(crate) fn points(&self, table: &Table, time_ms: i64) -> Result<Vec<Point>, RuleError> {
        if table.rows.len() > SEARCH_ROWS_MAX {
            return Err(RuleError::Limit(format!(
                "the search returned more than {SEARCH_ROWS_MAX} rows; end it with `where` or `limit`"
            )));
        }
        if table.rows.is_empty() {
            return Ok(Vec::new());
        }
        let names: Vec<_> = table.columns.iter().map(|column| self.column_label(column)).collect();
        let statistic =
            self.statistic().and_then(|(name, _)| table.columns.iter().position(|column| **column == **name));
        let mut values = BTreeMap::new();
        for row in &table.rows {
            let value = statistic.map_or(Some(1.0), |index| row.get(index)?.number);
            let Some(value) = value.or(self.detects_silence().then_some(0.0)) else { continue };
            let labels = names.iter().zip(row).filter_map(|(name, cell)| Some((name.clone()?, (*cell.text).into())));
            // Long values may become equal when they are cut.
            values
                .entry(LabelSet::new(labels.collect()))
                .and_modify(|known: &mut f64| *known = if self.is_count() { *known + value } else { known.max(value) })
                .or_insert(value);
        }
        Ok(values.into_iter().map(|(labels, value)| Point { labels, time_ms, value, histogram: None }).collect())
    }

    /// Returns the name of the label that a column becomes, if any.
    fn column_label(&self, column: &str) -> Option<Arc<str>> {
        match self.column_role(column) {
            None | Some(Role::Label(_)) => Some(Arc::<str>::from(label_name(column))),
            Some(Role::TimeBucket | Role::Count | Role::Statistic | Role::Example) => None,
        }
    }

    /// Looks up the role of an output column by name.
    fn column_role(&self, column: &str) -> Option<&Role> {
        self.columns.iter().find(|(name, _)| name == column).map(|(_, role)| role)
    }

    /// Whether a row with this value raises an alert. A count of 0 does if a `where` asks for it.
    pub(crate) fn raises_alert(&self, value: f64) -> bool {
        value != 0.0 || !self.is_count() || self.detects_silence()
    }

    fn is_count(&self) -> bool {
        self.statistic().is_some_and(|(_, role)| *role == Role::Count)
    }

    /// The tests that it puts to stored records, without those of their time: a link has a range of its own.
    pub(crate) fn conditions(&self) -> Vec<String> {
        let Ok(SearchRequest { filter, pipes, .. }) = self.request(0) else { return Vec::new() };
        let mut parts = if let Filter::And(parts) = filter { parts } else { vec![filter] };
        parts.extend(pipes.into_iter().map_while(|pipe| if let Pipe::Where(test) = pipe { Some(test) } else { None }));
        parts.retain(|part| *part != Filter::All && !has_time(part));
        parts
            .iter()
            .filter_map(|part| {
                let text = search_lang::render(part, self.signal)?;
                Some(if matches!(part, Filter::Or(_)) { format!("({text})") } else { text })
            })
            .collect()
    }

    /// The tests for the records of the group with these labels.
    pub(crate) fn conditions_of_group(&self, labels: &LabelSet) -> impl Iterator<Item = String> {
        self.columns.iter().filter_map(|(column, role)| {
            let Role::Label(Some(field)) = role else { return None };
            let value = labels.value(&label_name(column)).filter(|value| value.len() <= LINK_VALUE_BYTES_MAX)?;
            search_lang::render(&Filter::Equals { field: field.clone(), value: (**value).into() }, self.signal)
        })
    }
}

impl SearchRequest {
    /// Whether [`Records::slide`] takes it. After `fields`, rows may have lost their time.
    fn can_slide(&self) -> bool {
        matches!(self.pipes.iter().find(|pipe| !is_of_one_row(pipe)), Some(Pipe::Stats { groups, .. })
            if groups.iter().all(|group| matches!(group.by, StatGroup::Field(_))))
    }
}

fn is_of_one_row(pipe: &Pipe) -> bool {
    matches!(pipe, Pipe::Where(_) | Pipe::Parse { .. })
}

fn is_aggregate(pipe: &Pipe) -> bool {
    matches!(pipe, Pipe::Stats { .. } | Pipe::Top { .. } | Pipe::Patterns { .. })
}

fn top_as_stats(field: &Field, count: u32) -> [Pipe; 5] {
    let counted = Field::Attribute("count".into());
    let is_counted =
        Filter::Compare { field: counted.clone(), comparison: Comparison::Greater, literal: Literal::Int(0) };
    [
        Pipe::Where(Filter::Exists(field.clone())),
        count_by(Some(StatGroup::Field(field.clone()))),
        // `top` has no row for a silent group.
        Pipe::Where(is_counted),
        Pipe::Sort(vec![
            SortKey { field: counted, is_descending: true },
            SortKey { field: field.clone(), is_descending: false },
        ]),
        Pipe::Limit(count.into()),
    ]
}

fn has_time(filter: &Filter) -> bool {
    match filter {
        Filter::And(parts) | Filter::Or(parts) => parts.iter().any(has_time),
        Filter::Not(inner) => has_time(inner),
        other => matches!(other, Filter::Compare { literal: Literal::Time(_), .. }),
    }
}

fn count_by(group: Option<StatGroup>) -> Pipe {
    Pipe::Stats {
        columns: vec![StatColumn { function: StatFunction::Count(None), name: Some("count".into()) }],
        groups: group.into_iter().map(|by| GroupColumn { by, name: None }).collect(),
    }
}

/// The columns of the table that the pipes make.
fn output_columns(pipes: &[Pipe]) -> Vec<(String, Role)> {
    let mut columns = Vec::<(String, Role)>::new();
    let mut are_stored = true;
    for pipe in pipes {
        let count = ("count".to_owned(), Role::Count);
        columns = match pipe {
            Pipe::Stats { columns: stats, groups } => {
                let groups = groups.iter().map(|group| match &group.by {
                    StatGroup::Field(field) => {
                        (group.column().column_name(), grouping_role(&columns, are_stored, field))
                    }
                    StatGroup::TimeBucket(_) => (group.column().column_name(), Role::TimeBucket),
                });
                let stats = stats.iter().map(|statistic| {
                    use StatFunction::{Count, CountDistinct, Rate};
                    let is_count = matches!(statistic.function, Count(_) | CountDistinct(_) | Rate);
                    (statistic.column().column_name(), if is_count { Role::Count } else { Role::Statistic })
                });
                groups.chain(stats).collect()
            }
            Pipe::Top { field, .. } => vec![(field.column_name(), grouping_role(&columns, are_stored, field)), count],
            Pipe::Patterns { .. } => {
                vec![("pattern".to_owned(), Role::Label(None)), count, ("example".to_owned(), Role::Example)]
            }
            Pipe::Fields(chosen) if chosen.iter().all(|choice| choice.is_left_out) => {
                let is_kept = |name: &str| chosen.iter().all(|choice| choice.field.column_name() != name);
                columns.iter().filter(|(name, _)| is_kept(name)).cloned().collect()
            }
            Pipe::Fields(chosen) => {
                let kept = chosen.iter().filter(|choice| !choice.is_left_out);
                kept.map(|choice| (choice.column().column_name(), selected_role(&columns, are_stored, &choice.field)))
                    .collect()
            }
            Pipe::Where(_) | Pipe::Sort(_) | Pipe::Limit(_) => continue,
            Pipe::Parse { .. } | Pipe::Context { .. } => columns,
        };
        are_stored = false;
    }
    columns
}

/// Returns the role of a field that `fields` selects; an existing column keeps its role.
fn selected_role(columns: &[(String, Role)], are_stored: bool, field: &Field) -> Role {
    find_column(columns, field).map_or_else(|| grouping_role(columns, are_stored, field), |(_, role)| role.clone())
}

/// Returns the role of a field that a pipe groups by.
fn grouping_role(columns: &[(String, Role)], are_stored: bool, field: &Field) -> Role {
    match find_column(columns, field) {
        Some((_, role @ (Role::Label(_) | Role::TimeBucket))) => role.clone(),
        Some((_, Role::Count | Role::Statistic | Role::Example)) | None => {
            Role::Label(are_stored.then(|| field.clone()))
        }
    }
}

/// Finds the column that is named after a field.
fn find_column<'a>(columns: &'a [(String, Role)], field: &Field) -> Option<&'a (String, Role)> {
    columns.iter().find(|(name, _)| *name == field.column_name())
}

/// The name of a column with `_` for each character that a label's name may not have, and before a leading digit.
pub(crate) fn label_name(column: &str) -> String {
    let first = column.starts_with(|letter: char| letter.is_ascii_digit()).then_some('_');
    first
        .into_iter()
        .chain(column.chars().map(|letter| if letter.is_ascii_alphanumeric() { letter } else { '_' }))
        .collect()
}

#[cfg(test)]
pub(crate) mod tests;
