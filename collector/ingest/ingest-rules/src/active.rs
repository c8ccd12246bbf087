//! The rules that are in effect, which a reload or a tenant replaces while requests use them.
//!
//! The rules of the file run first, and then those that the tenant has saved.

use crate::rule::{Rule, Step};
use basics::{TenantId, TenantName};
use model::Signal;
use parking_lot::RwLock;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use wording::Wording;

/// The current rules of a collector.
#[derive(Debug, Default)]
pub struct ActiveRules {
    file: RwLock<Option<FileState>>,
    /// Only tenants that have some.
    saved: RwLock<BTreeMap<TenantName, Vec<Arc<Rule>>>>,
    /// A rule that keeps a share has been in effect since the start.
    has_sampled: AtomicBool,
    /// Rules were saved at some time, so an earlier run may have sampled records.
    has_saved_earlier: AtomicBool,
    /// For each store that was searched for them, whether it has records that were sampled before the start.
    sampled_earlier: RwLock<BTreeMap<(TenantId, Signal), bool>>,
}

#[derive(Debug, Default)]
struct FileState {
    rules: Vec<Arc<Rule>>,
    error: Option<Wording>,
}

impl ActiveRules {
    /// Replaces the rules of the file. A request that has begun keeps the earlier ones.
    pub fn replace(&self, rules: Vec<Rule>) {
        self.note_sampling(&rules);
        *self.file.write() = Some(FileState { rules: rules.into_iter().map(Arc::new).collect(), error: None });
    }

    /// Replaces the saved rules of a tenant. They apply to that tenant alone, whichever tenants they name.
    pub fn replace_saved(&self, tenant: &TenantName, rules: Vec<Rule>) {
        self.note_sampling(&rules);
        if rules.is_empty() {
            self.saved.write().remove(tenant);
            return;
        }
        let own = rules.into_iter().map(|rule| Arc::new(Rule { tenants: vec![tenant.clone()], ..rule })).collect();
        self.saved.write().insert(tenant.clone(), own);
    }

    /// Notes that an earlier run had saved rules, which may be gone.
    pub fn note_saved_earlier(&self) {
        self.has_saved_earlier.store(true, Ordering::Relaxed);
    }

    /// Notes why the file cannot be loaded. Its earlier rules stay in effect.
    pub fn note_error(&self, error: Wording) {
        self.file.write().get_or_insert_default().error = Some(error);
    }

    /// Why the file as it is now is not in effect.
    pub fn error(&self) -> Option<Wording> {
        self.file.read().as_ref()?.error.clone()
    }

    /// Whether a tenant may have sampled records. If only an earlier run can have made them, `search` finds that out, once.
    pub fn may_have_sampled(&self, tenant: TenantId, signal: Signal, search: impl FnOnce() -> bool) -> bool {
        if self.has_sampled.load(Ordering::Relaxed) {
            return true;
        }
        if self.file.read().is_none() && !self.has_saved_earlier.load(Ordering::Relaxed) {
            return false;
        }
        let known = self.sampled_earlier.read().get(&(tenant, signal)).copied();
        known.unwrap_or_else(|| {
            let has_any = search();
            self.sampled_earlier.write().insert((tenant, signal), has_any);
            has_any
        })
    }

    fn note_sampling(&self, rules: &[Rule]) {
        if rules.iter().flat_map(|rule| &rule.steps).any(|step| matches!(step, Step::Keep(_))) {
            self.has_sampled.store(true, Ordering::Relaxed);
        }
    }

    /// True when no tenant has a rule.
    pub fn is_empty(&self) -> bool {
        self.file.read().as_ref().is_none_or(|file| file.rules.is_empty()) && self.saved.read().is_empty()
    }

    /// The rules of the file that apply to a tenant, in their order. A tenant without a name gets those for all tenants.
    pub fn in_file(&self, tenant: Option<&TenantName>) -> Vec<Arc<Rule>> {
        let file = self.file.read();
        let rules = file.iter().flat_map(|file| &file.rules);
        rules.filter(|rule| tenant.map_or(rule.tenants.is_empty(), |name| rule.applies_to(name))).cloned().collect()
    }

    /// All rules that apply to a tenant, in the order in which they run.
    pub fn for_tenant(&self, tenant: Option<&TenantName>) -> Vec<Arc<Rule>> {
        let mut rules = self.in_file(tenant);
        if let Some(tenant) = tenant {
            rules.extend(self.saved.read().get(tenant).into_iter().flatten().cloned());
        }
        rules
    }
}
