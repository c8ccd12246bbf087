//! A follower against logs that are written by hand, so that they can be wrong in every way.

use super::*;
use crate::format::{LogEntry, LogObject, State, StateName, StoreState};
use basics::{GIB, MIB, OsDisk, TenantId, TenantName};
use bucket::BucketSettings;
use bytes::Bytes;
use engine::PartKind;
use metric_store::MetricStoreSettings;
use model::{CollectorId, Signal, Telemetry, TimeRange};
use pipeline::{IngestSettings, Ledger, TelemetryLog, TenantDirectory};
use record_store::RecordColumns;
use service::SystemClock;
use std::path::Path;
use testkit::eventually_async;
use testkit::s3::{Lie, LyingBucket, Requests};

const THEIRS: TenantId = TenantId(40);

/// The real clock, which a test can put forward.
struct JumpingClock {
    real: SystemClock,
    ahead_seconds: AtomicU64,
}

/// A process that follows the collector `b`.
struct Reader {
    follower: Arc<Follower>,
    clock: Arc<JumpingClock>,
    budget: MemoryBudget,
    _dir: tempfile::TempDir,
}

/// Writes the folder of `b`.
struct Owner<'a> {
    bucket: &'a LyingBucket,
    folder: Folder,
    id: CollectorId,
    state: StateName,
    number: u64,
    position: u64,
    logs: StoreState,
}

impl Clock for JumpingClock {
    fn now(&self) -> Timestamp {
        self.real.now().saturating_add(Duration::from_secs(self.ahead_seconds.load(Ordering::Relaxed)))
    }

    fn monotonic(&self) -> Duration {
        self.real.monotonic() + Duration::from_secs(self.ahead_seconds.load(Ordering::Relaxed))
    }
}

impl Reader {
    fn start(lying: &LyingBucket) -> Reader {
        let (dir, budget) = (tempfile::tempdir().unwrap(), MemoryBudget::new(GIB));
        let clock = Arc::new(JumpingClock { real: SystemClock::new(), ahead_seconds: AtomicU64::new(0) });
        let disk = Arc::new(OsDisk);
        let wal = wal::WalSettings { segment_bytes: MIB, ..wal::WalSettings::new(dir.path().join("wal")) };
        let log = Arc::new(TelemetryLog::new(wal::open(disk.clone(), wal, 1).unwrap().wal, clock.clone()));
        let tenants = Arc::new(TenantDirectory::open(disk.clone(), dir.path()).unwrap());
        let logs =
            Ingest::new(Signal::Logs, log, Arc::new(Ledger::new()), tenants, budget.clone(), IngestSettings::default());
        let admission = |signal| Arc::new(logs.sibling(signal, logs.retention().clone()));
        let metrics =
            MetricStore::open(disk.clone(), &dir.path().join("metrics"), MetricStoreSettings::default(), &budget);
        let settings = BucketSettings::at(&lying.url(), &lying.endpoint()).unwrap();
        let bucket = Bucket::open(&settings, &lying.variables("reader")).unwrap();
        let follower = Follower::new(FollowerResources {
            cache: FileCache::open(&dir.path().join("cache"), 64 * MIB, bucket.clone(), disk).unwrap(),
            bucket,
            own_name: None,
            records: Signal::ALL.map(|signal| (admission(signal), Arc::new(RecordStore::new(signal)))),
            metrics: Arc::new(metrics.unwrap()),
            missing: Arc::default(),
            memory_bytes: GIB,
            clock: clock.clone(),
        });
        let reader = Reader { follower, clock, budget, _dir: dir };
        assert_eq!(reader.missing(), ["?"], "nothing is known before the first list");
        reader.follower.run(&Tasks::new(), &Shutdown::new());
        reader
    }

    fn missing(&self) -> Vec<String> {
        let all = self.follower.resources.missing.within(TimeRange { start: Timestamp::MIN, end: Timestamp::MAX });
        all.iter().map(|missing| missing.collector.as_deref().unwrap_or("?").to_owned()).collect()
    }

    /// The bodies of the tenant `shop`, sorted and joined; `!` stands for a part that cannot be read.
    fn bodies(&self) -> String {
        let [(ingest, store), _] = &self.follower.resources.records;
        let Some(tenant) = ingest.tenants().find(&"shop".parse().unwrap()) else { return String::new() };
        let (snapshot, mut bodies) = (store.snapshot(tenant), Vec::new());
        let mut batches = snapshot.batches().to_vec();
        for part in snapshot.parts() {
            match tokio::task::block_in_place(|| part.part().verify().and_then(|()| part.part().groups())) {
                Ok(groups) => batches.extend(groups.into_iter().map(|group| Arc::new(group.open()))),
                Err(error) => {
                    part.report_damage(&error);
                    bodies.push("!".to_owned());
                }
            }
        }
        for (batch, row) in batches.iter().flat_map(|batch| (0..batch.len()).map(move |row| (batch, row))) {
            let mut body = String::new();
            tokio::task::block_in_place(|| RecordColumns::of(batch).record(row).body.plain_text(&mut body));
            bodies.push(body);
        }
        bodies.sort();
        bodies.join(" ")
    }

    /// Waits until it shows these bodies, and `b` in this state.
    async fn shows(&self, bodies: &str, state: Option<PeerState>) {
        let is_missing = matches!(state, Some(PeerState::Behind | PeerState::Incomplete));
        let want = (bodies.to_owned(), state, is_missing.then(|| "b".to_owned()).into_iter().collect());
        let found = || (self.bodies(), self.follower.peers().first().map(|peer| peer.state), self.missing());
        eventually_async(&format!("the reader shows {want:?}"), async || {
            let found = found();
            if found == want { Ok(()) } else { Err((found, self.follower.peers())) }
        })
        .await;
    }

    fn problem(&self) -> String {
        self.follower.peers().remove(0).problem.unwrap_or_default()
    }
}

impl<'a> Owner<'a> {
    fn start(bucket: &'a LyingBucket, id: u32) -> Owner<'a> {
        let (folder, state) = (Folder::new("b").unwrap(), StateName { number: 0, run: 0 });
        let (id, logs) = (CollectorId(id), StoreState::default());
        let mut owner = Owner { bucket, folder, id, state, number: 1, position: 0, logs };
        owner.publish_state(1);
        owner
    }

    /// Publishes a state, and the log object that names it.
    fn publish_state(&mut self, first_log: u64) {
        self.state = StateName { number: self.number, run: self.id.0.into() };
        let state = State {
            collector: self.id,
            tenants: vec![(TenantName::default_tenant(), TenantId::DEFAULT), ("shop".parse().unwrap(), THEIRS)],
            stores: [self.logs.clone(), StoreState::default(), StoreState::default()],
            first_log,
            first_position: 0,
            inbox_next: 1,
            is_partial: false,
            adopter: None,
            fences: Vec::new(),
            retention: None,
        };
        self.bucket.put(self.folder.state(self.state).as_str(), &state.encode());
        self.publish(&[]);
    }

    fn publish(&mut self, bodies: &[&str]) {
        self.publish_changed(bodies, |_| {});
    }

    /// Publishes one request for each body. Nothing is written if `change` leaves no bytes.
    fn publish_changed(&mut self, bodies: &[&str], change: fn(&mut Vec<u8>)) {
        let entry = |(position, body): (u64, &&str)| LogEntry { position, kind: 1, body: entry_of(body) };
        let positions = self.position..self.position + bodies.len() as u64;
        let object = LogObject {
            run: self.state.run,
            collector: self.id,
            written_at: SystemClock::new().now(),
            state: self.state,
            is_complete: true,
            is_last: false,
            entries: positions.clone().zip(bodies).map(entry).collect(),
            positions,
            samples_base: 0,
            samples: Bytes::new(),
        };
        let mut bytes = object.encode().to_vec();
        change(&mut bytes);
        if !bytes.is_empty() {
            self.bucket.put(self.folder.log(self.number).as_str(), &bytes);
        }
        (self.number, self.position) = (self.number + 1, object.positions.end);
    }

    /// Uploads a part with these bodies in place of all entries so far, and returns the keys of its files.
    fn seal(&mut self, bodies: &[&str]) -> Vec<String> {
        let dir = tempfile::tempdir().unwrap();
        let store = RecordStore::open(Signal::Logs, Arc::new(OsDisk), dir.path()).unwrap();
        for (position, body) in (self.position - bodies.len() as u64..).zip(bodies) {
            let batch = codecs::otlp::records::decode(Signal::Logs, &request_of(body), &[]).unwrap();
            let (tenant, received) = (THEIRS, Timestamp(1));
            store.append(vec![record_store::NewRecords {
                tenant,
                position,
                received,
                batch,
                ordinals: None,
                reservation: None,
            }]);
        }
        store.seal_all().unwrap();
        drop(store);
        self.logs.manifest = engine::manifest::Manifest::open(Arc::new(OsDisk), dir.path()).unwrap().1;
        let files = self.logs.manifest.parts().flat_map(|part| engine::Records::FORMAT.remote_files(part));
        let keys = files.map(|file| self.upload(dir.path(), &file)).collect();
        self.publish_state(self.number);
        keys
    }

    fn upload(&self, dir: &Path, file: &engine::RemoteFile) -> String {
        let key = self.folder.part_file(Telemetry::Logs, file).as_str().to_owned();
        self.bucket.put(&key, &std::fs::read(dir.join(format!("parts/{:016x}/{}", file.part.0, file.name))).unwrap());
        key
    }

    fn remove_all(&self) {
        self.bucket.keys("").iter().for_each(|key| assert!(self.bucket.remove(key)));
    }
}

/// A request of one log record: the body within its record, scope, resource and request.
fn request_of(body: &str) -> Vec<u8> {
    let field =
        |inner: Vec<u8>, number: &u8| [vec![number << 3 | 2, u8::try_from(inner.len()).unwrap()], inner].concat();
    [1, 5, 2, 2, 1].iter().fold(body.as_bytes().to_vec(), field)
}

fn entry_of(body: &str) -> Bytes {
    let header = pipeline::IngestEntry {
        tenant: THEIRS,
        format: pipeline::Format::Protobuf,
        coding: codecs::inflate::Coding::Identity,
        received_at: Timestamp(1),
        received: 1,
        head_bytes: 1_000,
        rejections: Vec::new(),
        message: String::new(),
        has_untimed: true,
        is_doubtful: false,
        written: codecs::remote_write::WrittenCounts::default(),
        left_out: None,
        series: None,
    };
    [header.encode_header(), request_of(body)].concat().into()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cold_reader_starts_at_the_newest_state_that_the_log_names() {
    let bucket = LyingBucket::start();
    let mut owner = Owner::start(&bucket, 1);
    owner.publish(&["a", "b"]);
    owner.seal(&["a", "b"]);
    (0..100).for_each(|_| owner.publish(&[]));
    owner.publish(&["c"]);
    bucket.put(owner.folder.state(StateName { number: owner.number, run: 9 }).as_str(), b"of a run that crashed");
    bucket.put("collectors/gone/inbox/0000000000000001", b"this is no collector");
    let reader = Reader::start(&bucket);
    reader.shows("a b c", Some(PeerState::Live)).await;
    assert_eq!(bucket.seen(&Requests::all().about(owner.folder.log(2).as_str())), []);
    owner.publish(&["d"]);
    reader.shows("a b c d", Some(PeerState::Live)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_damaged_missing_or_newer_object_is_named_until_its_records_are_in_parts() {
    async fn check(change: fn(&mut Vec<u8>), problem: &str) {
        let bucket = LyingBucket::start();
        let mut owner = Owner::start(&bucket, 1);
        owner.publish(&["a"]);
        let reader = Reader::start(&bucket);
        reader.shows("a", Some(PeerState::Live)).await;
        owner.publish_changed(&["b"], change);
        owner.publish(&["c"]);
        reader.clock.ahead_seconds.store(7, Ordering::Relaxed);
        reader.shows("a c", Some(PeerState::Incomplete)).await;
        assert!(reader.problem().contains("log/0000000000000003") && reader.problem().contains(problem));
        owner.seal(&["a", "b", "c"]);
        reader.shows("a b c", Some(PeerState::Live)).await;
    }
    let newer: fn(&mut Vec<u8>) = |bytes| {
        bytes.truncate(bytes.len() - 4);
        bytes[8] += 1;
        let checksum = crc32c::crc32c(bytes);
        bytes.extend(checksum.to_le_bytes());
    };
    tokio::join!(check(|bytes| bytes[20] ^= 1, "damaged"), check(Vec::clear, "missing"), check(newer, "upgrade this"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reader_that_slept_while_the_log_was_trimmed_starts_again() {
    let bucket = LyingBucket::start();
    let mut owner = Owner::start(&bucket, 1);
    owner.publish(&["a"]);
    let reader = Reader::start(&bucket);
    reader.shows("a", Some(PeerState::Live)).await;
    owner.publish_changed(&["b"], Vec::clear);
    owner.seal(&["a", "b"]);
    owner.publish(&["c"]);
    reader.clock.ahead_seconds.store(7, Ordering::Relaxed);
    reader.shows("a b c", Some(PeerState::Live)).await;
    assert_eq!(reader.follower.stats().failures, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restored_replaced_or_removed_collector_is_shown_as_it_is_now() {
    let bucket = LyingBucket::start();
    let mut owner = Owner::start(&bucket, 1);
    owner.publish(&["a", "b"]);
    let reader = Reader::start(&bucket);
    reader.shows("a b", Some(PeerState::Live)).await;
    owner.position = 0;
    owner.publish_state(owner.number);
    owner.publish(&["restored"]);
    reader.shows("restored", Some(PeerState::Live)).await;
    owner.remove_all();
    let mut owner = Owner::start(&bucket, 2);
    owner.publish(&["replaced"]);
    reader.clock.ahead_seconds.store(7, Ordering::Relaxed);
    reader.shows("replaced", Some(PeerState::Live)).await;
    owner.remove_all();
    reader.shows("", None).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn following_pauses_before_ingestion_lacks_memory_and_goes_on_with_the_next_parts() {
    let bucket = LyingBucket::start();
    let mut owner = Owner::start(&bucket, 1);
    owner.publish(&["a"]);
    let reader = Reader::start(&bucket);
    reader.shows("a", Some(PeerState::Live)).await;
    let ingestion = reader.budget.try_reserve(GIB / 5 * 4).unwrap();
    owner.publish(&["b"]);
    reader.shows("a", Some(PeerState::Behind)).await;
    assert!(reader.problem().contains("memory"));
    owner.seal(&["a", "b"]);
    reader.shows("a b", Some(PeerState::Live)).await;
    assert_eq!(reader.follower.stats().memory_bytes, 0);
    drop(ingestion);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_bucket_that_does_not_answer_makes_every_collector_missing() {
    let bucket = LyingBucket::start();
    let mut owner = Owner::start(&bucket, 1);
    let reader = Reader::start(&bucket);
    reader.shows("", Some(PeerState::Live)).await;
    bucket.lie(Lie::Silent);
    owner.publish(&["a"]);
    while reader.missing() != ["?", "b"] {
        reader.clock.ahead_seconds.fetch_add(1, Ordering::Relaxed);
        tokio::time::sleep(Duration::from_millis(50)).await;
        assert!(reader.clock.ahead_seconds.load(Ordering::Relaxed) < 600, "{:?}", reader.missing());
    }
    reader.clock.ahead_seconds.store(0, Ordering::Relaxed);
    bucket.stop_lying();
    reader.shows("a", Some(PeerState::Live)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_damaged_part_is_fetched_once_more() {
    let bucket = LyingBucket::start();
    let mut owner = Owner::start(&bucket, 1);
    owner.publish(&["a"]);
    let key = owner.seal(&["a"]).remove(0);
    let whole = bucket.object(&key).unwrap();
    bucket.put(&key, &whole.iter().map(|byte| byte ^ 1).collect::<Vec<_>>());
    // The follower fetches damaged parts again at the end of the log. It must not get there before the bucket is whole.
    bucket.lie_to(Requests::all().about(owner.folder.log(owner.number).as_str()), Lie::Refuse(503, "SlowDown"));
    let reader = Reader::start(&bucket);
    let [(_, store), _] = &reader.follower.resources.records;
    eventually_async("the replica is there", async || !store.replicas().all().is_empty()).await;
    let snapshot = store.replicas().all()[0].1.parts().snapshot(THEIRS);
    assert!(tokio::task::block_in_place(|| snapshot.parts()[0].part().verify()).is_err());
    bucket.put(&key, &whole);
    owner.publish(&[]);
    bucket.stop_lying();
    reader.shows("a", Some(PeerState::Live)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_copy_of_a_data_directory_under_another_name_is_named_and_not_shown() {
    let bucket = LyingBucket::start();
    let mut owner = Owner::start(&bucket, 1);
    owner.publish(&["once"]);
    let reader = Reader::start(&bucket);
    reader.shows("once", Some(PeerState::Live)).await;
    let mut copy = Owner { folder: Folder::new("c").unwrap(), number: 1, position: 0, ..owner };
    copy.publish_state(1);
    copy.publish(&["once"]);
    let problem = async || reader.follower.peers().get(1).and_then(|peer| peer.problem.clone());
    let problem = eventually_async("the copy has a problem", problem).await;
    assert!(problem.contains("the same id as b"), "{problem}");
    assert!(reader.bodies() == "once" && reader.missing().contains(&"c".to_owned()));
}
