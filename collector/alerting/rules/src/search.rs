//! Rules whose query is a search over log records or spans.
//!
//! Each row of the result is one series: its groups are the labels, and its first figure is the value. The query engine
//! is behind [`Records`].
//!
//! Always true:
//! - a record counts for one window from its own time, and for one window from its arrival ([`Arrivals`]);
//! - an incomplete result is an error, so it resolves no alert;
//! - label names are those that Prometheus and Alertmanager have always accepted: `order.type` is `order_type`.
//!
//! Start at [`Search::parse`] and [`Search::points`].

mod arrivals;
mod curves;

use crate::limits::{LINK_VALUE_BYTES_MAX, SEARCH_ROWS_MAX};
use basics::Timestamp;
use model::{Comparison, Field, Filter, GroupColumn, LabelSet, Pipe, Present, Signal, StatColumn, StatFunction};
use model::{Literal, SortKey, StatGroup, TimeRange, TimeStep, Zone};
use promql::Point;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

pub(crate) use arrivals::Arrivals;
pub use arrivals::Sequences;
pub use curves::Curves;

/// Answers searches: the seam to the query engine.
pub trait Records {
    /// For each collector the sequence of the record that arrived last, or 0. `None` while the store is being replayed.
    fn newest_sequences(&self, signal: Signal) -> Option<Sequences>;

    /// The whole result, of which [`SEARCH_ROWS_MAX`] rows and one more are enough.
    ///
    /// # Errors
    /// Why there is none, or only a part of it.
    fn search(&self, request: &SearchRequest) -> Result<Table, String>;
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
    /// Records before the window count too if their sequence is higher than that of their collector here. Those of
    /// other collectors count if they arrived within the window.
    pub late_after: Option<Sequences>,
    /// The memory that its regular expressions need.
    pub regex_bytes: usize,
}

/// The result of a search.
#[derive(Debug, Clone, Default)]
pub struct Table {
    /// The names of the columns.
    pub columns: Vec<Box<str>>,
    /// Each has a cell for each column.
    pub rows: Vec<Vec<TableCell>>,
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
    /// The columns of its result, except those that a `parse` adds to a table.
    columns: Arc<[(String, Role)]>,
    /// Its line and column in its file.
    pub(crate) place: (usize, usize),
}

/// What a column means for an alert.
#[derive(Debug, Clone, PartialEq)]
enum Role {
    /// With the field of the records that it shows, unless a pipe made the value.
    Label(Option<Field>),
    TimeBucket,
    /// A figure that is 0 without records.
    Count,
    Figure,
    /// The example of a pattern, which changes from one evaluation to the next.
    Example,
}

impl Search {
    /// Reads a search.
    ///
    /// # Errors
    /// What is wrong with it.
    pub fn parse(text: &str, signal: Signal, window: Duration) -> Result<Search, String> {
        let mut search = Search { text: text.trim().into(), signal, window, columns: Arc::default(), place: (0, 0) };
        let columns = columns_of(&search.request(0)?.pipes);
        if columns.iter().any(|(_, role)| *role == Role::TimeBucket) {
            return Err(
                "each time bucket would be a new alert; remove the interval from `by` and set `window`".to_owned()
            );
        }
        let mut names = BTreeSet::from(["alertname".to_owned(), model::NAME_LABEL.to_owned()]);
        let mut labels = columns.iter().filter(|(_, role)| matches!(role, Role::Label(_)));
        if let Some((column, _)) = labels.find(|(column, _)| !names.insert(label_name(column))) {
            let label = label_name(column);
            return Err(format!(
                "`{column}` would become the label {label:?}, which is already in use; rename it with `as`"
            ));
        }
        search.columns = columns.into();
        Ok(search)
    }

    /// As it was written.
    pub fn text(&self) -> &str {
        &self.text
    }

    /// The evaluation at a time. Relative times in the text are counted from there.
    pub(crate) fn request(&self, time_ms: i64) -> Result<SearchRequest, String> {
        let (end, signal) = (Timestamp::from_millis(time_ms), self.signal);
        let present = Present { now: end, zone: Zone::Utc, signal };
        let (filter, mut pipes) =
            search_lang::parse_pipeline(&self.text, present).map_err(|error| error.to_string())?;
        if !pipes.iter().any(|pipe| matches!(pipe, Pipe::Stats { .. } | Pipe::Top { .. } | Pipe::Patterns { .. })) {
            pipes.push(count_by(None));
        }
        let range = TimeRange { start: end.saturating_sub(self.window), end };
        let regex_bytes = search_lang::regex_bytes(&self.text, present);
        Ok(SearchRequest { signal, filter, pipes, range, late_after: None, regex_bytes })
    }

    /// Like [`Search::request`], if one scan can answer it for many windows: it has no relative time, and its first
    /// pipe other than `where` and `parse` is, or can be written as, a `stats` without buckets of time. After `fields`,
    /// rows may have lost their time.
    pub(crate) fn sliding_request(&self, time_ms: i64) -> Option<SearchRequest> {
        const YEAR_MS: i64 = 365 * 86_400_000;
        let (mut request, earlier) = (self.request(time_ms).ok()?, self.request(time_ms - YEAR_MS).ok()?);
        if (&request.filter, &request.pipes) != (&earlier.filter, &earlier.pipes) {
            return None;
        }
        let is_of_one_row = |pipe: &Pipe| matches!(pipe, Pipe::Where(_) | Pipe::Parse { .. });
        let place = request.pipes.iter().position(|pipe| !is_of_one_row(pipe))?;
        match request.pipes[place].clone() {
            Pipe::Stats { groups, .. } => {
                groups.iter().all(|group| matches!(group.by, StatGroup::Field(_))).then_some(request)
            }
            Pipe::Top { count, field } => {
                let key = |field, is_descending| SortKey { field, is_descending };
                let order = vec![key(Field::Attribute("count".into()), true), key(field.clone(), false)];
                let same = [
                    Pipe::Where(Filter::Exists(field.clone())),
                    count_by(Some(StatGroup::Field(field))),
                    Pipe::Sort(order),
                    Pipe::Limit(count.into()),
                ];
                request.pipes.splice(place..=place, same);
                Some(request)
            }
            Pipe::Where(_)
            | Pipe::Parse { .. }
            | Pipe::Fields(_)
            | Pipe::Patterns { .. }
            | Pipe::Sort(_)
            | Pipe::Limit(_)
            | Pipe::Context { .. } => None,
        }
    }

    /// Whether it asks for a count below some number, which suggests that it is meant to notice silence.
    pub(crate) fn looks_for_silence(&self) -> bool {
        let count = self.figure().filter(|(_, role)| *role == Role::Count).map(|(name, _)| name);
        let is_low = |pipe: &Pipe| match pipe {
            Pipe::Where(Filter::Compare { field, comparison: Comparison::Less | Comparison::LessOrEqual, .. }) => {
                count == Some(&field.column_name())
            }
            Pipe::Where(Filter::Equals { field, value }) => &**value == "0" && count == Some(&field.column_name()),
            _ => false,
        };
        self.request(0).is_ok_and(|request| request.pipes.iter().any(is_low))
    }

    fn figure(&self) -> Option<&(String, Role)> {
        self.columns.iter().find(|(_, role)| matches!(role, Role::Count | Role::Figure))
    }

    /// The series of a result. A row whose figure is missing is left out, and without any figure the value is 1.
    pub(crate) fn points(&self, table: &Table, time_ms: i64) -> Result<Vec<Point>, String> {
        if table.rows.len() > SEARCH_ROWS_MAX {
            return Err(format!(
                "the search returned more than {SEARCH_ROWS_MAX} rows; end it with `where` or `limit`"
            ));
        }
        if table.rows.is_empty() {
            return Ok(Vec::new());
        }
        let role_of = |column: &str| self.columns.iter().find(|(name, _)| name == column).map(|(_, role)| role);
        let name_of = |column: &str| match role_of(column) {
            None | Some(Role::Label(_)) => Some(Arc::<str>::from(label_name(column))),
            Some(Role::TimeBucket | Role::Count | Role::Figure | Role::Example) => None,
        };
        let names: Vec<_> = table.columns.iter().map(|column| name_of(column)).collect();
        let figure = self.figure().and_then(|(name, _)| table.columns.iter().position(|column| **column == **name));
        let mut values = BTreeMap::new();
        for row in &table.rows {
            let Some(value) = figure.map_or(Some(1.0), |place| row.get(place)?.number) else { continue };
            let labels = names.iter().zip(row).filter_map(|(name, cell)| Some((name.clone()?, (*cell.text).into())));
            // Different values may have one text, such as 404 and "404".
            let merge = |known: &mut f64| *known = if self.is_count() { *known + value } else { known.max(value) };
            values.entry(LabelSet::new(labels.collect())).and_modify(merge).or_insert(value);
        }
        Ok(values.into_iter().map(|(labels, value)| Point { labels, time_ms, value, histogram: None }).collect())
    }

    /// Whether a row with this value raises an alert.
    pub(crate) fn raises_alert(&self, value: f64) -> bool {
        value != 0.0 || !self.is_count()
    }

    fn is_count(&self) -> bool {
        self.figure().is_some_and(|(_, role)| *role == Role::Count)
    }

    /// The minute of the oldest record that an evaluation counts, in milliseconds.
    pub(crate) fn oldest_ms(request: SearchRequest, records: &dyn Records) -> Option<i64> {
        let minutes = count_by(Some(StatGroup::TimeBucket(TimeStep::utc(Duration::from_secs(60)))));
        let tests = request.pipes.iter().take_while(|pipe| matches!(pipe, Pipe::Where(_) | Pipe::Parse { .. }));
        let pipes = tests.cloned().chain([minutes, Pipe::Limit(1)]).collect();
        let table = records.search(&SearchRequest { pipes, ..request }).ok()?;
        Some(Timestamp::parse_rfc3339(&table.rows.first()?.first()?.text)?.0.div_euclid(1_000_000))
    }

    /// The tests that it puts to stored records, without those of their time: a link has a range of its own.
    pub(crate) fn conditions(&self) -> Vec<String> {
        let Ok(SearchRequest { filter, pipes, .. }) = self.request(0) else { return Vec::new() };
        let mut parts = if let Filter::And(parts) = filter { parts } else { vec![filter] };
        parts.extend(pipes.into_iter().map_while(|pipe| if let Pipe::Where(test) = pipe { Some(test) } else { None }));
        parts.retain(|part| *part != Filter::All && !has_time(part));
        let text_of = |part: &Filter| {
            let text = search_lang::render(part, self.signal)?;
            Some(if matches!(part, Filter::Or(_)) { format!("({text})") } else { text })
        };
        parts.iter().filter_map(text_of).collect()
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
fn columns_of(pipes: &[Pipe]) -> Vec<(String, Role)> {
    let (mut columns, mut are_stored) = (Vec::<(String, Role)>::new(), true);
    for pipe in pipes {
        let known = |field: &Field| columns.iter().find(|(name, _)| *name == field.column_name());
        let label = |field: &Field| match known(field) {
            Some((_, role @ (Role::Label(_) | Role::TimeBucket))) => role.clone(),
            Some((_, Role::Count | Role::Figure | Role::Example)) | None => {
                Role::Label(are_stored.then(|| field.clone()))
            }
        };
        let count = ("count".to_owned(), Role::Count);
        columns = match pipe {
            Pipe::Stats { columns: figures, groups } => {
                let groups = groups.iter().map(|group| match &group.by {
                    StatGroup::Field(field) => (group.column().column_name(), label(field)),
                    StatGroup::TimeBucket(_) => (group.column().column_name(), Role::TimeBucket),
                });
                let figures = figures.iter().map(|figure| {
                    use StatFunction::{Count, CountDistinct, Rate};
                    let is_count = matches!(figure.function, Count(_) | CountDistinct(_) | Rate);
                    (figure.column().column_name(), if is_count { Role::Count } else { Role::Figure })
                });
                groups.chain(figures).collect()
            }
            Pipe::Top { field, .. } => vec![(field.column_name(), label(field)), count],
            Pipe::Patterns { .. } => {
                vec![("pattern".to_owned(), Role::Label(None)), count, ("example".to_owned(), Role::Example)]
            }
            Pipe::Fields(chosen) if chosen.iter().all(|one| one.is_left_out) => {
                let is_kept = |name: &str| chosen.iter().all(|one| one.field.column_name() != name);
                columns.iter().filter(|(name, _)| is_kept(name)).cloned().collect()
            }
            Pipe::Fields(chosen) => {
                let kept = chosen.iter().filter(|one| !one.is_left_out);
                let role = |field| known(field).map_or_else(|| label(field), |(_, role)| role.clone());
                kept.map(|one| (one.column().column_name(), role(&one.field))).collect()
            }
            Pipe::Where(_) | Pipe::Sort(_) | Pipe::Limit(_) => continue,
            Pipe::Parse { .. } | Pipe::Context { .. } => columns,
        };
        are_stored = false;
    }
    columns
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
