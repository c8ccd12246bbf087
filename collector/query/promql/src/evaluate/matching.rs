//! Operators between elements of two vectors that belong together.
//!
//! One side has at most one element for the labels that are compared (`on`, `ignoring`): the one side. The other one may have many, if
//! `group_left` or `group_right` says so. All of that holds for each step by itself, so two series of the one side may take turns.
//! The exception is `target_info` on the one side, of which each element gets that of its own resource (`target_info.rs`).

use crate::PromqlError;
use crate::evaluate::Evaluator;
use crate::evaluate::target_info::{self, Candidate, is_target_info};
use crate::meter::{BorrowedMemory, Meter, Size};
use crate::notes::remarks::Remarks;
use crate::operators::{apply_to_any, apply_to_floats, value_work};
use crate::plan::{Binary, BinaryOperator, Many, Matching};
use crate::rows::{Element, GAP, Grid, Row, Values, chosen, is_gap, keep, size_of_labels, with_labels, without_name};
use model::{LabelSet, SampleValue};
use std::collections::HashMap;
use std::fmt::Write;

/// Rows with equal labels, as far as they are compared.
#[derive(Default)]
struct Group {
    many: Vec<usize>,
    one: Vec<usize>,
    /// The one side describes several resources at the same step.
    has_resources: bool,
}

/// A row of each side, or a number in place of one of them.
struct Pair {
    group: usize,
    many: Option<usize>,
    one: Option<usize>,
    labels: LabelSet,
    /// In a group with several resources, whether the pair applies at each step. Otherwise empty.
    steps: Vec<bool>,
}

/// The memory of a pair and its entries in lists, without its labels.
const PAIR_BYTES: usize = 128;

struct Join<'j> {
    meter: &'j Meter<'j>,
    binary: &'j Binary,
    grid: Grid,
    many: Vec<Row>,
    one: Vec<Row>,
    groups: Vec<Group>,
    /// The values for elements that a side lacks.
    fill_many: Option<f64>,
    fill_one: Option<f64>,
}

/// Combines matching elements, and charges the result.
pub(crate) fn join(
    evaluator: &Evaluator<'_>,
    binary: &Binary,
    position: usize,
    left: Vec<Row>,
    right: Vec<Row>,
    grid: Grid,
) -> Result<Vec<Row>, PromqlError> {
    let matching = &binary.matching;
    let is_left_many = matching.many != Many::Right;
    let (many, one) = if is_left_many { (left, right) } else { (right, left) };
    // As in Prometheus, where `group_right` turns the sides around, and with them what `fill_left` and `fill_right` mean.
    let fill_many = matching.fill_left;
    let fill_one = matching.fill_right;
    let meter = &evaluator.meter;
    let mut held = meter.borrow(Size::default())?;
    let groups = groups(meter, &mut held, matching, &many, &one)?;
    let mut join = Join { meter, binary, grid, many, one, groups, fill_many, fill_one };
    join.find_resources()?;
    join.check_one_side()?;
    let pairs = join.pairs(&mut held)?;
    join.check_results(&pairs)?;
    let late = evaluator.engine.settings.are_names_dropped_late;
    let mut rows = Vec::new();
    let mut remarks = evaluator.notes.remarks(position, None);
    for pair in &pairs {
        meter.worked(grid.count)?;
        let row = join.row(pair, join.values(pair, is_left_many, &mut remarks)?, late);
        // Series that replaced each other on the one side make many pairs that never meet.
        if !row.is_empty() {
            meter.hold_size(row.size())?;
            rows.push(row);
        }
    }
    Ok(rows)
}

fn groups(
    meter: &Meter<'_>,
    held: &mut BorrowedMemory<'_>,
    matching: &Matching,
    many: &[Row],
    one: &[Row],
) -> Result<Vec<Group>, PromqlError> {
    let mut positions: HashMap<LabelSet, usize> = HashMap::new();
    let mut groups: Vec<Group> = Vec::new();
    for (index, row) in many.iter().enumerate() {
        let group = find_or_add_group(meter, held, matching, &mut positions, row, &mut groups)?;
        groups[group].many.push(index);
    }
    for (index, row) in one.iter().enumerate() {
        let group = find_or_add_group(meter, held, matching, &mut positions, row, &mut groups)?;
        groups[group].one.push(index);
    }
    Ok(groups)
}

/// Returns the index of the group with the row's matching labels, which is added if new.
fn find_or_add_group(
    meter: &Meter<'_>,
    held: &mut BorrowedMemory<'_>,
    matching: &Matching,
    positions: &mut HashMap<LabelSet, usize>,
    row: &Row,
    groups: &mut Vec<Group>,
) -> Result<usize, PromqlError> {
    let labels = chosen(&row.labels, &matching.labels);
    meter.worked(size_of_labels(&labels) / 8)?;
    if let Some(&group) = positions.get(&labels) {
        return Ok(group);
    }
    held.grow(Size::from_bytes(size_of_labels(&labels) + PAIR_BYTES))?;
    positions.insert(labels, groups.len());
    groups.push(Group::default());
    Ok(groups.len() - 1)
}

fn is_there(rows: &[Row], index: usize, step: usize) -> bool {
    !is_gap(rows[index].values[step])
}

impl Join<'_> {
    /// Marks the groups that have the `target_info` of several resources.
    fn find_resources(&mut self) -> Result<(), PromqlError> {
        let is_filled = self.fill_many.is_some() || self.fill_one.is_some();
        if is_filled || self.binary.matching.many == Many::Neither || !self.one.iter().all(is_target_info) {
            return Ok(());
        }
        for group in self.groups.iter_mut().filter(|group| group.one.len() > 1) {
            self.meter.worked(group.one.len() * self.grid.count)?;
            let count_at = |step| group.one.iter().filter(|&&index| is_there(&self.one, index, step)).count();
            group.has_resources = (0..self.grid.count).any(|step| count_at(step) > 1);
        }
        Ok(())
    }

    /// Pairs a row of the many side with the `target_info` of its own resource, which may change from step to step.
    fn pairs_by_resource(&self, group: usize, many: usize) -> Result<Vec<Pair>, PromqlError> {
        let infos = self.groups[group].one.iter().map(|&index| (index, &self.one[index]));
        let candidates = target_info::candidates(self.meter, &self.many[many].labels, infos)?;
        let mut pairs: Vec<Pair> = Vec::new();
        for step in (0..self.grid.count).filter(|&step| is_there(&self.many, many, step)) {
            self.meter.worked(1 + candidates.len() + pairs.len())?;
            let Some(one) = self.choose(target_info::best_matches(&candidates, step))? else { continue };
            let index = pairs.iter().position(|pair| pair.one == Some(one)).unwrap_or(pairs.len());
            if index == pairs.len() {
                pairs.push(Pair { steps: vec![false; self.grid.count], ..self.pair(group, Some(many), Some(one)) });
            }
            pairs[index].steps[step] = true;
        }
        Ok(pairs)
    }

    /// One of the info series that match equally well. It is an error if the result would depend on which.
    fn choose(&self, mut best: Vec<Candidate<'_>>) -> Result<Option<usize>, PromqlError> {
        if let Some(whole) = target_info::enclosing(&best) {
            return Ok(Some(whole.index));
        }
        let included = &self.binary.matching.included;
        let is_useful =
            |candidate: &Candidate<'_>| included.iter().any(|name| candidate.row.labels.value(name).is_some());
        if best.iter().any(is_useful) {
            best.retain(is_useful);
        }
        let Some((first, others)) = best.split_first() else { return Ok(None) };
        for other in others {
            if included.iter().any(|name| first.row.labels.get(name) != other.row.labels.get(name)) {
                return Err(self.duplicate(first.index, other.index));
            }
        }
        Ok(Some(first.index))
    }

    /// Two elements of the one side for the same labels are an error, even if nothing on the other side matches them.
    /// They are tolerated only where the other side has no element at all.
    fn check_one_side(&self) -> Result<(), PromqlError> {
        if self.groups.iter().all(|group| group.one.len() < 2) {
            return Ok(());
        }
        let is_filled = self.fill_many.is_some() || self.fill_one.is_some();
        let others = Evaluator::filled_steps(&self.many, self.grid);
        for group in self.groups.iter().filter(|group| group.one.len() > 1 && !group.has_resources) {
            let checked_steps = (0..self.grid.count).filter(|&step| is_filled || others[step]);
            for step in checked_steps {
                self.meter.worked(group.one.len())?;
                let mut there = group.one.iter().filter(|&&index| is_there(&self.one, index, step));
                if let (Some(&first), Some(&second)) = (there.next(), there.next()) {
                    return Err(self.duplicate(first, second));
                }
            }
        }
        Ok(())
    }

    fn duplicate(&self, first: usize, second: usize) -> PromqlError {
        let side = if self.binary.matching.many == Many::Right { "left" } else { "right" };
        let group = chosen(&self.one[first].labels, &self.binary.matching.labels);
        let mut series = [written(&self.one[first].labels), written(&self.one[second].labels)];
        series.sort();
        PromqlError::Evaluation(format!(
            "found duplicate series for the match group {} on the {side} hand-side of the operation: [{}, {}];many-to-many matching not \
             allowed: matching labels must be unique on one side",
            written(&group),
            series[0],
            series[1]
        ))
    }

    /// In the order of the many side; what only the one side has comes last.
    fn pairs(&self, held: &mut BorrowedMemory<'_>) -> Result<Vec<Pair>, PromqlError> {
        let mut pairs = Vec::new();
        let mut group_of = vec![0; self.many.len()];
        for (group, members) in self.groups.iter().enumerate() {
            for &index in &members.many {
                group_of[index] = group;
            }
        }
        for (many, &group) in group_of.iter().enumerate() {
            if self.groups[group].has_resources {
                for pair in self.pairs_by_resource(group, many)? {
                    self.push_pair(&mut pairs, held, pair)?;
                }
                continue;
            }
            for &one in &self.groups[group].one {
                self.push_pair(&mut pairs, held, self.pair(group, Some(many), Some(one)))?;
            }
            if self.fill_one.is_some() {
                self.push_pair(&mut pairs, held, self.pair(group, Some(many), None))?;
            }
        }
        if self.fill_many.is_some() {
            for (group, members) in self.groups.iter().enumerate() {
                for &one in &members.one {
                    self.push_pair(&mut pairs, held, self.pair(group, None, Some(one)))?;
                }
            }
        }
        Ok(pairs)
    }

    /// Appends a pair and accounts for its work and memory.
    fn push_pair(&self, pairs: &mut Vec<Pair>, held: &mut BorrowedMemory<'_>, pair: Pair) -> Result<(), PromqlError> {
        let size = size_of_labels(&pair.labels) + pair.steps.len() + PAIR_BYTES;
        self.meter.worked(size / 8)?;
        held.grow(Size::from_bytes(size))?;
        pairs.push(pair);
        Ok(())
    }

    fn pair(&self, group: usize, many: Option<usize>, one: Option<usize>) -> Pair {
        let matching = &self.binary.matching;
        let (many_labels, one_labels) = match (many, one) {
            (Some(many), Some(one)) => (self.many[many].labels.clone(), self.one[one].labels.clone()),
            (Some(many), None) => (self.many[many].labels.clone(), chosen(&self.many[many].labels, &matching.labels)),
            (None, one) => {
                let one = &self.one[one.expect("a pair has a row")];
                (chosen(&one.labels, &matching.labels), one.labels.clone())
            }
        };
        Pair { group, many, one, labels: self.result_labels(&many_labels, &one_labels), steps: Vec::new() }
    }

    fn result_labels(&self, many: &LabelSet, set: &LabelSet) -> LabelSet {
        let matching = &self.binary.matching;
        let is_calculated = matches!(self.binary.operator, BinaryOperator::Arithmetic(_));
        let mut labels = if is_calculated { without_name(many) } else { many.clone() };
        if matching.many == Many::Neither {
            labels = keep(&labels, |name| matching.labels.lists(name) != matching.labels.is_without);
        }
        if matching.included.is_empty() {
            return labels;
        }
        with_labels(
            &labels,
            matching.included.iter().map(|name| (name.clone(), set.value(name).cloned().unwrap_or_default())),
        )
    }

    /// Whether both sides of a pair are there at a step, if need be by filling in.
    fn meets(&self, pair: &Pair, step: usize) -> bool {
        if let Some(applies) = pair.steps.get(step) {
            return *applies;
        }
        let group = &self.groups[pair.group];
        let has_many = match pair.many {
            Some(many) => is_there(&self.many, many, step),
            None => !group.many.iter().any(|&index| is_there(&self.many, index, step)),
        };
        has_many
            && match pair.one {
                Some(one) => is_there(&self.one, one, step),
                None => !group.one.iter().any(|&index| is_there(&self.one, index, step)),
            }
    }

    /// Each result needs labels of its own, also those that a comparison leaves out afterwards.
    fn check_results(&self, pairs: &[Pair]) -> Result<(), PromqlError> {
        let is_grouped = self.binary.matching.many != Many::Neither;
        let mut alike: HashMap<(usize, Option<&LabelSet>), Vec<&Pair>> = HashMap::new();
        for pair in pairs.iter().filter(|pair| self.groups[pair.group].many.len() > 1) {
            alike.entry((pair.group, is_grouped.then_some(&pair.labels))).or_default().push(pair);
        }
        for pairs in alike.into_values().filter(|pairs| pairs.len() > 1) {
            for step in 0..self.grid.count {
                self.meter.worked(pairs.len())?;
                if pairs.iter().filter(|pair| self.meets(pair, step)).nth(1).is_some() {
                    let reason = if is_grouped {
                        "grouping labels must ensure unique matches"
                    } else {
                        "many-to-one matching must be explicit (group_left/group_right)"
                    };
                    return Err(PromqlError::Evaluation(format!("multiple matches for labels: {reason}")));
                }
            }
        }
        Ok(())
    }

    fn values(&self, pair: &Pair, is_left_many: bool, remarks: &mut Remarks<'_>) -> Result<Values, PromqlError> {
        let many = (pair.many.map(|index| &self.many[index]), self.fill_many.unwrap_or(GAP));
        let one = (pair.one.map(|index| &self.one[index]), self.fill_one.unwrap_or(GAP));
        let sides = if is_left_many { [many, one] } else { [one, many] };
        let is_partial = pair.many.is_none() || pair.one.is_none() || !pair.steps.is_empty();
        let floats_at = |step: usize| {
            let [left, right] = sides.map(|(row, fill)| row.map_or(fill, |row| row.values[step]));
            let is_missing = is_gap(left) || is_gap(right) || is_partial && !self.meets(pair, step);
            (!is_missing).then_some((left, right))
        };
        let has_histograms = sides.iter().any(|(row, _)| row.is_some_and(|row| !row.histograms.is_empty()));
        if !has_histograms && !matches!(self.binary.operator, BinaryOperator::Trim(_)) {
            return Ok((0..self.grid.count)
                .map(|step| floats_at(step).map_or(GAP, |(left, right)| apply_to_floats(self.binary, left, right)))
                .collect::<Vec<f64>>()
                .into());
        }
        Values::collect(self.meter, self.grid.count, |step, tally| {
            if floats_at(step).is_none() {
                return Ok(Element::Float(GAP));
            }
            let [left, right] = sides.map(|(row, fill)| row.map_or(SampleValue::Float(fill), |row| row.at(step)));
            tally.worked(value_work(left) + value_work(right))?;
            Ok(apply_to_any(self.binary, left, right, remarks))
        })
    }

    fn row(&self, pair: &Pair, values: Values, late: bool) -> Row {
        let loses_name = self.binary.is_bool || pair.many.is_some_and(|many| self.many[many].loses_name);
        let labels = if loses_name && !late { without_name(&pair.labels) } else { pair.labels.clone() };
        Row::new(labels, loses_name && late, values)
    }
}

/// `{__name__="up", job="api"}`.
fn written(labels: &LabelSet) -> String {
    let mut text = String::from("{");
    for (index, (name, value)) in labels.iter().enumerate() {
        let comma = if index > 0 { ", " } else { "" };
        write!(text, "{comma}{name}={value:?}").expect("a String takes everything");
    }
    text + "}"
}
