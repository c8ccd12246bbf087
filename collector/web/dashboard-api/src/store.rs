//! The dashboards of all tenants: those saved through the API, and those provisioned from a folder.
//!
//! Always true:
//! - a change never overwrites another silently: it names the revision that it was made on, or only appends a panel;
//! - a provisioned dashboard changes only with its file, and hides a saved one of the same name.
//!
//! See [`TenantFile`] for durability and damage. Start at [`DashboardStore::pin`].

use crate::change::DashboardChange;
use crate::dashboard::{Dashboard, Panel};
use crate::limits::{BYTES_PER_TENANT_MAX, DASHBOARDS_BYTES_MAX, DASHBOARDS_PER_TENANT_MAX};
use crate::provisioning::{DashboardFolder, Provisioned};
use crate::responses::{ApplyOutcome, DashboardList, DashboardSummary, ShownDashboard};
use crate::validation::require_none;
use basics::{ByteReader, Disk, ErrorClass, StateFormat, StateLayout, TenantName};
use parking_lot::Mutex;
use schemars::JsonSchema;
use serde::Deserialize;
use service::ApiError;
use service::json::Time;
use service::tenant_file::{self, Entry, ReadError, TenantEntries, TenantFile, put_text};
use std::cell::Cell;
use std::path::Path;
use std::sync::Arc;
use wording::Wording;

/// The dashboards of a data directory, and of the folder in the configuration.
pub struct DashboardStore {
    saved: Arc<TenantFile<SavedDashboard>>,
    provisioned: Mutex<Option<(TenantName, Arc<Provisioned>)>>,
}

/// Who makes a change, and when.
#[derive(Debug, Clone)]
pub(crate) struct Author {
    pub(crate) tenant: TenantName,
    /// Empty where callers have no credentials.
    pub(crate) name: String,
    pub(crate) time_ms: i64,
}

/// Which dashboard a panel may be pinned to.
#[derive(Debug, Clone, Copy, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(inline)]
pub(crate) enum PinTarget {
    #[default]
    Any,
    New,
    Existing,
}

/// When a file may replace a different dashboard of its name.
#[derive(Debug, Clone)]
pub(crate) enum Overwrite {
    /// If that one also came from a file, and has not been edited since.
    IfUnedited,
    IfRevision(String),
    Always,
}

#[derive(Debug, Clone)]
struct SavedDashboard {
    dashboard: Dashboard,
    changed_by: String,
    changed_ms: i64,
    /// Whether its last change was a whole file.
    is_applied: bool,
}

impl Entry for SavedDashboard {
    const FILE: &str = "dashboards";
    const FORMAT: StateFormat =
        StateFormat { magic: *b"OTRDASHB", version: 1, bytes_max: DASHBOARDS_BYTES_MAX, layout: StateLayout::Single };

    fn name(&self) -> &str {
        &self.dashboard.name
    }

    fn write(&self, out: &mut Vec<u8>) {
        put_text(out, &self.changed_by);
        out.extend(self.changed_ms.to_le_bytes());
        out.push(u8::from(self.is_applied));
        out.extend(self.dashboard.encode());
    }

    fn read(input: &mut ByteReader<'_>) -> Option<SavedDashboard> {
        let changed_by = input.text()?.to_owned();
        let changed_ms = input.i64()?;
        let is_applied = input.u8()? != 0;
        Some(SavedDashboard { dashboard: Dashboard::decode(input)?, changed_by, changed_ms, is_applied })
    }

    /// The fixed parts cover the structures in memory, and the name of the tenant.
    fn bytes(&self) -> usize {
        256 + self.changed_by.len() + self.dashboard.encode().len() + 256 * self.dashboard.panels.len()
    }
}

impl SavedDashboard {
    fn new(dashboard: Dashboard, author: &Author) -> SavedDashboard {
        SavedDashboard { dashboard, changed_by: author.name.clone(), changed_ms: author.time_ms, is_applied: false }
    }
}

impl DashboardStore {
    /// Reads `dir/dashboards`. A missing file means that nothing was saved.
    pub fn open(disk: Arc<dyn Disk>, dir: &Path) -> DashboardStore {
        DashboardStore { saved: Arc::new(TenantFile::open(disk, dir)), provisioned: Mutex::default() }
    }

    /// Verifies that file without changing it. Returns its name, and its number of dashboards or its damage.
    pub fn check(disk: &dyn Disk, dir: &Path) -> (&'static str, Result<usize, ReadError>) {
        tenant_file::check::<SavedDashboard>(disk, dir)
    }

    /// The saved dashboards, for sharing them with other collectors.
    pub fn entries(&self) -> Arc<dyn TenantEntries> {
        self.saved.clone()
    }

    /// Puts the dashboards of a folder in effect, as they were last read.
    pub fn provision(&self, folder: &DashboardFolder) {
        let new = (folder.tenant.clone(), Arc::new(folder.provisioned()));
        *self.provisioned.lock() = Some(new);
    }

    /// Lists a tenant's dashboards. The provisioned ones are listed even if the file of the saved ones is damaged.
    pub(crate) fn list(&self, tenant: &TenantName) -> DashboardList {
        let provisioned = self.provisioned_for(tenant);
        let mut problems = provisioned.problems.clone();
        let mut dashboards: Vec<DashboardSummary> = (provisioned.dashboards.values())
            .map(|(file, dashboard)| DashboardSummary { file: Some(file.clone()), ..summary(dashboard) })
            .collect();
        let saved = self.saved.for_tenant(tenant).map_err(|error| problems.push(error.into_wording()));
        for entry in saved.unwrap_or_default().iter() {
            let name = entry.name();
            if let Some((file, _)) = provisioned.dashboards.get(name) {
                problems.push(wording::dashboard::hidden_by_file(file, name));
                continue;
            }
            let changed_at = Some(Time::from_unix_ms(entry.changed_ms));
            dashboards.push(DashboardSummary {
                changed_by: entry.changed_by.clone(),
                changed_at,
                ..summary(&entry.dashboard)
            });
        }
        dashboards.sort_by(|left, right| left.name.cmp(&right.name));
        DashboardList { dashboards, problems: Wording::in_english(&problems), problem_wordings: problems }
    }

    pub(crate) fn find(&self, tenant: &TenantName, name: &str) -> Result<ShownDashboard, ApiError> {
        if let Some((file, dashboard)) = self.provisioned_for(tenant).dashboards.get(name) {
            return Ok(ShownDashboard { file: Some(file.clone()), ..shown(dashboard.clone()) });
        }
        let saved = self.saved.for_tenant(tenant)?;
        Ok(shown(saved[position(&saved, name)?].dashboard.clone()))
    }

    /// Appends a panel to the dashboard with the name of `initial`. If there is none, `initial` is saved with the panel.
    /// Blocks for the disk, like all changes.
    pub(crate) fn pin(
        &self,
        author: &Author,
        initial: &Dashboard,
        target: PinTarget,
        panel: &Panel,
    ) -> Result<ShownDashboard, ApiError> {
        require_none(panel.violations())?;
        self.save(&author.tenant, |all| {
            let mut dashboard = match (target, position(all, &initial.name)) {
                (PinTarget::Any | PinTarget::Existing, Ok(index)) => all.remove(index).dashboard,
                (PinTarget::Existing, Err(missing)) => return Err(missing),
                // Saving refuses a second dashboard of one name.
                (PinTarget::Any, Err(_)) | (PinTarget::New, _) => initial.clone(),
            };
            dashboard.panels.push(panel.clone());
            Ok(SavedDashboard::new(dashboard, author))
        })
    }

    /// Changes a dashboard, unless it has changed since `revision`.
    pub(crate) fn change(
        &self,
        author: &Author,
        name: &str,
        revision: &str,
        change: &DashboardChange,
    ) -> Result<ShownDashboard, ApiError> {
        self.require_writable(&author.tenant, name)?;
        self.save(&author.tenant, |all| {
            let mut dashboard = all.remove(position(all, name)?).dashboard;
            require_revision(&dashboard, revision)?;
            change.clone().apply_to(&mut dashboard)?;
            Ok(SavedDashboard::new(dashboard, author))
        })
    }

    /// Saves a copy of a saved or provisioned dashboard under a new name.
    pub(crate) fn copy(&self, author: &Author, name: &str, to: &str) -> Result<ShownDashboard, ApiError> {
        let copy = Dashboard { name: to.to_owned(), ..self.find(&author.tenant, name)?.dashboard };
        self.save(&author.tenant, |_| Ok(SavedDashboard::new(copy.clone(), author)))
    }

    /// Saves the dashboard of a file, whose panels have been validated.
    pub(crate) fn apply(
        &self,
        author: &Author,
        new: &Dashboard,
        overwrite: &Overwrite,
    ) -> Result<ApplyOutcome, ApiError> {
        let outcome = Cell::new(ApplyOutcome::Created);
        self.save(&author.tenant, |all| {
            let applied = SavedDashboard { is_applied: true, ..SavedDashboard::new(new.clone(), author) };
            let Ok(index) = position(all, &new.name) else {
                outcome.set(ApplyOutcome::Created);
                return Ok(applied);
            };
            let old = all.remove(index);
            if old.dashboard == *new {
                outcome.set(ApplyOutcome::Unchanged);
                return Ok(SavedDashboard { is_applied: true, ..old });
            }
            match overwrite {
                Overwrite::IfUnedited if !old.is_applied => return Err(edited(&new.name)),
                Overwrite::IfRevision(revision) => require_revision(&old.dashboard, revision)?,
                Overwrite::IfUnedited | Overwrite::Always => {}
            }
            outcome.set(ApplyOutcome::Replaced);
            Ok(applied)
        })?;
        Ok(outcome.get())
    }

    /// Deletes a saved dashboard. With a revision, a dashboard that has changed since then is kept.
    pub(crate) fn delete(&self, tenant: &TenantName, name: &str, revision: Option<&str>) -> Result<(), ApiError> {
        self.require_writable(tenant, name)?;
        self.saved.change(tenant, |all| {
            let removed = all.remove(position(all, name)?);
            revision.map_or(Ok(()), |revision| require_revision(&removed.dashboard, revision))
        })
    }

    /// Validates and adds the entry that `make` returns. `make` removes the entry that it replaces.
    fn save(
        &self,
        tenant: &TenantName,
        make: impl Fn(&mut Vec<SavedDashboard>) -> Result<SavedDashboard, ApiError>,
    ) -> Result<ShownDashboard, ApiError> {
        let saved = Cell::new(None);
        self.saved.change(tenant, |all| {
            let entry = make(all)?;
            require_none(entry.dashboard.violations())?;
            entry.dashboard.check_size()?;
            let name = entry.name();
            self.require_writable(tenant, name)?;
            if position(all, name).is_ok() {
                let message = wording::dashboard::exists(name);
                return Err(ApiError::parameter("name", message));
            }
            saved.set(Some(entry.dashboard.clone()));
            all.push(entry);
            require_capacity(all)
        })?;
        Ok(shown(saved.into_inner().expect("a change that succeeds has made its entry")))
    }

    fn provisioned_for(&self, tenant: &TenantName) -> Arc<Provisioned> {
        match &*self.provisioned.lock() {
            Some((owner, provisioned)) if owner == tenant => provisioned.clone(),
            Some(_) | None => Arc::default(),
        }
    }

    fn require_writable(&self, tenant: &TenantName, name: &str) -> Result<(), ApiError> {
        let provisioned = self.provisioned_for(tenant);
        let Some((file, _)) = provisioned.dashboards.get(name) else { return Ok(()) };
        let message = wording::dashboard::provisioned(name, file);
        Err(ApiError::parameter("name", message))
    }
}

fn position(all: &[SavedDashboard], name: &str) -> Result<usize, ApiError> {
    all.iter().position(|entry| entry.name() == name).ok_or_else(|| {
        let message = wording::dashboard::not_found(name);
        ApiError::new(ErrorClass::NotFound, message)
    })
}

fn require_revision(dashboard: &Dashboard, revision: &str) -> Result<(), ApiError> {
    if dashboard.revision() == revision {
        return Ok(());
    }
    let message = wording::dashboard::changed();
    Err(ApiError::parameter("revision", message).with_code("conflict"))
}

fn edited(name: &str) -> ApiError {
    let message = wording::dashboard::edited(name);
    ApiError::parameter("yaml", message).with_code("conflict")
}

fn require_capacity(all: &[SavedDashboard]) -> Result<(), ApiError> {
    if all.len() <= DASHBOARDS_PER_TENANT_MAX && all.iter().map(Entry::bytes).sum::<usize>() <= BYTES_PER_TENANT_MAX {
        return Ok(());
    }
    let mebibytes = BYTES_PER_TENANT_MAX >> 20;
    let message = wording::dashboard::too_many(DASHBOARDS_PER_TENANT_MAX, mebibytes);
    Err(ApiError::new(ErrorClass::TooLarge, message))
}

fn shown(dashboard: Dashboard) -> ShownDashboard {
    ShownDashboard { revision: dashboard.revision(), dashboard, file: None }
}

fn summary(dashboard: &Dashboard) -> DashboardSummary {
    DashboardSummary {
        name: dashboard.name.clone(),
        since: dashboard.since.clone(),
        environment: dashboard.environment.clone(),
        panels: dashboard.panels.len(),
        revision: dashboard.revision(),
        file: None,
        changed_by: String::new(),
        changed_at: None,
    }
}

#[cfg(test)]
mod tests;
