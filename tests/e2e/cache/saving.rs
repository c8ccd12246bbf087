//! What a stop, a crash and a start without the configuration do to the keys of the embedded cache.

use super::CacheProcess;
use std::fs;
use std::path::Path;
use std::process::Command;
use testkit::outrigger_process::binary_path;
use tests::environment::repository;

fn start(dir: &Path, settings: &str) -> CacheProcess {
    CacheProcess::start_in(dir, settings, "")
}

#[test]
fn keys_of_every_type_survive_a_stop_and_their_times_run_on() {
    let dir = tempfile::tempdir().unwrap();
    let cache = start(dir.path(), "");
    cache.talk(&["brpop celery 0.01", "lpush celery job", "set lock 1 ex 1000", "hset user name 김", "sadd seen 7"]);
    cache.talk(&[
        "zadd retries 1.5 job",
        "xadd orders 1-1 id 7",
        "xgroup create orders billing 0",
        "select 3",
        "set other 1",
    ]);
    // Longer than one step of the copy.
    let jobs = (0..3_000).map(|number| format!("{number:0>400}"));
    assert_eq!(cache.open().say_words("rpush long", jobs), "3000");
    let expires = cache.say("pexpiretime lock");
    cache.say("set brief 1 px 300");
    let brief_until = cache.say("pexpiretime brief").parse::<u128>().unwrap();
    cache.stop();
    testkit::eventually("the brief key is over", || crate::calls::now_ns() / 1_000_000 > brief_until);

    let cache = start(dir.path(), "");
    let lines =
        ["rpop celery", "pexpiretime lock", "hget user name", "sismember seen 7", "zscore retries job", "xlen orders"];
    assert_eq!(cache.talk(&lines), ["job", &expires, "김", "1", "1.5", "1"]);
    assert!(cache.say("xgroup create orders billing 0").starts_with("BUSYGROUP"));
    assert_eq!(cache.talk(&["llen long", "lindex long 2999"]), ["3000".to_owned(), format!("{:0>400}", 2_999)]);
    assert_eq!(cache.talk(&["dbsize", "select 3", "get other"]), ["6", "OK", "1"]);

    drop(cache);
    let cache = start(dir.path(), "");
    assert_eq!(cache.say("dbsize"), "0", "after a crash, the job that was taken does not come back");
    cache.stop();
}

#[cfg(target_os = "linux")]
#[test]
fn keys_survive_a_closing_terminal() {
    let dir = tempfile::tempdir().unwrap();
    // The tests themselves may run under `nohup`.
    let mut heeding = Command::new("env");
    heeding.arg("--default-signal=HUP").arg(binary_path());
    let cache = CacheProcess::start_by(heeding, dir.path(), "", "");
    cache.say("lpush celery job");
    cache.stop_by(rustix::process::Signal::HUP);
    assert_eq!(start(dir.path(), "").say("rpop celery"), "job");
}

#[test]
fn one_setting_turns_saving_off() {
    let dir = tempfile::tempdir().unwrap();
    let cache = start(dir.path(), "save_on_stop: false");
    assert!(cache.printed().contains("The cache is not saved"), "{}", cache.printed());
    cache.say("set a 1");
    cache.stop();
    assert_eq!(start(dir.path(), "").say("dbsize"), "0");
}

#[test]
fn an_unfinished_or_damaged_save_is_discarded_and_logged() {
    let sample = fs::read(repository().join("tests/formats/cache-saved-keys-1/saved-keys")).unwrap();
    let mut damaged = sample.clone();
    damaged[40] ^= 1;
    for (name, bytes, job, logged) in [
        ("saved-keys", &sample[..], "job", "saved cache keys loaded"),
        ("saved-keys.new", &sample[..], "", "the unfinished save is discarded"),
        ("saved-keys", &damaged[..], "", "are damaged, and are discarded"),
        ("saved-keys", &sample[..9], "", "are damaged, and are discarded"),
    ] {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("data/cache").join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(&path, bytes).unwrap();
        let cache = start(dir.path(), "");
        assert_eq!(cache.say("rpop celery"), job);
        assert!(cache.printed().contains(logged) && !path.exists(), "{}", cache.printed());
    }
}

#[test]
fn a_start_that_fails_keeps_the_saved_keys() {
    let dir = tempfile::tempdir().unwrap();
    let cache = start(dir.path(), "");
    cache.say("lpush celery job");
    cache.stop();
    // The cache-proxy is prepared before the queue-bridge finds its port taken.
    let taken = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let config = dir.path().join("outrigger.yaml");
    let queue = format!("queue: {{ http: {{ listen: \"{}\" }} }}\n", taken.local_addr().unwrap());
    fs::write(&config, fs::read_to_string(&config).unwrap() + &queue).unwrap();
    let failed = Command::new(binary_path()).arg("--config").arg(&config).output().unwrap();
    assert_eq!(failed.status.code(), Some(69), "{failed:?}");
    assert_eq!(start(dir.path(), "").say("rpop celery"), "job");
}

#[test]
fn saved_keys_become_durable_with_a_setting_and_stay_so_without_it() {
    let dir = tempfile::tempdir().unwrap();
    let cache = start(dir.path(), "");
    cache.talk(&["set session:7 kim", "set plain 1", "select 1", "lpush celery job"]);
    cache.stop();
    let cache = start(dir.path(), "durable_databases: [1]\n  namespaces: [{ name: session, durable: true }]");
    // A process that is killed before it serves a client leaves the saved keys in place.
    assert_eq!(cache.say("get plain"), "1");
    drop(cache);

    let lines = ["get plain", "get session:7", "select 1", "llen celery"];
    let cache = start(dir.path(), "");
    assert_eq!(cache.talk(&lines), ["", "kim", "OK", "1"]);
    cache.talk(&["select 1", "lpush celery job"]);
    drop(cache);
    assert_eq!(start(dir.path(), "durable_tenants: []").talk(&lines), ["", "kim", "OK", "2"]);
    assert_eq!(start(dir.path(), "durable_databases: []").talk(&lines), ["", "kim", "OK", "0"]);
}

#[test]
fn a_smaller_cache_loads_what_fits() {
    let dir = tempfile::tempdir().unwrap();
    let cache = start(dir.path(), "");
    for number in 0..24 {
        cache.say(&format!("setrange page:{number} 1000000 x"));
    }
    cache.say("lpush celery job");
    cache.stop();
    let cache = start(dir.path(), "memory: 8MiB");
    let keys: usize = cache.say("dbsize").parse().unwrap();
    assert!((2..=9).contains(&keys), "{keys}");
    assert_eq!(cache.say("rpop celery"), "job");
    assert!(cache.printed().contains("so some were evicted"), "{}", cache.printed());
}

#[test]
fn a_cache_that_evicted_nothing_evicts_nothing_without_its_configuration() {
    let dir = tempfile::tempdir().unwrap();
    let cache = start(dir.path(), "when_full: refuse");
    for number in 0..24 {
        cache.say(&format!("setrange page:{number} 1000000 x"));
    }
    cache.stop();
    assert_eq!(start(dir.path(), "memory: 8MiB").say("dbsize"), "24");
}

#[test]
fn durable_keys_that_nothing_names_stop_the_start() {
    let dir = tempfile::tempdir().unwrap();
    let cache = start(dir.path(), "durable_databases: [0]");
    cache.say("lpush celery job");
    cache.stop();
    // Earlier builds did not write this file.
    fs::remove_file(dir.path().join("data/cache/durable")).unwrap();
    let config = dir.path().join("outrigger.yaml");
    fs::write(&config, fs::read_to_string(&config).unwrap().replace("durable_databases: [0]", "")).unwrap();
    let failed = Command::new(binary_path()).arg("cache-proxy").arg("--config").arg(&config).output().unwrap();
    assert!(String::from_utf8_lossy(&failed.stderr).contains("no setting names them"), "{failed:?}");
    assert_eq!(start(dir.path(), "durable_databases: [0]").say("llen celery"), "1");
}
