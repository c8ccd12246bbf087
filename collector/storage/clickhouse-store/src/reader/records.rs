//! The log records or spans in ClickHouse as a source of the scan: pages of the newest records that may match.
//!
//! Start at `Records::select`, then at `Pages::page`.

use super::open_response::{OpenResponse, PageRows};
use super::projection::Projection;
use super::streams::RangeStreams;
use super::{ClickHouseStore, View, covering};
use crate::client::Shards;
use crate::commits::CommittedRun;
use crate::condition::{Bound, Detail, Translator, all_of, any_of};
use crate::limits::LOOKUP_BYTES_MAX;
use crate::row_binary::RowReader;
use crate::rows::{Row, build_batches};
use crate::statement::{Parameters, Statement};
use basics::{TenantId, Timestamp};
use engine::ExternalDeleteError;
use model::{CollectorId, Field, Filter, Signal, Stream, TimeRange};
use parking_lot::Mutex;
use record_store::{
    ExternalPages, ExternalRecords, ExternalStore, FetchError, FetchWatch, Grouping, Longest, Page, PageRequest,
    RecordPredicate, Selection, SummaryRequest, TakeCounts, TakeSummaries, TimeSlots,
};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::Ordering;

const NEWEST_FIRST: &str = "ORDER BY time DESC, sequence DESC, collector DESC";
/// From this `LIMIT` on, ClickHouse 26.7 reads the whole range if the order goes beyond the sorting key; see
/// tests/upstream/clickhouse-limit-1500-reads-everything.sh.
const FULL_SCAN_LIMIT: usize = 1_500;

/// The records of one tenant and signal at one moment.
#[derive(Debug, Clone)]
pub(super) struct Records {
    pub(super) view: View,
    pub(super) signal: Signal,
    /// Only records of these collectors with a higher sequence count.
    after: BTreeMap<CollectorId, u64>,
}

/// The records that one condition selects.
#[derive(Debug, Clone)]
pub(super) struct Pages {
    pub(super) records: Records,
    pub(super) filter: Filter,
    /// Holds for all visible matches of the filter.
    pub(super) condition: String,
    /// Like `condition`, with [`Detail::Usual`].
    usual_condition: String,
    /// How conditions and fields are translated.
    detail: Detail,
    pub(super) parameters: Parameters,
    /// When they may have begun.
    pub(super) starts: TimeRange,
    /// All visible matches that began in this range are selected; `None` after a further condition.
    pub(super) whole_range: Option<TimeRange>,
    projection: Projection,
    response: Arc<Mutex<OpenResponse>>,
}

impl ExternalStore for ClickHouseStore {
    fn records(&self, signal: Signal, tenant: TenantId) -> Arc<dyn ExternalRecords> {
        Arc::new(Records { view: self.view(signal.into(), tenant), signal, after: BTreeMap::new() })
    }
}

impl ExternalRecords for Records {
    fn newest_sequences(&self) -> BTreeMap<CollectorId, u64> {
        let mut newest = BTreeMap::new();
        for run in self.view.runs.iter() {
            let known = newest.entry(run.collector).or_default();
            *known = run.next_sequence.saturating_sub(1).max(*known);
        }
        newest
    }

    fn times(&self) -> Option<TimeRange> {
        covering(self.view.runs.iter())
    }

    fn after(&self, sequences: &BTreeMap<CollectorId, u64>) -> Arc<dyn ExternalRecords> {
        let mut after = self.after.clone();
        for (id, sequence) in sequences {
            _ = after.entry(*id).and_modify(|latest| *latest = *sequence.max(latest)).or_insert(*sequence);
        }
        Arc::new(Records { after, ..self.clone() })
    }

    fn streams(&self, range: TimeRange, watch: &dyn FetchWatch) -> Result<Vec<Arc<Stream>>, FetchError> {
        let Some((_, starts)) = self.runs_within(TimeRange { start: Timestamp::MIN, ..range }, range.start) else {
            return Ok(Vec::new());
        };
        let streams = self.view.list_streams(starts, watch)?;
        Ok(streams.into_values().collect())
    }

    fn keys(&self, range: TimeRange, watch: &dyn FetchWatch) -> Result<Vec<String>, FetchError> {
        let Some((runs, starts)) = self.runs_within(range, Timestamp::MIN) else { return Ok(Vec::new()) };
        let mut parameters = Parameters::default();
        let table = self.table();
        let condition = self.visible(&runs, starts, &mut parameters);
        let sql = format!("SELECT DISTINCT toString(arrayJoin(attributes.keys)) FROM {table} WHERE {condition}");
        let statement = Statement { sql, parameters };
        let keys =
            self.view.fetch_rows(&statement, Shards::All, LOOKUP_BYTES_MAX, watch, |row| row.text().map(str::to_owned));
        self.view.required(keys)
    }

    fn select(&self, selection: Selection<'_>, watch: &dyn FetchWatch) -> Option<Box<dyn ExternalPages>> {
        let Selection { filter, range, since, evaluate } = selection;
        let (runs, starts) = self.runs_within(range, since)?;
        let mut parameters = Parameters::default();
        let mut conditions = vec![self.visible(&runs, starts, &mut parameters)];
        // The range was extended backwards by the longest span. Of the records in that extension, only those that were
        // still running count. A record without a duration counts as one nanosecond long.
        if since > starts.start {
            let end = "toUnixTimestamp64Nano(time) + toInt128(greatest(duration, 1))";
            conditions.push(format!("{end} > {}", parameters.number("Int64", since.0)));
        }
        let records = self.clone();
        let condition = all_of(conditions);
        let all = Pages {
            records,
            filter: filter.clone(),
            usual_condition: condition.clone(),
            condition,
            detail: Detail::Full,
            parameters,
            starts,
            whole_range: None,
            projection: Projection::default(),
            response: Arc::default(),
        };
        // The SQL may select too much, because the scan tests each fetched record again.
        let ([matches, usual], parameters) = all.translating(evaluate, watch, |translator| {
            let matches = translator.translate(filter, Bound::Maybe).sql;
            translator.detail_max = Detail::Usual;
            [matches, translator.translate(filter, Bound::Maybe).sql]
        });
        let usual_condition = all_of([all.condition.clone(), usual]);
        let whole_range = self.after.is_empty().then_some(TimeRange { start: range.start.max(since), ..range });
        let pages = Pages { whole_range, usual_condition, ..all.and(matches, parameters) };
        Some(Box::new(super::rollups::traces::narrow(&pages, watch).unwrap_or(pages)))
    }

    fn delete(&self, sequences: &BTreeMap<CollectorId, Vec<u64>>, times: TimeRange) -> Result<(), ExternalDeleteError> {
        let ids = sequences.iter().flat_map(|(collector, all)| all.iter().map(|sequence| (*collector, *sequence)));
        self.view.delete(ids, times, 0)
    }

    fn delete_count(&self) -> usize {
        self.view.deletes.len()
    }

    fn is_incomplete(&self) -> bool {
        self.view.is_incomplete.load(Ordering::Relaxed)
    }
}

impl Records {
    pub(super) fn table(&self) -> String {
        self.view.client().table(self.signal.name())
    }

    /// The runs with records that began in a range and had not ended at `since`, and the times at which those may have begun.
    fn runs_within(&self, range: TimeRange, since: Timestamp) -> Option<(Vec<CommittedRun>, TimeRange)> {
        let mut runs = Vec::new();
        for run in self.view.runs.iter() {
            // The table is sorted by start time. The longest span of a run bounds how early a span that is still
            // running can have begun.
            let start = Timestamp(since.0.saturating_sub(run.longest)).max(range.start);
            let times = run.times.intersect(TimeRange { start, ..range });
            let has_new =
                self.after.get(&run.collector).is_none_or(|after| run.next_sequence.saturating_sub(1) > *after);
            if has_new && !times.is_empty() {
                runs.push(CommittedRun { times, ..*run });
            }
        }
        covering(runs.iter()).map(|starts| (runs, starts))
    }

    /// The condition for the committed records of some runs that began in a range, and are not deleted.
    fn visible(&self, runs: &[CommittedRun], starts: TimeRange, parameters: &mut Parameters) -> String {
        let committed = self.view.committed_by(runs, parameters);
        let is_within =
            format!("time >= {} AND time < {}", parameters.time(starts.start.0), parameters.time(starts.end.0));
        let is_kept = self.view.undeleted(starts, parameters);
        let collectors = BTreeSet::from_iter(runs.iter().map(|run| run.collector));
        let are_new = (!self.after.is_empty())
            .then(|| any_of(collectors.into_iter().map(|id| self.unread_condition(parameters, id))));
        all_of(committed.into_iter().chain([is_within]).chain(is_kept).chain(are_new))
    }

    /// Builds the condition for the records of a collector that have not been read yet.
    ///
    /// Sequences are comparable only within one collector. With a plain comparison for each collector, ClickHouse
    /// can use the index on `sequence` to skip the rows that a live tail has already seen.
    fn unread_condition(&self, parameters: &mut Parameters, id: CollectorId) -> String {
        let is_own = format!("collector = {}", parameters.number("UInt32", id.0));
        let is_new = self.after.get(&id).map(|after| format!("sequence > {}", parameters.number("UInt64", after)));
        all_of([is_own].into_iter().chain(is_new))
    }
}

impl ExternalPages for Pages {
    fn page(&self, request: PageRequest, watch: &dyn FetchWatch) -> Result<Page, FetchError> {
        let view = &self.records.view;
        let signal = self.records.signal;
        let (statement, response) = self.fetch_page(request, watch)?;
        let is_whole = !response.has_more;
        let mut input = RowReader(&response.bytes);
        let mut rows = Vec::new();
        while !input.0.is_empty() {
            match Row::read(&mut input, signal) {
                Some(row) => rows.push(row),
                None if is_whole => return Err(view.malformed("a record is invalid")),
                None if rows.is_empty() => {
                    // One record is larger than a page. Ingestion limits its size.
                    return self.page(PageRequest { records_max: 1, bytes_max: u64::MAX, ..request }, watch);
                }
                None => break,
            }
        }
        watch.note_fetch(&statement.sql, rows.len() as u64, response.bytes.len() as u64);
        let Some((newest, oldest)) = rows.first().zip(rows.last()) else { return Ok(Page::default()) };
        let times = TimeRange { start: Timestamp(oldest.time), end: Timestamp(newest.time.saturating_add(1)) };
        let streams = view.find_streams(rows.iter().map(|row| row.stream).collect(), times, watch)?;
        let batches = build_batches(signal, rows.iter().rev(), &|id| streams.get(&id).cloned());
        let Some(batches) = batches else { return Err(view.malformed("a record has an invalid value, or no stream")) };
        // A page that was ended by either limit may have a successor. Only a shorter one proves that no record is left.
        let may_follow = !is_whole || rows.len() == request.records_max;
        Ok(Page { batches, next: may_follow.then(|| oldest.position()) })
    }

    fn keep_fields(&self, fields: &[Field]) -> Box<dyn ExternalPages> {
        let projection = Projection::new(self.records.signal, &self.filter, fields);
        Box::new(Pages { projection, response: Arc::default(), ..self.clone() })
    }

    fn count(
        &self,
        grouping: Grouping<'_>,
        evaluate: RecordPredicate<'_>,
        watch: &dyn FetchWatch,
        take: TakeCounts<'_>,
    ) -> Result<(), FetchError> {
        super::counts::count(self, grouping, evaluate, watch, take)
    }

    fn summarize(
        &self,
        request: &SummaryRequest,
        slots: &TimeSlots,
        evaluate: RecordPredicate<'_>,
        watch: &dyn FetchWatch,
        take: TakeSummaries<'_>,
    ) -> Result<Option<Box<dyn ExternalPages>>, FetchError> {
        super::summaries::summarize(self, request, slots, evaluate, watch, take)
    }

    fn keep_sample(
        &self,
        count: usize,
        salts: &BTreeMap<CollectorId, u64>,
        evaluate: RecordPredicate<'_>,
        watch: &dyn FetchWatch,
    ) -> Result<(Box<dyn ExternalPages>, u64), FetchError> {
        super::sample::keep_sample(self, count, salts, evaluate, watch)
    }

    fn keep_longest(
        &self,
        longest: Longest,
        evaluate: RecordPredicate<'_>,
        watch: &dyn FetchWatch,
    ) -> Result<(Box<dyn ExternalPages>, u64), FetchError> {
        super::counts::keep_longest(self, longest, evaluate, watch)
    }
}

impl Pages {
    /// Lets `work` translate filters. Also returns the parameters of these pages with those that it has added.
    pub(super) fn translating<T>(
        &self,
        evaluate: RecordPredicate<'_>,
        watch: &dyn FetchWatch,
        work: impl FnOnce(&mut Translator<'_>) -> T,
    ) -> (T, Parameters) {
        let streams = RangeStreams { view: &self.records.view, range: self.starts, watch };
        let mut translator =
            Translator::new(self.records.signal, self.detail, self.parameters.clone(), evaluate, &streams);
        (work(&mut translator), translator.parameters)
    }

    /// The same matches, with SQL that is faster and leaves more records in doubt.
    pub(super) fn with_usual_detail(&self) -> Pages {
        Pages {
            condition: self.usual_condition.clone(),
            detail: Detail::Usual,
            response: Arc::default(),
            ..self.clone()
        }
    }

    /// The records for which a further condition holds. `parameters` must begin with those of these pages.
    pub(super) fn and(&self, condition: String, parameters: Parameters) -> Pages {
        Pages {
            usual_condition: all_of([self.usual_condition.clone(), condition.clone()]),
            condition: all_of([self.condition.clone(), condition]),
            parameters,
            whole_range: None,
            response: Arc::default(),
            ..self.clone()
        }
    }

    fn fetch_page(&self, request: PageRequest, watch: &dyn FetchWatch) -> Result<(Statement, PageRows), FetchError> {
        let view = &self.records.view;
        let Statement { sql: unordered, parameters } = self.statement(request);
        let mut statement = Statement { sql: format!("{unordered} {NEWEST_FIRST}"), parameters };
        if request.is_exhaustive {
            let open = std::mem::replace(&mut *self.response.lock(), OpenResponse::Ended);
            if let Some((rows, left)) = open.next_page(view, self.records.signal, &statement, request, watch) {
                *self.response.lock() = left;
                return Ok((statement, rows));
            }
        }
        let limit = statement.parameters.number("UInt64", request.records_max);
        statement.sql = if request.records_max < FULL_SCAN_LIMIT {
            format!("{unordered} {NEWEST_FIRST} LIMIT {limit}")
        } else {
            format!(
                "SELECT * FROM ({unordered} ORDER BY time DESC LIMIT {limit} WITH TIES) {NEWEST_FIRST} LIMIT {limit}"
            )
        };
        // Dropping the unread rest cancels the read. The last row may then be cut, and the next page fetches it again.
        let response = view.fetch(&statement, Shards::All, request.bytes_max, watch)?;
        Ok((statement, PageRows { bytes: response.bytes, has_more: response.rest.is_some() }))
    }

    /// Selects the records of a page, and all older ones, in no order.
    fn statement(&self, request: PageRequest) -> Statement {
        let mut parameters = self.parameters.clone();
        // A page continues after a position, which is unique because it includes the sequence and the collector. The
        // separate bound on the time lets ClickHouse use the primary key.
        let is_before = request.before.map(|before| {
            let time = parameters.time(before.time.0);
            let sequence = parameters.number("UInt64", before.sequence);
            let collector = parameters.number("UInt32", before.collector.0);
            format!("time <= {time} AND (time < {time} OR (sequence, collector) < ({sequence}, {collector}))")
        });
        let sql = format!(
            "SELECT {} FROM {} WHERE {}",
            self.projection.columns(self.records.signal, &mut parameters),
            self.records.table(),
            all_of([self.condition.clone()].into_iter().chain(is_before)),
        );
        Statement { sql, parameters }
    }
}
