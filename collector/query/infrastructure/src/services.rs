//! Tells which service runs in a pod or on a host, from the resources of its log records and spans.
//!
//! Start at [`Services::add`].

use crate::object::ObjectId;
use log_parser::pod_name::workload_of_pod;
use model::conventions::{NAMESPACE, NODE, POD};
use model::{ServiceNames, Stream};
use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

/// The services of one name or pod.
type Senders = Vec<Sender>;

/// A service with the cluster and the namespace that its records state. Each is empty if they state none.
#[derive(Debug, Clone)]
struct Sender {
    cluster: Box<str>,
    namespace: Box<str>,
    service: Arc<str>,
}

/// The services that send log records or spans.
#[derive(Debug, Default)]
pub struct Services {
    by_pod: HashMap<Box<str>, Senders>,
    /// By the name of the workload that their pods are named after.
    by_workload: HashMap<Box<str>, Senders>,
    by_name: HashMap<Box<str>, Senders>,
    by_host: HashMap<Box<str>, BTreeSet<Arc<str>>>,
}

impl Services {
    /// Notes where a stream comes from. A later one wins, so add those of spans last: an agent only guesses the service.
    pub fn add(&mut self, stream: &Stream, names: &ServiceNames) {
        if stream.service().is_none() || stream.is_of_events() {
            return;
        }
        let id = stream.service_id();
        let label: Arc<str> = names.label(&id).into();
        let cluster = stream.resource_text("k8s.cluster.name").unwrap_or_default().into();
        let sender = Sender {
            cluster,
            namespace: stream.resource_text_by(&NAMESPACE).unwrap_or_default().into(),
            service: label.clone(),
        };
        let host = stream.resource_text("host.name");
        // An SDK that knows nothing of Kubernetes still has the pod's name as that of its host.
        if let Some(pod) = stream.resource_text_by(&POD).or(host) {
            note(&mut self.by_pod, pod, &sender);
            note(&mut self.by_workload, workload_of_pod(pod), &sender);
        }
        note(&mut self.by_name, &id.name, &sender);
        if let Some(host) = stream.resource_text_by(&NODE).or(host) {
            self.by_host.entry(host.into()).or_default().insert(label);
        }
    }

    /// The service of a workload, given some of its pods; `None` if it sends neither log records nor spans.
    pub fn of_workload<'p>(&self, workload: &ObjectId, mut pods: impl Iterator<Item = &'p str>) -> Option<Arc<str>> {
        let by_pod = pods.find_map(|pod| find(&self.by_pod, pod, workload));
        let by_workload = || find(&self.by_workload, &workload.name, workload);
        by_pod.or_else(by_workload).or_else(|| find(&self.by_name, &workload.name, workload)).cloned()
    }

    /// The name that a workload has in findings: its service, or else its own. That has its namespace if a service elsewhere
    /// has the same name.
    pub fn name_of<'p>(&self, workload: &ObjectId, pods: impl Iterator<Item = &'p str>) -> Arc<str> {
        match self.of_workload(workload, pods) {
            Some(service) => service,
            None if self.by_name.contains_key(&*workload.name) => {
                format!("{}.{}", workload.name, workload.namespace).into()
            }
            None => workload.name.clone(),
        }
    }

    /// The services whose records name a host.
    pub fn on_host(&self, host: &str) -> impl Iterator<Item = &Arc<str>> {
        self.by_host.get(host).into_iter().flatten()
    }
}

fn note(index: &mut HashMap<Box<str>, Senders>, name: &str, sender: &Sender) {
    let known = index.entry(name.into()).or_default();
    known.retain(|other| other.cluster != sender.cluster || other.namespace != sender.namespace);
    known.push(sender.clone());
}

/// Finds the service of a name that may run where a workload does.
fn find<'s>(index: &'s HashMap<Box<str>, Senders>, name: &str, workload: &ObjectId) -> Option<&'s Arc<str>> {
    let mut senders = index.get(name)?.iter();
    let fitting = senders
        .rfind(|sender| may_be(&sender.cluster, &workload.cluster) && may_be(&sender.namespace, &workload.namespace));
    fitting.map(|sender| &sender.service)
}

/// Whether two names are equal, or one is unknown.
fn may_be(left: &str, right: &str) -> bool {
    left.is_empty() || right.is_empty() || left == right
}
