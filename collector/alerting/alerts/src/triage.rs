//! The exceptions that people have resolved or ignored. docs/formats/exception-states.md describes the file.
//!
//! The crate `findings` draws the consequences. Start at [`ExceptionTriage::decide`].

use crate::limits::{TRIAGE_BYTES_MAX, TRIAGE_PER_TENANT_MAX, TRIAGE_TEXT_BYTES_MAX, TRIAGE_VERSIONS_MAX};
use basics::{ByteReader, Disk, ErrorClass, StateFormat, StateLayout, TenantName, Timestamp};
use findings::{Decision, TrackedIncident, Triage, TriageState};
use service::ApiError;
use service::tenant_file::{Entry, TenantFile, put_text};
use std::path::Path;
use std::sync::Arc;

/// A decision, with the id of its group as text.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct StoredTriage {
    name: String,
    triage: Triage,
}

impl StoredTriage {
    fn new(triage: Triage) -> StoredTriage {
        StoredTriage { name: format!("{:016x}", triage.group), triage }
    }
}

/// The decisions of all tenants. Every change is durable when it returns, and blocks for the disk, the bucket or ClickHouse.
pub struct ExceptionTriage(pub(crate) Arc<TenantFile<StoredTriage>>);

impl ExceptionTriage {
    pub(crate) fn open(disk: Arc<dyn Disk>, dir: &Path) -> ExceptionTriage {
        ExceptionTriage(Arc::new(TenantFile::open(disk, dir)))
    }

    /// The decisions of a tenant, the oldest first. Fails if the file is damaged.
    pub fn for_tenant(&self, tenant: &TenantName) -> Result<Vec<Triage>, ApiError> {
        Ok(self.0.for_tenant(tenant)?.iter().map(|stored| stored.triage.clone()).collect())
    }

    /// Saves a decision in the place of an earlier one about its group.
    pub fn decide(&self, tenant: &TenantName, mut triage: Triage) -> Result<(), ApiError> {
        if let Decision::Resolved { old_versions, .. } = &triage.decision
            && (old_versions.len() > TRIAGE_VERSIONS_MAX
                || old_versions.iter().any(|version| version.is_empty() || version.len() > TRIAGE_TEXT_BYTES_MAX))
        {
            let message = format!("name at most {TRIAGE_VERSIONS_MAX} versions of 1 to {TRIAGE_TEXT_BYTES_MAX} bytes");
            return Err(ApiError::parameter("old_versions", message));
        }
        for text in [&mut triage.service, &mut triage.title] {
            text.truncate(text.floor_char_boundary(TRIAGE_TEXT_BYTES_MAX));
        }
        let now = triage.time;
        let new = StoredTriage::new(triage);
        self.0.change(tenant, |all| {
            all.retain(|old| old.name != new.name && old.triage.state(None, now) != TriageState::Open);
            if all.len() >= TRIAGE_PER_TENANT_MAX {
                let message = wording::incident::too_many_ignored_exceptions(TRIAGE_PER_TENANT_MAX);
                let oldest = all.iter().position(|old| matches!(old.triage.decision, Decision::Resolved { .. }));
                all.remove(oldest.ok_or_else(|| ApiError::new(ErrorClass::TooLarge, message))?);
            }
            all.push(new.clone());
            Ok(())
        })
    }

    /// Withdraws the decision about a group, if there is one.
    pub fn reopen(&self, tenant: &TenantName, group: u64) -> Result<(), ApiError> {
        self.0.change(tenant, |all| {
            all.retain(|old| old.triage.group != group);
            Ok(())
        })
    }

    /// Notes the resolved groups whose return is part of an incident, so that each return is reported once.
    pub(crate) fn note_returns(&self, tenant: &TenantName, incidents: &[TrackedIncident]) -> Result<(), ApiError> {
        if !self.0.for_tenant(tenant)?.iter().any(|stored| find_return(&stored.triage, incidents).is_some()) {
            return Ok(());
        }
        self.0.change(tenant, |all| {
            for stored in all {
                let Some(time) = find_return(&stored.triage, incidents) else { continue };
                if let Decision::Resolved { returned, .. } = &mut stored.triage.decision {
                    *returned = Some(time);
                }
            }
            Ok(())
        })
    }
}

/// When a group has returned according to an incident, unless that is noted already.
fn find_return(triage: &Triage, incidents: &[TrackedIncident]) -> Option<Timestamp> {
    if !matches!(triage.decision, Decision::Resolved { returned: None, .. }) {
        return None;
    }
    let findings = incidents.iter().flat_map(|incident| &incident.findings);
    let returns = findings.filter(|finding| finding.returned_group() == Some(triage.group));
    // An earlier return belongs to an earlier resolution.
    returns.map(findings::Finding::since).find(|since| *since > triage.time)
}

impl Entry for StoredTriage {
    const FILE: &str = "exception-states";
    const FORMAT: StateFormat =
        StateFormat { magic: *b"OTREXCPT", version: 1, bytes_max: TRIAGE_BYTES_MAX, layout: StateLayout::Single };

    fn name(&self) -> &str {
        &self.name
    }

    fn write(&self, out: &mut Vec<u8>) {
        let Triage { group, decision, time, by, service, title } = &self.triage;
        out.extend(group.to_le_bytes());
        out.extend(time.0.to_le_bytes());
        for text in [by, service, title] {
            put_text(out, text);
        }
        let (kind, moment, versions) = match decision {
            Decision::Resolved { old_versions, returned } => (0, returned, old_versions.as_slice()),
            Decision::Ignored { until } => (1, until, [].as_slice()),
        };
        out.push(kind);
        out.extend(moment.map_or(0, |time| time.0).to_le_bytes());
        out.push(u8::try_from(versions.len()).expect("a decision has at most TRIAGE_VERSIONS_MAX versions"));
        for version in versions {
            put_text(out, version);
        }
    }

    fn read(input: &mut ByteReader<'_>) -> Option<StoredTriage> {
        let group = input.u64()?;
        let time = Timestamp(input.i64()?);
        let by = input.text()?.to_owned();
        let service = input.text()?.to_owned();
        let title = input.text()?.to_owned();
        let kind = input.u8()?;
        let nanos = input.i64()?;
        let moment = (nanos != 0).then_some(Timestamp(nanos));
        let mut old_versions = Vec::new();
        for _ in 0..input.u8()? {
            old_versions.push(input.text()?.into());
        }
        let decision = match kind {
            0 => Decision::Resolved { old_versions, returned: moment },
            1 => Decision::Ignored { until: moment },
            _ => return None,
        };
        Some(StoredTriage::new(Triage { group, decision, time, by, service, title }))
    }

    fn bytes(&self) -> usize {
        let Triage { decision, by, service, title, .. } = &self.triage;
        let versions = match decision {
            Decision::Resolved { old_versions, .. } => old_versions.iter().map(|version| 16 + version.len()).sum(),
            Decision::Ignored { .. } => 0,
        };
        256 + by.len() + service.len() + title.len() + versions
    }
}

#[cfg(test)]
mod tests;
