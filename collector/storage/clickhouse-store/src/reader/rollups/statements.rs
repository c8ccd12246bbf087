//! The statements with which ClickHouse rolls up records. No record leaves the servers.
//!
//! Start at [`Step::by_minute`].

use super::super::View;
use super::super::counts::{NEWEST, bucket_start, counts_by, example, step_start};
use super::super::plan::NANOS;
use super::days::{DayState, HOUR_MINUTES, MINUTE, is_among, is_within, map_value};
use super::kinds::{Rollup, stream_group};
use crate::condition::{DURATION_NANOS_MAX, Streams};
use crate::limits::{ATTRIBUTE_KEYS_MAX, GROUPED_STREAMS_MAX, LISTED_STREAMS_MAX};
use crate::literals::{STATEMENT_KEYS, with_equal_literals};
use crate::schema::ROLLUP_KEYS;
use crate::statement::{Parameters, Statement};
use model::{Signal, ValueKind};
use std::collections::{BTreeMap, BTreeSet};

/// The SQL for how long a record is kept, in seconds; 0 if that is beyond the last `DateTime`.
pub(super) const RETENTION: &str = "toUInt32(if(toUInt32(expires) = 4294967295, 0, toUInt32(expires) - intDiv(toUnixTimestamp64Nano(time), 1000000000)))";
/// The `rollup_name` of the rows that say how many other rows their step has written.
pub(super) const ROW_COUNTS: &str = "row counts";
/// How the rows of an hour's minutes are merged.
const MERGED: [(&str, &str); 11] = [
    ("time", "min(time)"),
    ("expires", "max(expires)"),
    ("stream", "any(stream)"),
    ("last_nanos", "max(last_nanos)"),
    ("record_count", "sum(record_count)"),
    ("duration_sum", "sum(duration_sum)"),
    ("buckets", "sumMap(buckets)"),
    ("steps", "sumMap(steps)"),
    ("example", "max(example)"),
    ("newest", "max(newest)"),
    ("slowest_span", "max(slowest_span)"),
];

/// Records of one day that are rolled up together.
pub(super) struct Step<'a> {
    pub(super) view: &'a View,
    pub(super) signal: Signal,
    pub(super) run: u64,
    pub(super) number: u64,
    /// Selects the records.
    pub(super) condition: String,
    pub(super) parameters: Parameters,
    /// Their streams, up to the limit of a list.
    pub(super) streams: Streams,
    /// Whether all their durations fit into the memory of a statement.
    pub(super) sorts_durations: bool,
}

impl Step<'_> {
    /// Reads their minutes, their retentions, and the hashes of their attribute keys. Without records it returns no row.
    pub(super) fn summary(&self) -> Statement {
        let limit = ATTRIBUTE_KEYS_MAX + 1;
        let nested = format!(
            "arrayFilter((key, value_kind) -> value_kind > {}, attributes.keys, attribute_kinds)",
            ValueKind::Bytes as u8
        );
        let sql = format!(
            "SELECT groupUniqArray(toUInt64({MINUTE})), groupUniqArray(toUInt64({RETENTION})), \
             arrayConcat(arrayMap(key -> xxh3(key), groupUniqArrayArray({limit})(attributes.keys)), \
             arrayMap(key -> xxh3(concat(key, '.')), groupUniqArrayArray({limit})({nested}))) {} HAVING count() > 0",
            self.records()
        );
        Statement { sql, parameters: self.parameters.clone() }
    }

    /// Writes their rows by minute. `state` must already have their attribute keys.
    pub(super) fn by_minute(&self, state: &DayState) -> Vec<Statement> {
        let mut all = vec![self.list_traces(), self.aggregate(Rollup::Streams)];
        match self.signal {
            Signal::Logs => all.push(self.aggregate(Rollup::Patterns)),
            Signal::Spans => {
                all.extend([self.aggregate(Rollup::Operations), self.list_parents(), self.pair_calls()]);
                if STATEMENT_KEYS.iter().any(|key| state.may_have_attribute(key)) {
                    all.push(self.aggregate(Rollup::Statements));
                }
            }
        }
        all
    }

    /// Merges the minutes of the hour that begins with `minute`. For an hour that was complete in the `previous` state, only the rows of
    /// this step are new.
    pub(super) fn by_hour(&self, minute: u64, previous: &DayState) -> Statement {
        let mut parameters = Parameters::default();
        let hour = minute..minute + HOUR_MINUTES;
        let earlier = if hour.end > previous.until { &previous.steps } else { &BTreeMap::new() };
        let keys = ROLLUP_KEYS.map(|(name, ..)| name);
        let rows = format!(
            "{} AND rollup_name IN {} AND width = 1 AND {} AND (step < {} OR (run = {} AND step = {})) GROUP BY {}",
            self.view.own_rows("rollups", &mut parameters),
            parameters.texts(Rollup::ALL.into_iter().filter(|rollup| rollup.has_hours()).map(Rollup::name)),
            is_within(hour, &mut parameters),
            map_value("run", earlier, 0, &mut parameters),
            parameters.number("UInt64", self.run),
            parameters.number("UInt64", self.number),
            keys.join(", ")
        );
        let values = [&keys.map(|name| (name, name))[..], &MERGED].concat();
        self.insert(HOUR_MINUTES, &values, &rows, parameters)
    }

    /// Writes [`ROW_COUNTS`], after all other rows. Those must be in these hours. A count expires with the first of its rows.
    pub(super) fn count_rows(&self, hours: &BTreeSet<u64>) -> Statement {
        let mut parameters = Parameters::default();
        let minutes = Vec::from_iter(hours.iter().flat_map(|hour| hour * HOUR_MINUTES..(hour + 1) * HOUR_MINUTES));
        let rows = format!(
            "{} AND {} AND run = {} AND step = {} GROUP BY toStartOfHour(time), toDate(expires)",
            self.view.own_rows("rollups", &mut parameters),
            is_among(&minutes, &mut parameters),
            parameters.number("UInt64", self.run),
            parameters.number("UInt64", self.number),
        );
        let name = format!("'{ROW_COUNTS}'");
        let values = [
            ("rollup_name", &name[..]),
            ("time", "min(time)"),
            ("expires", "min(expires)"),
            ("record_count", "count()"),
        ];
        self.insert(0, &values, &rows, parameters)
    }

    /// The `FROM` and `WHERE` clauses for the records.
    pub(super) fn records(&self) -> String {
        format!("FROM {} WHERE {}", self.view.client().table(self.signal.name()), self.condition)
    }

    /// The SQL for a number that is equal only for streams that a rollup does not tell apart. So its size does not grow with the number of pods.
    pub(super) fn stream_group(&self, rollup: Rollup, parameters: &mut Parameters) -> String {
        let Some(keys) = rollup.stream_keys() else { return "stream".to_owned() };
        let mut groups =
            BTreeMap::from_iter(self.streams.iter().map(|(id, stream)| (*id, stream_group(stream, &keys))));
        let mut sizes: BTreeMap<u64, usize> = BTreeMap::new();
        for group in groups.values() {
            *sizes.entry(*group).or_default() += 1;
        }
        let largest = sizes.into_iter().max_by_key(|(_, size)| *size).map_or(0, |(group, _)| group);
        groups.retain(|_, group| *group != largest);
        if !(1..LISTED_STREAMS_MAX).contains(&self.streams.len()) || groups.len() > GROUPED_STREAMS_MAX {
            return "stream".to_owned();
        }
        map_value("stream", &groups, largest, parameters)
    }

    /// Inserts rows of `width` minutes. `values` has columns with their SQL, and `rows` the clauses from `FROM` on.
    pub(super) fn insert(
        &self,
        width: u64,
        values: &[(&str, &str)],
        rows: &str,
        mut parameters: Parameters,
    ) -> Statement {
        let names = Vec::from_iter(values.iter().map(|(name, _)| *name));
        let expressions = Vec::from_iter(values.iter().map(|(name, sql)| format!("{sql} AS new_{name}")));
        let sql = format!(
            "INSERT INTO {} (tenant, signal, run, step, width, {}) SELECT {}, {}, {}, {}, {width}, * FROM (SELECT {} {rows})",
            self.view.client().table("rollups"),
            names.join(", "),
            parameters.text(&self.view.tenant),
            parameters.text(self.signal.name()),
            parameters.number("UInt64", self.run),
            parameters.number("UInt64", self.number),
            expressions.join(", ")
        );
        Statement { sql, parameters }
    }

    fn aggregate(&self, rollup: Rollup) -> Statement {
        let mut parameters = self.parameters.clone();
        let mut keys = Vec::from_iter(rollup.columns(self.signal).iter().map(|name| (*name, (*name).to_owned())));
        keys.push(("retention", RETENTION.to_owned()));
        keys.push(("stream_group", format!("materialize({})", self.stream_group(rollup, &mut parameters))));
        if matches!(rollup, Rollup::Operations | Rollup::Statements) {
            keys.extend(kept_attributes(rollup, &mut parameters));
            // Summaries leave unusual durations to the scan, so those get rows of their own.
            keys.push(("duration", format!("if(duration BETWEEN 0 AND {DURATION_NANOS_MAX}, 0, -1)")));
        }
        let mut rows = self.records();
        if rollup == Rollup::Statements {
            rows += &format!(" AND hasAny(attributes.keys, {})", parameters.texts(STATEMENT_KEYS));
        }
        rows += &format!(" GROUP BY {MINUTE}");
        rows.extend(keys.iter().map(|(name, _)| format!(", new_{name}")));
        let measures = self.measures(rollup);
        let values = Vec::from_iter(keys.iter().chain(&measures).map(|(name, sql)| (*name, sql.as_str())));
        self.insert(1, &values, &rows, parameters)
    }

    /// The other columns of a rollup's rows, each with its SQL.
    fn measures(&self, rollup: Rollup) -> Vec<(&'static str, String)> {
        let mut all = vec![
            ("rollup_name", format!("'{}'", rollup.name())),
            ("time", "min(time)".to_owned()),
            ("expires", "max(expires)".to_owned()),
            ("stream", "any(stream)".to_owned()),
            ("last_nanos", format!("max({NANOS})")),
            ("record_count", "count()".to_owned()),
        ];
        let durations = [
            ("buckets", self.count_durations("bucket_keys", bucket_start)),
            ("duration_sum", "sum(toInt128(duration))".to_owned()),
        ];
        match rollup {
            Rollup::Patterns => all.push(("newest", NEWEST.to_owned())),
            Rollup::Operations => {
                all.extend(durations);
                all.extend([("steps", self.count_durations("step_keys", step_start)), ("example", example())]);
            }
            Rollup::Statements => {
                all.extend(durations);
                all.push(("slowest_span", format!("max((duration, {NANOS}, trace_id))")));
            }
            Rollup::Streams | Rollup::Calls | Rollup::OpenCalls | Rollup::Parents => {}
        }
        all
    }

    /// The SQL for a map from the keys of a group's durations to their numbers of spans. `alias` must be unique in the statement.
    fn count_durations(&self, alias: &str, key: fn(&str) -> String) -> String {
        if self.sorts_durations { count_sorted(alias, &key("nanos")) } else { counts_by(&key("duration")) }
    }

    fn list_traces(&self) -> Statement {
        let mut parameters = self.parameters.clone();
        let sql = format!(
            "INSERT INTO {} (tenant, signal, trace, minute, expires) SELECT {}, {}, * FROM \
             (SELECT xxh3(trace_id) AS trace, {MINUTE} AS minute, max(expires) {} AND notEmpty(trace_id) GROUP BY trace, minute)",
            self.view.client().table("trace_minutes"),
            parameters.text(&self.view.tenant),
            parameters.text(self.signal.name()),
            self.records()
        );
        Statement { sql, parameters }
    }
}

/// The two columns with the attributes that a rollup keeps, each with its SQL.
fn kept_attributes(rollup: Rollup, parameters: &mut Parameters) -> [(&'static str, String); 2] {
    let all = "arrayZip(CAST(mapKeys(attributes), 'Array(String)'), mapValues(attributes), attribute_kinds)";
    let mut kept = format!("arrayFilter(entry -> entry.1 IN {}, {all})", parameters.texts(rollup.record_keys()));
    if rollup == Rollup::Statements {
        kept = with_equal_literals(&kept, parameters);
    }
    [("attributes", format!("mapFromArrays(({kept} AS kept).1, kept.2)")), ("attribute_kinds", "kept.3".to_owned())]
}

/// Sorts the durations of a group, and measures the runs of equal keys. `key` is a function of `nanos` that is never negative and never falls.
///
/// The groups of a minute have few spans for each key, and `sumMap` then takes several times as long.
fn count_sorted(alias: &str, key: &str) -> String {
    let keys = format!("arrayMap(nanos -> toInt64({key}), arraySort(groupArray(duration))) AS {alias}");
    let next_keys = format!("arrayShiftLeft({alias}, 1, toInt64(-1))");
    let ends =
        format!("arrayFilter((number, own, next) -> own != next, arrayEnumerate({alias}), {alias}, {next_keys})");
    let lengths = format!("arrayPopFront(arrayDifference(arrayPushFront({ends}, toUInt32(0))))");
    format!("mapFromArrays(arrayCompact({keys}), CAST({lengths}, 'Array(UInt64)'))")
}
