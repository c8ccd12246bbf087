//! The history of incidents: what each was, what became of it, and what people did about it. It outlives the telemetry.
//! docs/formats/incident-history.md describes the file.
//!
//! Always true:
//! - the tracked incidents alone say what is open. A record follows its incident, so a missed write is made up by the next;
//! - an incident that comes back keeps its record, and the occurrence that had ended gets one of its own;
//! - an acknowledgement ends when the incident gets worse or comes back.
//!
//! Start at [`follow`].

use crate::limits::{HISTORY_BYTES_MAX, HISTORY_EVENTS_MAX, HISTORY_KEPT};
use basics::{ByteReader, StateFormat, StateLayout, Timestamp};
use findings::{Finding, TrackedIncident};
use service::tenant_file::{Entry, put_text};
use std::cmp::Ordering;
use std::sync::Arc;
use std::time::Duration;

/// A younger incident may only be missing from the copy of the tracked incidents that this collector has.
const COPY_LAG_MAX: Duration = Duration::from_secs(5 * 60);

/// Separates the id of an incident from the second at which an earlier occurrence was opened: `pay-17~1800000060`.
const OCCURRENCE_SEPARATOR: char = '~';

/// An incident and its timeline.
#[derive(Debug, Clone, PartialEq)]
pub struct IncidentRecord {
    /// The incident as it was last seen.
    pub incident: Arc<TrackedIncident>,
    /// The oldest first.
    pub events: Vec<IncidentEvent>,
}

/// An entry of an incident's timeline.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct IncidentEvent {
    /// What happened.
    pub kind: EventKind,
    /// When it happened.
    pub time: Timestamp,
    /// Who did it; empty if no person did, or none gave a name.
    pub by: String,
    /// The text of a note, or the severity with which the incident opened or escalated.
    pub text: String,
}

/// What can happen to an incident.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum EventKind {
    /// It was opened.
    Opened,
    /// It came back soon after it had ended, or a person opened it again.
    Reopened,
    /// It was sent again, because it got worse or got another suspect.
    Escalated,
    /// Its recovery was seen.
    Resolved,
    /// It was closed without a recovery.
    Closed,
    /// A person took it on.
    Acknowledged,
    /// That was withdrawn.
    Unacknowledged,
    /// A person wrote a note.
    Note,
}

impl EventKind {
    /// All of them. Their indexes here are stored, so new ones are appended.
    const ALL: [EventKind; 8] = {
        use EventKind::*;
        [Opened, Reopened, Escalated, Resolved, Closed, Acknowledged, Unacknowledged, Note]
    };

    /// The name in API responses.
    pub fn name(self) -> &'static str {
        match self {
            EventKind::Opened => "opened",
            EventKind::Reopened => "reopened",
            EventKind::Escalated => "escalated",
            EventKind::Resolved => "resolved",
            EventKind::Closed => "closed",
            EventKind::Acknowledged => "acknowledged",
            EventKind::Unacknowledged => "unacknowledged",
            EventKind::Note => "note",
        }
    }
}

impl IncidentRecord {
    fn new(incident: &TrackedIncident, now: Timestamp) -> IncidentRecord {
        let mut record = IncidentRecord { incident: Arc::new(incident.clone()), events: Vec::new() };
        record.push_opening(EventKind::Opened, incident, now);
        record
    }

    /// The acknowledgement that is in effect, or was when the incident ended.
    pub fn acknowledgement(&self) -> Option<&IncidentEvent> {
        for event in self.events.iter().rev() {
            match event.kind {
                EventKind::Acknowledged => return Some(event),
                EventKind::Opened | EventKind::Reopened | EventKind::Escalated | EventKind::Unacknowledged => break,
                EventKind::Resolved | EventKind::Closed | EventKind::Note => {}
            }
        }
        None
    }

    /// Appends an event. Notes and the opening are never dropped to make room.
    pub(super) fn push(&mut self, event: IncidentEvent) {
        self.events.push(event);
        if self.events.len() <= HISTORY_EVENTS_MAX {
            return;
        }
        let is_dispensable = |event: &IncidentEvent| !matches!(event.kind, EventKind::Note | EventKind::Opened);
        if let Some(index) = self.events.iter().position(is_dispensable) {
            self.events.remove(index);
        }
    }

    /// Whether it is an occurrence of this incident that ended before the incident came back.
    pub(super) fn is_earlier_occurrence_of(&self, id: &str) -> bool {
        let parts = self.incident.id.rsplit_once(OCCURRENCE_SEPARATOR);
        parts.is_some_and(|(own, second)| own == id && second.parse::<i64>().is_ok())
    }

    /// A record of the occurrence that has ended, if `incident` is a later one. Notes stay with the incident.
    fn ended_occurrence(&self, incident: &TrackedIncident) -> Option<IncidentRecord> {
        let known = &*self.incident;
        let cause_ended = known.findings.first().and_then(Finding::until).or(known.closed)?;
        // A fault that was closed by hand and has gone on is still the same occurrence.
        if known.closed.is_none() || known.opened == incident.opened || incident.since() < cause_ended {
            return None;
        }
        let id = format!("{}{OCCURRENCE_SEPARATOR}{}", known.id, known.opened.as_millis() / 1_000);
        let events = self.events.iter().filter(|event| event.time >= known.opened && event.kind != EventKind::Note);
        let ended = TrackedIncident { id, ..known.clone() };
        Some(IncidentRecord { incident: Arc::new(ended), events: events.cloned().collect() })
    }

    /// Compares how far the incident had got when the record last followed it with this state of it.
    fn cmp_progress(&self, incident: &TrackedIncident) -> Ordering {
        let progress = |state: &TrackedIncident| (state.opened, state.closed.is_some(), state.earlier_notices.len());
        progress(&self.incident).cmp(&progress(incident))
    }

    fn follow(&mut self, incident: &TrackedIncident, now: Timestamp) {
        let known = std::mem::replace(&mut self.incident, Arc::new(incident.clone()));
        if known.opened != incident.opened {
            return self.push_opening(EventKind::Reopened, incident, now);
        }
        if known.earlier_notices.len() < incident.earlier_notices.len() {
            self.push_automatic(EventKind::Escalated, incident.closed.unwrap_or(now), incident.severity.name());
        }
        if known.closed.is_none() {
            self.push_end(incident);
        }
    }

    /// Appends an opening, and what has happened since.
    fn push_opening(&mut self, kind: EventKind, incident: &TrackedIncident, now: Timestamp) {
        let severity = incident.earlier_notices.first().map_or(incident.severity, |notice| notice.severity);
        self.push_automatic(kind, incident.opened, severity.name());
        if !incident.earlier_notices.is_empty() {
            self.push_automatic(EventKind::Escalated, incident.closed.unwrap_or(now), incident.severity.name());
        }
        self.push_end(incident);
    }

    fn push_end(&mut self, incident: &TrackedIncident) {
        let Some(closed) = incident.closed else { return };
        let kind = if incident.is_dismissed { EventKind::Closed } else { EventKind::Resolved };
        self.push_automatic(kind, closed, "");
    }

    fn push_automatic(&mut self, kind: EventKind, time: Timestamp, text: &str) {
        self.push(IncidentEvent { kind, time, by: String::new(), text: text.to_owned() });
    }
}

/// Whether the records have all that has happened to the tracked incidents.
pub(super) fn is_current(records: &[IncidentRecord], tracked: &[TrackedIncident]) -> bool {
    let has_record = |incident: &TrackedIncident| {
        records.iter().rev().any(|record| record.incident.id == incident.id && record.cmp_progress(incident).is_ge())
    };
    tracked.iter().all(has_record)
}

/// Brings the records up to date with the tracked incidents. Those may be a copy that lags, which never rewinds a record.
pub(super) fn follow(records: &mut Vec<IncidentRecord>, tracked: &[TrackedIncident], now: Timestamp) {
    for incident in tracked {
        match records.iter_mut().rev().find(|record| record.incident.id == incident.id) {
            Some(record) if record.cmp_progress(incident).is_gt() => {}
            Some(record) => {
                let ended = record.ended_occurrence(incident);
                record.follow(incident, now);
                records.extend(ended);
            }
            None => records.push(IncidentRecord::new(incident, now)),
        }
    }
}

/// Closes the records of open incidents that are no longer tracked, as after the loss of their file.
pub(super) fn close_abandoned(records: &mut [IncidentRecord], tracked: &[TrackedIncident], now: Timestamp) {
    for record in records {
        let known = &record.incident;
        let is_tracked = tracked.iter().any(|incident| incident.id == known.id);
        if known.closed.is_some() || is_tracked || now.since(known.opened) < COPY_LAG_MAX {
            continue;
        }
        let mut incident = TrackedIncident::clone(known);
        incident.dismiss(now);
        record.follow(&incident, now);
    }
}

/// Expires old records, and the oldest beyond `bytes_max`. That of a tracked incident stays, since it would come back.
pub(super) fn expire(records: &mut Vec<IncidentRecord>, tracked: &[TrackedIncident], bytes_max: usize, now: Timestamp) {
    records.sort_by_key(|record| record.incident.opened);
    let mut bytes: usize = records.iter().map(Entry::bytes).sum();
    records.retain(|record| {
        let Some(closed) = record.incident.closed else { return true };
        let is_due = now.since(closed) > HISTORY_KEPT || bytes > bytes_max;
        if !is_due || tracked.iter().any(|incident| incident.id == record.incident.id) {
            return true;
        }
        bytes -= record.bytes();
        false
    });
}

impl Entry for IncidentRecord {
    const FILE: &str = "incident-history";
    const FORMAT: StateFormat =
        StateFormat { magic: *b"OTRIHIST", version: 1, bytes_max: HISTORY_BYTES_MAX, layout: StateLayout::Single };

    fn name(&self) -> &str {
        &self.incident.id
    }

    fn write(&self, out: &mut Vec<u8>) {
        let incident = self.incident.encode();
        out.extend((incident.len() as u64).to_le_bytes());
        out.extend(incident);
        out.extend(u16::try_from(self.events.len()).expect("a timeline has a few hundred events").to_le_bytes());
        for event in &self.events {
            let index = EventKind::ALL.iter().position(|kind| *kind == event.kind);
            out.push(index.and_then(|index| u8::try_from(index).ok()).expect("all kinds are listed"));
            out.extend(event.time.0.to_le_bytes());
            put_text(out, &event.by);
            put_text(out, &event.text);
        }
    }

    fn read(input: &mut ByteReader<'_>) -> Option<IncidentRecord> {
        let length = usize::try_from(input.u64()?).ok()?;
        let incident = Arc::new(TrackedIncident::decode(input.take(length)?)?);
        let mut events = Vec::new();
        for _ in 0..input.u16()? {
            let kind = *EventKind::ALL.get(usize::from(input.u8()?))?;
            let time = Timestamp(input.i64()?);
            let by = input.text()?.to_owned();
            let text = input.text()?.to_owned();
            events.push(IncidentEvent { kind, time, by, text });
        }
        Some(IncidentRecord { incident, events })
    }

    fn bytes(&self) -> usize {
        let events: usize = self.events.iter().map(|event| 64 + event.by.len() + event.text.len()).sum();
        1_024 * self.incident.findings.len() + self.incident.encode().len() + events
    }
}
