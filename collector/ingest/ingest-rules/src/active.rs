//! The rules that are in effect, which a reload replaces while requests use them.

use crate::rule::{Rule, Step};
use basics::TenantId;
use model::Signal;
use parking_lot::RwLock;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The current rules of a collector.
#[derive(Debug, Default)]
pub struct ActiveRules {
    file: RwLock<Option<FileState>>,
    /// For each store that was searched for them, whether it has records that were sampled before the start.
    sampled_earlier: RwLock<BTreeMap<(TenantId, Signal), bool>>,
}

#[derive(Debug, Default)]
struct FileState {
    rules: Vec<Arc<Rule>>,
    error: Option<String>,
    has_sampled: bool,
}

impl ActiveRules {
    /// Replaces the rules of the file. A request that has begun keeps the earlier ones.
    pub fn replace(&self, rules: Vec<Rule>) {
        let samples = rules.iter().flat_map(|rule| &rule.steps).any(|step| matches!(step, Step::Keep(_)));
        let has_sampled = samples || self.has_sampled();
        *self.file.write() =
            Some(FileState { rules: rules.into_iter().map(Arc::new).collect(), error: None, has_sampled });
    }

    /// Notes why the file cannot be loaded. Its earlier rules stay in effect.
    pub fn note_error(&self, error: String) {
        self.file.write().get_or_insert_default().error = Some(error);
    }

    /// Why the file as it is now is not in effect.
    pub fn error(&self) -> Option<String> {
        self.file.read().as_ref()?.error.clone()
    }

    /// Whether a tenant may have sampled records. If only an earlier run can have made them, `search` finds that out, once.
    pub fn may_have_sampled(&self, tenant: TenantId, signal: Signal, search: impl FnOnce() -> bool) -> bool {
        if self.has_sampled() || self.file.read().is_none() {
            return self.has_sampled();
        }
        let known = self.sampled_earlier.read().get(&(tenant, signal)).copied();
        known.unwrap_or_else(|| {
            let has_any = search();
            self.sampled_earlier.write().insert((tenant, signal), has_any);
            has_any
        })
    }

    /// Whether a rule that keeps a share has been in effect since the start.
    fn has_sampled(&self) -> bool {
        self.file.read().as_ref().is_some_and(|file| file.has_sampled)
    }

    /// The rules that pass a test, in their order.
    pub fn matching(&self, test: &dyn Fn(&Rule) -> bool) -> Vec<Arc<Rule>> {
        let file = self.file.read();
        file.iter().flat_map(|file| &file.rules).filter(|rule| test(rule)).cloned().collect()
    }
}
