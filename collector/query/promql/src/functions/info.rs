//! `info`: adds labels of series such as `target_info`, which describe a whole source, to the series of that source.

use crate::PromqlError;
use crate::evaluate::Evaluator;
use crate::evaluate::flow::{Flow, Newest};
use crate::evaluate::target_info::{self, Candidate, TARGET_INFO, is_target_info};
use crate::limits::PATTERN_BYTES_MAX;
use crate::meter::Size;
use crate::parse::compile_pattern;
use crate::plan::{Kind, Moment, Node, Selector};
use crate::rows::{GAP, Grid, Row, is_gap, keep, size_of_labels, with_labels};
use model::{LabelMatcher, LabelSet, LabelTest, NAME_LABEL};
use std::collections::HashMap;
use std::sync::Arc;

/// Which source a series belongs to.
const SOURCE_LABELS: [&str; 2] = ["instance", "job"];

/// The info series of each source, grouped by name.
type Sources<'r> = HashMap<LabelSet, Vec<Vec<&'r Row>>>;

pub(crate) fn rows(evaluator: &Evaluator<'_>, arguments: &[Node], grid: Grid) -> Result<Vec<Row>, PromqlError> {
    let rows = evaluator.rows(&arguments[0], grid)?;
    let base = Row::size_of_all(&rows);
    let requested: &[LabelMatcher] = match arguments.get(1).map(|argument| &argument.kind) {
        Some(Kind::Selector(selector)) => &selector.matchers,
        _ => &[],
    };
    let (names, wanted): (Vec<_>, Vec<_>) = requested.iter().cloned().partition(|matcher| &*matcher.name == NAME_LABEL);
    let names = info_names(names)?;
    let moment = node_moment(&arguments[0]).unwrap_or_default();
    let matchers = names.iter().chain(&wanted).cloned().collect();
    let selector = Selector { key: String::new(), moment, ..Selector::new(matchers) };
    // Their values do not matter, but the newest one counts: so these are times.
    let infos = Flow::newest(evaluator, &selector, grid, Newest::TimeOfFloat).with_names().rows(evaluator)?;
    let sources = by_source(&infos);
    let mut results = Vec::new();
    for row in rows {
        if names.iter().all(|matcher| matcher.matches(row.labels.get(NAME_LABEL))) {
            evaluator.meter.hold_size(row.size())?;
            results.push(row);
        } else {
            add_labels(evaluator, &row, &sources, &wanted, &mut results)?;
        }
    }
    evaluator.meter.release_size(base + Row::size_of_all(&infos))?;
    evaluator.unique(results)
}

fn info_names(mut names: Vec<LabelMatcher>) -> Result<Vec<LabelMatcher>, PromqlError> {
    if names.is_empty() {
        let test = LabelTest::Equal(TARGET_INFO.into());
        return Ok(vec![LabelMatcher { name: NAME_LABEL.into(), test, is_negated: false }]);
    }
    if names.iter().all(|matcher| matcher.is_negated) {
        let test =
            LabelTest::Pattern(compile_pattern(".+_info", PATTERN_BYTES_MAX).map_err(PromqlError::Evaluation)?.into());
        names.push(LabelMatcher { name: NAME_LABEL.into(), test, is_negated: false });
    }
    Ok(names)
}

/// The time that a node's first selector reads; the info series are read at that time too.
fn node_moment(node: &Node) -> Option<Moment> {
    match &node.kind {
        Kind::Number(_) | Kind::Text(_) => None,
        Kind::Selector(selector) => Some(selector.moment),
        Kind::Range(range) => Some(range.selector.moment),
        Kind::Subquery(subquery) => node_moment(&subquery.inner).map(|inner| match inner.at {
            Some(_) => inner,
            None => Moment { at: subquery.moment.at, offset_ms: inner.offset_ms + subquery.moment.offset_ms },
        }),
        Kind::Call(_, arguments) => arguments.iter().find_map(node_moment),
        Kind::Aggregate(aggregate) => {
            aggregate.parameter.as_ref().and_then(node_moment).or_else(|| node_moment(&aggregate.argument))
        }
        Kind::Binary(binary) => node_moment(&binary.left).or_else(|| node_moment(&binary.right)),
        Kind::Negated(inner) => node_moment(inner),
    }
}

fn source_labels(labels: &LabelSet) -> LabelSet {
    keep(labels, |name| SOURCE_LABELS.contains(&name))
}

fn by_source(infos: &[Row]) -> Sources<'_> {
    let mut sources: Sources<'_> = HashMap::new();
    for info in infos {
        let metrics = sources.entry(source_labels(&info.labels)).or_default();
        let name = info.labels.get(NAME_LABEL);
        match metrics.iter_mut().find(|rows| rows[0].labels.get(NAME_LABEL) == name) {
            Some(rows) => rows.push(info),
            None => metrics.push(vec![info]),
        }
    }
    sources
}

/// Info series change, so a series may get other labels from one step to the next.
fn add_labels(
    evaluator: &Evaluator<'_>,
    row: &Row,
    sources: &Sources<'_>,
    wanted: &[LabelMatcher],
    results: &mut Vec<Row>,
) -> Result<(), PromqlError> {
    let source = source_labels(&row.labels);
    let metrics = if source.is_empty() { None } else { sources.get(&source) };
    let metrics = metrics.map_or(&[] as &[_], Vec::as_slice);
    let has_to_exist = wanted.iter().any(|matcher| !matcher.matches(""));
    let resources = metrics.iter().find(|rows| rows.len() > 1 && is_target_info(rows[0]));
    let resources = resources.into_iter().flatten().copied().enumerate();
    let candidates = target_info::candidates(&evaluator.meter, &row.labels, resources)?;
    let mut positions: Vec<(Vec<*const Row>, Option<usize>)> = Vec::new();
    for (step, &value) in row.values.iter().enumerate().filter(|(_, value)| !is_gap(**value)) {
        evaluator.meter.worked(1 + positions.len() + metrics.iter().map(Vec::len).sum::<usize>())?;
        let newest =
            metrics.iter().map(|rows| newest_of_resource(rows, &candidates, step)).collect::<Result<Vec<_>, _>>()?;
        let newest: Vec<&Row> = newest.into_iter().flatten().collect();
        let key: Vec<*const Row> = newest.iter().map(|row| std::ptr::from_ref(*row)).collect();
        let known = positions.iter().find(|(known, _)| *known == key).map(|(_, index)| *index);
        let index = match known {
            Some(index) => index,
            None => {
                let index = (!newest.is_empty() || !has_to_exist).then_some(results.len());
                if index.is_some() {
                    let labels = joined(&row.labels, &newest, wanted)?;
                    let size = Size { bytes: size_of_labels(&labels), ..row.size() };
                    evaluator.meter.hold_size(size)?;
                    let values = vec![GAP; row.values.len()];
                    let histograms = row.histograms.clone();
                    results.push(Row { labels, loses_name: row.loses_name, values, histograms });
                }
                positions.push((key, index));
                index
            }
        };
        if let Some(index) = index {
            results[index].values[step] = value;
        }
    }
    Ok(())
}

/// Like [`newest`]. Of several `target_info` series, only those of the own resource count, which are among `candidates`.
fn newest_of_resource<'r>(
    rows: &[&'r Row],
    candidates: &[Candidate<'r>],
    step: usize,
) -> Result<Option<&'r Row>, PromqlError> {
    let present = rows.iter().filter(|row| !is_gap(row.values[step])).count();
    if present < 2 || !is_target_info(rows[0]) {
        return newest(rows, step);
    }
    let best = target_info::best_matches(candidates, step);
    let best_rows: Vec<&Row> = best.iter().map(|candidate| candidate.row).collect();
    newest(&best_rows, step).or_else(|error| target_info::enclosing(&best).map(|whole| Some(whole.row)).ok_or(error))
}

/// The info series whose last sample is the newest.
fn newest<'r>(rows: &[&'r Row], step: usize) -> Result<Option<&'r Row>, PromqlError> {
    let mut newest: Option<&Row> = None;
    for row in rows.iter().copied().filter(|row| !is_gap(row.values[step])) {
        match newest {
            _ if row.values[step].is_nan() => {
                return Err(PromqlError::Evaluation(format!("info sample should be float: {:?}", row.labels)));
            }
            Some(known) if known.values[step] > row.values[step] => {}
            Some(known) if known.values[step] == row.values[step] => {
                let message =
                    format!("found duplicate series for info metric: {:?} and {:?}", known.labels, row.labels);
                return Err(PromqlError::Evaluation(message));
            }
            _ => newest = Some(row),
        }
    }
    Ok(newest)
}

/// Labels that a series has already stay as they are.
fn joined(labels: &LabelSet, infos: &[&Row], wanted: &[LabelMatcher]) -> Result<LabelSet, PromqlError> {
    let mut added: HashMap<&Arc<str>, &Arc<str>> = HashMap::new();
    for (name, value) in infos.iter().flat_map(|info| info.labels.iter()) {
        let is_wanted = wanted.is_empty() || wanted.iter().any(|matcher| *matcher.name == **name);
        if &**name == NAME_LABEL || !is_wanted || labels.value(name).is_some() {
            continue;
        }
        if added.insert(name, value).is_some_and(|other| *other != *value) {
            return Err(PromqlError::Evaluation(format!("conflicting label: {name}")));
        }
    }
    Ok(with_labels(labels, added.into_iter().map(|(name, value)| (name.clone(), value.clone()))))
}
