//! The rows for hosts, and for the objects of Kubernetes.

use crate::measurement::Measurement::{self, *};
use crate::sender::{Role, Sender};
use crate::source::{Form, Source, Subject};

const HOST_METRICS: &[Sender] = &[Sender::pushed("host_metrics", Role::Host)];
const KUBELET_STATS: &[Sender] = &[Sender::pushed("kubelet_stats", Role::Usage)];
const K8S_CLUSTER: &[Sender] = &[Sender::pushed("k8s_cluster", Role::State)];
const NODE_EXPORTER: &[Sender] = &[Sender::scraped("node_exporter", Role::Host)];
const CADVISOR: &[Sender] = &[Sender::scraped("cAdvisor", Role::Usage)];
const KUBELET: &[Sender] = &[Sender::scraped("kubelet", Role::Usage)];
const KUBE_STATE: &[Sender] = &[Sender::scraped("kube-state-metrics", Role::State)];

/// Leaves out images, the layers of containers, and what the kubelet mounts for pods. Volumes have their own measurement.
macro_rules! real_mounts {
    ($type:literal) => {
        concat!(
            $type,
            r#"!~"overlay|squashfs|erofs|iso9660|ramfs|devtmpfs|efivarfs|nsfs|fuse.lxcfs", "#,
            r#"mountpoint!~".*/(kubelet/(pods|plugins)|containerd/io|docker/containers).*""#
        )
    };
}

/// `host_metrics` also has the state `reserved`, which `df` leaves out too.
macro_rules! share_of_file_system {
    ($metric:literal) => {
        concat!(
            "sum without (state) (",
            $metric,
            r#"{$state="used", mode!="ro", "#,
            real_mounts!("type"),
            "}) / sum without (state) (",
            $metric,
            r#"{$state=~"used|free"})"#
        )
    };
}

const OTEL_CPU: &str = concat!(
    r#"1 - sum without (cpu, state) (irate(system_cpu_time_seconds_total{$state=~"idle|wait"}[3m]))"#,
    " / sum without (cpu, state) (irate(system_cpu_time_seconds_total{$}[3m]))"
);
/// Reads two of the eight series of each core.
const NODE_EXPORTER_CPU: &str =
    r#"1 - avg without (cpu) (sum without (mode) (irate(node_cpu_seconds_total{$mode=~"idle|iowait"}[3m])))"#;
const KUBELET_NODE_CPU: &str = concat!(
    "max by (k8s_cluster_name, k8s_node_name) (k8s_node_cpu_usage{$})",
    " / max by (k8s_cluster_name, k8s_node_name) (k8s_node_allocatable_cpu{$})"
);
const OTEL_MEMORY: &str = r#"system_memory_usage_bytes{$state="used"} / ignoring (state) system_memory_limit_bytes{$}"#;
/// Shared memory is both used and cached, so this is too low on a host with much of it.
const OTEL_MEMORY_WITHOUT_LIMIT: &str = concat!(
    r#"sum without (state) (system_memory_usage_bytes{$state="used"})"#,
    r#" / sum without (state) (system_memory_usage_bytes{$state=~"used|free|buffered|cached"})"#
);
const NODE_EXPORTER_MEMORY: &str = "1 - node_memory_MemAvailable_bytes{$} / node_memory_MemTotal_bytes{$}";
const KUBELET_NODE_MEMORY: &str = "k8s_node_memory_working_set_bytes{$} / (k8s_node_memory_working_set_bytes{$} + k8s_node_memory_available_bytes{$})";
const OTEL_RECEIVED: &str = concat!(
    "sum without (device, direction) ",
    r#"(rate(system_network_io_bytes_total{$direction="receive", device!~"lo|(veth|cali|lxc|cni|docker|br-).*"}[3m]))"#
);
const OTEL_SENT: &str = concat!(
    "sum without (device, direction) ",
    r#"(rate(system_network_io_bytes_total{$direction="transmit", device!~"lo|(veth|cali|lxc|cni|docker|br-).*"}[3m]))"#
);
const NODE_EXPORTER_RECEIVED: &str = r#"sum without (device) (rate(node_network_receive_bytes_total{$device!~"lo|(veth|cali|lxc|cni|docker|br-).*"}[3m]))"#;
const NODE_EXPORTER_SENT: &str = r#"sum without (device) (rate(node_network_transmit_bytes_total{$device!~"lo|(veth|cali|lxc|cni|docker|br-).*"}[3m]))"#;
const KUBELET_RECEIVED: &str =
    r#"sum without (interface, direction) (rate(k8s_node_network_io_bytes_total{$direction="receive"}[3m]))"#;
const KUBELET_SENT: &str =
    r#"sum without (interface, direction) (rate(k8s_node_network_io_bytes_total{$direction="transmit"}[3m]))"#;
/// Blocks that are reserved for root are free, but not available. Some configurations drop the metric of the free ones.
const NODE_EXPORTER_DISK: &str = concat!(
    "1 - node_filesystem_avail_bytes{$",
    real_mounts!("fstype"),
    "} / ((node_filesystem_size_bytes{$} - node_filesystem_free_bytes{$} + node_filesystem_avail_bytes{$})",
    " or node_filesystem_size_bytes{$}) unless node_filesystem_readonly{$} == 1"
);
const NODE_EXPORTER_INODES: &str = concat!(
    "1 - node_filesystem_files_free{$",
    real_mounts!("fstype"),
    "} / node_filesystem_files{$} unless node_filesystem_readonly{$} == 1"
);
const KUBELET_NODE_DISK: &str = "k8s_node_filesystem_usage_bytes{$} / (k8s_node_filesystem_usage_bytes{$} + k8s_node_filesystem_available_bytes{$})";
const CADVISOR_CPU_LIMIT: &str =
    r#"container_spec_cpu_quota{$container!="", container!="POD"} / container_spec_cpu_period{$}"#;
/// Volumes without a claim, such as `emptyDir`, report the disk of their node.
const OTEL_VOLUME: &str =
    r#"1 - k8s_volume_available_bytes{$k8s_persistentvolumeclaim_name!=""} / k8s_volume_capacity_bytes{$}"#;
const OTEL_VOLUME_INODES: &str =
    r#"k8s_volume_inodes_used{$k8s_persistentvolumeclaim_name!=""} / k8s_volume_inodes{$}"#;
const KUBELET_VOLUME: &str = "1 - kubelet_volume_stats_available_bytes{$} / kubelet_volume_stats_capacity_bytes{$}";
const KUBELET_VOLUME_INODES: &str = "kubelet_volume_stats_inodes_used{$} / kubelet_volume_stats_inodes{$}";

/// cAdvisor also reports the cgroup of the whole pod, and its sandbox.
const CADVISOR_CONTAINERS: &str = r#"container!="", container!="POD""#;
/// The receiver `docker_stats` has metrics of the same names.
const OTEL_CONTAINERS: &str = r#"k8s_container_name!="""#;
const TERMINATION_LABEL: &str = "k8s_container_status_last_terminated_reason";
const VOLUME_OPTION: &str = "metric_groups: [volume], extra_metadata_labels: [k8s.volume.type]";

const HOST: Subject = Subject::Host;
const NODE: Subject = Subject::Node;
const DEPLOYMENT: Subject = Subject::Deployment;
const STATEFUL_SET: Subject = Subject::StatefulSet;
const DAEMON_SET: Subject = Subject::DaemonSet;
const JOB: Subject = Subject::Job;
const REPLICA_SET: Subject = Subject::ReplicaSet;
const POD: Subject = Subject::Pod;
const CONTAINER: Subject = Subject::Container;
const CLAIM: Subject = Subject::Claim;

pub(super) static SOURCES: &[Source] = &[
    row(HostName, NODE_EXPORTER, HOST, "node_uname_info"),
    row(HostCpu, HOST_METRICS, HOST, "system_cpu_time_seconds_total").computed(OTEL_CPU),
    row(HostCpu, NODE_EXPORTER, HOST, "node_cpu_seconds_total").computed(NODE_EXPORTER_CPU),
    row(HostCpu, KUBELET_STATS, NODE, "k8s_node_cpu_usage")
        .computed(KUBELET_NODE_CPU)
        .needs("allocatable_types_to_report: [cpu] in k8s_cluster"),
    row(HostMemory, HOST_METRICS, HOST, "system_memory_limit_bytes").computed(OTEL_MEMORY).needs("system.memory.limit"),
    row(HostMemory, NODE_EXPORTER, HOST, "node_memory_MemAvailable_bytes").computed(NODE_EXPORTER_MEMORY),
    row(HostMemory, KUBELET_STATS, NODE, "k8s_node_memory_working_set_bytes").computed(KUBELET_NODE_MEMORY),
    row(HostMemory, HOST_METRICS, HOST, "system_memory_usage_bytes").computed(OTEL_MEMORY_WITHOUT_LIMIT),
    row(HostLoad, HOST_METRICS, HOST, "system_cpu_load_average_1m"),
    row(HostLoad, NODE_EXPORTER, HOST, "node_load1"),
    row(NetworkReceived, HOST_METRICS, HOST, "system_network_io_bytes_total").computed(OTEL_RECEIVED),
    row(NetworkReceived, NODE_EXPORTER, HOST, "node_network_receive_bytes_total").computed(NODE_EXPORTER_RECEIVED),
    row(NetworkReceived, KUBELET_STATS, NODE, "k8s_node_network_io_bytes_total").computed(KUBELET_RECEIVED),
    row(NetworkSent, HOST_METRICS, HOST, "system_network_io_bytes_total").computed(OTEL_SENT),
    row(NetworkSent, NODE_EXPORTER, HOST, "node_network_transmit_bytes_total").computed(NODE_EXPORTER_SENT),
    row(NetworkSent, KUBELET_STATS, NODE, "k8s_node_network_io_bytes_total").computed(KUBELET_SENT),
    row(DiskBytes, HOST_METRICS, HOST, "system_filesystem_usage_bytes")
        .computed(share_of_file_system!("system_filesystem_usage_bytes"))
        .by("mountpoint"),
    row(DiskBytes, NODE_EXPORTER, HOST, "node_filesystem_avail_bytes").computed(NODE_EXPORTER_DISK).by("mountpoint"),
    row(DiskBytes, KUBELET_STATS, NODE, "k8s_node_filesystem_usage_bytes").computed(KUBELET_NODE_DISK).about("/"),
    row(DiskInodes, HOST_METRICS, HOST, "system_filesystem_inodes_usage")
        .computed(share_of_file_system!("system_filesystem_inodes_usage"))
        .by("mountpoint"),
    row(DiskInodes, NODE_EXPORTER, HOST, "node_filesystem_files_free").computed(NODE_EXPORTER_INODES).by("mountpoint"),
    row(NodeAddress, KUBE_STATE, NODE, "kube_node_info"),
    row(NodeCondition, K8S_CLUSTER, NODE, "k8s_node_condition_ready").about("Ready"),
    row(NodeCondition, K8S_CLUSTER, NODE, "k8s_node_condition_memory_pressure")
        .about("MemoryPressure")
        .needs("node_conditions_to_report"),
    row(NodeCondition, K8S_CLUSTER, NODE, "k8s_node_condition_disk_pressure")
        .about("DiskPressure")
        .needs("node_conditions_to_report"),
    row(NodeCondition, K8S_CLUSTER, NODE, "k8s_node_condition_pid_pressure")
        .about("PIDPressure")
        .needs("node_conditions_to_report"),
    row(NodeCondition, K8S_CLUSTER, NODE, "k8s_node_condition").by("condition").needs("k8s.node.condition"),
    row(NodeCondition, KUBE_STATE, NODE, "kube_node_status_condition").only(r#"status="true""#).by("condition"),
    row(NodeCordoned, KUBE_STATE, NODE, "kube_node_spec_unschedulable"),
    row(DesiredPods, K8S_CLUSTER, DEPLOYMENT, "k8s_deployment_desired"),
    row(DesiredPods, K8S_CLUSTER, STATEFUL_SET, "k8s_statefulset_desired_pods"),
    row(DesiredPods, K8S_CLUSTER, DAEMON_SET, "k8s_daemonset_desired_scheduled_nodes"),
    row(DesiredPods, KUBE_STATE, DEPLOYMENT, "kube_deployment_spec_replicas"),
    row(DesiredPods, KUBE_STATE, STATEFUL_SET, "kube_statefulset_replicas"),
    row(DesiredPods, KUBE_STATE, DAEMON_SET, "kube_daemonset_status_desired_number_scheduled"),
    row(ReadyPods, K8S_CLUSTER, DEPLOYMENT, "k8s_deployment_available"),
    row(ReadyPods, K8S_CLUSTER, STATEFUL_SET, "k8s_statefulset_ready_pods"),
    row(ReadyPods, K8S_CLUSTER, DAEMON_SET, "k8s_daemonset_ready_nodes"),
    row(ReadyPods, KUBE_STATE, DEPLOYMENT, "kube_deployment_status_replicas_available"),
    row(ReadyPods, KUBE_STATE, STATEFUL_SET, "kube_statefulset_status_replicas_ready"),
    row(ReadyPods, KUBE_STATE, DAEMON_SET, "kube_daemonset_status_number_ready"),
    row(ReplicaSetDesiredPods, K8S_CLUSTER, REPLICA_SET, "k8s_replicaset_desired"),
    row(ReplicaSetDesiredPods, KUBE_STATE, REPLICA_SET, "kube_replicaset_spec_replicas"),
    row(ReplicaSetReadyPods, K8S_CLUSTER, REPLICA_SET, "k8s_replicaset_available"),
    row(ReplicaSetReadyPods, KUBE_STATE, REPLICA_SET, "kube_replicaset_status_ready_replicas"),
    row(RolloutFailed, KUBE_STATE, DEPLOYMENT, "kube_deployment_status_condition")
        .only(r#"condition="Progressing", status="false""#),
    row(Job, K8S_CLUSTER, JOB, "k8s_job_active_pods"),
    row(Job, KUBE_STATE, JOB, "kube_job_status_active"),
    // This one names the owner.
    row(Pod, KUBE_STATE, POD, "kube_pod_info"),
    row(Pod, K8S_CLUSTER, POD, "k8s_pod_phase"),
    row(PodPending, K8S_CLUSTER, POD, "k8s_pod_phase").form(Form::Code(1.0)),
    row(PodPending, KUBE_STATE, POD, "kube_pod_status_phase").only(r#"phase="Pending""#),
    row(PodSucceeded, K8S_CLUSTER, POD, "k8s_pod_phase").form(Form::Code(3.0)),
    row(PodSucceeded, KUBE_STATE, POD, "kube_pod_status_phase").only(r#"phase="Succeeded""#),
    row(PodFailed, K8S_CLUSTER, POD, "k8s_pod_phase").form(Form::Code(4.0)),
    row(PodFailed, KUBE_STATE, POD, "kube_pod_status_phase").only(r#"phase="Failed""#),
    row(ContainerReady, K8S_CLUSTER, CONTAINER, "k8s_container_ready"),
    row(ContainerReady, KUBE_STATE, CONTAINER, "kube_pod_container_status_ready"),
    row(Restarts, K8S_CLUSTER, CONTAINER, "k8s_container_restarts"),
    row(Restarts, KUBE_STATE, CONTAINER, "kube_pod_container_status_restarts_total"),
    row(Restarts, KUBE_STATE, CONTAINER, "kube_pod_init_container_status_restarts_total"),
    row(TerminationReason, K8S_CLUSTER, CONTAINER, "target_info")
        .only(r#"k8s_container_status_last_terminated_reason!="""#)
        .by(TERMINATION_LABEL)
        .needs("the resource attribute k8s.container.status.last_terminated_reason"),
    row(TerminationReason, KUBE_STATE, CONTAINER, "kube_pod_container_status_last_terminated_reason").by("reason"),
    row(TerminationReason, KUBE_STATE, CONTAINER, "kube_pod_init_container_status_last_terminated_reason").by("reason"),
    row(WaitingReason, K8S_CLUSTER, CONTAINER, "k8s_container_status_reason")
        .only(r#"k8s_container_status_reason!~"Completed|Error|OOMKilled|ContainerCannotRun""#)
        .by("k8s_container_status_reason")
        .needs("k8s.container.status.reason"),
    row(WaitingReason, KUBE_STATE, CONTAINER, "kube_pod_container_status_waiting_reason").by("reason"),
    row(WaitingReason, KUBE_STATE, CONTAINER, "kube_pod_init_container_status_waiting_reason").by("reason"),
    row(ContainerCpu, KUBELET_STATS, CONTAINER, "container_cpu_usage").only(OTEL_CONTAINERS),
    row(ContainerCpu, KUBELET_STATS, CONTAINER, "container_cpu_usage_cpu").only(OTEL_CONTAINERS),
    row(ContainerCpu, KUBELET_STATS, CONTAINER, "container_cpu_time_seconds_total").only(OTEL_CONTAINERS).counter(),
    row(ContainerCpu, CADVISOR, CONTAINER, "container_cpu_usage_seconds_total")
        .only(CADVISOR_CONTAINERS)
        .summed("cpu")
        .counter(),
    row(ContainerCpuLimit, K8S_CLUSTER, CONTAINER, "k8s_container_cpu_limit"),
    row(ContainerCpuLimit, KUBE_STATE, CONTAINER, "kube_pod_container_resource_limits").only(r#"resource="cpu""#),
    row(ContainerCpuLimit, CADVISOR, CONTAINER, "container_spec_cpu_quota").computed(CADVISOR_CPU_LIMIT),
    row(ContainerMemory, KUBELET_STATS, CONTAINER, "container_memory_working_set_bytes").only(OTEL_CONTAINERS),
    row(ContainerMemory, CADVISOR, CONTAINER, "container_memory_working_set_bytes").only(CADVISOR_CONTAINERS),
    row(ContainerMemoryLimit, K8S_CLUSTER, CONTAINER, "k8s_container_memory_limit_bytes"),
    row(ContainerMemoryLimit, KUBE_STATE, CONTAINER, "kube_pod_container_resource_limits").only(r#"resource="memory""#),
    row(ContainerMemoryLimit, CADVISOR, CONTAINER, "container_spec_memory_limit_bytes").only(CADVISOR_CONTAINERS),
    row(VolumeBytes, KUBELET_STATS, CLAIM, "k8s_volume_available_bytes").computed(OTEL_VOLUME).needs(VOLUME_OPTION),
    row(VolumeBytes, KUBELET, CLAIM, "kubelet_volume_stats_available_bytes").computed(KUBELET_VOLUME),
    row(VolumeInodes, KUBELET_STATS, CLAIM, "k8s_volume_inodes_used").computed(OTEL_VOLUME_INODES).needs(VOLUME_OPTION),
    row(VolumeInodes, KUBELET, CLAIM, "kubelet_volume_stats_inodes_used").computed(KUBELET_VOLUME_INODES),
    row(VolumePod, KUBELET_STATS, POD, "k8s_volume_capacity_bytes")
        .only(r#"k8s_persistentvolumeclaim_name!="""#)
        .by("k8s_persistentvolumeclaim_name")
        .needs(VOLUME_OPTION),
    row(VolumePod, KUBE_STATE, POD, "kube_pod_spec_volumes_persistentvolumeclaims_info").by("persistentvolumeclaim"),
];

const fn row(measurement: Measurement, senders: &'static [Sender], subject: Subject, metric: &'static str) -> Source {
    Source::new(measurement, metric, senders).of(subject)
}
