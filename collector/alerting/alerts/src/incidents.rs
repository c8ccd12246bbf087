//! The tracked incidents of all tenants, and the alert of each. docs/formats/tracked-incidents.md describes the file.

use crate::limits::INCIDENTS_BYTES_MAX;
use basics::{ByteReader, Disk, ErrorClass, StateFormat, StateLayout, TenantName, Timestamp};
use findings::{FaultKind, Finding, TrackedIncident};
use model::{CollectorId, Environment, LabelSet};
use rules::{Alert, AlertState};
use service::ApiError;
use service::tenant_file::{Entry, TenantFile};
use std::path::Path;
use std::sync::Arc;

/// The `alertname` of every incident.
const ALERT_NAME: &str = "Incident";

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

/// The incidents of all tenants that are open, or were lately.
pub struct Incidents(pub(crate) Arc<TenantFile<StoredIncident>>);

impl Incidents {
    pub(crate) fn open(disk: Arc<dyn Disk>, dir: &Path) -> Incidents {
        Incidents(Arc::new(TenantFile::open(disk, dir)))
    }

    /// Those of a tenant; none if the file is damaged, which was logged.
    pub fn for_tenant(&self, tenant: &TenantName) -> Vec<TrackedIncident> {
        self.0.for_tenant(tenant).unwrap_or_default().iter().map(|stored| stored.incident.clone()).collect()
    }

    /// Closes an open incident for good, durably. Blocks for the disk, the bucket or ClickHouse.
    pub fn dismiss(&self, tenant: &TenantName, id: &str, now: Timestamp) -> Result<(), ApiError> {
        self.0.change(tenant, |all| {
            let open = all.iter_mut().find(|stored| stored.incident.id == id && stored.incident.closed.is_none());
            let message =
                "no open incident has this id; `outrigger findings` shows the ids of those that can be closed";
            open.map(|stored| stored.incident.dismiss(now)).ok_or_else(|| ApiError::new(ErrorClass::NotFound, message))
        })
    }
}

/// The labels of an incident's alert. A higher severity makes it a new alert, and the earlier one expires.
pub(crate) fn incident_labels(incident: &TrackedIncident) -> LabelSet {
    let labels = [
        ("alertname", ALERT_NAME),
        ("environment", incident.environment.as_ref().map_or("", |environment| &environment.0)),
        ("incident", &incident.id),
        ("service", &incident.service),
        ("severity", incident.severity.name()),
    ];
    LabelSet::new(
        labels
            .into_iter()
            .filter(|(_, value)| !value.is_empty())
            .map(|(name, value)| (name.into(), value.into()))
            .collect(),
    )
}

/// The alert of an incident as it is sent at `now`. `base_url` is that of the web UI.
pub(crate) fn build_alert(incident: &TrackedIncident, labels: LabelSet, base_url: &str, now: Timestamp) -> Alert {
    let mut alert = Alert::raised(labels, incident.opened.as_millis(), now.as_millis());
    if let Some(closed) = incident.closed {
        alert.state = AlertState::Resolved { at_ms: closed.as_millis() };
    }
    let mut lines: Vec<String> = incident
        .findings
        .iter()
        .map(|finding| {
            format!("{}, since {}", finding.headline(), Timestamp(finding.since().0 / 1_000_000_000 * 1_000_000_000))
        })
        .collect();
    if let Some(fault) = incident.findings.first().and_then(Finding::fault) {
        lines.extend(
            fault.release.as_ref().map(|release| format!("version {} was deployed shortly before", release.version)),
        );
        lines.extend(
            (!fault.passed_on_by.is_empty()).then(|| format!("also affects {}", fault.passed_on_by.join(", "))),
        );
    }
    let remark = if incident.is_dismissed { " (closed without a recovery)" } else { "" };
    let named = incident.environment.as_ref().filter(|environment| *environment.0 != *Environment::NONE);
    let location = named.map_or_else(String::new, |environment| format!("[{}] ", environment.0));
    alert.annotations.push(("description".to_owned(), lines.join("\n")));
    alert.annotations.extend(
        incident
            .findings
            .first()
            .map(|first| ("summary".to_owned(), format!("{location}{}{remark}", first.headline()))),
    );
    let linked = incident.findings.iter().find(|finding| has_traces(finding)).or(incident.findings.first());
    alert.link = match linked {
        Some(finding) if !base_url.is_empty() => {
            Some(format!("{base_url}{}", finding_path(finding, incident.environment.as_ref())))
        }
        _ => None,
    };
    alert
}

/// Whether the finding is a fault that traces can illustrate.
///
/// The page of failures or delays has the impact and the traces, and lists the cause.
fn has_traces(finding: &Finding) -> bool {
    finding
        .fault()
        .is_some_and(|fault| matches!(fault.kind, FaultKind::Failure | FaultKind::Delay | FaultKind::Refusals))
}

/// The page of a finding. Its range has a start and no end, so the link shows how the incident went on.
fn finding_path(finding: &Finding, environment: Option<&Environment>) -> String {
    let start = finding.since().saturating_sub(std::time::Duration::from_secs(15 * 60));
    let start = Timestamp(start.0 / 1_000_000_000 * 1_000_000_000);
    let location =
        environment.map_or_else(String::new, |environment| format!("&env={}", percent_encode(&environment.0)));
    match finding {
        Finding::Fault(fault) => format!(
            "/ui/incident/{}?id={}&at={}&start={start}{location}",
            percent_encode(&fault.service),
            percent_encode(&fault.id),
            fault.since
        ),
        Finding::Pattern(pattern) => format!("/ui/logs?q={}&start={start}{location}", percent_encode(&pattern.query)),
    }
}

/// Escapes a query parameter, with `%20` for a space.
fn percent_encode(text: &str) -> String {
    rules::url_query(text).unwrap_or_default().replace('+', "%20")
}
