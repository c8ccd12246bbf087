//! The index of one tenant's names: services, operations, fields and their frequent values, metrics, topics and cache
//! namespaces. Its log patterns and exception groups are in [`messages`].
//!
//! Ingestion does nothing for it, and nothing is stored. Each search first compares the index with the stores: it reads
//! the batches and parts that it has not seen, which never change, and drops the names of those that are gone.
//!
//! Always true:
//! - a name is found only while a source has it: expired and deleted records contribute nothing to the next search;
//! - a search that is still catching up returns what is indexed and says so; the next one continues;
//! - work whose cost grows with the number of names is repeated only after a pause several times as long as it took.
//!
//! Start at [`TenantNames::search`].

mod catalog;
mod field_tally;
mod messages;
mod metrics;
mod name;
mod records;
mod throttle;

pub use messages::{FoundMessage, MessagesRequest, MessagesResult};
pub use metrics::MetricSources;
pub use name::{Name, NameKind};

use crate::limits::{INDEX_BUILD_STEP, INDEX_PAUSE_MAX, MESSAGE_INDEXES_MAX, NAMES_CATCH_UP_TIME};
use crate::name_index::{NameIndex, NameIndexBuilder, NameIndexError};
use basics::{Clock, ErrorClass, MemoryBudget};
use catalog::{Catalog, Source, SourceId, Totals};
use executor::{CutShort, QueryError, QueryGuard};
use messages::MessageIndex;
use metrics::MetricNames;
use model::{ServiceNames, Telemetry};
use record_store::Snapshot;
use std::cmp::Reverse;
use std::collections::HashSet;
use std::ops::Range;
use std::sync::Arc;
use throttle::Throttle;

/// See the module.
pub struct TenantNames {
    catalog: Catalog,
    metrics: MetricNames,
    index: Option<BuiltIndex>,
    builds: Throttle,
    /// The last search did not get through all sources.
    was_behind: bool,
    /// One for each environment that was searched; the most recently used is last.
    messages: Vec<MessageIndex>,
    message_memory: MemoryBudget,
}

/// The names of the catalog at some moment.
struct BuiltIndex {
    index: NameIndex,
    /// Those that responses show as one follow each other.
    names: Vec<Arc<Name>>,
    /// By number in the index: a name as responses show it, and the range of `names` that it stands for.
    shown: Vec<(Arc<Name>, Range<usize>)>,
}

/// The tenant's data at this moment.
pub struct NameSources<'a> {
    /// One snapshot for each signal.
    pub records: &'a [Snapshot],
    /// `None` for a tenant without metrics.
    pub metrics: Option<MetricSources<'a>>,
    /// Paces the work.
    pub clock: &'a dyn Clock,
}

/// What is looked for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NamesRequest {
    /// What was typed. An empty text lists the most frequent names.
    pub text: String,
    /// Only names of these kinds.
    pub kinds: Vec<NameKind>,
    /// Only names that occur in this signal.
    pub signal: Option<Telemetry>,
    /// Only names with this [`Name::parent`].
    pub parent: Option<String>,
    /// Most names in the result.
    pub limit: usize,
}

/// What was found.
#[derive(Debug, Default)]
pub struct NamesResult {
    /// The best match first.
    pub names: Vec<FoundName>,
    /// True when more names match.
    pub has_more: bool,
    /// Why names may be missing. [`CutShort::Deadline`] means that the next search continues to read.
    pub cut_short: Option<CutShort>,
    /// True when the tenant has more names of a requested kind than the index holds.
    pub is_truncated: bool,
}

/// A name that matches.
#[derive(Debug, Clone)]
pub struct FoundName {
    /// The name.
    pub name: Arc<Name>,
    /// Where it occurs; empty for a name that a bridge reports.
    pub signals: Vec<Telemetry>,
    /// How many records have it: an estimate for fields and values, 0 for what is not in records.
    pub records: u64,
    /// True when it matches only if the text has a typing error.
    pub has_typo: bool,
}

/// Why there is no result.
#[derive(Debug, thiserror::Error)]
pub enum NamesError {
    /// Reading the stores failed.
    #[error(transparent)]
    Query(#[from] QueryError),
    /// The index failed. The next search builds it again.
    #[error(transparent)]
    Index(#[from] NameIndexError),
}

impl NamesError {
    /// Who must act.
    pub fn class(&self) -> ErrorClass {
        match self {
            NamesError::Query(error) => error.class(),
            NamesError::Index(error) => error.class(),
        }
    }
}

impl TenantNames {
    /// An empty index that is charged to `memory`.
    pub fn new(memory: MemoryBudget) -> TenantNames {
        TenantNames {
            messages: Vec::new(),
            message_memory: memory.share(memory.limit_bytes() / 2),
            catalog: Catalog::new(memory),
            metrics: MetricNames::default(),
            index: None,
            builds: Throttle::default(),
            was_behind: false,
        }
    }

    /// Replaces the topics or namespaces of a bridge.
    pub fn set_bridge_names(&mut self, kind: NameKind, bridge: &str, names: &[String]) {
        let names = names.iter().map(|text| (Name::within(kind, bridge, text), 0)).collect();
        self.catalog.insert(SourceId::Bridge(kind, bridge.into()), Source::current(None), names);
    }

    /// Drops the topics or namespaces of all bridges.
    pub fn clear_bridge_names(&mut self, kind: NameKind) {
        self.catalog.retain(|id| !matches!(id, SourceId::Bridge(other, _) if *other == kind));
    }

    /// Brings the index up to date, as far as the time for that allows, and searches it.
    pub fn search(
        &mut self,
        sources: &NameSources<'_>,
        request: &NamesRequest,
        guard: &QueryGuard,
    ) -> Result<NamesResult, NamesError> {
        let of_metrics = match &sources.metrics {
            Some(metrics) => self.metrics.update(&mut self.catalog, metrics, sources.clock, guard)?,
            None => None,
        };
        let (of_records, is_behind) = self.update_records(sources, guard)?;
        let of_index = self.update_index(sources.clock, guard)?;
        self.was_behind = is_behind;
        let of_catalog = self.catalog.take_eviction().then_some(CutShort::Memory);
        let cut_short = [of_metrics, of_records, of_index, of_catalog].into_iter().flatten().min();
        let result = self.find(request, guard).inspect_err(|_| self.index = None)?;
        Ok(NamesResult { cut_short, ..result })
    }

    /// Like [`TenantNames::search`], for log patterns and exception groups.
    pub fn search_messages(
        &mut self,
        sources: &NameSources<'_>,
        request: &MessagesRequest,
        guard: &QueryGuard,
    ) -> Result<MessagesResult, NamesError> {
        let mut index = match self.messages.iter().position(|index| index.environment == request.environment) {
            Some(position) => self.messages.remove(position),
            None => MessageIndex::new(request.environment.clone(), self.message_memory.clone()),
        };
        let is_memory_short = self.message_memory.used_bytes() > self.message_memory.limit_bytes() / 2;
        if is_memory_short {
            self.messages.clear();
        } else if self.messages.len() == MESSAGE_INDEXES_MAX {
            self.messages.remove(0);
        }
        let result = index.search(sources, request, guard);
        if !matches!(result, Err(NamesError::Index(_))) {
            self.messages.push(index);
        }
        result
    }

    /// Drops the sources that are gone or had records deleted, and reads the missing ones, newest first.
    /// Also returns whether the time ran out before the last one.
    fn update_records(
        &mut self,
        sources: &NameSources<'_>,
        guard: &QueryGuard,
    ) -> Result<(Option<CutShort>, bool), QueryError> {
        let mut unread: Vec<_> = sources.records.iter().flat_map(records::snapshot_sources).collect();
        let present: HashSet<&SourceId> = unread.iter().map(|source| &source.id).collect();
        self.catalog.retain(|id| !id.has_records() || present.contains(id));
        unread.retain(|source| !self.catalog.contains(&source.id));
        unread.sort_by_key(|source| Reverse(source.source.newest));

        let is_replaying = sources.records.iter().any(Snapshot::is_replaying);
        let has_damage = sources.records.iter().any(|snapshot| !snapshot.quarantined().is_empty());
        let mut flaw = has_damage.then_some(CutShort::Damaged);
        let mut stopped = None;
        let until = sources.clock.monotonic() + NAMES_CATCH_UP_TIME;
        for (number, source) in unread.into_iter().enumerate() {
            // A source is read whole, and each search reads one at least.
            if number > 0 && sources.clock.monotonic() >= until {
                stopped = Some(CutShort::Deadline);
                break;
            }
            let read = source.read(guard)?;
            match read.cut_short {
                Some(reason @ (CutShort::Damaged | CutShort::Unreachable)) => flaw = flaw.or(Some(reason)),
                Some(reason) => stopped = Some(reason),
                None => {
                    let source = Source { truncated: read.truncated, ..source.source };
                    stopped = (!self.catalog.insert(read.id, source, read.names)).then_some(CutShort::Memory);
                }
            }
            if stopped.is_some() {
                break;
            }
        }
        Ok((CutShort::first(is_replaying, flaw, stopped), stopped == Some(CutShort::Deadline)))
    }

    /// Builds a new index when the catalog has other names than the present one.
    fn update_index(&mut self, clock: &dyn Clock, guard: &QueryGuard) -> Result<Option<CutShort>, NameIndexError> {
        let started = clock.monotonic();
        if let Some(built) = &self.index {
            let is_due = self.was_behind || self.builds.is_due(started);
            if !is_due || self.catalog.has_exactly(&built.names) {
                return Ok(None);
            }
        }
        let Some(built) = BuiltIndex::new(self.catalog.names(), guard)? else { return Ok(Some(CutShort::Memory)) };
        self.builds.finished(started, clock.monotonic(), INDEX_PAUSE_MAX);
        self.index = self.catalog.charge_index(built.index.memory_bytes()).then_some(built);
        Ok(self.index.is_none().then_some(CutShort::Memory))
    }

    fn find(&self, request: &NamesRequest, guard: &QueryGuard) -> Result<NamesResult, NameIndexError> {
        let Some(BuiltIndex { index, names, shown }) = &self.index else { return Ok(NamesResult::default()) };
        // The index may still have names that the catalog has dropped.
        let totals = |number: usize| {
            names[shown[number].1.clone()].iter().filter_map(|name| self.catalog.totals(name)).reduce(Totals::and)
        };
        let is_wanted = |number: usize| {
            is_requested(request, &shown[number].0)
                && totals(number).is_some_and(|totals| request.signal.is_none_or(|signal| totals.occurs_in(signal)))
        };
        // It is stopped only when the caller has gone, so an incomplete result is never shown.
        let matches =
            index.search(&request.text, &is_wanted, &|| guard.may_continue())?.into_iter().filter_map(|found| {
                let name = &shown[found.number].0;
                let totals = totals(found.number)?;
                // `cart` is the whole name of `cart.shop`.
                let is_whole =
                    name.kind == NameKind::Service && *names[shown[found.number].1.start].text == *request.text;
                let cost = if is_whole { 0 } else { found.cost } + name.kind.cost();
                // Only names that differ in case or punctuation are told apart by the second criterion.
                let rank =
                    (cost, *name.text != *request.text, Reverse(totals.records(request.signal)), name.text.len());
                Some(((rank, name), totals, found.has_typo()))
            });
        let mut matches: Vec<_> = matches.collect();
        let has_more = matches.len() > request.limit;
        if has_more {
            matches.select_nth_unstable_by_key(request.limit, |(order, ..)| *order);
            matches.truncate(request.limit);
        }
        matches.sort_unstable_by_key(|(order, ..)| *order);
        let found = matches.into_iter().map(|(order, totals, has_typo)| {
            let (_, name) = order;
            FoundName {
                name: name.clone(),
                signals: Telemetry::ALL.into_iter().filter(|signal| totals.occurs_in(*signal)).collect(),
                records: totals.records(request.signal),
                has_typo,
            }
        });
        let is_truncated = request.kinds.iter().any(|kind| self.catalog.is_truncated(*kind));
        Ok(NamesResult { names: found.collect(), has_more, cut_short: None, is_truncated })
    }
}

/// Whether the name has a kind and a parent that the request asks for.
fn is_requested(request: &NamesRequest, name: &Name) -> bool {
    request.kinds.contains(&name.kind) && request.parent.as_deref().is_none_or(|parent| *parent == *name.parent)
}

impl BuiltIndex {
    /// Returns `None` when the memory of queries is too small for the writer.
    ///
    /// The build yields to other queries but ignores cancellation: each keystroke cancels the previous search, so a
    /// large index would never be finished. The number of names bounds the time.
    fn new(names: Vec<Arc<Name>>, guard: &QueryGuard) -> Result<Option<BuiltIndex>, NameIndexError> {
        let Ok(mut memory) = guard.reserve(0) else { return Ok(None) };
        let mut builder = NameIndexBuilder::new()?;
        let services: ServiceNames = names.iter().filter_map(|name| name.service.as_deref()).collect();
        let mut labelled: Vec<(Arc<Name>, Arc<Name>)> = names
            .into_iter()
            .map(|name: Arc<Name>| (name.labelled(&services).map_or_else(|| name.clone(), Arc::new), name))
            .collect();
        labelled.sort_unstable();
        let mut shown: Vec<(Arc<Name>, Range<usize>)> = Vec::new();
        for equal in labelled.chunk_by(|left, right| left.0 == right.0) {
            let start = shown.last().map_or(0, |(_, range)| range.end);
            shown.push((equal[0].0.clone(), start..start + equal.len()));
        }
        let names = labelled.into_iter().map(|(_, name)| name).collect();
        for step in shown.chunks(INDEX_BUILD_STEP) {
            guard.may_continue();
            for (name, _) in step {
                builder.add(&name.text, &name.help)?;
            }
            if !memory.try_grow_to(builder.memory_bytes()) {
                return Ok(None);
            }
        }
        Ok(Some(BuiltIndex { index: builder.finish()?, names, shown }))
    }
}

#[cfg(test)]
mod tests;
