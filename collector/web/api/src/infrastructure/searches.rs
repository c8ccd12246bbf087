//! Writes the searches for the events, the log records and the spans of a host, a workload or a pod.

use infrastructure::{Details, Target};
use insights::query_text::{equals, for_service, one_of};
use model::conventions::{NAMESPACE, NODE, POD};
use std::collections::BTreeSet;

/// Selects the events of Kubernetes among log records.
const EVENTS: &str = "k8s.object.kind:*";

pub(super) struct Searches {
    pub(super) events: String,
    pub(super) logs: String,
    pub(super) spans: String,
}

pub(super) fn for_target(target: Target<'_>, details: &Details) -> Searches {
    let workload = details.workload.as_ref();
    let namespace = workload.map(|workload| &*workload.id.namespace).filter(|namespace| !namespace.is_empty());
    // An SDK may state no namespace. An event always does, and has the names of OpenTelemetry.
    let in_namespace = namespace.map_or_else(String::new, |namespace| format!(" {}", equals(NAMESPACE[0], namespace)));
    let near_namespace = namespace.map_or_else(String::new, |_| format!(" (NOT {}:* OR{in_namespace})", NAMESPACE[0]));
    let (events, records) = match target {
        Target::Host { name, .. } => {
            let ways: Vec<String> = NODE.into_iter().chain(["host.name"]).map(|key| equals(key, name)).collect();
            (equals(NODE[0], name), format!("({})", ways.join(" OR ")))
        }
        Target::Pod { name, .. } => {
            let pod = equals(POD[0], name);
            let stated = format!("({pod} OR {}){near_namespace}", equals("host.name", name));
            // By itself, a field `namespace` may be the application's own.
            let labels = [Some(equals(POD[1], name)), namespace.map(|namespace| equals(NAMESPACE[1], namespace))];
            let labelled: Vec<String> = labels.into_iter().flatten().collect();
            (format!("{pod}{in_namespace}"), format!("(({stated}) OR ({}))", labelled.join(" ")))
        }
        Target::Workload { name, .. } | Target::Service(name) => {
            let service = workload.and_then(|workload| workload.service.as_deref()).unwrap_or(name);
            // Events are named after the workload, which its service need not be.
            let names: BTreeSet<&str> =
                [service].into_iter().chain(workload.map(|workload| &*workload.id.name)).collect();
            (
                format!("{}{in_namespace}", one_of("service", names.into_iter())),
                format!("{}{near_namespace}", for_service(service)),
            )
        }
    };
    Searches { events: format!("{EVENTS} {events}"), logs: format!("{records} NOT {EVENTS}"), spans: records }
}
