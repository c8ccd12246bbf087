//! The log on a disk that fails, or loses power, at each of its calls in turn.

use super::*;
use crate::tenants::SharedState;
use crate::tenants::durable_keys::DurableKeys;
use basics::{KIB, MemoryBudget};
use cache_engine::{Caller, EngineSettings, SharedMemory};
use resp::{Command, OwnedRequest, Protocol, Reply};
use service::{BackgroundThreads, SystemClock};
use std::path::Path;
use std::thread::JoinHandle;
use std::time::Duration;
use testkit::eventually_async;
use testkit::faulty_disk::{Fault, FaultyDisk, UnsyncedFate};

/// Turns of the workload, and the length of its jobs: together they take a rewrite of several steps.
const TURNS: usize = 24;
const JOB_BYTES: usize = 60_000;

struct RunningCache {
    durable: Durable,
    tenants: Tenants,
    writer: Option<JoinHandle<()>>,
}

impl RunningCache {
    fn start(disk: &FaultyDisk) -> Result<RunningCache, CacheProxyError> {
        let memory = SharedMemory::new(MemoryBudget::new(1 << 30), 1 << 29, true);
        let tenants = Tenants::new(SharedState {
            settings: EngineSettings { memory, namespaces: Vec::new(), seed: 7 },
            clients: Arc::default(),
            clock: Arc::new(SystemClock::new()),
            scripts: crate::config::ScriptsConfig::default().settings(),
            durable: Some(DurableKeys { tenants: vec!["shop".to_owned()], ..DurableKeys::default() }),
            threads: BackgroundThreads::new("test"),
            freed: crate::tenants::freed::FreedBytes::default(),
        });
        let mut settings = WalSettings::new(Path::new("/wal").to_owned());
        settings.segment_bytes = 1024 * KIB;
        settings.probe_interval = Duration::from_millis(1);
        let OpenedLog { wal, writer, .. } = wal::open(Arc::new(disk.clone()), settings, 7)?;
        let durable = Durable::restore(wal, &tenants, 1 << 30)?;
        let writer = Some(std::thread::spawn(move || writer.run()));
        Ok(RunningCache { durable, tenants, writer })
    }

    /// Runs commands in one turn. Returns the last reply, or `None` if the turn was refused or is not durable.
    async fn say(&self, lines: &[&str]) -> Option<String> {
        let caller = Caller { client: 1, database: 0, protocol: Protocol::Two, is_tracking: false, may_wait: false };
        let tenant = self.tenants.get(&"shop".parse().unwrap());
        let mut out = Vec::new();
        let syncing = {
            let mut turn = tenant.turn().await;
            for line in lines {
                let request = OwnedRequest::from_arguments(line.split(' ').map(str::as_bytes));
                let command = Command::find(request.borrow().arg(0)).unwrap();
                out.clear();
                turn.engine.run(&caller, command, &request.borrow(), &mut Reply::new(&mut out, Protocol::Two));
            }
            self.durable.write(&mut turn)
        };
        if let Some(syncing) = syncing {
            is_durable(syncing).await.then_some(())?;
        }
        String::from_utf8(out).ok().filter(|reply| !reply.starts_with('-'))
    }

    /// One turn of the workload: a job is added, every third turn one is taken, and a counter counts the turns.
    async fn work(&self, number: usize) -> bool {
        let push = format!("lpush jobs {number:0JOB_BYTES$}");
        self.say(&[&push, if number % 3 == 2 { "rpop jobs" } else { "llen jobs" }, "incr turns"]).await.is_some()
    }

    /// How many turns are there. Checks that the queue is exactly what that many turns leave.
    async fn turns(&self) -> usize {
        let turns = self.say(&["get turns"]).await.unwrap().lines().nth(1).map_or(0, |text| text.parse().unwrap());
        let jobs = self.say(&["lrange jobs 0 -1"]).await.unwrap();
        let jobs: Vec<usize> = jobs.lines().skip(2).step_by(2).map(|job| job.parse().unwrap()).collect();
        assert_eq!(jobs, (turns / 3..turns).rev().collect::<Vec<_>>(), "after {turns} turns");
        turns
    }

    /// Runs the workload, with a rewrite beside its end, up to the first refusal. Returns the acknowledged turns.
    async fn work_until_refused(&self) -> usize {
        let run = async |turns: std::ops::Range<usize>| {
            for number in turns.clone() {
                if !self.work(number).await {
                    return number;
                }
            }
            turns.end
        };
        match run(0..TURNS - 6).await {
            done if done < TURNS - 6 => done,
            done => tokio::join!(run(done..TURNS), self.durable.rewrite(&self.tenants)).0,
        }
    }
}

impl Drop for RunningCache {
    fn drop(&mut self) {
        self.durable.close();
        self.writer.take().unwrap().join().unwrap();
    }
}

/// The calls of the disk that the start makes, and those that the workload makes after it.
async fn calls() -> std::ops::Range<usize> {
    let disk = FaultyDisk::new(1);
    let running = RunningCache::start(&disk).unwrap();
    let begin = disk.call_count();
    assert_eq!(running.work_until_refused().await, TURNS);
    assert!(running.durable.log.wal.stats().first.0 > 1, "the log was trimmed");
    begin..disk.call_count()
}

#[tokio::test]
async fn every_acknowledged_turn_is_back_whole_after_a_power_cut_at_any_moment() {
    for call in calls().await {
        let disk = FaultyDisk::new(call as u64);
        let running = RunningCache::start(&disk).unwrap();
        disk.fail_at(call, Fault::StopAfter);
        let acknowledged = running.work_until_refused().await;
        drop(running);
        disk.fail_no_more();
        disk.cut_power([UnsyncedFate::Lost, UnsyncedFate::ByLot, UnsyncedFate::Kept][call % 3]);
        let turns = RunningCache::start(&disk).unwrap().turns().await;
        assert!((acknowledged..=acknowledged + 1).contains(&turns), "call {call}: {turns} of {acknowledged}");
    }
}

#[tokio::test]
async fn a_refused_change_is_logged_before_those_that_follow_it() {
    for call in calls().await.step_by(3) {
        let disk = FaultyDisk::new(call as u64);
        let running = RunningCache::start(&disk).unwrap();
        disk.fail_from(call, if call % 2 == 0 { Fault::Eio } else { Fault::Enospc });
        running.work_until_refused().await;
        // The workload takes fewer calls when more turns share an entry with the rewrite.
        disk.fail_from(disk.call_count(), Fault::Eio);
        let in_memory = running.turns().await;
        assert!(!running.work(in_memory).await, "call {call}");
        disk.fail_no_more();
        eventually_async("the log recovers", async || {
            let is_failing = running.durable.log.is_failing();
            if is_failing {
                running.durable.tick();
            }
            !is_failing
        })
        .await;
        let in_memory = running.turns().await;
        assert!(running.work(in_memory).await && running.work(in_memory + 1).await, "call {call}");
        disk.cut_power(UnsyncedFate::Lost);
        let copy = disk.copy();
        assert_eq!(RunningCache::start(&copy).unwrap().turns().await, in_memory + 2, "call {call}");
    }
}

#[tokio::test]
async fn a_read_waits_for_the_change_that_it_shows() {
    let disk = FaultyDisk::new(1);
    let running = RunningCache::start(&disk).unwrap();
    let mut unheard = Box::pin(running.work(0));
    let polled = unheard.as_mut().poll(&mut std::task::Context::from_waker(std::task::Waker::noop()));
    assert!(polled.is_pending());
    drop(unheard);
    assert_eq!(running.turns().await, 1);
    disk.cut_power(UnsyncedFate::Lost);
    assert_eq!(RunningCache::start(&disk.copy()).unwrap().turns().await, 1);
}

#[tokio::test]
async fn a_log_of_a_later_release_is_refused_and_one_of_whole_states_is_read() {
    let with_entry = |body: &'static [u8]| {
        let disk = FaultyDisk::new(1);
        let entry = wal::NewEntry { kind: 1, slices: vec![body.into()] };
        RunningCache::start(&disk).unwrap().durable.log.wal.append(entry, Box::new(drop)).unwrap();
        RunningCache::start(&disk)
    };
    let whole_state = b"\x01\x04shop\0\x01\0\0\0k\x0e\0\0\0\x01\0\0\0\0\0\0\0\0\x01\0\0\0v";
    assert_eq!(with_entry(whole_state).unwrap().say(&["get k"]).await.unwrap(), "$1\r\nv\r\n");
    assert!(matches!(with_entry(b"\x03"), Err(CacheProxyError::LogVersion { version: 3 })));
}
