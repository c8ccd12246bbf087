//! Finds a tenant's log patterns and exception groups by roughly what they say.
//!
//! Ingestion does nothing for it, and nothing is stored. A search first reads the batches and parts that the index has not
//! seen, mostly from their summaries. Only new wordings are indexed, in a segment of their own, and small segments are merged.
//!
//! Always true:
//! - an index holds the records of one environment, or of all;
//! - a refresh is followed by a pause several times as long as it took, unless older records are still unread;
//! - a wording is indexed again only when its segment is merged, which happens a logarithmic number of times.
//!
//! Start at [`MessageIndex::search`].

mod catalog;
mod exact_search;
mod external;
mod ranking;
mod segment;
mod source;
mod terms;
mod vocabulary;

pub use exact_search::FoundMessage;

use super::throttle::Throttle;
use super::{NameSources, NamesError};
use crate::limits::{INDEX_PAUSE_MAX, NAMES_CATCH_UP_TIME, SEGMENT_GROWTH, SMALL_SEGMENT_WORDINGS};
use basics::{Clock, MemoryBudget};
use catalog::WordingCatalog;
use executor::{CutShort, QueryGuard};
use external::ExternalSources;
use model::{Environment, ServiceNames};
use record_store::Snapshot;
use segment::Segment;
use source::{MessageSource, MessageSourceId};
use std::cmp::Reverse;
use std::collections::HashSet;

/// What is looked for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MessagesRequest {
    /// What was typed. An empty text finds nothing, but brings the index up to date.
    pub text: String,
    /// Only the records of this environment.
    pub environment: Option<Environment>,
    /// Most messages in the result.
    pub limit: usize,
}

/// What was found.
#[derive(Debug, Default)]
pub struct MessagesResult {
    /// The best match first.
    pub messages: Vec<FoundMessage>,
    /// True when more messages match.
    pub has_more: bool,
    /// Why messages may be missing, or their counts too low. [`CutShort::Deadline`] means that the next search continues to read.
    pub cut_short: Option<CutShort>,
    /// True when the oldest records are not indexed.
    pub is_truncated: bool,
}

/// See the module.
pub(super) struct MessageIndex {
    pub(super) environment: Option<Environment>,
    catalog: WordingCatalog,
    external: ExternalSources,
    /// Each indexes the wordings that follow those of the one before it.
    segments: Vec<Segment>,
    services: ServiceNames,
    refreshes: Throttle,
    /// The outcome of the last refresh.
    cut_short: Option<CutShort>,
    is_truncated: bool,
}

impl MessageIndex {
    /// An empty index that is charged to `memory`.
    pub(super) fn new(environment: Option<Environment>, memory: MemoryBudget) -> MessageIndex {
        MessageIndex {
            environment,
            catalog: WordingCatalog::new(memory),
            external: ExternalSources::default(),
            segments: Vec::new(),
            services: ServiceNames::default(),
            refreshes: Throttle::default(),
            cut_short: None,
            is_truncated: false,
        }
    }

    /// Brings the index up to date if that is due, and searches it.
    pub(super) fn search(
        &mut self,
        sources: &NameSources<'_>,
        request: &MessagesRequest,
        guard: &QueryGuard,
    ) -> Result<MessagesResult, NamesError> {
        let started = sources.clock.monotonic();
        if self.refreshes.is_due(started) || self.external.has_new_deletes(sources.records) {
            let of_sources = self.read_sources(sources, guard)?;
            let of_segments = self.update_segments(guard)?;
            self.cut_short = of_sources.or(of_segments);
            if self.cut_short != Some(CutShort::Deadline) {
                self.refreshes.finished(started, sources.clock.monotonic(), INDEX_PAUSE_MAX);
            }
        }
        let candidates = ranking::rank(&self.segments, &self.catalog, &request.text)?;
        let mut messages = exact_search::describe(&candidates, &self.catalog, &self.services, request.limit + 1);
        let has_more = messages.len() > request.limit;
        messages.truncate(request.limit);
        Ok(MessagesResult { messages, has_more, cut_short: self.cut_short, is_truncated: self.is_truncated })
    }

    /// Drops the sources that are gone, and reads the missing ones, newest first.
    fn read_sources(&mut self, sources: &NameSources<'_>, guard: &QueryGuard) -> Result<Option<CutShort>, NamesError> {
        let clock = sources.clock;
        let mut unread = self.list_sources(sources.records, clock);
        let present: HashSet<&MessageSourceId> = unread.iter().map(|source| &source.id).collect();
        self.catalog.retain(|id| present.contains(id));
        unread.retain(|source| !self.catalog.contains(&source.id));
        unread.sort_by_key(|source| Reverse(source.times.end));

        let is_replaying = sources.records.iter().any(Snapshot::is_replaying);
        let has_damage = sources.records.iter().any(|snapshot| !snapshot.quarantined().is_empty());
        let mut flaw = has_damage.then_some(CutShort::Damaged);
        let mut stopped = None;
        let mut has_progressed = false;
        let until = clock.monotonic() + NAMES_CATCH_UP_TIME;
        self.is_truncated = self.external.is_truncated();
        for source in unread {
            if self.catalog.is_too_old(&source, clock) {
                self.is_truncated = true;
                break;
            }
            // A source is read whole, and each search adds one at least.
            if has_progressed && clock.monotonic() >= until {
                stopped = Some(CutShort::Deadline);
                break;
            }
            let read = source.read(self.environment.as_ref(), sources.records, guard)?;
            match read.cut_short {
                Some(CutShort::Deadline) => {
                    stopped = read.cut_short;
                    break;
                }
                Some(reason) => flaw = flaw.or(Some(reason)),
                None => {
                    self.catalog.insert(source, read.wordings, clock);
                    has_progressed = true;
                }
            }
        }
        self.is_truncated |= self.catalog.is_truncated();
        // Clients ask again only while the result says that indexing continues, so that reason comes first.
        Ok(stopped.or(CutShort::first(is_replaying, flaw, None)))
    }

    fn list_sources(&mut self, snapshots: &[Snapshot], clock: &dyn Clock) -> Vec<MessageSource> {
        let mut all: Vec<MessageSource> = snapshots.iter().flat_map(source::stored_sources).collect();
        all.extend_from_slice(self.external.update(snapshots, clock));
        all
    }

    /// Indexes the new wordings, together with those of the last segments that are not much larger.
    fn update_segments(&mut self, guard: &QueryGuard) -> Result<Option<CutShort>, NamesError> {
        if self.catalog.take_renumbering() {
            self.segments.clear();
            self.services = ServiceNames::default();
        }
        let end = self.catalog.len();
        let mut start = self.segments.last().map_or(0, |segment| segment.wordings.end);
        if start == end {
            return Ok(None);
        }
        for number in start..end {
            self.services.add(&self.catalog.wording(number).service);
        }
        let mut kept = self.segments.len();
        for segment in self.segments.iter().rev() {
            if segment.wordings.len() > SMALL_SEGMENT_WORDINGS.max(SEGMENT_GROWTH * (end - start)) {
                break;
            }
            start = segment.wordings.start;
            kept -= 1;
        }
        let Some(segment) = Segment::new(&self.catalog, start..end, guard)? else { return Ok(Some(CutShort::Memory)) };
        self.segments.truncate(kept);
        self.segments.push(segment);
        Ok(None)
    }
}

#[cfg(test)]
mod tests;
