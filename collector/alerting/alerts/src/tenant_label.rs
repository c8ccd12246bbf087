//! The label that tells the alerts of tenants apart at their receivers.

use basics::TenantName;
use model::LabelSet;
use service::tenant_file::tenant_named;

/// The name of the label.
pub(crate) const TENANT_LABEL: &str = "outrigger_tenant";

/// The value of [`TENANT_LABEL`] for a tenant.
pub(crate) fn tenant_label(tenant: &TenantName) -> &str {
    if *tenant == TenantName::default_tenant() { "" } else { tenant.as_str() }
}

/// The tenant of an alert that is sent.
pub(crate) fn tenant_from_labels(labels: &LabelSet) -> Option<TenantName> {
    labels.value(TENANT_LABEL).map_or_else(|| Some(TenantName::default_tenant()), |name| tenant_named(name))
}
