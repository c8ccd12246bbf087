//! What is measured, with its name and its meaning.

/// Something that is measured.
///
/// `CpuTime` and `SampleTime` have no rows: they are read from the samples of other measurements.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[expect(missing_docs, reason = "`description` says what each is")]
pub enum Measurement {
    HostName,
    HostCpu,
    HostMemory,
    HostLoad,
    NetworkReceived,
    NetworkSent,
    DiskBytes,
    DiskInodes,
    NodeAddress,
    NodeCondition,
    NodeCordoned,
    DesiredPods,
    ReadyPods,
    ReplicaSetDesiredPods,
    ReplicaSetReadyPods,
    RolloutFailed,
    Job,
    Pod,
    PodPending,
    PodSucceeded,
    PodFailed,
    ContainerReady,
    Restarts,
    TerminationReason,
    WaitingReason,
    ContainerCpu,
    ContainerCpuLimit,
    ContainerMemory,
    ContainerMemoryLimit,
    VolumeBytes,
    VolumeInodes,
    VolumePod,
    Heap,
    HeapLimit,
    HeapAfterGc,
    GcTime,
    GcCount,
    Threads,
    Workers,
    Pool,
    PoolLimit,
    PoolWaiting,
    BreakerOpen,
    Memory,
    MemoryLimit,
    Cpu,
    ProcessRestarts,
    Uptime,
    StartTime,
    CpuTime,
    SampleTime,
    CpuShare,
    MemoryShare,
    PodCpu,
    PodMemory,
    CpuLimit,
    Up,
    Backlog,
    DeadLetters,
    Unsettled,
}

impl Measurement {
    /// The name in API responses.
    pub fn name(self) -> &'static str {
        self.words().0
    }

    /// What its values mean, with their unit.
    pub fn description(self) -> &'static str {
        self.words().1
    }

    fn words(self) -> (&'static str, &'static str) {
        match self {
            Measurement::HostName => ("host_name", "The name of a scraped host"),
            Measurement::HostCpu => ("host_cpu", "The share of a host's CPU time that is in use"),
            Measurement::HostMemory => ("host_memory", "The share of a host's memory that is in use"),
            Measurement::HostLoad => ("host_load", "The load average over one minute"),
            Measurement::NetworkReceived => ("network_received", "The bytes per second that a host receives"),
            Measurement::NetworkSent => ("network_sent", "The bytes per second that a host sends"),
            Measurement::DiskBytes => ("disk_bytes", "The share of a writable file system that is in use"),
            Measurement::DiskInodes => ("disk_inodes", "The share of its inodes that is in use"),
            Measurement::NodeAddress => ("node_address", "The IP address of a node"),
            Measurement::NodeCondition => ("node_condition", "Whether a node is ready, or under pressure"),
            Measurement::NodeCordoned => ("node_cordoned", "Whether a node is cordoned"),
            Measurement::DesiredPods => ("desired_pods", "The pods that a workload should have"),
            Measurement::ReadyPods => ("ready_pods", "The pods of a workload that are ready"),
            Measurement::ReplicaSetDesiredPods => {
                ("replica_set_desired_pods", "The pods that a ReplicaSet should have")
            }
            Measurement::ReplicaSetReadyPods => ("replica_set_ready_pods", "The pods of a ReplicaSet that are ready"),
            Measurement::RolloutFailed => ("rollout_failed", "Whether a rollout has exceeded its deadline"),
            Measurement::Job => ("job", "The Jobs"),
            Measurement::Pod => ("pod", "The pods, with their nodes and owners"),
            Measurement::PodPending => ("pod_pending", "Whether a pod is pending"),
            Measurement::PodSucceeded => ("pod_succeeded", "Whether a pod has succeeded"),
            Measurement::PodFailed => ("pod_failed", "Whether a pod has failed"),
            Measurement::ContainerReady => ("container_ready", "Whether a container is ready"),
            Measurement::Restarts => ("restarts", "The restarts of a container"),
            Measurement::TerminationReason => ("termination_reason", "Why a container last ended"),
            Measurement::WaitingReason => ("waiting_reason", "Why a container is not running"),
            Measurement::ContainerCpu => ("container_cpu", "The cores that a container uses"),
            Measurement::ContainerCpuLimit => ("container_cpu_limit", "The cores that a container may use"),
            Measurement::ContainerMemory => ("container_memory", "The bytes of a container's working set"),
            Measurement::ContainerMemoryLimit => ("container_memory_limit", "The bytes that a container may use"),
            Measurement::VolumeBytes => ("volume_bytes", "The share of a persistent volume that is in use"),
            Measurement::VolumeInodes => ("volume_inodes", "The share of a volume's inodes that is in use"),
            Measurement::VolumePod => ("volume_pod", "The pods that mount a volume"),
            Measurement::Heap => {
                ("heap", "The bytes of the heap that are in use, without the rest of the runtime's memory")
            }
            Measurement::HeapLimit => ("heap_limit", "The bytes that the heap may grow to"),
            Measurement::HeapAfterGc => {
                ("heap_after_gc", "The share of its limit that the heap keeps after a collection")
            }
            Measurement::GcTime => ("gc_time", "The share of the time in which garbage collection stops the program"),
            Measurement::GcCount => ("gc_count", "The garbage collections per second"),
            Measurement::Threads => ("threads", "The threads or goroutines"),
            Measurement::Workers => {
                ("workers", "The share of the request threads that are busy, or of the time in which an event loop is")
            }
            Measurement::Pool => ("pool", "The connections of a pool that are in use"),
            Measurement::PoolLimit => ("pool_limit", "The connections that a pool may have"),
            Measurement::PoolWaiting => ("pool_waiting", "The requests that wait for a connection"),
            Measurement::BreakerOpen => ("breaker_open", "Whether a circuit breaker is open or half open"),
            Measurement::Memory => ("memory", "The bytes that a container or a process uses"),
            Measurement::MemoryLimit => ("memory_limit", "The bytes that a container outside Kubernetes may use"),
            Measurement::Cpu => ("cpu", "The cores that a container or a process uses"),
            Measurement::ProcessRestarts => ("process_restarts", "The restarts of a container outside Kubernetes"),
            Measurement::Uptime => ("uptime", "The seconds since the start"),
            Measurement::StartTime => ("start_time", "The start, in seconds since 1970"),
            Measurement::CpuTime => ("cpu_time", "The counter behind the CPU, which falls at a restart"),
            Measurement::SampleTime => {
                ("sample_time", "When a process last reported its memory or its threads, in seconds since 1970")
            }
            Measurement::CpuShare => ("cpu_share", "The share of its CPU limit that a container or a pod uses"),
            Measurement::MemoryShare => ("memory_share", "The share of its memory limit that a container uses"),
            Measurement::PodCpu => ("pod_cpu", "The cores that a pod uses"),
            Measurement::PodMemory => ("pod_memory", "The bytes of a pod's working set"),
            Measurement::CpuLimit => ("cpu_limit", "The cores that a container outside Kubernetes may use"),
            Measurement::Up => ("up", "Whether a target can be scraped"),
            Measurement::Backlog => ("backlog", "The messages that wait for a consumer"),
            Measurement::DeadLetters => ("dead_letters", "The new dead letters of two minutes"),
            Measurement::Unsettled => {
                ("unsettled", "The redeliveries of a minute in which no message was acknowledged")
            }
        }
    }
}
