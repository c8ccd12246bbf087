//! The section `collector.rules`: what is asked again and again, and who is alarmed.

use crate::rules_file;
use crate::rules_rooms::RulesSettings;
use basics::TenantName;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::config::{Check, ConfigDuration};
use std::path::PathBuf;
use std::time::Duration;

const KEY: &str = "collector.rules";

/// Recording and alerting rules over metrics, in the files that Prometheus has for them.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RulesConfig {
    /// Files with rules. They are read again when they change; a file with a mistake changes nothing, and the log names the mistake.
    pub files: Vec<PathBuf>,
    /// How often rules are evaluated whose group does not say.
    #[schemars(extend("x-least" = "1s"))]
    pub interval: ConfigDuration,
    /// Whose metrics they are about.
    #[schemars(length(min = 1))]
    pub tenant: String,
    /// Alertmanagers that hear of alerts: `http://alertmanager:9093`.
    pub alertmanagers: Vec<String>,
    /// Addresses that get alerts by POST, in the form in which Alertmanager calls its webhooks.
    pub webhooks: Vec<String>,
}

impl Default for RulesConfig {
    fn default() -> Self {
        RulesConfig {
            files: Vec::new(),
            interval: ConfigDuration(Duration::from_secs(60)),
            tenant: "default".to_owned(),
            alertmanagers: Vec::new(),
            webhooks: Vec::new(),
        }
    }
}

impl RulesConfig {
    /// Rules may be about the metrics of the process itself, whose tenant no caller can be.
    fn tenant(&self) -> Option<TenantName> {
        let own = TenantName::self_tenant();
        if self.tenant == own.as_str() { Some(own) } else { self.tenant.parse().ok() }
    }

    /// The same after checking.
    pub(crate) fn settings(&self) -> RulesSettings {
        RulesSettings {
            files: self.files.clone(),
            interval: self.interval.0,
            tenant: self.tenant().unwrap_or_else(TenantName::default_tenant),
            alertmanagers: self.alertmanagers.clone(),
            webhooks: self.webhooks.clone(),
        }
    }

    /// Notes files with mistakes, and addresses that lead nowhere.
    pub(super) fn check(&self, check: &mut Check<'_>) {
        for (index, file) in self.files.iter().enumerate() {
            if let Err(mistakes) = rules_file::load(file, self.interval.0) {
                let key = format!("{KEY}.files[{index}]");
                check.refuse(&[&key], mistakes.trim_end().to_owned(), "a file of rules as Prometheus reads it");
            }
        }
        for (list, urls) in [("alertmanagers", &self.alertmanagers), ("webhooks", &self.webhooks)] {
            for (index, url) in urls.iter().enumerate() {
                if !super::bridges::is_address(url) {
                    let key = format!("{KEY}.{list}[{index}]");
                    let allowed = "http://host:port or https://host:port, without a user";
                    check.refuse(&[&key], format!("{url:?} is no address"), allowed);
                }
            }
        }
        if self.tenant().is_none() {
            let message = format!("{:?} is no tenant", self.tenant);
            check.refuse(&[&format!("{KEY}.tenant")], message, "1 to 64 of a-z, 0-9, _ and -");
        }
    }
}
