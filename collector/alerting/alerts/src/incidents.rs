//! The tracked incidents of all tenants, their [`history`], and the [`alert`] of each.
//! docs/formats/tracked-incidents.md describes the file.
//!
//! Start at [`Incidents`].

mod alert;
mod history;

pub use alert::incident_labels;
pub(crate) use alert::{AlertContext, build_alert, find_acknowledgement_text, is_acknowledged, is_incident};
pub use history::{EventKind, IncidentEvent, IncidentRecord};

use crate::limits::{
    AUTHOR_CHARS_MAX, DELETE_DELAY, HISTORY_BYTES_MAX, HISTORY_BYTES_PER_TENANT_MAX, INCIDENT_NOTES_MAX,
    INCIDENTS_BYTES_MAX, NOTE_CHARS_MAX,
};
use basics::{ByteReader, Clock, Disk, ErrorClass, StateFormat, StateLayout, TenantName, Timestamp};
use findings::{OPEN_INCIDENTS_MAX, TrackedIncident};
use model::CollectorId;
use parking_lot::Mutex;
use service::ApiError;
use service::tenant_file::{Entry, TenantFile, one_line};
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Arc, OnceLock};

/// An incident, with the collector that sends its notifications.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct StoredIncident {
    pub(crate) incident: TrackedIncident,
    pub(crate) sender: CollectorId,
    /// When the sender last wrote it.
    pub(crate) renewed: Timestamp,
}

impl Entry for StoredIncident {
    const FILE: &str = "incidents";
    const FORMAT: StateFormat =
        StateFormat { magic: *b"OTRINCID", version: 1, bytes_max: INCIDENTS_BYTES_MAX, layout: StateLayout::Single };

    fn name(&self) -> &str {
        &self.incident.id
    }

    fn write(&self, out: &mut Vec<u8>) {
        let bytes = self.incident.encode();
        out.extend(self.sender.0.to_le_bytes());
        out.extend(self.renewed.0.to_le_bytes());
        out.extend((bytes.len() as u64).to_le_bytes());
        out.extend(bytes);
    }

    fn read(input: &mut ByteReader<'_>) -> Option<StoredIncident> {
        let sender = CollectorId(input.u32()?);
        let renewed = Timestamp(input.i64()?);
        let length = input.u64()?;
        Some(StoredIncident {
            incident: TrackedIncident::decode(input.take(usize::try_from(length).ok()?)?)?,
            sender,
            renewed,
        })
    }

    fn bytes(&self) -> usize {
        1_024 * self.incident.findings.len() + self.incident.encode().len()
    }
}

/// Who changes something, and when.
#[derive(Debug, Clone)]
pub struct Author {
    /// May be empty where callers have no credentials.
    pub name: String,
    /// The time of the change.
    pub now: Timestamp,
}

impl Author {
    /// Takes the name of the caller's credential, or else the one that the caller gives. Fails if that is not one short line.
    pub fn new(credential: Option<&str>, given: Option<&str>, now: Timestamp) -> Result<Author, ApiError> {
        let name = match (credential, given.filter(|name| !name.trim().is_empty())) {
            (Some(name), _) => name.chars().take(AUTHOR_CHARS_MAX).collect(),
            (None, Some(name)) => one_line("by", name, AUTHOR_CHARS_MAX)?,
            (None, None) => String::new(),
        };
        Ok(Author { name, now })
    }

    fn event(&self, kind: EventKind, text: &str) -> IncidentEvent {
        IncidentEvent { kind, time: self.now, by: self.name.clone(), text: text.to_owned() }
    }
}

/// The incidents of all tenants. Every change is durable when it returns, and blocks for the disk, the bucket or ClickHouse.
pub struct Incidents {
    /// Those that are open, or were lately.
    pub(crate) tracked: Arc<TenantFile<StoredIncident>>,
    pub(crate) history: Arc<TenantFile<IncidentRecord>>,
    /// The newest state of the tenants whose incidents cannot be saved. It is what receivers are told, so it is shown too.
    unsaved: Mutex<BTreeMap<TenantName, Arc<Vec<StoredIncident>>>>,
    expiry_clock: OnceLock<Arc<dyn Clock>>,
}

impl Incidents {
    pub(crate) fn open(disk: Arc<dyn Disk>, dir: &Path) -> Incidents {
        let tracked = Arc::new(TenantFile::open(disk.clone(), dir));
        Incidents {
            tracked,
            history: Arc::new(TenantFile::open(disk, dir)),
            unsaved: Mutex::default(),
            expiry_clock: OnceLock::new(),
        }
    }

    /// Lets the history expire by this clock instead of the wall clock.
    pub fn expire_by(&self, clock: Arc<dyn Clock>) {
        self.expiry_clock.get_or_init(|| clock);
    }

    fn expiry_time(&self, now: Timestamp) -> Timestamp {
        self.expiry_clock.get().map_or(now, |clock| clock.now())
    }

    /// The tracked incidents of a tenant. If their file is damaged, which was logged, only those since the start.
    pub fn for_tenant(&self, tenant: &TenantName) -> Vec<TrackedIncident> {
        self.stored(tenant).iter().map(|stored| stored.incident.clone()).collect()
    }

    /// The newest state of a tenant's tracked incidents, whether it could be saved or not.
    pub(crate) fn stored(&self, tenant: &TenantName) -> Arc<Vec<StoredIncident>> {
        let saved = self.tracked.for_tenant(tenant).unwrap_or_default();
        let Some(mut unsaved) = self.unsaved.lock().get(tenant).cloned() else { return saved };
        // A person may have closed or reopened an incident as soon as saving worked again, before the watcher has caught up.
        for changed in saved.iter() {
            let is_outdated = |stored: &StoredIncident| is_changed_by_hand(&stored.incident, &changed.incident);
            if let Some(index) = unsaved.iter().position(is_outdated) {
                Arc::make_mut(&mut unsaved)[index] = changed.clone();
            }
        }
        unsaved
    }

    pub(crate) fn is_unsaved(&self, tenant: &TenantName) -> bool {
        self.unsaved.lock().contains_key(tenant)
    }

    /// Keeps a state that could not be saved, or with `None` forgets it.
    pub(crate) fn set_unsaved(&self, tenant: &TenantName, state: Option<Vec<StoredIncident>>) {
        let mut unsaved = self.unsaved.lock();
        match state {
            Some(state) => unsaved.insert(tenant.clone(), Arc::new(state)),
            None => unsaved.remove(tenant),
        };
    }

    /// Forgets all unsaved states, because another collector tracks the incidents.
    pub(crate) fn forget_unsaved(&self) {
        self.unsaved.lock().clear();
    }

    /// All incidents of a tenant with their timelines. If the history is damaged, only the tracked ones.
    pub fn records(&self, tenant: &TenantName, now: Timestamp) -> Vec<IncidentRecord> {
        let mut records = Arc::unwrap_or_clone(self.history.for_tenant(tenant).unwrap_or_default());
        history::follow(&mut records, &self.for_tenant(tenant), now);
        records
    }

    /// Why incidents or their timelines are missing.
    pub fn damage(&self) -> Vec<ApiError> {
        self.tracked.all().err().into_iter().chain(self.history.all().err()).collect()
    }

    /// Closes an open incident without a recovery.
    pub fn dismiss(&self, tenant: &TenantName, id: &str, author: &Author) -> Result<(), ApiError> {
        self.tracked.change(tenant, |all| {
            let open = all.iter_mut().find(|stored| stored.incident.id == id && stored.incident.closed.is_none());
            open.map(|stored| stored.incident.dismiss(author.now)).ok_or_else(not_open)
        })?;
        self.sign(tenant, id, EventKind::Closed, author);
        Ok(())
    }

    /// Opens an incident again that was closed without a recovery. It then stays open until its recovery is seen.
    pub fn reopen(&self, tenant: &TenantName, id: &str, author: &Author) -> Result<(), ApiError> {
        let record = self.records(tenant, author.now).into_iter().rfind(|record| record.incident.id == id);
        let recorded = record.ok_or_else(not_found)?.incident;
        self.tracked.change(tenant, |all| {
            // One that was closed days ago is only in the history. The watcher becomes its sender at the next check.
            let mut stored = match all.iter().position(|stored| stored.incident.id == id) {
                Some(index) => all.remove(index),
                None => StoredIncident { incident: (*recorded).clone(), sender: CollectorId(0), renewed: author.now },
            };
            check_reopening(&stored.incident, all)?;
            stored.incident.reopen(author.now);
            all.push(stored);
            Ok(())
        })?;
        self.sign(tenant, id, EventKind::Reopened, author);
        Ok(())
    }

    /// Names the author of the latest event of a kind.
    fn sign(&self, tenant: &TenantName, id: &str, kind: EventKind, author: &Author) {
        let signed = self.change_record(tenant, id, author.now, |record| {
            if let Some(event) = record.events.iter_mut().rfind(|event| event.kind == kind) {
                event.by.clone_from(&author.name);
            }
            Ok(())
        });
        if let Err(error) = signed {
            tracing::warn!(%tenant, ?error, "an incident was changed, but its timeline lacks the author");
        }
    }

    /// Notes that a person has taken an open incident on. That ends the reminders of it, until it gets worse.
    pub fn acknowledge(&self, tenant: &TenantName, id: &str, author: &Author) -> Result<(), ApiError> {
        self.change_record(tenant, id, author.now, |record| {
            if record.incident.closed.is_some() {
                return Err(not_open());
            }
            if record.acknowledgement().is_none_or(|event| event.by != author.name) {
                record.push(author.event(EventKind::Acknowledged, ""));
            }
            Ok(())
        })
    }

    /// Withdraws the acknowledgement of an open incident, if it has one.
    pub fn unacknowledge(&self, tenant: &TenantName, id: &str, author: &Author) -> Result<(), ApiError> {
        self.change_record(tenant, id, author.now, |record| {
            if record.incident.closed.is_some() {
                return Err(not_open());
            }
            if record.acknowledgement().is_some() {
                record.push(author.event(EventKind::Unacknowledged, ""));
            }
            Ok(())
        })
    }

    /// Adds a note to an incident, open or not. It may have several lines.
    pub fn add_note(&self, tenant: &TenantName, id: &str, text: &str, author: &Author) -> Result<(), ApiError> {
        let text = text.trim().replace("\r\n", "\n");
        let has_control = text.contains(|letter: char| letter.is_control() && !matches!(letter, '\n' | '\t'));
        if text.is_empty() || text.chars().count() > NOTE_CHARS_MAX || has_control {
            let message = wording::incident::invalid_note(NOTE_CHARS_MAX);
            return Err(ApiError::parameter("text", message));
        }
        self.change_record(tenant, id, author.now, |record| {
            if record.events.iter().filter(|event| event.kind == EventKind::Note).count() >= INCIDENT_NOTES_MAX {
                let message = wording::incident::too_many_notes(INCIDENT_NOTES_MAX);
                return Err(ApiError::new(ErrorClass::TooLarge, message));
            }
            record.push(author.event(EventKind::Note, &text));
            Ok(())
        })
    }

    /// Deletes an ended incident with its texts, its notes and its earlier occurrences. If its trouble goes on, it is found anew.
    /// Fails during the first two minutes after its end.
    pub fn delete(&self, tenant: &TenantName, id: &str, now: Timestamp) -> Result<(), ApiError> {
        let record = self.records(tenant, now).into_iter().rfind(|record| record.incident.id == id);
        let Some(closed) = record.and_then(|record| record.incident.closed) else {
            return Err(ApiError::new(ErrorClass::NotFound, "no ended incident has this id; close an open one first"));
        };
        if now.since(closed) < DELETE_DELAY {
            let minutes = DELETE_DELAY.as_secs() / 60;
            let message =
                format!("receivers are still being told of this incident's end; try again in {minutes} minutes");
            return Err(ApiError::new(ErrorClass::Invalid, message));
        }
        // The history would take a tracked incident up again, so that goes first.
        self.tracked.change(tenant, |all| {
            all.retain(|stored| stored.incident.id != id || stored.incident.closed.is_none());
            Ok(())
        })?;
        self.history.change(tenant, |records| {
            records.retain(|record| record.incident.id != id && !record.is_earlier_occurrence_of(id));
            Ok(())
        })
    }

    /// Writes to the history what has happened to the tracked incidents, and expires old ones. Only the watcher calls this.
    pub(crate) fn update_history(&self, tenant: &TenantName, now: Timestamp) -> Result<(), ApiError> {
        let tracked = self.for_tenant(tenant);
        // While the file is damaged, the incidents from before the start may well go on.
        let is_complete = self.tracked.all().is_ok();
        let saved = self.history.for_tenant(tenant)?;
        let mut wanted = saved.to_vec();
        if is_complete {
            history::close_abandoned(&mut wanted, &tracked, now);
        }
        history::expire(&mut wanted, &tracked, self.history_bytes_max(), self.expiry_time(now));
        if history::is_current(&saved, &tracked) && wanted == *saved {
            return Ok(());
        }
        self.change_history(tenant, now, |records| {
            if is_complete {
                history::close_abandoned(records, &tracked, now);
            }
            Ok(())
        })
    }

    /// The size of one tenant's history. All tenants together leave room for the next one, and for their tracked incidents.
    fn history_bytes_max(&self) -> usize {
        let tenant_count = self.history.all().map_or(0, |all| all.len() as u64);
        let share = usize::try_from(HISTORY_BYTES_MAX / 4 * 3 / (tenant_count + 1)).unwrap_or(usize::MAX);
        share.min(HISTORY_BYTES_PER_TENANT_MAX)
    }

    fn change_record(
        &self,
        tenant: &TenantName,
        id: &str,
        now: Timestamp,
        alter: impl Fn(&mut IncidentRecord) -> Result<(), ApiError>,
    ) -> Result<(), ApiError> {
        self.change_history(tenant, now, |records| {
            let record = records.iter_mut().find(|record| record.incident.id == id);
            alter(record.ok_or_else(not_found)?)
        })
    }

    fn change_history(
        &self,
        tenant: &TenantName,
        now: Timestamp,
        alter: impl Fn(&mut [IncidentRecord]) -> Result<(), ApiError>,
    ) -> Result<(), ApiError> {
        self.history.change(tenant, |records| {
            let tracked = self.for_tenant(tenant);
            history::follow(records, &tracked, now);
            alter(records)?;
            history::expire(records, &tracked, self.history_bytes_max(), self.expiry_time(now));
            Ok(())
        })
    }
}

/// Whether `saved` is `unsaved` after a person has closed or reopened it.
fn is_changed_by_hand(unsaved: &TrackedIncident, saved: &TrackedIncident) -> bool {
    let is_closed = saved.is_dismissed && unsaved.closed.is_none();
    let is_reopened = saved.closed.is_none() && saved.opened > unsaved.opened;
    unsaved.id == saved.id && (is_closed || is_reopened)
}

/// Checks that an incident can be opened again beside the others.
fn check_reopening(incident: &TrackedIncident, others: &[StoredIncident]) -> Result<(), ApiError> {
    let open = || others.iter().map(|stored| &stored.incident).filter(|other| other.closed.is_none());
    let message = if incident.closed.is_none() {
        wording::incident::already_open()
    } else if !incident.is_dismissed {
        wording::incident::recovered()
    } else if let Some(other) = open().find(|other| other.has_cause_of(incident)) {
        wording::incident::open_under_other_id(&other.id)
    } else if open().count() >= OPEN_INCIDENTS_MAX {
        wording::incident::too_many_open(OPEN_INCIDENTS_MAX)
    } else {
        return Ok(());
    };
    Err(ApiError::parameter("id", message))
}

fn not_found() -> ApiError {
    ApiError::new(ErrorClass::NotFound, wording::incident::not_found())
}

fn not_open() -> ApiError {
    ApiError::new(ErrorClass::NotFound, wording::incident::not_open())
}

#[cfg(test)]
pub(crate) mod tests;
