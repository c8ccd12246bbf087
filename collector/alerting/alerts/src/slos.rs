//! The SLOs of all tenants: those of the configuration, and those that were saved through the API. docs/formats/slos.md
//! describes the file. The crate `rules` defines an SLO, and writes its rules.
//!
//! Always true:
//! - a name means one SLO within a tenant: a configured SLO hides a saved one of the same name;
//! - an SLO is evaluated from the same text that is exported as a rule file.
//!
//! Start at [`Slos::for_tenant`].

use crate::limits::{SLO_HISTORIES_MAX, SLOS_BYTES_MAX, SLOS_PER_TENANT_MAX};
use basics::{ByteReader, Disk, ErrorClass, StateFormat, StateLayout, TenantName};
use parking_lot::Mutex;
use rules::{Indicator, RequestHistory, Slo, SloConfig};
use service::ApiError;
use service::tenant_file::{Entry, TenantFile, put_text};
use std::collections::VecDeque;
use std::path::Path;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

/// What stands in the place of a file's name in the groups of configured SLOs, and in those of saved ones.
pub(crate) const CONFIGURED_SLOS_FILE: &str = "(configured SLOs)";
pub(crate) const SAVED_SLOS_FILE: &str = "(saved SLOs)";

/// An SLO that was saved through the API.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SavedSlo {
    /// Its definition.
    pub slo: Slo,
    /// Empty where callers have no credentials.
    pub by: String,
    /// When it was saved, in milliseconds since 1970.
    pub saved_ms: i64,
}

/// The SLOs that are in effect for one tenant.
#[derive(Debug)]
pub struct TenantSlos {
    /// Those of the configuration.
    pub configured: Vec<Slo>,
    /// Those that were saved, or why their file cannot be read.
    pub saved: Result<Vec<SavedSlo>, ApiError>,
}

/// The SLOs of all tenants, and the requests that were counted for them.
pub struct Slos {
    pub(crate) file: Arc<TenantFile<SavedSlo>>,
    /// With the tenant of the rule files.
    configured: OnceLock<(TenantName, Vec<Slo>)>,
    /// The least recently used comes first.
    histories: Mutex<VecDeque<(TenantName, Indicator, RequestHistory)>>,
}

impl Slos {
    pub(crate) fn open(disk: Arc<dyn Disk>, dir: &Path) -> Slos {
        Slos { file: Arc::new(TenantFile::open(disk, dir)), configured: OnceLock::new(), histories: Mutex::default() }
    }

    /// Sets the SLOs of the configuration, once.
    pub(crate) fn configure(&self, tenant: &TenantName, slos: &[Slo]) {
        self.configured.get_or_init(|| (tenant.clone(), slos.to_vec()));
    }

    fn configured(&self, tenant: &TenantName) -> &[Slo] {
        self.configured.get().filter(|(owner, _)| owner == tenant).map_or(&[], |(_, slos)| slos)
    }

    fn is_configured(&self, tenant: &TenantName, name: &str) -> bool {
        self.configured(tenant).iter().any(|slo| slo.name() == name)
    }

    /// The SLOs that are in effect for a tenant.
    pub fn for_tenant(&self, tenant: &TenantName) -> TenantSlos {
        let saved = self.file.for_tenant(tenant).map(|all| self.without_hidden(tenant, &all).cloned().collect());
        TenantSlos { configured: self.configured(tenant).to_vec(), saved }
    }

    /// The saved SLOs that no configured one hides.
    pub(crate) fn without_hidden<'a>(
        &'a self,
        tenant: &'a TenantName,
        saved: &'a [SavedSlo],
    ) -> impl Iterator<Item = &'a SavedSlo> {
        saved.iter().filter(|saved| !self.is_configured(tenant, saved.slo.name()))
    }

    /// Saves an SLO. With `may_replace`, it replaces a saved one of the same name. Blocks for the disk.
    pub fn add(&self, tenant: &TenantName, new: &SavedSlo, may_replace: bool) -> Result<(), ApiError> {
        let name = new.slo.name();
        if self.is_configured(tenant, name) {
            return Err(configured_error(name));
        }
        self.file.change(tenant, |all| {
            if let Some(old) = all.iter_mut().find(|old| old.slo.name() == name) {
                if !may_replace {
                    return Err(name_taken(name));
                }
                *old = new.clone();
                return Ok(());
            }
            if all.len() >= SLOS_PER_TENANT_MAX {
                let message = wording::alerting::too_many_slos(SLOS_PER_TENANT_MAX);
                return Err(ApiError::new(ErrorClass::TooLarge, message));
            }
            all.push(new.clone());
            Ok(())
        })
    }

    /// Replaces a saved SLO with one that may have another name. Blocks for the disk.
    pub fn replace(&self, tenant: &TenantName, old_name: &str, new: &SavedSlo) -> Result<(), ApiError> {
        let name = new.slo.name();
        if self.is_configured(tenant, name) {
            return Err(configured_error(name));
        }
        self.file.change(tenant, |all| {
            let index = all.iter().position(|old| old.slo.name() == old_name).ok_or_else(|| slo_not_found(old_name))?;
            if name != old_name && all.iter().any(|other| other.slo.name() == name) {
                return Err(name_taken(name));
            }
            all[index] = new.clone();
            Ok(())
        })
    }

    /// Removes a saved SLO. Blocks for the disk.
    pub fn remove(&self, tenant: &TenantName, name: &str) -> Result<(), ApiError> {
        self.file.change(tenant, |all| match all.iter().position(|saved| saved.slo.name() == name) {
            Some(index) => {
                all.remove(index);
                Ok(())
            }
            None if self.is_configured(tenant, name) => Err(configured_error(name)),
            None => Err(slo_not_found(name)),
        })
    }

    /// A copy of the counts that were last kept for an indicator.
    pub fn history(&self, tenant: &TenantName, indicator: &Indicator) -> RequestHistory {
        let histories = self.histories.lock();
        let found = histories.iter().find(|(owner, counted, _)| owner == tenant && counted == indicator);
        found.map(|(_, _, history)| history.clone()).unwrap_or_default()
    }

    /// Keeps the counts of an indicator for the next request.
    pub fn keep_history(&self, tenant: &TenantName, indicator: &Indicator, history: RequestHistory) {
        let mut histories = self.histories.lock();
        histories.retain(|(owner, counted, _)| owner != tenant || counted != indicator);
        if histories.len() >= SLO_HISTORIES_MAX {
            histories.pop_front();
        }
        histories.push_back((tenant.clone(), indicator.clone(), history));
    }
}

/// The error for a name that no SLO has.
pub fn slo_not_found(name: &str) -> ApiError {
    ApiError::new(ErrorClass::NotFound, wording::alerting::slo_not_found(name))
}

fn name_taken(name: &str) -> ApiError {
    ApiError::parameter("name", wording::alerting::slo_exists(name))
}

fn configured_error(name: &str) -> ApiError {
    ApiError::parameter("name", wording::alerting::slo_is_configured(name))
}

impl Entry for SavedSlo {
    const FILE: &str = "slos";
    const FORMAT: StateFormat =
        StateFormat { magic: *b"OTRSLOBJ", version: 1, bytes_max: SLOS_BYTES_MAX, layout: StateLayout::Single };

    fn name(&self) -> &str {
        self.slo.name()
    }

    fn write(&self, out: &mut Vec<u8>) {
        let Indicator { service, route, environment, latency } = self.slo.indicator();
        for text in [self.slo.name(), service, route, environment, &self.by] {
            put_text(out, text);
        }
        let latency_micros =
            u64::try_from(latency.unwrap_or_default().as_micros()).expect("a threshold is at most an hour");
        out.extend(self.slo.objective().to_le_bytes());
        out.extend(latency_micros.to_le_bytes());
        out.extend(self.saved_ms.to_le_bytes());
    }

    fn read(input: &mut ByteReader<'_>) -> Option<SavedSlo> {
        let name = input.text()?.to_owned();
        let service = input.text()?.to_owned();
        let route = input.text()?.to_owned();
        let environment = input.text()?.to_owned();
        let by = input.text()?.to_owned();
        let objective = f64::from_bits(input.u64()?);
        let latency = Some(Duration::from_micros(input.u64()?)).filter(|latency| !latency.is_zero());
        let saved_ms = input.i64()?;
        let indicator = Indicator { service, route, environment, latency };
        let slo = Slo::new(SloConfig { name, indicator, objective }).ok()?;
        Some(SavedSlo { slo, by, saved_ms })
    }

    /// It stands for the thirteen rules of the SLO while they are evaluated. Each has the texts several times.
    fn bytes(&self) -> usize {
        let Indicator { service, route, environment, .. } = self.slo.indicator();
        32_768 + 64 * (self.slo.name().len() + service.len() + route.len() + environment.len()) + self.by.len()
    }
}

#[cfg(test)]
mod tests;
