//! Problems of hosts, workloads and volumes.

catalogue! {
    subject: "infrastructure";

    out_of_memory(container; pods, times) {
        en: "out of memory: {container} in {pods} restarted {times}",
        ko: "메모리 부족: {pods}의 {container} 컨테이너 {times} 재시작",
    }

    crash_loop(container; pods, times) {
        en: "crash loop: {container} in {pods} restarted {times}",
        ko: "크래시 루프: {pods}의 {container} 컨테이너 {times} 재시작",
    }

    once() {
        en: "once",
        ko: "1회",
    }

    times(count) {
        en: "{count} times",
        ko: "{count}회",
    }

    with_reason(reason; problem) {
        en: "{problem} ({reason})",
        ko: "{problem}({reason})",
    }

    rollout_overdue() {
        en: "rollout past its deadline",
        ko: "롤아웃 기한 초과",
    }

    rollout_stuck(ready, desired) {
        en: "rollout stuck at {ready} of {desired} new pods ready",
        ko: "롤아웃 정체: 새 파드 {desired}개 중 {ready}개 준비됨",
    }

    not_starting(; pods) {
        en: "{pods} not starting",
        ko: "{pods} 파드가 시작되지 않음",
    }

    pods_ready(ready, desired) {
        en: "{ready} of {desired} pods ready",
        ko: "파드 {desired}개 중 {ready}개 준비됨",
    }

    node_not_ready() {
        en: "node not ready",
        ko: "노드 준비 안 됨",
    }

    node_with_pod_not_ready() {
        en: "node not ready, with 1 pod on it",
        ko: "노드 준비 안 됨(파드 1개)",
    }

    node_with_pods_not_ready(count) {
        en: "node not ready, with {count} pods on it",
        ko: "노드 준비 안 됨(파드 {count}개)",
    }

    node_pressure() {
        en: "node under pressure",
        ko: "노드 리소스 부족",
    }

    disk(name) {
        en: "disk {name}",
        ko: "디스크 {name}",
    }

    volume(name) {
        en: "volume {name}",
        ko: "볼륨 {name}",
    }

    inodes_used(share; device) {
        en: "{device} at {share} of its inodes",
        ko: "{device} inode 사용률 {share}",
    }

    filling(share; device, time) {
        en: "{device} at {share}, and full in about {time}",
        ko: "{device} 사용률 {share}, 약 {time} 후 가득 참",
    }

    full(share; device) {
        en: "{device} {share} full",
        ko: "{device} 사용률 {share}",
    }

    minutes(count) {
        en: "{count} minutes",
        ko: "{count}분",
    }

    hours(count) {
        en: "{count} hours",
        ko: "{count}시간",
    }

    host_cpu(share) {
        en: "host CPU at {share}",
        ko: "호스트 CPU 사용률 {share}",
    }

    host_memory(share) {
        en: "host memory at {share}",
        ko: "호스트 메모리 사용률 {share}",
    }
}
