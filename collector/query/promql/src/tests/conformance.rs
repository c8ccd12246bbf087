//! Runs the test scripts of Prometheus and counts what passes, by file, in docs/reference/promql.md.
//!
//! The scripts are no part of this project. They are run by the suite `promql`, from the folder
//! `OUTRIGGER_PROMQL_SCRIPTS`. Our own in `test_data` are always run.

use super::loading::load;
use super::memory::Memory;
use super::script::{self, Command, Eval, Item};
use crate::plan::{At, Kind, Moment, Node};
use crate::{PromqlError, Query, QueryOutput, Settings, Steps, Value};
use model::{Bucket, LabelSet, NativeHistogram, Sample, SampleValue, is_stale};

fn settings() -> Settings {
    Settings { are_names_dropped_late: true, ..Settings::default() }
}

#[test]
fn deltas_fine_scales_and_mixed_series_are_evaluated_as_documented() {
    let (cases, failures) = run(include_str!("../../test_data/histograms.txt"));
    assert!(cases > 0 && failures.is_empty(), "{}", failures.join("\n"));
}

#[test]
fn anchored_and_smoothed_ranges_are_evaluated_as_documented() {
    let (cases, failures) = run(include_str!("../../test_data/edges.txt"));
    assert!(cases > 0 && failures.is_empty(), "{}", failures.join("\n"));
}

/// The number of evaluations in a script, and the line and reason of each that fails.
fn run(script: &str) -> (usize, Vec<String>) {
    let mut store = Store::default();
    let mut cases = 0;
    let mut failures = Vec::new();
    for command in script::read(script) {
        match command {
            Command::Clear => store = Store::default(),
            Command::Load(series) => load(&mut store.memory, &series),
            Command::Eval(eval) => {
                cases += 1;
                failures.extend(
                    store.evaluate(&eval).err().map(|reason| format!("{}: {}: {reason}", eval.line, eval.query)),
                );
            }
        }
    }
    (cases, failures)
}

#[derive(Default)]
struct Store {
    memory: Memory,
}

impl Store {
    fn evaluate(&self, eval: &Eval) -> Result<(), String> {
        let settings = settings();
        match Query::parse(&eval.query) {
            Ok(query) => self.check(eval, &query, &settings),
            Err(error) if eval.fails.as_ref().is_some_and(|wanted| wanted.fits(&message(&error))) => Ok(()),
            Err(error) => Err(format!("it is refused: {error}")),
        }
    }

    fn check(&self, eval: &Eval, query: &Query, settings: &Settings) -> Result<(), String> {
        let engine = self.memory.engine(settings);
        let result = match eval.range {
            Some((last_ms, step_ms)) => engine.range(query, Steps { first_ms: eval.first_ms, last_ms, step_ms }),
            None => engine.instant(query, eval.first_ms),
        };
        let result = match (result, &eval.fails) {
            (Err(error), Some(wanted)) if wanted.fits(&message(&error)) => return Ok(()),
            (Err(error), _) => return Err(format!("it fails: {error}")),
            (Ok(_), Some(_)) => return Err("it should fail".to_owned()),
            (Ok(result), None) => result,
        };
        check_notes(&result.warnings, &eval.warnings, eval.has_no_warning)?;
        check_notes(&result.infos, &eval.infos, eval.has_no_info)?;
        check_result(&result, eval)?;
        if eval.range.is_none() {
            self.check_variants(eval, query, settings)?;
        }
        Ok(())
    }

    /// What holds at a moment holds in a range query around it, and at any other moment when all selectors are pinned to it.
    fn check_variants(&self, eval: &Eval, query: &Query, settings: &Settings) -> Result<(), String> {
        let engine = self.memory.engine(settings);
        let time = eval.first_ms;
        let texts = ["start(", "end(", "range(", "step("];
        let is_series = eval.text.is_none() && eval.raw.is_none();
        let in_range = is_series && !texts.iter().any(|text| eval.query.contains(text));
        let mut variants = vec![(query.clone(), time)];
        if in_range && !depends_on_steps(query.plan()) {
            let times = if time == 0 { [-1_000, 0, 1_000, 1, 2] } else { [-10 * time, 0, time / 5, time, 10 * time] };
            let mut plan = query.plan().clone();
            pin(&mut plan, time);
            plan.mark_fixed();
            let pinned = query.with_plan(plan);
            variants.extend(times.map(|time| (pinned.clone(), time)));
        }
        for (query, time) in variants {
            let result = engine.instant(&query, time).map_err(|error| format!("pinned, at {time} ms: {error}"))?;
            check_result(&result, eval).map_err(|reason| format!("pinned, at {time} ms: {reason}"))?;
            if !in_range {
                continue;
            }
            let steps = Steps { first_ms: time - 60_000, last_ms: time + 60_000, step_ms: 60_000 };
            let result =
                engine.range(&query, steps).map_err(|error| format!("as a range around {time} ms: {error}"))?;
            if !eval.is_ordered {
                check_middle(result, eval, time).map_err(|reason| format!("as a range around {time} ms: {reason}"))?;
            }
        }
        Ok(())
    }
}

fn message(error: &PromqlError) -> String {
    match error {
        PromqlError::Text { message, .. } => message.clone(),
        other => other.to_string(),
    }
}

fn check_notes(notes: &[String], wanted: &[script::ExpectedMessage], none_wanted: bool) -> Result<(), String> {
    if none_wanted && !notes.is_empty() {
        return Err(format!("unwanted: {notes:?}"));
    }
    if wanted.is_empty() {
        return Ok(());
    }
    let are_all_wanted = notes.iter().all(|note| wanted.iter().any(|wanted| wanted.fits(note)));
    let are_all_there = wanted.iter().all(|wanted| notes.iter().any(|note| wanted.fits(note)));
    if are_all_wanted && are_all_there { Ok(()) } else { Err(format!("{notes:?} instead of {wanted:?}")) }
}

fn check_result(result: &QueryOutput, eval: &Eval) -> Result<(), String> {
    match &result.value {
        Value::Scalar { value, .. } => match eval.scalar {
            Some(wanted) if is_near(*value, wanted) => Ok(()),
            wanted => Err(format!("{value} instead of {wanted:?}")),
        },
        Value::Text { text, .. } if eval.text.as_ref() == Some(text) => Ok(()),
        Value::Text { text, .. } => Err(format!("{text:?} instead of {:?}", eval.text)),
        Value::Vector(points) => {
            let pair = |sample: Sample<'_>| (eval.first_ms, item(sample));
            let got = points.iter().map(|point| (point.labels.clone(), vec![pair(point.sample())])).collect();
            compare(got, wanted(eval, eval.first_ms, 1), eval.is_ordered)
        }
        Value::Matrix(series) => {
            let pair = |sample: Sample<'_>| (sample.time_ms, item(sample));
            let got = series
                .iter()
                .map(|series| (series.labels.clone(), series.samples.iter().map(pair).collect()))
                .collect();
            let (first_ms, step_ms) = eval.raw.unwrap_or((eval.first_ms, eval.range.map_or(1, |(_, step)| step)));
            if eval.range.is_some() && !series.is_sorted_by(|left, right| left.labels < right.labels) {
                return Err("the series are not sorted by labels".to_owned());
            }
            compare(got, wanted(eval, first_ms, step_ms), false)
        }
    }
}

/// A range query answers each series apart, and scalars as a series without labels.
fn check_middle(result: QueryOutput, eval: &Eval, time_ms: i64) -> Result<(), String> {
    let Value::Matrix(series) = result.value else { return Err("no matrix".to_owned()) };
    let mut got = Vec::new();
    for series in series {
        let middle = series.samples.iter().find(|sample| sample.time_ms == time_ms);
        got.extend(middle.map(|sample| (series.labels.clone(), vec![(eval.first_ms, item(sample))])));
    }
    let mut wanted = wanted(eval, eval.first_ms, 1);
    wanted.extend(eval.scalar.map(|value| (LabelSet::default(), vec![(eval.first_ms, Item::Value(value))])));
    compare(got, wanted, false)
}

pub(super) fn item(sample: Sample<'_>) -> Item {
    match sample.value {
        SampleValue::Float(value) => Item::Value(value),
        SampleValue::Histogram(histogram) => Item::Histogram(histogram.clone(), true),
    }
}

type OneSeries = (LabelSet, Vec<(i64, Item)>);
type WrittenSeries = Vec<OneSeries>;

fn is_same(series: &OneSeries, other: &OneSeries) -> bool {
    let mut pairs = series.1.iter().zip(&other.1);
    let are_near = pairs.all(|(left, right)| left.0 == right.0 && are_items_near(&left.1, &right.1));
    series.0 == other.0 && series.1.len() == other.1.len() && are_near
}

/// Reset hints are compared only where the script writes one.
pub(super) fn are_items_near(item: &Item, other: &Item) -> bool {
    match (item, other) {
        (Item::Value(left), Item::Value(right)) => is_near(*left, *right),
        (Item::Histogram(left, has_hint), Item::Histogram(right, other_has_hint)) => {
            (!(*has_hint && *other_has_hint) || left.reset_hint == right.reset_hint) && are_histograms_near(left, right)
        }
        _ => false,
    }
}

fn are_histograms_near(histogram: &NativeHistogram, other: &NativeHistogram) -> bool {
    let are_near = |left: &[Bucket], right: &[Bucket]| {
        let mut pairs = left.iter().zip(right);
        left.len() == right.len()
            && pairs.all(|(left, right)| left.index == right.index && is_near(left.count, right.count))
    };
    histogram.layout == other.layout
        && is_near(histogram.count, other.count)
        && is_near(histogram.sum, other.sum)
        && is_near(histogram.zero_count, other.zero_count)
        && are_near(&histogram.positive, &other.positive)
        && are_near(&histogram.negative, &other.negative)
}

fn wanted(eval: &Eval, first_ms: i64, step_ms: i64) -> WrittenSeries {
    let samples = |items: &[Item]| {
        let times = (0..).map(|index| first_ms + step_ms * index);
        times.zip(items.iter().cloned()).filter(|(_, item)| *item != Item::Gap).collect()
    };
    eval.series.iter().map(|(labels, items)| (labels.clone(), samples(items))).collect()
}

fn compare(mut got: WrittenSeries, mut wanted: WrittenSeries, is_ordered: bool) -> Result<(), String> {
    if !is_ordered {
        got.sort_by(|left, right| left.0.cmp(&right.0));
        wanted.sort_by(|left, right| left.0.cmp(&right.0));
    }
    wanted.retain(|(_, samples)| !samples.is_empty());
    if got.len() == wanted.len() && got.iter().zip(&wanted).all(|(left, right)| is_same(left, right)) {
        return Ok(());
    }
    Err(format!("{got:?} instead of {wanted:?}"))
}

fn is_near(left: f64, right: f64) -> bool {
    if is_stale(left) != is_stale(right) {
        return false;
    }
    if left.is_nan() || right.is_nan() {
        return left.is_nan() && right.is_nan();
    }
    if left == right {
        return true;
    }
    if left == 0.0 || right == 0.0 {
        return (left - right).abs() < 2e-314;
    }
    (left - right).abs() / (left.abs() + right.abs()).min(f64::MAX) < 1e-6
}

/// Whether a query calls anything whose value depends on the step, so that it cannot be pinned.
fn depends_on_steps(node: &Node) -> bool {
    match &node.kind {
        Kind::Number(_) | Kind::Text(_) | Kind::Selector(_) | Kind::Range(_) => false,
        Kind::Subquery(subquery) => depends_on_steps(&subquery.inner),
        Kind::Call(function, arguments) => function.depends_on_steps() || arguments.iter().any(depends_on_steps),
        Kind::Aggregate(aggregate) => {
            aggregate.parameter.iter().any(depends_on_steps) || depends_on_steps(&aggregate.argument)
        }
        Kind::Binary(binary) => depends_on_steps(&binary.left) || depends_on_steps(&binary.right),
        Kind::Negated(inner) => depends_on_steps(inner),
    }
}

/// Sets `@` wherever nothing is pinned yet.
fn pin(node: &mut Node, time_ms: i64) {
    let pin_moment = |moment: &mut Moment| {
        let was_free = moment.at.is_none();
        moment.at.get_or_insert(At::Time(time_ms));
        was_free
    };
    match &mut node.kind {
        Kind::Number(_) | Kind::Text(_) => {}
        Kind::Selector(selector) => drop(pin_moment(&mut selector.moment)),
        Kind::Range(range) => drop(pin_moment(&mut range.selector.moment)),
        // What is inside looks from the steps of the subquery.
        Kind::Subquery(subquery) => drop(pin_moment(&mut subquery.moment)),
        Kind::Call(_, arguments) => {
            for argument in arguments.iter_mut() {
                pin(argument, time_ms);
            }
        }
        Kind::Aggregate(aggregate) => {
            if let Some(parameter) = &mut aggregate.parameter {
                pin(parameter, time_ms);
            }
            pin(&mut aggregate.argument, time_ms);
        }
        Kind::Binary(binary) => {
            pin(&mut binary.left, time_ms);
            pin(&mut binary.right, time_ms);
        }
        Kind::Negated(inner) => pin(inner, time_ms),
    }
}

#[cfg(feature = "suites")]
mod suite_promql {
    use super::*;
    use std::fmt::Write;
    use std::fs;
    use std::path::{Path, PathBuf};

    /// Around the table in the documentation.
    const TABLE_BEGIN: &str = "<!-- counts of the test scripts -->\n";
    const TABLE_END: &str = "<!-- end of counts -->";

    fn root() -> PathBuf {
        Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..")
    }

    #[test]
    #[ignore = "suite promql"]
    fn the_scripts_of_prometheus_pass_as_documented() {
        let folder = PathBuf::from(std::env::var_os("OUTRIGGER_PROMQL_SCRIPTS").unwrap_or_default());
        let missing = format!("no test scripts of Prometheus in {}; run `cargo xtask test promql`", folder.display());
        let entries = fs::read_dir(&folder).expect(&missing);
        let mut paths: Vec<PathBuf> = entries.map(|entry| entry.unwrap().path()).collect();
        paths.retain(|path| path.extension().is_some_and(|ending| ending == "test"));
        assert!(!paths.is_empty(), "{missing}");
        paths.sort();
        let mut table = String::from("| file | cases | pass |\n|---|---|---|\n");
        let mut case_count = 0;
        let mut failures = Vec::new();
        for path in paths {
            let name = path.file_stem().unwrap().to_str().unwrap().to_owned();
            let (cases, failed) = run(&fs::read_to_string(&path).unwrap());
            writeln!(table, "| {name} | {cases} | {} |", cases - failed.len()).unwrap();
            case_count += cases;
            failures.extend(failed.iter().map(|failure| format!("{name}:{failure}")));
        }
        writeln!(table, "| **all** | {case_count} | {} |", case_count - failures.len()).unwrap();
        assert!(failures.is_empty(), "{}\n{table}", failures.join("\n"));
        compare_with_docs(&table);
    }

    fn compare_with_docs(table: &str) {
        let path = root().join("docs/reference/promql.md");
        let text = fs::read_to_string(&path).unwrap();
        let (before, rest) = text.split_once(TABLE_BEGIN).expect("docs/reference/promql.md has a place for the table");
        let (documented, after) =
            rest.split_once(TABLE_END).expect("docs/reference/promql.md has a place for the table");
        if std::env::var_os("UPDATE_EXPECT").is_some() {
            fs::write(&path, format!("{before}{TABLE_BEGIN}{table}{TABLE_END}{after}")).unwrap();
            return;
        }
        assert_eq!(documented, table, "docs/reference/promql.md tells other counts; UPDATE_EXPECT=1 writes these");
    }
}
