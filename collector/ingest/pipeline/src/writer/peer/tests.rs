use super::*;
use crate::tests::{NOW, Reply, Setup, Shop, TENANT, bad_record, encoded, record};
use crate::{Format, IngestSettings, MaskSettings, NamedRule};
use basics::{DiskFile, GIB, Timestamp};
use codecs::inflate::Coding;
use codecs::mask::{MaskRule, Preset};
use engine::{RemoteFile, RemoteParts};
use model::{RecordPosition, Signal};
use std::time::Duration;
use wal::Position;

/// The peer's number for the tenant that the follower knows as [`OURS`].
const THEIRS: TenantId = TENANT;
const OURS: TenantId = TenantId(99);

struct NoParts;

impl RemoteParts for NoParts {
    fn open(&self, _: &RemoteFile) -> std::io::Result<Box<dyn DiskFile>> {
        Err(std::io::ErrorKind::NotFound.into())
    }

    fn prefetch(&self, _: &[RemoteFile]) {}
}

/// The writer of a replica in `follower`, which has the id `own` and the number `tenant`.
fn writer_in(follower: &Shop, [own, peer]: [u32; 2], tenant: TenantId, budget: MemoryBudget) -> PeerWriter {
    let spans = Arc::new(follower.ingest.sibling(Signal::Spans, follower.ingest.retention().clone()));
    let routes = [(follower.ingest.clone(), Signal::Logs), (spans, Signal::Spans)].map(|(ingest, signal)| {
        (ingest, Arc::new(RecordStore::new(signal).new_replica(CollectorId(0), Arc::new(NoParts))))
    });
    let mut writer = PeerWriter::new(CollectorId(own), routes, CollectorId(peer), budget);
    writer.set_tenants([(THEIRS, tenant)].into());
    writer
}

/// Hands the whole log of `owner` to a writer.
fn copy(owner: &Shop, writer: &PeerWriter) -> Result<(), PeerEntryError> {
    let mut reader = owner.wal.reader(Position(owner.log.kept().start));
    while let Some(entry) = reader.next().unwrap() {
        writer.take(PeerEntry { position: entry.position.0, kind: entry.kind, body: &entry.body.into() })?;
    }
    Ok(())
}

/// The records that a search would find.
fn shown(store: &RecordStore) -> Vec<(RecordPosition, String)> {
    let snapshot = store.parts().snapshot(TENANT);
    let rows = snapshot.batches().flat_map(|batch| (0..batch.len()).map(move |row| (batch, row)));
    let records = rows.map(|(batch, row)| record_store::RecordColumns::of(batch).record(row));
    let records = records.filter(|record| !snapshot.hidden().hides(record.position.sequence));
    let mut all: Vec<_> = records.map(|record| (record.position, format!("{record:?}"))).collect();
    all.sort();
    all
}

fn deliver(shop: &mut Shop, coding: Coding, body: &[u8]) -> Reply {
    let reply = shop.admit(shop.request(Format::Protobuf, coding, body.to_vec()));
    shop.sync();
    shop.feed();
    reply
}

#[test]
fn a_replica_has_the_records_of_its_owner_with_verdicts_and_repeats() {
    let (mut owner, follower) = (Shop::open(Setup::default()), Shop::open(Setup::default()));
    let body = encoded(vec![record("first"), bad_record(), record(r#"{"level":"warn","msg":"a line"}"#)]);
    deliver(&mut owner, Coding::Gzip, &body).receipt();
    owner.send_json(r#"{"resourceLogs":[{"scopeLogs":[{"logRecords":[{"body":{"stringValue":"untimed"}}]}]}]}"#);
    owner.sync();
    // Both are doubtful, and only the first is a repeat.
    let mut owner = owner.crash();
    owner.admit(owner.request(Format::Protobuf, Coding::Identity, body));
    owner.send(vec![record("new")]);
    owner.sync();
    owner.replay();
    owner.feed();
    assert_eq!((owner.log.kept().count(), shown(&owner.store).len()), (4, 4));

    let writer = writer_in(&follower, [1, 2], OURS, MemoryBudget::new(GIB));
    for _ in 0..2 {
        copy(&owner, &writer).unwrap();
        assert_eq!(shown(&writer.routes[0].1), shown(&owner.store));
    }
    assert!(follower.ingest.ledger().view().is_empty());
}

#[test]
fn without_memory_an_entry_waits_and_is_taken_later() {
    let (mut owner, follower) = (Shop::open(Setup::default()), Shop::open(Setup::default()));
    owner.deliver(vec![record("waits")]);
    let budget = MemoryBudget::new(GIB);
    let (writer, others) = (writer_in(&follower, [1, 2], OURS, budget.clone()), budget.try_reserve(GIB));
    assert_eq!(copy(&owner, &writer), Err(PeerEntryError::Memory));
    drop(others);
    copy(&owner, &writer).unwrap();
    let head = writer.routes[0].1.stats();
    assert_eq!((head.records, head.memory_bytes), (1, budget.used_bytes()));
}

#[test]
fn a_request_that_a_peer_has_stored_gets_the_original_response() {
    let (mut owner, mut follower) = (Shop::open(Setup::default()), Shop::open(Setup::default()));
    let body = encoded(vec![record("paid"), bad_record()]);
    let receipt = deliver(&mut owner, Coding::Zstd, &body).receipt();
    let of_another_tenant = writer_in(&follower, [1, 3], OURS, MemoryBudget::new(GIB));
    copy(&owner, &of_another_tenant).unwrap();
    let writer = writer_in(&follower, [1, 2], TENANT, MemoryBudget::new(GIB));
    copy(&owner, &writer).unwrap();
    assert_eq!(deliver(&mut follower, Coding::Identity, &body).receipt(), receipt);
    assert_eq!((follower.bodies().len(), follower.account().retries), (0, 1));
    drop(writer);
    deliver(&mut follower, Coding::Identity, &body).receipt();
    assert_eq!(follower.bodies(), ["paid"], "the peer's records are gone with it");
}

#[test]
fn of_two_collectors_that_stored_one_request_the_later_hides_its_copy() {
    let masks = vec![NamedRule {
        name: "passwords".into(),
        tenants: Vec::new(),
        rule: MaskRule::new(&[Preset::Passwords], &[], &[]).unwrap(),
    }];
    let mask = Arc::new(MaskSettings { masks, drops: Vec::new(), tag_key: std::hash::RandomState::new() });
    let later = |seconds| NOW.saturating_add(Duration::from_secs(seconds));
    let cases: [([Timestamp; 2], [usize; 2]); 4] =
        [([NOW, later(1)], [2, 0]), ([later(1), NOW], [0, 2]), ([NOW, NOW], [2, 0]), ([NOW, later(601)], [2, 2])];
    for ((times, want), mask) in cases.into_iter().flat_map(|case| [(case, None), (case, Some(mask.clone()))]) {
        let body = encoded(vec![record("password=hunter2"), bad_record(), record("paid")]);
        let shops = times.map(|time| {
            let settings = IngestSettings { mask: mask.clone(), ..Setup::default().settings };
            let mut shop = Shop::open(Setup { settings, ..Setup::default() });
            shop.clock.set(time);
            deliver(&mut shop, Coding::Identity, &body).receipt();
            shop
        });
        let found = [(0, 1), (1, 0)].map(|(own, peer): (u32, u32)| {
            let shop = &shops[own as usize];
            let writer = writer_in(shop, [own, peer], TENANT, MemoryBudget::new(GIB));
            copy(&shops[peer as usize], &writer).unwrap();
            shop.log.hide_second_copies(&shop.store).unwrap();
            assert!(!shop.log.has_second_copies());
            shown(&shop.store).len()
        });
        assert_eq!(found, want, "received at {times:?}, masked: {}", mask.is_some());
    }
}

#[test]
fn a_copy_is_hidden_when_the_first_arrives_while_it_is_written() {
    let (mut first, mut second) = (Shop::open(Setup::default()), Shop::open(Setup::default()));
    let body = encoded(vec![record("paid")]);
    deliver(&mut first, Coding::Identity, &body).receipt();
    second.admit(second.request(Format::Protobuf, Coding::Identity, body));
    let writer = writer_in(&second, [2, 1], TENANT, MemoryBudget::new(GIB));
    copy(&first, &writer).unwrap();
    second.sync();
    assert_eq!(second.log.hide_second_copies(&second.store).unwrap(), 1);
    second.feed();
    assert_eq!((second.bodies().len(), shown(&second.store).len()), (1, 0));
}
