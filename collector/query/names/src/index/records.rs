//! Reads the names of one batch or part.
//!
//! Services, operations and the keys of attributes are complete: they come from narrow columns of every row group.
//! The skeletons of shredded lines name nearly all of their fields. Values are counted in a few row groups of a part, and
//! the other fields inside bodies and nested attributes in a few records of those. Of a database, only the newest records
//! are read. All reading goes through the scan, which leaves out deleted records and reports damage.
//!
//! Start at [`RecordSource::read`].

use super::catalog::{Source, SourceId};
use super::field_tally::{FieldTallies, Sample};
use super::{Name, NameKind};
use crate::limits::{
    LISTED_SKELETONS_MAX, NAME_BYTES_MAX, NAMES_EXTERNAL_PERIOD_NANOS, NAMES_EXTERNAL_RECORDS_MAX,
    NAMES_REMOTE_BYTES_MAX, NAMES_REMOTE_PARTS_MAX, SAMPLED_GROUPS, SAMPLED_RECORDS_PER_SLICE, SOURCE_OPERATIONS_MAX,
};
use basics::{Reservation, TextHash};
use engine::{AttributeColumn, Batch};
use executor::scanning::{
    Accumulator, ENTRY_BYTES, HeldMemory, Matches, ParallelAccumulator, RecordFields, Stop, scan_all,
};
use executor::{CutShort, QueryError, QueryGuard};
use model::{
    Field, Filter, Record, RecordField, RecordPosition, ServiceId, Signal, Stream, Telemetry, TimeRange, Value,
};
use record_store::{LivePart, Snapshot};
use std::cmp::Reverse;
use std::collections::{HashMap, HashSet};
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::ops::Range;
use std::sync::{Arc, Weak};

/// A batch or part that may have to be read.
pub(super) struct RecordSource {
    pub(super) id: SourceId,
    pub(super) source: Source,
    /// Holds this source alone.
    pub(super) snapshot: Snapshot,
}

/// The names of a source.
pub(super) struct SourceNames {
    pub(super) id: SourceId,
    pub(super) names: Vec<(Name, u64)>,
    pub(super) truncated: Vec<NameKind>,
    /// The names are void when this is set.
    pub(super) cut_short: Option<CutShort>,
    _memory: Vec<Reservation>,
}

/// Lists the batches and parts of a snapshot.
pub(super) fn snapshot_sources(snapshot: &Snapshot) -> impl Iterator<Item = RecordSource> {
    let signal = snapshot.signal();
    let deleted = |collector, sequences: Range<u64>| {
        BuildHasherDefault::<DefaultHasher>::default().hash_one(snapshot.hidden(collector).within(sequences))
    };
    let batches = snapshot.batches().iter().map(move |batch| RecordSource {
        id: SourceId::Batch {
            address: Arc::as_ptr(batch).addr(),
            deleted: deleted(batch.collector(), batch.sequence_range()),
        },
        source: catalog_source(signal, batch.time_range(), Arc::downgrade(batch)),
        snapshot: snapshot.restricted_to(std::slice::from_ref(batch), &[]),
    });
    let parts = parts_to_index(snapshot).map(move |part| {
        let collector = part.part().collector();
        RecordSource {
            id: SourceId::Part { signal, collector, id: part.id(), deleted: deleted(collector, part.sequence_range()) },
            source: catalog_source(signal, part.time_range(), Weak::new()),
            snapshot: snapshot.restricted_to(&[], std::slice::from_ref(part)),
        }
    });
    let external = snapshot.external_times().map(|times| RecordSource {
        id: SourceId::External { signal, period: times.end.0 / NAMES_EXTERNAL_PERIOD_NANOS },
        source: catalog_source(signal, times, Weak::new()),
        snapshot: snapshot.only_external(),
    });
    batches.chain(parts).chain(external)
}

/// Describes a batch or a part to the catalog.
fn catalog_source(signal: Signal, times: TimeRange, batch: Weak<Batch>) -> Source {
    let signal = match signal {
        Signal::Logs => Telemetry::Logs,
        Signal::Spans => Telemetry::Spans,
    };
    Source { signal: Some(signal), newest: times.end, truncated: Vec::new(), _batch: batch }
}

/// All parts on the local disk, and the newest of those that must be fetched.
fn parts_to_index(snapshot: &Snapshot) -> impl Iterator<Item = &Arc<LivePart>> {
    let (mut remote, local): (Vec<_>, Vec<_>) = snapshot.parts().iter().partition(|part| part.is_remote());
    remote.sort_by_key(|part| Reverse(part.time_range().end));
    let mut bytes_before = 0;
    local.into_iter().chain(remote.into_iter().take(NAMES_REMOTE_PARTS_MAX).take_while(move |part: &&Arc<LivePart>| {
        let is_within = bytes_before < NAMES_REMOTE_BYTES_MAX;
        bytes_before += part.entry().file_bytes();
        is_within
    }))
}

impl RecordSource {
    pub(super) fn read(&self, guard: &QueryGuard) -> Result<SourceNames, QueryError> {
        // The scan reports a part whose row groups cannot be listed.
        let groups = self.snapshot.parts().first().and_then(|part| part.part().groups().ok());
        let group_step = groups.map_or(1, |groups| groups.len().div_ceil(SAMPLED_GROUPS).max(1));
        let records_left = if self.snapshot.has_external() { NAMES_EXTERNAL_RECORDS_MAX } else { usize::MAX };
        let scan = scan_all(&self.snapshot, &Filter::All, TimeRange::ALL, guard, || {
            Ok(NameCounter { records_left, ..NameCounter::new(self.snapshot.signal(), group_step)? })
        })?;
        let mut names: HashMap<Name, u64> = HashMap::new();
        let mut truncated = Vec::new();
        for (of_worker, truncated_kinds) in scan.outputs {
            for (name, records) in of_worker {
                *names.entry(name).or_default() += records;
            }
            truncated.extend(truncated_kinds);
        }
        let names = names.into_iter().collect();
        Ok(SourceNames { id: self.id.clone(), names, truncated, cut_short: scan.cut_short, _memory: scan.memory })
    }
}

/// Counts the names in one worker's share of a source.
struct NameCounter {
    signal: Signal,
    /// Values are counted in one of this many row groups.
    group_step: usize,
    /// The scan ends after this many more records.
    records_left: usize,
    /// By their addresses, with their numbers of records.
    streams: HashMap<usize, (Arc<Stream>, u64), TextHash>,
    /// Spans by service and name.
    operations: HashMap<ServiceId, HashMap<Box<str>, u64>>,
    has_more_operations: bool,
    /// By key.
    attributes: FieldTallies,
    /// All other fields, by the name that a query uses.
    others: FieldTallies,
    /// The skeletons whose fields are in `others`.
    skeletons: HashSet<Box<str>, TextHash>,
    record_fields: RecordFields,
}

impl NameCounter {
    fn new(signal: Signal, group_step: usize) -> Result<NameCounter, QueryError> {
        Ok(NameCounter {
            signal,
            group_step,
            records_left: usize::MAX,
            streams: HashMap::default(),
            operations: HashMap::new(),
            has_more_operations: false,
            attributes: FieldTallies::default(),
            others: FieldTallies::default(),
            skeletons: HashSet::default(),
            record_fields: RecordFields::new()?,
        })
    }

    fn count_streams_and_operations(&mut self, matches: &Matches<'_>, held: &mut HeldMemory<'_>) -> Result<(), Stop> {
        let columns = matches.columns();
        let streams = columns.streams();
        let stream_indexes = columns.stream_indexes()?;
        let span_names = if self.signal == Signal::Spans { Some(columns.body()?) } else { None };
        let mut counts: HashMap<(u32, &str), u64, TextHash> = HashMap::default();
        for row in matches.rows() {
            *counts.entry((stream_indexes[row], span_names.map_or("", |names| names.value(row)))).or_default() += 1;
        }
        for ((index, operation), records) in counts {
            let stream = &streams[index as usize];
            let address = Arc::as_ptr(stream).addr();
            if !self.streams.contains_key(&address) {
                held.take(2 * ENTRY_BYTES)?;
            }
            self.streams.entry(address).or_insert_with(|| (stream.clone(), 0)).1 += records;
            if (1..=NAME_BYTES_MAX).contains(&operation.len())
                && let Some(service) = nameable_service(stream)
            {
                self.count_operation(&service, operation, records, held)?;
            }
        }
        Ok(())
    }

    fn count_operation(
        &mut self,
        service: &ServiceId,
        operation: &str,
        spans: u64,
        held: &mut HeldMemory<'_>,
    ) -> Result<(), Stop> {
        if let Some(known) = self.operations.get_mut(service).and_then(|operations| operations.get_mut(operation)) {
            *known += spans;
        } else if self.operations.get(service).is_some_and(|operations| operations.len() >= SOURCE_OPERATIONS_MAX) {
            self.has_more_operations = true;
        } else {
            let service_bytes = 2 * service.name.len() + service.namespace.len() + service.k8s_namespace.len();
            held.take(2 * (ENTRY_BYTES + (service_bytes + operation.len()) as u64))?;
            self.operations.entry(service.clone()).or_default().insert(operation.into(), spans);
        }
        Ok(())
    }

    /// Notes the keys of attributes, and in a sampled row group their values.
    fn count_attributes(
        &mut self,
        matches: &Matches<'_>,
        sample: Option<Sample>,
        held: &mut HeldMemory<'_>,
        guard: &QueryGuard,
    ) -> Result<(), Stop> {
        let columns = matches.columns();
        let keys = columns.read(|columns| columns.batch().typed_column_keys())?;
        for (number, key) in keys.enumerate() {
            // Outside the sample a column is read only until one record proves that its key exists.
            if sample.is_none() && self.attributes.contains(key) {
                continue;
            }
            guard.spend(matches.count() * 16)?;
            let column = columns.read(|columns| columns.batch().typed_column(number))?;
            for row in matches.rows().filter(|row| column.is_present(*row)) {
                match (sample, column) {
                    (None, _) => self.attributes.add_key(key, held)?,
                    (Some(sample), AttributeColumn::Str(texts)) => {
                        self.attributes.add(key, Some(texts.value(row)), sample, held)?;
                    }
                    (Some(sample), _) => self.attributes.add_value(key, &column.value(row), sample, held)?,
                }
            }
        }
        let rest = columns.read(|columns| columns.batch().rest())?;
        if rest.is_empty() {
            return Ok(());
        }
        for entry in matches.rows().flat_map(|row| rest.entries(row)) {
            guard.spend(16)?;
            match sample {
                Some(sample) => self.attributes.add_value(rest.key(entry), &rest.value(entry), sample, held)?,
                None => self.attributes.add_key(rest.key(entry), held)?,
            }
        }
        Ok(())
    }

    /// Notes the fields of shredded lines, without reading their values.
    fn list_shredded_fields(
        &mut self,
        matches: &Matches<'_>,
        held: &mut HeldMemory<'_>,
        guard: &QueryGuard,
    ) -> Result<(), Stop> {
        let columns = matches.columns();
        let Some(lines) = columns.read(|columns| columns.batch().shredded())? else { return Ok(()) };
        let skeletons = columns.read(|_| lines.skeletons())?;
        // Only the rows tell which skeletons still have a record that is not deleted.
        let mut is_checked = vec![false; skeletons.texts().iter().len()];
        for row in matches.rows().filter(|row| skeletons.is_valid(*row)) {
            if std::mem::replace(&mut is_checked[skeletons.code(row)], true) {
                continue;
            }
            let skeleton = skeletons.value(row);
            guard.spend(skeleton.len())?;
            if self.skeletons.len() == LISTED_SKELETONS_MAX || self.skeletons.contains(skeleton) {
                continue;
            }
            held.take(ENTRY_BYTES + skeleton.len() as u64)?;
            self.skeletons.insert(skeleton.into());
            let Some(line) = columns.read(|_| lines.marked_line(skeleton, None))? else { continue };
            for path in self.record_fields.line_paths(&line, guard)? {
                let name = search_lang::field_name(&Field::BodyPath(path), self.signal);
                self.others.add_key(&name, held)?;
            }
        }
        Ok(())
    }

    /// Notes the fields that have no column: the record's own, and the paths into its body and attributes.
    fn count_other_fields(
        &mut self,
        record: &Record,
        sample: Sample,
        held: &mut HeldMemory<'_>,
        guard: &QueryGuard,
    ) -> Result<(), Stop> {
        let NameCounter { signal, attributes, others, record_fields, .. } = self;
        let keys = || record.attributes.iter().chain(&record.stream.scope).chain(&record.stream.resource);
        record_fields.for_each(record, guard, &mut |field, value| match &field {
            Field::Attribute(key) => {
                guard.spend(keys().count())?;
                if keys().any(|(known, _)| known == key) {
                    Ok(())
                } else {
                    attributes.add_value(key, value, sample, held)
                }
            }
            _ => {
                let value = if has_nameable_values(&field) { value } else { &Value::Empty };
                others.add_value(&search_lang::field_name(&field, *signal), value, sample, held)
            }
        })
    }
}

/// The service of a stream, unless its name is too long for the index. A namespace that is too long is left out.
fn nameable_service(stream: &Stream) -> Option<ServiceId> {
    let ServiceId { name, namespace, k8s_namespace } = stream.service_id();
    let [namespace, k8s_namespace] =
        [namespace, k8s_namespace].map(|text| if text.len() <= NAME_BYTES_MAX { text } else { "".into() });
    (name.len() <= NAME_BYTES_MAX).then_some(ServiceId { name, namespace, k8s_namespace })
}

/// False for ids and free text, and for services and operations, which are kinds of their own.
fn has_nameable_values(field: &Field) -> bool {
    matches!(
        field,
        Field::Level
            | Field::EventName
            | Field::ScopeName
            | Field::BodyPath(_)
            | Field::Record(RecordField::Kind | RecordField::Status)
    )
}

impl Accumulator for NameCounter {
    fn add(&mut self, matches: &Matches<'_>, held: &mut HeldMemory<'_>, guard: &QueryGuard) -> Result<(), Stop> {
        self.records_left = self.records_left.saturating_sub(matches.count());
        self.count_streams_and_operations(matches, held)?;
        let is_sampled = matches.columns().group().is_none_or(|group| {
            // A clustered row group may have all records of a service, so slices take turns instead.
            let first_row = if group.is_clustered() { matches.rows().next().unwrap_or(0) } else { 0 };
            (group.number() + first_row / guard.slice_records()).is_multiple_of(self.group_step)
        });
        let sample = is_sampled.then_some(Sample::OneOf(self.group_step as u64));
        self.count_attributes(matches, sample, held, guard)?;
        if is_sampled {
            // An odd step does not fall in with records that alternate.
            let step = (matches.count() / SAMPLED_RECORDS_PER_SLICE) | 1;
            let sample = Sample::OneOf((self.group_step * step) as u64);
            for row in matches.rows().step_by(step) {
                self.count_other_fields(&matches.columns().record(row)?, sample, held, guard)?;
            }
        }
        self.list_shredded_fields(matches, held, guard)
    }

    fn wants_more(&mut self, _frontier: Option<RecordPosition>, _guard: &QueryGuard) -> Result<bool, Stop> {
        Ok(self.records_left > 0)
    }

    fn flush(&mut self, held: &mut HeldMemory<'_>, guard: &QueryGuard) -> Result<(), Stop> {
        for (stream, records) in self.streams.values() {
            for (key, value) in stream.resource.iter().chain(&stream.scope) {
                guard.spend(64)?;
                // Services are a kind of their own.
                let value =
                    if matches!(&**key, "service.name" | model::PROXIED_SERVICE_KEY) { &Value::Empty } else { value };
                self.attributes.add_value(key, value, Sample::Stream(*records), held)?;
            }
        }
        Ok(())
    }
}

impl ParallelAccumulator for NameCounter {
    type Output = (Vec<(Name, u64)>, Vec<NameKind>);

    fn finish(self) -> Self::Output {
        let truncated = [
            self.has_more_operations.then_some(NameKind::Operation),
            (self.attributes.is_truncated() || self.others.is_truncated()).then_some(NameKind::Field),
        ];
        let mut services: HashMap<ServiceId, u64> = HashMap::new();
        for (stream, records) in self.streams.values() {
            if let Some(service) = nameable_service(stream) {
                *services.entry(service).or_default() += records;
            }
        }
        let mut names: Vec<_> =
            services.iter().map(|(service, records)| (Name::for_service(service, None), *records)).collect();
        for (service, operations) in self.operations {
            names.extend(operations.into_iter().map(|(text, spans)| (Name::for_service(&service, Some(&text)), spans)));
        }
        self.attributes.into_names(|key| search_lang::field_name(&Field::Attribute(key), self.signal), &mut names);
        self.others.into_names(String::from, &mut names);
        (names, truncated.into_iter().flatten().collect())
    }
}
