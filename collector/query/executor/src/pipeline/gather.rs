//! Scans the store into the first pipe that looks at more than one row.
//!
//! Pipes that group or sort take records in any order: each worker fills its own [`Target`], and these are merged. All
//! other pipes want the newest records.
//!
//! Start at [`gather`].

use super::chunk::{Chunk, ChunkReader};
use super::first::{CandidatePool, First};
use super::groups::Groups;
use super::precision::Precision;
use super::sort::{Sorter, WantedRows};
use super::step::{Reads, RowStep, run_all};
use super::summary::{PARSE_GROUP, after_steps};
use super::tally::Tables;
use super::view::{Row, View};
use super::{PipelineRequest, Plan, groups_for_pipe, rate_range};
use crate::found_rows::FoundRows;
use crate::limits::{CONTEXT_HITS_MAX, PIPES_GRACE};
use crate::newest::Newest;
use crate::scan::{
    Accumulator, FoundRecord, HeldMemory, Matches, ParallelAccumulator, Progress, Scan, Sources, SummaryAccumulator,
};
use filter::{QueryError, QueryGuard, Stop};
use model::{Field, Pipe, RecordField, RecordPosition, TimeRange};
use parking_lot::Mutex;
use record_store::{GroupSummary, RecordColumns};
use std::collections::HashMap;
use std::sync::Arc;

/// The state of the pipe that the records go into.
#[derive(Debug)]
pub(super) enum Target {
    Groups(Groups),
    /// All records, sorted.
    Sort(Sorter),
    /// The first records of an order.
    First(First),
    /// The newest ones.
    Newest(Newest),
}

/// Runs the scan and returns the targets, to be merged by [`merge`]. Only records that passed the steps count as matched.
pub(super) fn gather(
    scan: &mut Scan,
    plan: &mut Plan,
    request: &PipelineRequest,
    guard: &QueryGuard,
) -> Result<(Vec<Target>, Progress), QueryError> {
    let template = TargetTemplate {
        pipes: &plan.rest,
        rows_max: plan.rows_max,
        rate_range: rate_range(scan.range(), request.now),
        tables: Tables::default(),
        precision: &plan.precision,
        is_weighted: plan.is_weighted,
        candidates: Arc::default(),
    };
    let mut targets = Vec::new();
    let mut from_rollups = Progress::default();
    let target = template.target()?;
    if let Target::Groups(groups @ (Groups::Stats(_) | Groups::Top(_))) = &target
        && let Some(fields) = required_reads(&plan.steps, groups.fields()).fields()
    {
        scan.sources.keep_fields(fields);
    }
    match target {
        target @ Target::Newest(_) => {
            let mut feed = Feed::new(std::mem::take(&mut plan.steps), target);
            let progress = scan.newest_first(&mut feed, guard);
            plan.steps = feed.steps;
            return Ok((vec![feed.target], Progress { matched: feed.matched, ..progress }));
        }
        Target::Groups(mut groups) => {
            if let Some((target, progress)) = summarize(scan, &groups, &plan.step_pipes, &template, guard)? {
                targets.push(target);
                from_rollups = progress;
            }
            let progress = if plan.steps.is_empty() { groups.add_rollups(scan, guard) } else { Progress::default() };
            if !progress.memory.is_empty() {
                targets.push(Target::Groups(groups));
            }
            from_rollups = from_rollups.and(progress);
        }
        Target::First(first) if plan.steps.is_empty() => {
            from_rollups.matched = first.longest().map_or(0, |longest| scan.sources.keep_longest(longest, guard));
            from_rollups.scanned = from_rollups.matched;
        }
        Target::Sort(_) | Target::First(_) => {}
    }
    // Steps have caches, so each worker compiles its own.
    let verdicts = Arc::default();
    let (outputs, mut progress) = scan.in_any_order(guard, || {
        let mut steps = Plan::new(request)?.steps;
        if let Some(RowStep::Parse(parse)) = steps.first_mut() {
            parse.share_verdicts(Arc::clone(&verdicts));
        }
        Ok(Feed::new(steps, template.target()?))
    })?;
    scan.sources.close_all();
    progress.matched = outputs.iter().map(|(_, matched)| matched).sum();
    targets.extend(outputs.into_iter().map(|(target, _)| target));
    Ok((targets, from_rollups.and(progress)))
}

/// Removes from the scan the records that a database aggregates, and returns their target if it did.
fn summarize(
    scan: &mut Scan,
    groups: &Groups,
    step_pipes: &[Pipe],
    template: &TargetTemplate<'_>,
    guard: &QueryGuard,
) -> Result<Option<(Target, Progress)>, QueryError> {
    let Some((mut request, slots)) = groups.summary_request() else { return Ok(None) };
    if !scan.can_summarize() {
        return Ok(None);
    }
    let mut steps = Vec::new();
    if !step_pipes.is_empty() {
        let Some(for_records) = after_steps(request, step_pipes) else { return Ok(None) };
        request = for_records;
        steps.extend(RowStep::new(&PARSE_GROUP)?);
    }
    let (output, progress) = scan.summarize(&request, &slots, guard, || Ok(Feed::new(steps, template.target()?)))?;
    Ok(output.map(|(target, matched)| (target, Progress { matched, ..progress })))
}

/// Merges the targets and their memory as far as the guard allows. `None` when there was no memory to start with.
pub(super) fn merge<'s>(
    targets: Vec<Target>,
    progress: &mut Progress,
    sources: &'s Sources,
    guard: &QueryGuard,
) -> Option<(Target, HeldMemory<'s>)> {
    let mut others = targets.into_iter().zip(std::mem::take(&mut progress.memory));
    let (mut all, memory) = others.next()?;
    let mut held = HeldMemory::from_sources(sources, memory);
    let merged = others.try_for_each(|(other, memory)| match (&mut all, other) {
        (Target::Groups(groups), Target::Groups(other)) => groups.absorb(other, guard, &mut held),
        (Target::Sort(sorter), Target::Sort(other)) => {
            held.absorb(memory);
            sorter.absorb(other);
            Ok(())
        }
        // Its candidates are in the pool.
        (Target::First(_), _) => Ok(()),
        (Target::Groups(_) | Target::Sort(_) | Target::Newest(_), _) => unreachable!("all workers feed one pipe"),
    });
    progress.stop = progress.stop.or(merged.err());
    Some((all, held))
}

/// Creates the target of each worker, and holds what they share.
struct TargetTemplate<'a> {
    /// The target's pipe, and those after it.
    pipes: &'a [Pipe],
    /// One more than is shown, which tells whether there are more.
    rows_max: usize,
    rate_range: Option<TimeRange>,
    tables: Tables,
    precision: &'a Precision,
    is_weighted: bool,
    candidates: Arc<Mutex<CandidatePool>>,
}

impl TargetTemplate<'_> {
    fn target(&self) -> Result<Target, QueryError> {
        let Some((pipe, behind)) = self.pipes.split_first() else { return Ok(newest_target(self.rows_max)) };
        if let Some(mut groups) = groups_for_pipe(pipe, self.rate_range)? {
            if let Groups::Patterns(patterns) = &mut groups {
                patterns.is_weighted = self.is_weighted;
            }
            return Ok(Target::Groups(groups.counting_in(&self.tables).with_precision(self.precision)));
        }
        Ok(match pipe {
            Pipe::Sort(keys) => match WantedRows::by(self.pipes, self.rows_max).count {
                Some(wanted) => Target::First(First::new(keys, wanted, self.candidates.clone())),
                None => Target::Sort(Sorter::new(keys)),
            },
            Pipe::Limit(count) => {
                let count = usize::try_from(*count).unwrap_or(usize::MAX);
                newest_target(if behind.is_empty() { count.min(self.rows_max) } else { count })
            }
            Pipe::Context { .. } => newest_target(CONTEXT_HITS_MAX),
            Pipe::Stats { .. }
            | Pipe::Top { .. }
            | Pipe::Patterns { .. }
            | Pipe::Where(_)
            | Pipe::Parse { .. }
            | Pipe::Fields(_) => newest_target(self.rows_max),
        })
    }
}

/// Builds a target that keeps the newest `count` records.
fn newest_target(count: usize) -> Target {
    Target::Newest(Newest::new(count))
}

/// Passes matches through the steps into a target.
struct Feed {
    steps: Vec<RowStep>,
    /// The fields of a target that takes chunks.
    fields: Vec<Field>,
    /// The columns that a target of single rows needs, with those of the steps.
    reads: Reads,
    target: Target,
    /// How many records passed the steps.
    matched: u64,
}

impl Feed {
    fn new(steps: Vec<RowStep>, target: Target) -> Feed {
        let (fields, reads) = match &target {
            Target::Groups(Groups::Patterns(patterns)) => {
                let mut read = vec![Field::Record(RecordField::Message)];
                if patterns.is_weighted {
                    read.extend(super::weights::row_fields());
                }
                (Vec::new(), required_reads(&steps, read))
            }
            Target::Sort(sorter) => (Vec::new(), required_reads(&steps, sorter.fields())),
            Target::Newest(_) => (Vec::new(), required_reads(&steps, Vec::new())),
            Target::Groups(groups) => (groups.fields(), Reads::default()),
            Target::First(first) => (first.fields(), Reads::default()),
        };
        Feed { steps, fields, reads, target, matched: 0 }
    }
}

/// Collects what must be read for the steps, `fields` and each record's position.
fn required_reads(steps: &[RowStep], fields: Vec<Field>) -> Reads {
    let mut reads = Reads::default();
    for step in steps {
        step.reads(&mut reads);
    }
    reads.add(fields);
    reads.add_position();
    reads
}

impl ParallelAccumulator for Feed {
    type Output = (Target, u64);

    fn finish(self) -> (Target, u64) {
        (self.target, self.matched)
    }
}

impl SummaryAccumulator for Feed {
    fn add_summaries(
        &mut self,
        matches: &Matches<'_>,
        summaries: &[GroupSummary],
        held: &mut HeldMemory<'_>,
        guard: &QueryGuard,
    ) -> Result<(), Stop> {
        let columns = self.reads.load(matches)?;
        let Feed { steps, fields, target: Target::Groups(groups), matched, .. } = self else {
            unreachable!("only pipes that group ask for summaries")
        };
        ChunkReader { steps, fields }.read(columns, matches.list_backwards(), guard, &mut |mut chunk| {
            chunk.weights = chunk.rows.iter().map(|row| summaries[*row].records).collect();
            match groups {
                Groups::Stats(stats) => stats.add(&chunk, Some(summaries), matched, guard, held),
                Groups::Top(_) | Groups::Patterns(_) => groups.add(&chunk, matched, guard, held),
            }
        })
    }
}

impl Accumulator for Feed {
    fn add(&mut self, matches: &Matches<'_>, held: &mut HeldMemory<'_>, guard: &QueryGuard) -> Result<(), Stop> {
        let columns = self.reads.load(matches)?;
        let Feed { steps, fields, target, matched, .. } = self;
        match target {
            Target::Groups(Groups::Patterns(patterns)) => {
                for_each_passing_row(matches, columns, steps, matched, guard, &mut |view, _| {
                    patterns.add(&view, guard, held).map(|()| true)
                })
            }
            Target::Newest(newest) => {
                let positions = matches.positions()?;
                for_each_passing_row(matches, columns, steps, matched, guard, &mut |_, row| {
                    Ok(newest.offer(positions.found(row), guard)? || !columns.batch().is_sorted())
                })
            }
            Target::Sort(sorter) => for_each_passing_row(matches, columns, steps, matched, guard, &mut |view, _| {
                sorter.add(view, guard, held)?;
                // The sorter keeps the whole record, which reads more columns than its keys.
                columns.check().inspect_err(|_| sorter.take_back())?;
                Ok(true)
            }),
            Target::Groups(groups) => {
                let times = columns.batch().time_range();
                // The times of a batch within one bucket need not be read.
                let is_one_bucket =
                    steps.is_empty() && matches!(groups, Groups::Stats(stats) if stats.is_one_bucket(times));
                let fields = &fields[..fields.len() - usize::from(is_one_bucket)];
                let mut add = |chunk: Chunk<'_>| {
                    groups.add(&if is_one_bucket { chunk.at(times.start) } else { chunk }, matched, guard, held)
                };
                if steps.is_empty() && fields.is_empty() {
                    // Nothing tells the records apart, so one row stands for all.
                    let mut chunk = Chunk::new(vec![0]);
                    chunk.weights[0] = matches.count() as u64;
                    return add(chunk);
                }
                ChunkReader { steps, fields }.read(columns, matches.list_backwards(), guard, &mut add)
            }
            Target::First(first) => {
                first.exchange(guard, held)?;
                ChunkReader { steps, fields }.read(columns, matches.list_backwards(), guard, &mut |chunk| {
                    *matched += chunk.rows.len() as u64;
                    first.add(&chunk, matches, guard, held)
                })
            }
        }
    }

    fn floor(&self) -> Option<RecordPosition> {
        match &self.target {
            Target::Newest(newest) => newest.floor(),
            Target::Groups(_) | Target::Sort(_) | Target::First(_) => None,
        }
    }

    fn flush(&mut self, held: &mut HeldMemory<'_>, guard: &QueryGuard) -> Result<(), Stop> {
        match &mut self.target {
            // Records read in time are counted, even if another worker has stopped this one.
            Target::Groups(groups) => groups.settle(&guard.later(PIPES_GRACE), held)?,
            Target::First(first) => first.hand_over(held),
            Target::Sort(_) | Target::Newest(_) => {}
        }
        Ok(())
    }
}

/// Hands each row that passes the steps to `add`, last row first, until `add` returns false.
fn for_each_passing_row(
    matches: &Matches<'_>,
    columns: RecordColumns<'_>,
    steps: &[RowStep],
    matched: &mut u64,
    guard: &QueryGuard,
    add: &mut dyn FnMut(View<'_>, usize) -> Result<bool, Stop>,
) -> Result<(), Stop> {
    for row in matches.rows_backwards() {
        let mut view = View::stored(columns, row);
        if run_all(steps, &mut view, guard)? {
            let wants_more = add(view, row)?;
            columns.check()?;
            *matched += 1;
            if !wants_more {
                break;
            }
        }
    }
    Ok(())
}

/// Like [`make_rows`], for an order that jumps between row groups: each of them is read once.
pub(crate) fn make_sorted_rows(
    sources: &Sources,
    steps: &[RowStep],
    mut found: Vec<FoundRecord>,
    held: &mut HeldMemory<'_>,
    guard: &QueryGuard,
) -> Result<Vec<Row>, Stop> {
    let positions = found.iter().enumerate().map(|(index, found)| (Some(found.position), index));
    let positions: HashMap<Option<RecordPosition>, usize> = positions.collect();
    found.sort_unstable_by_key(|found| (found.source, found.row));
    let mut rows = make_rows(sources, steps, &found, held, guard)?;
    rows.sort_unstable_by_key(|row| positions.get(&row.position).copied());
    Ok(rows)
}

/// Makes rows of the records that were found, in their order.
pub(crate) fn make_rows(
    sources: &Sources,
    steps: &[RowStep],
    found: &[FoundRecord],
    held: &mut HeldMemory<'_>,
    guard: &QueryGuard,
) -> Result<Vec<Row>, Stop> {
    held.take(size_of_val(found) as u64)?;
    let mut rows = Vec::with_capacity(found.len());
    let mut positions = FoundRows::new(sources, found);
    for found in found {
        let (batch, row) = positions.open(found, guard)?;
        held.read_from(found.source);
        let mut view = View::stored(RecordColumns::from_batch(&batch), row);
        let is_kept = run_all(steps, &mut view, guard)?;
        let row = view.keep(held)?;
        if is_kept && !sources.is_damaged(found.source, &batch) {
            rows.push(row);
        }
    }
    Ok(rows)
}
