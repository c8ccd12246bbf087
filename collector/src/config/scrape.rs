//! The section `collector.scrape`: Prometheus configuration files, whose exporters are scraped.

use basics::TenantName;
use schemars::JsonSchema;
use scraper::ScrapeSettings;
use serde::{Deserialize, Serialize};
use service::config::Check;
use std::path::PathBuf;

const KEY: &str = "collector.scrape";

/// Scraping of Prometheus exporters.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct ScrapeConfig {
    /// Prometheus configuration files, such as `prometheus.yml`. Their `scrape_configs` are used, and are reloaded when
    /// they change.
    pub files: Vec<PathBuf>,
    /// The tenant of the samples.
    #[schemars(length(min = 1))]
    pub tenant: String,
}

impl Default for ScrapeConfig {
    fn default() -> Self {
        ScrapeConfig { files: Vec::new(), tenant: TenantName::default_tenant().to_string() }
    }
}

impl ScrapeConfig {
    /// The checked settings.
    pub(crate) fn settings(&self) -> ScrapeSettings {
        ScrapeSettings {
            files: self.files.clone(),
            tenant: self.tenant.parse().unwrap_or_else(|_| TenantName::default_tenant()),
        }
    }

    /// Reports the errors of the files. While the collector runs, a file with errors leaves the previous jobs in place.
    pub(super) fn check(&self, check: &mut Check<'_>) {
        if let Err(error) = scraper::load(&self.files) {
            let allowed = "a Prometheus configuration; docs/reference/scraping.md lists the supported keys";
            check.refuse(&[&format!("{KEY}.files")], error.to_string(), allowed);
        }
        if self.tenant.parse::<TenantName>().is_err() {
            let message = format!("{:?} is not a valid tenant name", self.tenant);
            check.refuse(&[&format!("{KEY}.tenant")], message, "1 to 64 of a-z, 0-9, _ and -");
        }
    }
}
