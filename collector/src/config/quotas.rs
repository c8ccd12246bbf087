//! The section `collector.quotas`: how much each tenant may send.

use basics::Allowance;
use basics::TenantName;
use pipeline::limits::QUOTA_BURST_SECONDS;
use pipeline::{Quota, QuotaSettings};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::config::{Check, ConfigSize};
use std::collections::BTreeMap;
use std::num::NonZeroU64;

const KEY: &str = "collector.quotas";

/// Ingestion quotas per tenant; unlimited by default. Requests over a quota are refused with a retry hint.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct QuotasConfig {
    /// The quota of each tenant that is not listed under `tenants`.
    pub each_tenant: QuotaConfig,
    /// Quotas of individual tenants, each replacing `each_tenant` entirely: `shop: { bytes_per_second: 4MiB }`. An
    /// empty one, `{}`, means no limit.
    pub tenants: BTreeMap<String, QuotaConfig>,
}

/// The quota of one tenant. An omitted key means no limit.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct QuotaConfig {
    /// Maximum burst in bytes after an idle period. Ten seconds' worth by default.
    #[schemars(extend("x-least" = "1KiB"))]
    pub burst_bytes: Option<ConfigSize>,
    /// Maximum burst in records after an idle period. Ten seconds' worth by default.
    #[schemars(range(min = 1))]
    pub burst_records: Option<u64>,
    /// Request bytes per second, after decompression.
    #[schemars(extend("x-least" = "1KiB"))]
    pub bytes_per_second: Option<ConfigSize>,
    /// Records per second, log records and spans together.
    #[schemars(range(min = 1))]
    pub records_per_second: Option<u64>,
}

impl QuotasConfig {
    /// Reports invalid tenant names, and bursts without a rate.
    pub(super) fn check(&self, check: &mut Check<'_>) {
        self.each_tenant.check(&format!("{KEY}.each_tenant"), check);
        for (name, quota) in &self.tenants {
            let key = format!("{KEY}.tenants.{name}");
            if name == TenantName::self_tenant().as_str() {
                let message = "the process's own telemetry is never limited by a quota";
                check.refuse(&[&key], message, "any other tenant");
            } else if name.parse::<TenantName>().is_err() {
                let allowed = "1 to 64 of a-z, 0-9, _ and -, beginning with a letter or digit";
                check.refuse(&[&key], format!("{name:?} is not a valid tenant name"), allowed);
            }
            quota.check(&key, check);
        }
    }

    /// The checked settings.
    pub(super) fn settings(&self) -> QuotaSettings {
        let tenants = self.tenants.iter().filter_map(|(name, quota)| Some((name.parse().ok()?, quota.settings())));
        QuotaSettings { each_tenant: self.each_tenant.settings(), tenants: tenants.collect() }
    }
}

impl QuotaConfig {
    fn check(&self, key: &str, check: &mut Check<'_>) {
        let pairs = [
            ("burst_bytes", self.burst_bytes.is_some(), "bytes_per_second", self.bytes_per_second.is_some()),
            ("burst_records", self.burst_records.is_some(), "records_per_second", self.records_per_second.is_some()),
        ];
        for (burst, has_burst, rate, has_rate) in pairs {
            if has_burst && !has_rate {
                let keys = [format!("{key}.{burst}"), format!("{key}.{rate}")];
                let allowed = format!("together with {rate}");
                check.refuse(&[&keys[0], &keys[1]], "a burst has no effect without a rate", allowed);
            }
        }
    }

    fn settings(&self) -> Quota {
        let burst_bytes = self.burst_bytes.map(|size| size.0);
        Quota {
            bytes: self.bytes_per_second.map(|rate| allowance(rate.0, burst_bytes)),
            records: self.records_per_second.map(|rate| allowance(rate, self.burst_records)),
        }
    }
}

fn allowance(per_second: u64, burst: Option<u64>) -> Allowance {
    // The schema refuses a rate of 0; a configuration built in code gets the lowest rate instead.
    let per_second = NonZeroU64::new(per_second).unwrap_or(NonZeroU64::MIN);
    Allowance { per_second, burst: burst.unwrap_or(per_second.get().saturating_mul(QUOTA_BURST_SECONDS)) }
}
