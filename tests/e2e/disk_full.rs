//! A disk that fills up, on a real file system: refuse with a hint, go on answering, recover when there is room again.

use crate::endings::{balanced, kept_whole, stopped_cleanly};
use crate::queue::QueueProcess;
use crate::ways_in::{now, request};
use basics::{Disk, MIB, OsDisk};
use serde_json::json;
use std::fs;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use testkit::http_client::HttpResponse;
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan};
use testkit::{DEADLINE, eventually};
use tests::environment::{require_root, run};
use tests::senders::{History, LoadPlan, Outcome, Senders};

/// A small disk in memory, unmounted at the end.
struct SmallDisk {
    at: PathBuf,
}

impl SmallDisk {
    fn mount(at: PathBuf, size: &str) -> SmallDisk {
        require_root();
        fs::create_dir(&at).unwrap();
        run("mount", &["-t", "tmpfs", "-o", &format!("size={size}"), "tmpfs", at.to_str().unwrap()]).unwrap();
        SmallDisk { at }
    }

    fn path(&self) -> &Path {
        &self.at
    }

    fn free_mib(&self) -> u64 {
        OsDisk.free_bytes(&self.at).unwrap() / MIB
    }

    /// Grows or shrinks a file until this much is free.
    fn leave_free(&self, free_mib: u64) {
        let mut ballast = fs::OpenOptions::new().create(true).append(true).open(self.at.join("ballast")).unwrap();
        while self.free_mib() > free_mib {
            ballast.write_all(&[1; 1 << 16]).unwrap();
        }
        ballast.set_len(ballast.metadata().unwrap().len() - (free_mib - self.free_mib().min(free_mib)) * MIB).unwrap();
    }
}

impl Drop for SmallDisk {
    fn drop(&mut self) {
        basics::ignore_error(
            run("umount", &["--lazy", self.at.to_str().unwrap()]),
            "a small mount that stays does no harm",
        );
    }
}

#[test]
#[ignore = "suite power-cut"]
fn a_full_disk_refuses_and_recovers_by_itself() {
    let dir = tempfile::tempdir().unwrap();
    // The log begins no new file once a quarter of this disk is left, so the disk is full for it some 16 MiB from here.
    let disk = SmallDisk::mount(dir.path().join("small"), "256m");
    let ballast = disk.path().join("ballast");
    fs::write(&ballast, vec![1u8; 168 << 20]).unwrap();
    let mut plan = ProcessPlan::in_dir(dir.path()).with_segments("1MiB");
    plan.data_dir = disk.path().join("data");
    let mut process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
    let history = History::default();
    let load = LoadPlan {
        name: "fill".to_owned(),
        senders: 2,
        records_per_request: 500,
        requests_max: u64::MAX,
        pause: Duration::from_millis(2),
    };
    let senders = Senders::start(process.otlp_http, &load, &history);
    let refused = |history: &History| {
        history.so_far().iter().filter(|request| matches!(request.outcome, Outcome::Refused(503))).count()
    };
    eventually("requests are refused", || {
        assert!(process.is_running());
        refused(&history) >= 5
    });
    let acknowledged_when_full = history.acknowledged_count();
    assert!(acknowledged_when_full > 0);
    assert!(!testkit::api_client::search_all(process.web, "load.id=\"fill-s0-0\"").unwrap().records.is_empty());

    fs::remove_file(&ballast).unwrap();
    let freed = Instant::now();
    eventually("requests are taken again", || {
        assert!(process.is_running());
        history.acknowledged_count() >= acknowledged_when_full + 10
    });
    println!("taken again {:?} after there was room", freed.elapsed());
    senders.stop();
    balanced(&process);
    kept_whole(&mut process, &history.so_far());
    process.kill().unwrap();
    let mut process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
    kept_whole(&mut process, &history.so_far());
    stopped_cleanly(process);
}

/// Sends half a MiB of lines that take far less space in a part than in the log.
fn push(process: &OutriggerProcess) -> HttpResponse {
    let values: Vec<_> = (0..50).map(|_| json!([now().0.to_string(), "paid ".repeat(2_000)])).collect();
    let body = json!({ "streams": [{ "stream": { "app": "shop" }, "values": values }] });
    request(process.otlp_http, "POST /loki/api/v1/push", &[], &body.to_string())
}

#[test]
#[ignore = "suite power-cut"]
fn telemetry_leaves_the_disk_to_the_queue_and_the_cache_and_frees_its_own_space() {
    let dir = tempfile::tempdir().unwrap();
    // Here new telemetry stops at 128 MiB, its files at 85 MiB, and publishes at 42 MiB.
    let disk = SmallDisk::mount(dir.path().join("small"), "512m");
    let more_yaml = "cache: { resp: { listen: '127.0.0.1:0' }, http: { listen: '127.0.0.1:0' }, durable_databases: [0] }\n\
                     queue: { http: { listen: '127.0.0.1:0' } }\n";
    let mut plan =
        ProcessPlan { more_yaml: more_yaml.to_owned(), ..ProcessPlan::in_dir(dir.path()) }.with_segments("1MiB");
    plan.data_dir = disk.path().join("data");
    let process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
    fs::create_dir(disk.path().join("other")).unwrap();
    let other_queue = QueueProcess::start_with(&disk.path().join("other"), "");
    let bridges_work = || {
        for queue in [process.queue_http(), other_queue.address] {
            let response = request(queue, "POST /api/v1/queue/topics/orders/messages", &[], "{}");
            assert_eq!(response.status, 201, "{}", response.text());
        }
        let mut cache = TcpStream::connect(process.cache_resp()).unwrap();
        cache.write_all(b"SET session 1\r\n").unwrap();
        let mut reply = [0; 5];
        cache.read_exact(&mut reply).unwrap();
        assert_eq!(&reply, b"+OK\r\n");
    };
    bridges_work();
    let mut stored = 0;
    let mut push_until = |status: u16| {
        eventually(&format!("a request gets {status}"), || {
            let response = push(&process);
            stored += if response.status == 204 { 50 } else { 0 };
            (response.status == status).then_some(response)
        })
    };
    for _ in 0..80 {
        push_until(204);
    }

    // Another program takes the space in which the head would be sealed.
    disk.leave_free(70);
    assert!(push_until(503).header("retry-after").is_some());
    eventually("the seal is refused", || process.printed().contains("are kept for the queue and the cache"));
    assert!(disk.free_mib() >= 69);
    bridges_work();

    // That is too little for new telemetry, until the seal has freed the 40 MiB in the log.
    disk.leave_free(105);
    push_until(204);
    assert!(disk.free_mib() >= 127);
    assert_eq!(balanced(&process).stored, stored);
    stopped_cleanly(process);
}
