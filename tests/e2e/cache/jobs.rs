//! Job queues on durable keys: the server is killed while a worker is in the middle of a job and a producer adds more.
//!
//! Each library's script in tests/real-input/cache/jobs has three roles. `produce` adds numbered jobs without end, and notes each
//! in the file `acknowledged`; where the library has delays, every tenth job has one. `work` notes the jobs in `done`. `hang`
//! does too, but never finishes job 21.

use super::CacheProcess;
use super::backend::RedisServer;
use std::fs::{self, File};
use std::net::SocketAddr;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use testkit::{eventually, reserve_address};
use tests::environment::{real_input_dir, repository, require_program};

const HANGING: usize = 21;

struct Library {
    program: &'static str,
    script: &'static str,
    /// Whether it delivers a job again whose worker died.
    redelivers: bool,
}

/// A producer or a worker, killed when it is dropped.
struct Role(Child);

impl Drop for Role {
    fn drop(&mut self) {
        basics::ignore_error(self.0.kill(), "it has ended already");
        basics::ignore_error(self.0.wait(), "it has been waited for already");
    }
}

impl Library {
    fn start(&self, role: &str, server: SocketAddr, dir: &Path) -> Role {
        let installed = real_input_dir().join("cache");
        assert!(
            installed.join("prepared").is_file(),
            "the job libraries are not installed; run `cargo xtask test redis`"
        );
        let program = if self.program.contains('/') { installed.join(self.program) } else { self.program.into() };
        let printed = File::options().create(true).append(true).open(dir.join("printed")).unwrap();
        let mut command = Command::new(program);
        command.arg(repository().join("tests/real-input/cache/jobs").join(self.script)).arg(role).current_dir(dir);
        command.env("REDIS_URL", format!("redis://{server}/0")).env("NODE_PATH", installed.join("node_modules"));
        Role(command.stdin(Stdio::null()).stdout(printed.try_clone().unwrap()).stderr(printed).spawn().unwrap())
    }

    /// Checks a server that `start` starts on the data in a folder, and that is killed when it is dropped. Returns what the
    /// library printed.
    fn check<S>(&self, start: impl Fn(&Path) -> (S, SocketAddr)) -> String {
        let dir = tempfile::tempdir().unwrap();
        let dir = dir.path();
        let (server, address) = start(dir);
        let roles = [self.start("produce", address, dir), self.start("hang", address, dir)];
        wait_until(dir, || (numbers(dir, "acknowledged").len()..150).collect());
        drop(server);
        drop(roles);

        let before = numbers(dir, "done");
        let acknowledged = numbers(dir, "acknowledged");
        let (_server, address) = start(dir);
        let _worker = self.start("work", address, dir);
        wait_until(dir, || {
            let done = numbers(dir, "done");
            acknowledged
                .iter()
                .filter(|number| !done.contains(number) && (self.redelivers || **number != HANGING))
                .copied()
                .collect()
        });
        let mut after = numbers(dir, "done").split_off(before.len());
        after.retain(|number| number % 10 != 9 && *number > HANGING);
        assert!(after.is_sorted_by(|first, next| first < next), "each job once, and in order: {after:?}");
        fs::read_to_string(dir.join("printed")).unwrap()
    }

    /// The cache keeps what redis-server keeps with `appendfsync always`.
    fn check_beside_redis(&self) {
        std::thread::scope(|scope| {
            scope.spawn(|| {
                self.check(|dir| {
                    let address = reserve_address().unwrap();
                    let dir = dir.to_str().unwrap();
                    (
                        RedisServer::with(address, &["--dir", dir, "--appendonly", "yes", "--appendfsync", "always"]),
                        address,
                    )
                })
            });
            let printed = self.check(|dir| {
                let cache = CacheProcess::start_in(dir, "durable_databases: [0]", "");
                let address = cache.resp;
                (cache, address)
            });
            assert!(!printed.to_lowercase().contains("evict"), "a library warns of eviction:\n{printed}");
        });
    }
}

fn numbers(dir: &Path, name: &str) -> Vec<usize> {
    let text = fs::read_to_string(dir.join(name)).unwrap_or_default();
    text.split_inclusive('\n').filter_map(|line| line.strip_suffix('\n')?.parse().ok()).collect()
}

/// Waits until no job is missing.
#[track_caller]
fn wait_until(dir: &Path, missing: impl Fn() -> Vec<usize>) {
    eventually("no job is missing", || match missing() {
        missing if missing.is_empty() => Ok(()),
        missing => Err((missing, fs::read_to_string(dir.join("printed")).unwrap())),
    });
}

#[test]
fn damage_in_the_middle_of_the_log_is_named_with_its_queue_and_costs_no_other_job() {
    let dir = tempfile::tempdir().unwrap();
    let start = || CacheProcess::start_in(dir.path(), "durable_databases: [0]", "");
    let cache = start();
    for line in ["lpush jobs first", "lpush jobs the-damaged-job", "lpush jobs third", "lpush jobs fourth"] {
        cache.say(line);
    }
    assert_eq!(cache.talk(&["rpop jobs", "rpop jobs"]), ["first", "the-damaged-job"]);
    cache.stop();
    for file in fs::read_dir(dir.path().join("data/cache/wal")).unwrap().map(|file| file.unwrap().path()) {
        let mut bytes = fs::read(&file).unwrap_or_default();
        if let Some(index) = bytes.windows(7).take(100_000).position(|window| window == b"damaged") {
            bytes[index] ^= 1;
            fs::write(file, bytes).unwrap();
        }
    }
    let cache = start();
    assert_eq!(cache.talk(&["llen jobs", "rpop jobs", "rpop jobs"]), ["2", "third", "fourth"]);
    let printed = cache.printed();
    assert!(printed.lines().any(|line| line.contains("after damage") && line.contains("jobs")), "{printed}");
    cache.stop();
}

mod suite_redis {
    use super::*;

    #[test]
    #[ignore = "suite redis"]
    fn celery_finds_every_job_after_a_kill() {
        Library { program: "venv/bin/python", script: "celery_jobs.py", redelivers: true }.check_beside_redis();
    }

    #[test]
    #[ignore = "suite redis"]
    fn bullmq_finds_every_job_after_a_kill() {
        Library { program: "node", script: "bullmq_jobs.js", redelivers: true }.check_beside_redis();
    }

    #[test]
    #[ignore = "suite redis"]
    fn sidekiq_finds_every_job_after_a_kill() {
        require_program("sidekiq");
        Library { program: "ruby", script: "sidekiq_jobs.rb", redelivers: false }.check_beside_redis();
    }
}

mod suite_faults {
    use super::*;

    #[test]
    #[ignore = "suite faults"]
    fn a_blocked_worker_hears_of_a_job_only_when_its_move_is_durable() {
        require_program("strace");
        let dir = tempfile::tempdir().unwrap();
        let mut failing = Command::new("strace");
        failing.args(["-D", "-f", "-o", "trace", "-e", "trace=fdatasync", "-e", "inject=fdatasync:error=EIO:when=20+"]);
        failing.arg(testkit::outrigger_process::binary_path());
        let cache = CacheProcess::start_by(failing, dir.path(), "durable_databases: [0]", "");
        let mut worker = cache.open();
        let mut producer = cache.open();
        let mut replies = (0..100).map(|_| {
            worker.send("brpoplpush jobs active 0");
            eventually("the worker is blocked", || producer.say("info clients").contains("blocked_clients:1"));
            (producer.say("lpush jobs job"), worker.hear())
        });
        let (pushed, heard) = replies.find(|(pushed, heard)| pushed != "1" || heard != "job").unwrap();
        assert!(pushed.starts_with("MISCONF") && heard.starts_with("MISCONF"), "{pushed}, {heard}");

        // A queue that is not durable needs no disk.
        let mut worker = cache.open();
        let mut producer = cache.open();
        assert_eq!([worker.say("select 1"), producer.say("select 1")], ["OK", "OK"]);
        worker.send("brpoplpush jobs active 0");
        eventually("the worker is blocked", || producer.say("info clients").contains("blocked_clients:1"));
        assert_eq!([producer.say("lpush jobs job"), worker.hear()], ["1", "job"]);
    }
}
