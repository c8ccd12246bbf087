//! The section `collector.dashboards`.

use basics::TenantName;
use dashboard_api::DashboardFolder;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::config::Check;
use std::path::PathBuf;

/// Dashboards that are provisioned from files.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct DashboardsConfig {
    /// A folder with one dashboard in each `.yaml` or `.yml` file. Files are reloaded when they change. An invalid file is
    /// reported, and its last valid version stays in effect.
    pub folder: Option<PathBuf>,
    /// The tenant that sees these dashboards.
    #[schemars(length(min = 1))]
    pub tenant: String,
}

impl Default for DashboardsConfig {
    fn default() -> Self {
        DashboardsConfig { folder: None, tenant: "default".to_owned() }
    }
}

impl DashboardsConfig {
    /// Reports an invalid tenant.
    pub(super) fn check(&self, check: &mut Check<'_>) {
        if self.tenant.parse::<TenantName>().is_err() {
            let allowed = "1 to 64 of a-z, 0-9, _ and -, beginning with a letter or digit";
            let message = format!("{:?} is not a valid tenant name", self.tenant);
            check.refuse(&["collector.dashboards.tenant"], message, allowed);
        }
    }

    /// The folder of a checked configuration, if it has one. It has not been read.
    pub fn settings(&self) -> Option<DashboardFolder> {
        Some(DashboardFolder::new(self.folder.clone()?, self.tenant.parse().ok()?))
    }
}
