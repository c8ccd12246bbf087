//! The operator's rules for masking secrets. `admission/masking.rs` applies them.

use basics::TenantName;
use mask::MaskRule;
use std::hash::RandomState;
use std::sync::Arc;

/// The rules of all tenants.
#[derive(Debug, Clone)]
pub struct MaskSettings {
    /// What is masked. The default preset comes last.
    pub masks: Vec<NamedRule>,
    /// The random key of the tags in masked labels. It is never written, so a tag tells nothing about its secret.
    pub tag_key: RandomState,
}

/// A rule, with the name under which it is counted.
#[derive(Debug, Clone)]
pub struct NamedRule {
    /// Its name.
    pub name: Arc<str>,
    /// The tenants that it applies to; all when empty.
    pub tenants: Vec<TenantName>,
    /// The rule.
    pub rule: MaskRule,
}
