//! `service=cart.shop`: a service by the label that answers give it, where that is more than its name.
//! `service=shop/cart`: a service by the `job` of its metrics, which is all that a dashboard knows of it.
//!
//! A label is compared whole, so `service:shop` does not find every service of that namespace.

use crate::guard::{QueryGuard, Stop};
use crate::value_test::WORK_PER_VALUE;
use model::{Field, Filter, Stream, TextTarget, UNNAMED_SERVICE};
use std::collections::HashSet;

/// The labels that are looked for.
#[derive(Debug)]
pub(crate) struct ServiceLabelTest {
    /// In lower case when the case is ignored.
    labels: HashSet<String>,
    is_case_ignored: bool,
}

/// False for a value that matches only the services with this very name.
pub fn may_be_service_label(value: &str) -> bool {
    value.contains(['.', '/']) || value == UNNAMED_SERVICE
}

impl ServiceLabelTest {
    /// `None` when the filter is not about a service, or has no value that could be a label.
    pub(crate) fn from_filter(filter: &Filter) -> Option<ServiceLabelTest> {
        let values = match filter {
            Filter::Equals { field: Field::Service, value } => std::slice::from_ref(value),
            Filter::OneOf { field: Field::Service, values } => values,
            Filter::Text { target: TextTarget::Field(Field::Service), term }
            | Filter::Exact { target: TextTarget::Field(Field::Service), term } => std::slice::from_ref(&term.text),
            _ => return None,
        };
        let mut test =
            ServiceLabelTest { labels: HashSet::new(), is_case_ignored: matches!(filter, Filter::Text { .. }) };
        let values = values.iter().map(|value| test.folded(value.to_string()));
        test.labels = values.filter(|value| may_be_service_label(value)).collect();
        (!test.labels.is_empty()).then_some(test)
    }

    pub(crate) fn passes(&self, stream: &Stream, guard: &QueryGuard) -> Result<bool, Stop> {
        let id = stream.service_id();
        guard.spend(4 * (WORK_PER_VALUE + id.name.len() + id.namespace.len() + id.k8s_namespace.len()))?;
        let is_unnamed = *id.name == *UNNAMED_SERVICE && self.labels.contains(UNNAMED_SERVICE);
        let namespaces = [&id.namespace, &id.k8s_namespace].into_iter().filter(|namespace| !namespace.is_empty());
        let jobs = namespaces.map(|namespace| format!("{namespace}/{}", id.name));
        Ok(is_unnamed
            || id.qualified_names().into_iter().chain(jobs).any(|name| self.labels.contains(&self.folded(name))))
    }

    fn folded(&self, text: String) -> String {
        if self.is_case_ignored { text.to_lowercase() } else { text }
    }
}
