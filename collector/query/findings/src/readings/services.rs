//! Names the service that a series belongs to.

use super::reader::instance_from_labels;
use crate::context::FindingsContext;
use crate::sources::FindingsSources;
use model::{LabelSet, Value};
use std::collections::HashMap;

/// The services that send logs or spans. The CPU and memory of other workloads are no findings.
#[derive(Default)]
pub(super) struct Services {
    /// By their names, and by the names of their pods and instances.
    by_name: HashMap<Box<str>, Box<str>>,
    by_instance: HashMap<Box<str>, Box<str>>,
}

impl Services {
    pub(super) fn new(context: &FindingsContext<'_>, sources: FindingsSources<'_>, is_needed: bool) -> Services {
        let mut services = Services::default();
        if is_needed {
            for snapshot in [sources.logs, sources.spans] {
                insights::for_each_stream(snapshot, context.window(), context.guard, &mut |stream| {
                    if stream.is_of_events() {
                        return;
                    }
                    let id = stream.service_id();
                    let label = context.names.label(&id);
                    for key in ["k8s.pod.name", "service.instance.id"] {
                        if let Some(Value::Str(instance)) = stream.attribute(key) {
                            services.by_instance.insert(instance.clone(), label.clone());
                        }
                    }
                    services.by_name.insert(id.name, label);
                });
            }
        }
        services
    }

    pub(super) fn named_by(&self, labels: &LabelSet) -> Option<Box<str>> {
        let job = labels.get("job").rsplit('/').next().unwrap_or("");
        let pod = labels.value("pod").or_else(|| labels.value("k8s_pod_name")).map_or("", |pod| pod);
        // A pod is named after its workload: `cart-5d8f-x2x7q`.
        let workloads = pod.rmatch_indices('-').map(|(at, _)| &pod[..at]);
        let container = instance_from_labels(labels).1;
        let by_name = [job, &container].into_iter().chain(workloads).find_map(|name| self.by_name.get(name));
        let by_pod = self.by_instance.get(pod);
        by_pod.or(by_name).or_else(|| self.by_instance.get(labels.get("instance"))).cloned()
    }
}
