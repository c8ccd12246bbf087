//! Reads the wordings of one batch, part or slice of a database: the shapes of its messages, and its exception groups.
//!
//! Start at [`MessageSource::read`].

use crate::index::catalog::SourceId;
use crate::index::records::snapshot_sources;
use crate::limits::WORDING_BYTES_MAX;
use basics::{Reservation, Timestamp};
use executor::scanning::{CountedPattern, PatternGrouping, count_patterns};
use executor::{CutShort, QueryError, QueryGuard};
use insights::{ExceptionGroup, GroupNotes};
use model::{Environment, Filter, ServiceId, Signal, TimeRange};
use record_store::{Snapshot, TimeSlots};
use std::sync::Arc;
use text_index::PLACEHOLDER;

/// Ends a shape that was cut off. Variables never follow each other directly, so no whole shape ends like this.
pub(super) const CUT_MARK: [char; 2] = [PLACEHOLDER; 2];

/// Tells sources apart.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) enum MessageSourceId {
    Stored(SourceId),
    /// Slices of a database are numbered as they are planned.
    External(u64),
}

/// Records that never change.
#[derive(Debug, Clone)]
pub(super) struct MessageSource {
    pub(super) id: MessageSourceId,
    /// Holds this source alone.
    pub(super) snapshot: Snapshot,
    pub(super) times: TimeRange,
}

/// What some records of one service say.
#[derive(Debug)]
pub(super) struct Wording {
    pub(super) service: Arc<ServiceId>,
    /// A shape, or the title and a message of an exception group.
    pub(super) text: Arc<str>,
    pub(super) exception: Option<Box<ExceptionSearch>>,
}

/// An exception group in one signal.
#[derive(Debug)]
pub(super) struct ExceptionSearch {
    pub(super) id: u64,
    pub(super) signal: Signal,
    pub(super) query: String,
}

/// The number and the times of the records with a wording.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Occurrences {
    pub(super) count: u64,
    /// At or shortly before the first one.
    pub(super) first: Timestamp,
    pub(super) last: Timestamp,
}

/// The wordings of a source.
#[derive(Default)]
pub(super) struct SourceWordings {
    pub(super) wordings: Vec<(Wording, Occurrences)>,
    /// The wordings are void when this is set.
    pub(super) cut_short: Option<CutShort>,
    _memory: Vec<Reservation>,
}

impl Occurrences {
    pub(super) const NONE: Occurrences = Occurrences { count: 0, first: Timestamp::MAX, last: Timestamp::MIN };

    pub(super) fn and(self, other: Occurrences) -> Occurrences {
        let count = self.count + other.count;
        Occurrences { count, first: self.first.min(other.first), last: self.last.max(other.last) }
    }
}

/// Lists the batches and parts of a snapshot that the index of names reads too.
pub(super) fn stored_sources(snapshot: &Snapshot) -> impl Iterator<Item = MessageSource> {
    let stored = snapshot_sources(snapshot).filter(|source| !source.snapshot.has_external());
    stored.map(|source| MessageSource {
        id: MessageSourceId::Stored(source.id),
        times: source.snapshot.times(),
        snapshot: source.snapshot,
    })
}

impl MessageSource {
    /// `all` are the tenant's snapshots, whose services decide how a service is labelled.
    pub(super) fn read(
        &self,
        environment: Option<&Environment>,
        all: &[Snapshot],
        guard: &QueryGuard,
    ) -> Result<SourceWordings, QueryError> {
        let snapshot = self.snapshot.in_environment(environment);
        let signal = snapshot.signal();
        let mut read = SourceWordings::default();
        if signal == Signal::Logs {
            let slots = &TimeSlots::ONE;
            let grouping = PatternGrouping { is_by_service: true, cell_of: &|_| Some(0), slots, only: None };
            let scan = count_patterns(&snapshot, &Filter::All, self.times, grouping, guard)?;
            read.wordings.extend(scan.outputs.into_iter().filter_map(shape_wording));
            read.cut_short = scan.cut_short;
            read._memory = scan.memory;
        }
        if read.cut_short.is_some() {
            return Ok(read);
        }
        let scan = insights::scan_exceptions(&snapshot, None, self.times, GroupNotes::Nothing, guard)?;
        let senders = [all.first(), all.last()].map(|whole| whole.unwrap_or(&snapshot));
        let exceptions = insights::group_exceptions(senders, vec![scan], self.times, self.times.start, guard);
        read.cut_short = exceptions.cut_short;
        read.wordings.extend(exceptions.groups.into_iter().filter_map(|group| exception_wording(group, signal)));
        Ok(read)
    }
}

/// Returns `None` for a message without a word.
fn shape_wording(pattern: CountedPattern) -> Option<(Wording, Occurrences)> {
    let first = Timestamp(pattern.cells.first()?.first);
    let occurrences = Occurrences { count: pattern.count(), first, last: pattern.newest_time() };
    let mut text = pattern.shape;
    if text.len() > WORDING_BYTES_MAX {
        text = beginning(&text).chars().chain(CUT_MARK).collect::<String>().into();
    }
    if !text.contains(char::is_alphabetic) {
        return None;
    }
    Some((Wording { service: pattern.service?, text, exception: None }, occurrences))
}

fn exception_wording(group: ExceptionGroup, signal: Signal) -> Option<(Wording, Occurrences)> {
    let first = group.occurrences.first()?.0;
    let last = group.occurrences.last()?.0;
    let occurrences = Occurrences { count: group.occurrences.len() as u64, first, last };
    let text = match group.example.message.trim() {
        "" => group.title(),
        message => format!("{}: {message}", group.title()),
    };
    let query = group.logs_query.or(group.spans_query)?;
    let exception = Some(Box::new(ExceptionSearch { id: group.id, signal, query }));
    // The name is a label already.
    let service = Arc::new(ServiceId { name: group.service, namespace: "".into(), k8s_namespace: "".into() });
    Some((Wording { service, text: beginning(&text).into(), exception }, occurrences))
}

/// Cuts a long text off after a whole word, because a search would not find half of one.
fn beginning(text: &str) -> &str {
    if text.len() <= WORDING_BYTES_MAX {
        return text;
    }
    text[..text.floor_char_boundary(WORDING_BYTES_MAX)].trim_end_matches(char::is_alphanumeric)
}
