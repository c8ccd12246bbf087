//! Backups of running services under load. Each is restored, and compared with what had been acknowledged before it began.

use crate::cache::RespClient;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::Read;
use std::net::SocketAddr;
use std::path::Path;
use std::process::{Command, Output, Stdio};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;
use testkit::api_client::search_all;
use testkit::http_client::HttpConnection;
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan, binary_path};
use testkit::{DEADLINE, eventually};
use tests::environment::repository;
use tests::senders::{History, LoadPlan, Senders};

/// The small budget makes the queue write a checkpoint every few megabytes.
const BRIDGES: &str = "memory: { budget: 256MiB }\nqueue: { http: { listen: \"127.0.0.1:0\" } }\n\
    cache: { resp: { listen: \"127.0.0.1:0\" }, http: { listen: \"127.0.0.1:0\" }, durable_databases: [0] }\n";
const TOPIC: &str = "/api/v1/queue/topics/orders";
const MESSAGE_BYTES: usize = 10_000;
/// The consumer leaves this many messages in the queue.
const BACKLOG: u64 = 300;
const KEYS: u64 = 20;
const VALUE_BYTES: usize = 30_000;

/// How far the load has come. Messages and writes are numbered from 0, and each counter is the next number.
#[derive(Default)]
struct Load {
    published: AtomicU64,
    /// The consumer leaves the messages from this one on in the queue.
    kept_from: AtomicU64,
    settled: AtomicU64,
    written: AtomicU64,
    is_over: AtomicBool,
}

/// Ends the load when a check panics, too.
struct EndOf<'l>(&'l Load);

impl Drop for EndOf<'_> {
    fn drop(&mut self) {
        self.0.is_over.store(true, Ordering::SeqCst);
    }
}

fn get(counter: &AtomicU64) -> u64 {
    counter.load(Ordering::SeqCst)
}

fn post(queue: &mut HttpConnection, path: &str, body: &Value) -> Value {
    let response = queue.request("POST", &format!("{TOPIC}/{path}"), &[], body.to_string().as_bytes()).unwrap();
    assert!(response.status < 300, "{}", response.text());
    response.json().unwrap()
}

/// Pulls and acknowledges messages, and returns their numbers.
fn consume(queue: &mut HttpConnection, count: u64) -> Vec<u64> {
    let pulled = post(queue, "subscriptions/billing/pull", &json!({ "max_messages": count }));
    let messages = pulled["messages"].as_array().unwrap();
    if !messages.is_empty() {
        let ack = |message: &Value| json!({ "receipt": message["receipt"], "action": "ack" });
        post(queue, "subscriptions/billing/settle", &messages.iter().map(ack).collect());
    }
    messages.iter().map(|message| message["id"].as_str().unwrap().parse().unwrap()).collect()
}

fn load_queue(address: SocketAddr, load: &Load) {
    let mut queue = HttpConnection::connect(address, DEADLINE).unwrap();
    consume(&mut queue, 1);
    while !load.is_over.load(Ordering::SeqCst) {
        let id = get(&load.published).to_string();
        let headers = [("idempotency-key", id.as_str())];
        let response = queue.request("POST", &format!("{TOPIC}/messages"), &headers, &[b'x'; MESSAGE_BYTES]).unwrap();
        assert!([201, 503].contains(&response.status), "{}", response.text());
        load.published.fetch_add(u64::from(response.status == 201), Ordering::SeqCst);
        if get(&load.published) >= get(&load.settled) + BACKLOG + 10 && get(&load.settled) + 10 <= get(&load.kept_from)
        {
            load.settled.fetch_add(consume(&mut queue, 10).len() as u64, Ordering::SeqCst);
        }
    }
}

fn load_cache(address: SocketAddr, load: &Load) {
    let mut cache = RespClient::to(address);
    while !load.is_over.load(Ordering::SeqCst) {
        let number = get(&load.written);
        let value = format!("{number}:{}", "x".repeat(VALUE_BYTES));
        assert_eq!(cache.say_words(&format!("set key{}", number % KEYS), [value].into_iter()), "OK");
        load.written.store(number + 1, Ordering::SeqCst);
    }
}

fn plan(dir: &Path) -> ProcessPlan {
    ProcessPlan { more_yaml: BRIDGES.to_owned(), ..ProcessPlan::in_dir(dir).with_small_heads() }
}

fn data_command(words: &[&str], data_dir: &Path) -> Command {
    let mut command = Command::new(binary_path());
    command.arg("data").args(words).arg("--data-dir").arg(data_dir).stdin(Stdio::null());
    command
}

#[track_caller]
fn succeeded(output: &Output) -> String {
    assert!(output.status.success(), "{output:?}");
    String::from_utf8_lossy(&output.stdout).into_owned()
}

/// Backs up into a directory, or pipes an archive into a restore.
fn copy(from: &Path, to: &Path, options: &[&str], is_archive: bool) {
    if !is_archive {
        succeeded(&data_command(&["backup", to.to_str().unwrap()], from).args(options).output().unwrap());
        return;
    }
    let mut backup = data_command(&["backup", "-"], from).args(options).stdout(Stdio::piped()).spawn().unwrap();
    let restored = data_command(&["restore", "-"], to).stdin(backup.stdout.take().unwrap()).output().unwrap();
    assert!(backup.wait().unwrap().success());
    assert!(succeeded(&restored).contains("the queue, durable keys"));
}

/// Makes backups of `data_dir` while the bridges at these addresses, and perhaps a collector, are under load.
fn check_backups(count: usize, data_dir: &Path, [queue, cache]: [SocketAddr; 2], collector: Option<&OutriggerProcess>) {
    let load = Load::default();
    let history = History::default();
    let pause = Duration::from_millis(20);
    let logs = LoadPlan { name: "load".to_owned(), senders: 1, records_per_request: 5, requests_max: u64::MAX, pause };
    let senders = collector.map(|collector| Senders::start(collector.otlp_http, &logs, &history));
    let url = collector.map(|collector| format!("--url=http://{}", collector.web));
    std::thread::scope(|scope| {
        let _end = EndOf(&load);
        scope.spawn(|| load_queue(queue, &load));
        scope.spawn(|| load_cache(cache, &load));
        eventually("the load has begun", || get(&load.published) > BACKLOG + 10 && get(&load.written) > KEYS);
        for round in 0..count {
            let dir = tempfile::tempdir().unwrap();
            let kept_from = get(&load.published) - BACKLOG;
            load.kept_from.store(kept_from, Ordering::SeqCst);
            eventually("the consumer is at work", || get(&load.settled) > 0);
            let [published, settled, written] = [&load.published, &load.settled, &load.written].map(get);
            let sent = history.so_far();
            copy(data_dir, &dir.path().join("data"), url.as_deref().as_slice(), round % 2 == 0);

            let mut restored = OutriggerProcess::start_accepting(&plan(dir.path()), DEADLINE).unwrap();
            restored.wait_replayed(DEADLINE).unwrap();
            let kept = tests::oracle::check_kept(&sent, &search_all(restored.web, "").unwrap().records);
            assert_eq!([kept.lost, kept.doubled, kept.altered], [0; 3], "{kept}");
            let mut queue = HttpConnection::connect(restored.queue_http(), DEADLINE).unwrap();
            let batches = std::iter::from_fn(|| Some(consume(&mut queue, 100)).filter(|batch| !batch.is_empty()));
            let messages: BTreeSet<u64> = batches.flatten().collect();
            assert_eq!((kept_from..published).find(|number| !messages.contains(number)), None, "a message is lost");
            assert_eq!(messages.range(..settled).next(), None, "a settled message is back");
            let mut cache = RespClient::to(restored.cache_resp());
            for number in written - KEYS..written {
                let value = cache.say(&format!("get key{}", number % KEYS));
                assert!(value.split_once(':').unwrap().0.parse::<u64>().unwrap() >= number, "write {number} is lost");
            }
            let printed = restored.printed();
            assert!(["ERROR", "damaged", "missing"].iter().all(|word| !printed.contains(word)), "{printed}");
        }
    });
    if let Some(sender) = senders {
        sender.stop();
    }
}

fn check_together(count: usize) {
    let dir = tempfile::tempdir().unwrap();
    let process = OutriggerProcess::start_accepting(&plan(dir.path()), DEADLINE).unwrap();
    check_backups(count, &dir.path().join("data"), [process.queue_http(), process.cache_resp()], Some(&process));
}

/// Each bridge is a process of its own, and no collector runs.
fn check_alone(count: usize) {
    let dir = tempfile::tempdir().unwrap();
    let other = tempfile::tempdir().unwrap();
    let queue = crate::queue::QueueProcess::start_with(dir.path(), "memory: { budget: 256MiB }\n");
    std::os::unix::fs::symlink(dir.path().join("data"), other.path().join("data")).unwrap();
    let cache = crate::cache::CacheProcess::start_in(other.path(), "durable_databases: [0]", "");
    check_backups(count, &dir.path().join("data"), [queue.address, cache.resp], None);
}

#[test]
fn a_backup_of_bridges_that_run_alone_is_whole() {
    check_alone(1);
}

#[test]
fn a_restore_changes_nothing_unless_the_archive_is_whole_and_keeps_the_earlier_data() {
    let dir = tempfile::tempdir().unwrap();
    let [data, sample, cut] = ["data", "sample.tar", "cut.tar"].map(|name| dir.path().join(name));
    let compressed = File::open(repository().join("tests/formats/backup-1/queue.tar.gz")).unwrap();
    std::io::copy(&mut flate2::read::GzDecoder::new(compressed), &mut File::create(&sample).unwrap()).unwrap();
    fs::write(&cut, &fs::read(&sample).unwrap()[..2_048]).unwrap();
    let restore = |archive: &Path, options: &[&str]| {
        data_command(&["restore", "-"], &data).args(options).stdin(File::open(archive).unwrap()).output().unwrap()
    };
    fs::create_dir_all(data.join("photos")).unwrap();
    assert_eq!(restore(&sample, &["--replace"]).status.code(), Some(64), "it is no data directory");
    fs::remove_dir(data.join("photos")).unwrap();
    let compressed = restore(&repository().join("tests/formats/backup-1/queue.tar.gz"), &[]);
    let said = String::from_utf8_lossy(&compressed.stderr);
    assert!(said.is_ascii() && said.contains("compressed"), "{said}");
    let process = OutriggerProcess::start_accepting(&plan(dir.path()), DEADLINE).unwrap();
    assert_eq!(RespClient::to(process.cache_resp()).say("set kept 1"), "OK");
    assert_eq!(restore(&sample, &["--replace"]).status.code(), Some(69), "the directory is in use");
    process.kill().unwrap();
    assert_eq!(restore(&sample, &[]).status.code(), Some(64), "the directory has data");
    assert_eq!(restore(&cut, &["--replace"]).status.code(), Some(65));
    assert!(fs::read_dir(data.join("backups")).unwrap().next().is_none(), "nothing was moved or left behind");

    let told = succeeded(&restore(&sample, &["--replace"]));
    let earlier = told.trim_end().split_once("the previous data is in ").unwrap().1;
    assert!(Path::new(earlier).join("queue/wal").is_dir(), "{told}");
    let process = OutriggerProcess::start_accepting(&plan(dir.path()), DEADLINE).unwrap();
    assert_eq!(consume(&mut HttpConnection::connect(process.queue_http(), DEADLINE).unwrap(), 10), [7]);
    assert_eq!(RespClient::to(process.cache_resp()).say("get kept"), "1", "the archive has no cache");
}

#[test]
fn a_backup_removes_what_an_interrupted_one_has_left() {
    let dir = tempfile::tempdir().unwrap();
    let process = OutriggerProcess::start_accepting(&plan(dir.path()), DEADLINE).unwrap();
    let data = dir.path().join("data");
    let url = format!("--url=http://{}", process.web);
    // More than a pipe holds, so that the archive is never finished.
    assert_eq!(RespClient::to(process.cache_resp()).say_words("set large", ["x".repeat(2_000_000)].into_iter()), "OK");
    let mut backup = data_command(&["backup", "-", &url], &data).stdout(Stdio::piped()).spawn().unwrap();
    backup.stdout.as_mut().unwrap().read_exact(&mut [0]).unwrap();
    backup.kill().unwrap();
    backup.wait().unwrap();
    let left_count = || fs::read_dir(data.join("backups")).unwrap().count();
    assert_eq!(left_count(), 1);
    copy(&data, &dir.path().join("backup"), &[&url], false);
    assert_eq!(left_count(), 0);
    let inside = data_command(&["backup", &url], &data).arg(data.join("queue/in")).output().unwrap();
    assert_eq!(inside.status.code(), Some(64), "{inside:?}");
}

mod suite_proofs {
    #[test]
    #[ignore = "suite proofs"]
    fn twenty_backups_of_one_process_under_load_are_whole() {
        super::check_together(20);
    }

    #[test]
    #[ignore = "suite proofs"]
    fn twenty_backups_of_bridges_under_load_are_whole() {
        super::check_alone(20);
    }
}
