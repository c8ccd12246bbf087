//! Holds the latest state of rules and alerts, with the silences and the saved rules. The runners write it, and the API reads it.
//!
//! Always true: an alert that is sent has the label [`TENANT_LABEL`] with the name of its tenant, or lacks it if that is
//! `default`. No rule and no data can change that.

use crate::incidents::{self, IncidentRecord, Incidents, StoredIncident};
use crate::saved_rules::{SAVED_RULES_FILE, SavedRules};
use crate::silences::{Silence, Silences};
use crate::slos::{CONFIGURED_SLOS_FILE, SAVED_SLOS_FILE, SavedSlo, Slos};
use crate::tenant_label::{TENANT_LABEL, tenant_label};
use crate::triage::{ExceptionTriage, StoredTriage};
use basics::{Clock, Disk, TenantName};
use model::{CollectorId, LabelSet};
use parking_lot::Mutex;
use rules::{GroupView, Slo};
use service::tenant_file::{self, ReadError, TenantEntries};
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use wording::Language;
use wording::Wording;

/// Takes the value of a label that a rule or its data named like [`TENANT_LABEL`].
const EXPORTED_LABEL: &str = "exported_outrigger_tenant";

/// The two kinds of rules. Different collectors may evaluate them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RuleSource {
    /// The rule files.
    Files,
    /// The rules that tenants have saved.
    Saved,
}

/// Which collector evaluates a kind of rules, and sends its alerts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum EvaluatedBy {
    /// This one.
    #[default]
    Own,
    /// Another one, or none at present.
    Other(Option<CollectorId>),
}

type Groups = Vec<Arc<GroupView>>;

/// The rules of all groups as they were after the last evaluation.
pub struct RuleRegistry {
    external_labels: LabelSet,
    /// With the tenant whose data the rule files cover: alerts reveal its labels and values.
    of_files: Mutex<(TenantName, Groups)>,
    of_saved: Mutex<BTreeMap<TenantName, Groups>>,
    /// By [`RuleSource`].
    evaluated_by: Mutex<[EvaluatedBy; 2]>,
    do_files_differ: AtomicBool,
    /// The silences of all tenants.
    pub silences: Arc<Silences>,
    /// The rules that tenants have saved.
    pub saved: SavedRules,
    /// The SLOs of the configuration, and those that tenants have saved.
    pub slos: Slos,
    /// The language of notifications, once the runners exist.
    pub(crate) language: OnceLock<Language>,
    /// The incidents that are tracked.
    pub incidents: Incidents,
    /// The exceptions that people have resolved or ignored.
    pub exceptions: ExceptionTriage,
    /// What searches for findings have read. The watcher and the API share it.
    pub findings_cache: Arc<findings::FindingsCache>,
    /// The address of the web UI once it is bound. Links to incidents use it unless there is an external URL.
    pub own_url: OnceLock<String>,
    /// No rule is evaluated while this is set: the newest samples of the process's own metrics may be those of an earlier run.
    pub awaits_own_metrics: AtomicBool,
}

impl RuleRegistry {
    /// Reads the silences and saved rules of a data directory. `tenant` is that of the rule files.
    pub fn open(
        tenant: TenantName,
        external_labels: LabelSet,
        disk: &Arc<dyn Disk>,
        dir: &Path,
        clock: Arc<dyn Clock>,
        findings_memory: basics::MemoryBudget,
    ) -> RuleRegistry {
        let silences = Arc::new(Silences::open(disk.clone(), dir, clock));
        let saved = SavedRules::open(disk.clone(), dir);
        let of_files = Mutex::new((tenant, Groups::new()));
        let (of_saved, evaluated_by, do_files_differ, own_url) = Default::default();
        let incidents = Incidents::open(disk.clone(), dir);
        RuleRegistry {
            external_labels,
            of_files,
            of_saved,
            evaluated_by,
            do_files_differ,
            silences,
            saved,
            slos: Slos::open(disk.clone(), dir),
            language: OnceLock::new(),
            incidents,
            exceptions: ExceptionTriage::open(disk.clone(), dir),
            findings_cache: Arc::new(findings::FindingsCache::new(findings_memory)),
            own_url,
            awaits_own_metrics: AtomicBool::new(false),
        }
    }

    /// The silences, the saved rules and the incidents, for sharing them with other collectors.
    pub fn entries(&self) -> Vec<Arc<dyn TenantEntries>> {
        vec![
            self.silences.file.clone(),
            self.saved.0.clone(),
            self.slos.file.clone(),
            self.incidents.tracked.clone(),
            self.incidents.history.clone(),
            self.exceptions.0.clone(),
        ]
    }

    /// Says which collector evaluates a kind of rules. One that evaluates neither copies no silences to Alertmanagers.
    pub fn set_evaluated_by(&self, source: RuleSource, collector: EvaluatedBy) {
        let mut both = self.evaluated_by.lock();
        both[source as usize] = collector;
        self.silences.is_copied_elsewhere.store(!both.contains(&EvaluatedBy::Own), Ordering::Relaxed);
    }

    /// Returns the collector that evaluates a group.
    pub fn evaluated_by(&self, group: &GroupView) -> EvaluatedBy {
        let is_saved = group.file == SAVED_RULES_FILE || group.file == SAVED_SLOS_FILE;
        let source = if is_saved { RuleSource::Saved } else { RuleSource::Files };
        self.evaluated_by.lock()[source as usize]
    }

    /// Says whether the own rule files differ from those in effect. The start of that is logged.
    pub fn set_files_differ(&self, do_differ: bool) {
        if !self.do_files_differ.swap(do_differ, Ordering::Relaxed) && do_differ {
            tracing::warn!("{}", wording::alerting::rule_files_differ());
        }
    }

    /// What a tenant is told about that.
    pub fn problem_of_files(&self, tenant: &TenantName) -> Option<Wording> {
        (self.do_files_differ.load(Ordering::Relaxed) && self.has_files(tenant))
            .then(wording::alerting::rule_files_differ)
    }

    /// Verifies those files without changing them. Gives the name of each, and its number of entries or its damage.
    pub fn check(disk: &dyn Disk, dir: &Path) -> Vec<(&'static str, Result<usize, ReadError>)> {
        vec![
            tenant_file::check::<Silence>(disk, dir),
            tenant_file::check::<crate::saved_rules::SavedRule>(disk, dir),
            tenant_file::check::<SavedSlo>(disk, dir),
            tenant_file::check::<StoredIncident>(disk, dir),
            tenant_file::check::<IncidentRecord>(disk, dir),
            tenant_file::check::<StoredTriage>(disk, dir),
        ]
    }

    /// Replaces the state of the rule files with the latest evaluation, which covered this tenant.
    pub fn set(&self, tenant: &TenantName, groups: Vec<GroupView>) {
        let new = (tenant.clone(), groups.into_iter().map(Arc::new).collect());
        *self.of_files.lock() = new;
    }

    /// Like [`RuleRegistry::set`], for the saved rules of a tenant.
    pub fn set_saved(&self, tenant: &TenantName, groups: Vec<GroupView>) {
        let groups = groups.into_iter().map(Arc::new).collect();
        self.of_saved.lock().insert(tenant.clone(), groups);
    }

    /// Whether the rule files are this tenant's.
    pub fn has_files(&self, tenant: &TenantName) -> bool {
        *tenant == self.of_files.lock().0
    }

    /// The tenant of the rule files, and the texts of their queries.
    pub fn file_queries(&self) -> (TenantName, Vec<String>) {
        let (tenant, groups) = self.of_files.lock().clone();
        (tenant, groups.iter().flat_map(|group| &group.rules).map(|view| view.rule.query_text().to_owned()).collect())
    }

    /// The groups of the rule files, if they are this tenant's.
    pub fn file_groups(&self, tenant: &TenantName) -> Groups {
        let (owner, groups) = &*self.of_files.lock();
        if owner == tenant { groups.clone() } else { Groups::new() }
    }

    pub(crate) fn saved_groups(&self, tenant: &TenantName) -> Groups {
        self.of_saved.lock().get(tenant).cloned().unwrap_or_default()
    }

    /// All groups that a tenant may see.
    pub fn groups(&self, tenant: &TenantName) -> Groups {
        [self.file_groups(tenant), self.saved_groups(tenant)].concat()
    }

    /// The language of notifications.
    pub fn language(&self) -> Language {
        self.language.get().copied().unwrap_or_default()
    }

    /// Writes the rules of SLOs as they are evaluated.
    pub fn slo_rules<'a>(&self, slos: impl IntoIterator<Item = &'a Slo>) -> String {
        Slo::rule_file(slos, self.language())
    }

    /// The groups that were generated for an SLO.
    pub fn slo_groups(&self, tenant: &TenantName, slo: &Slo) -> Groups {
        let mut groups = self.groups(tenant);
        groups.retain(|group| {
            [CONFIGURED_SLOS_FILE, SAVED_SLOS_FILE].contains(&&*group.file) && slo.has_group(&group.name)
        });
        groups
    }

    /// The labels with which a tenant's alert is sent, and by which it is silenced.
    pub fn sent_labels(&self, tenant: &TenantName, labels: &LabelSet) -> LabelSet {
        let label = Some(tenant_label(tenant)).filter(|name| !name.is_empty());
        let labels = self.external_labels.iter().chain(labels.iter()).map(|(name, value)| {
            (if **name == *TENANT_LABEL { EXPORTED_LABEL.into() } else { name.clone() }, value.clone())
        });
        LabelSet::new(labels.chain(label.map(|name| (TENANT_LABEL.into(), name.into()))).collect())
    }

    /// The labels, as they are sent, of a tenant's pending and firing alerts, and of its open incidents.
    pub fn alert_labels(&self, tenant: &TenantName) -> Vec<LabelSet> {
        let groups = self.groups(tenant);
        let alerts = groups.iter().flat_map(|group| &group.rules).flat_map(|rule| &rule.alerts);
        let open = self.incidents.for_tenant(tenant).into_iter().filter(|incident| incident.closed.is_none());
        let labels = alerts
            .map(|alert| alert.labels.clone())
            .chain(open.flat_map(|incident| incidents::incident_labels(&incident)));
        labels.map(|labels| self.sent_labels(tenant, &labels)).collect()
    }
}

#[cfg(test)]
mod tests;
