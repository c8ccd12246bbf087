//! Finds the workload of a pod: from the labels of its series, or else from its name.
//!
//! Start at [`Owners::of_pod`].

use crate::object::{ObjectId, ObjectKind};
use log_parser::pod_name;
use model::LabelSet;
use std::collections::HashSet;

/// The longest generated name of a pod, and the part of it that is left for the name of its controller.
pub(crate) const POD_NAME_BYTES_MAX: usize = 63;
pub(crate) const POD_PREFIX_BYTES_MAX: usize = 58;
/// The labels that OpenTelemetry's processor `k8s_attributes` adds, the outermost owner first.
const OWNER_LABELS: [(&str, &str); 6] = [
    ("k8s_deployment_name", "Deployment"),
    ("k8s_statefulset_name", "StatefulSet"),
    ("k8s_daemonset_name", "DaemonSet"),
    ("k8s_cronjob_name", "CronJob"),
    ("k8s_job_name", "Job"),
    ("k8s_replicaset_name", "ReplicaSet"),
];

/// The workloads and Jobs that have series of their own.
#[derive(Debug, Default)]
pub(crate) struct Owners(pub(crate) HashSet<ObjectId>);

impl Owners {
    /// `labels` are those of any series of the pod.
    pub(crate) fn of_pod(&self, pod: &ObjectId, labels: &LabelSet) -> ObjectId {
        let creator = labels.value("created_by_name").map(|name| (labels.get("created_by_kind"), name));
        let labelled = OWNER_LABELS.into_iter().find_map(|(label, kind)| Some((kind, labels.value(label)?)));
        match creator.or(labelled) {
            Some(("Deployment", name)) => pod.sibling(ObjectKind::Deployment, name),
            Some(("StatefulSet", name)) => pod.sibling(ObjectKind::StatefulSet, name),
            Some(("DaemonSet", name)) => pod.sibling(ObjectKind::DaemonSet, name),
            Some(("CronJob", name)) => pod.sibling(ObjectKind::CronJob, name),
            Some(("Job", name)) => of_job(pod, name),
            Some(("ReplicaSet", name)) => self.of_replica_set(&pod.sibling(ObjectKind::Deployment, name)),
            // A static pod, or one without an owner.
            Some(("Node" | "<none>", _)) => pod.clone(),
            Some((_, name)) => pod.sibling(ObjectKind::Pod, name),
            None => self.by_name(pod),
        }
    }

    /// A Deployment appends a hash to the names of its ReplicaSets, and so do controllers such as Argo Rollouts.
    pub(crate) fn of_replica_set(&self, replica_set: &ObjectId) -> ObjectId {
        let name = without_suffix(&replica_set.name).unwrap_or(&replica_set.name);
        let deployment = replica_set.sibling(ObjectKind::Deployment, name);
        if self.0.is_empty() || self.0.contains(&deployment) {
            return deployment;
        }
        let guess = format!("{}-xxxxx", replica_set.name);
        replica_set.sibling(ObjectKind::Pod, pod_name::workload_of_pod(&guess))
    }

    fn by_name(&self, pod: &ObjectId) -> ObjectId {
        let controller = without_suffix(&pod.name).unwrap_or_default();
        let outer = without_suffix(controller).unwrap_or_default();
        let candidates = [
            (ObjectKind::StatefulSet, controller),
            (ObjectKind::DaemonSet, controller),
            (ObjectKind::Job, controller),
            (ObjectKind::Deployment, outer),
            // The pods of an indexed Job have their index in the middle.
            (ObjectKind::Job, outer),
        ];
        let known =
            candidates.into_iter().map(|(kind, name)| pod.sibling(kind, name)).find(|owner| self.0.contains(owner));
        match known.or_else(|| self.by_cut_name(pod)) {
            Some(job) if job.kind == ObjectKind::Job => of_job(pod, &job.name),
            Some(owner) => owner,
            None => match pod_name::workload(&pod.name, None) {
                Some(("k8s.deployment.name", name)) if self.0.is_empty() => pod.sibling(ObjectKind::Deployment, name),
                Some(("k8s.cronjob.name", name)) => pod.sibling(ObjectKind::CronJob, name),
                Some((_, name)) => pod.sibling(ObjectKind::Pod, name),
                None => pod.clone(),
            },
        }
    }

    /// Finds the owner of a pod whose name was cut to leave room for its random suffix.
    fn by_cut_name(&self, pod: &ObjectId) -> Option<ObjectId> {
        if pod.name.len() != POD_NAME_BYTES_MAX {
            return None;
        }
        let prefix = pod.name.get(..POD_PREFIX_BYTES_MAX)?;
        let neighbours = self.0.iter().filter(|owner| owner.cluster == pod.cluster && owner.namespace == pod.namespace);
        let fitting = neighbours.filter(|owner| {
            owner.name.starts_with(prefix)
                || prefix.strip_prefix(&*owner.name).is_some_and(|rest| rest.starts_with('-'))
        });
        fitting.max_by_key(|owner| (owner.name.len(), *owner)).cloned()
    }
}

/// A CronJob appends the minutes since 1970 to the names of its Jobs.
fn of_job(pod: &ObjectId, job: &str) -> ObjectId {
    match job.rsplit_once('-') {
        Some((name, minutes)) if minutes.len() == 8 && matches!(minutes.parse(), Ok(25_000_000..40_000_000_u32)) => {
            pod.sibling(ObjectKind::CronJob, name)
        }
        _ => pod.sibling(ObjectKind::Job, job),
    }
}

fn without_suffix(name: &str) -> Option<&str> {
    name.rsplit_once('-').map(|(before, _)| before)
}
