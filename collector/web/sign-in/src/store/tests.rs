use super::*;
use service::Secret;
use testkit::faulty_disk::{Fault, FaultyDisk, UnsyncedFate};

const DIR: &str = "/";

fn open(disk: &FaultyDisk) -> SessionStore {
    SessionStore::open(Arc::new(disk.clone()), Path::new(DIR), Timestamp(0))
}

fn add(store: &SessionStore, owner: &str, second: i64) -> BrowserKey {
    store.add(owner, &Holder::Token(Secret::new("otr_secret".to_owned())), Timestamp::from_seconds(second))
}

fn is_open(store: &SessionStore, key: &BrowserKey) -> bool {
    store.find(key).is_some_and(|session| session.holder(key).is_ok())
}

#[test]
fn a_holder_who_signs_in_without_end_evicts_only_their_own_sessions() {
    let store = open(&FaultyDisk::new(1));
    let quiet = add(&store, "kim", 1);
    let flood: Vec<_> = (2..).take(SESSIONS_MAX + 10).map(|second| add(&store, "lee", second)).collect();
    assert_eq!(store.table.lock().len(), SESSIONS_MAX);
    assert_eq!([&quiet, &flood[10], &flood[11]].map(|key| is_open(&store, key)), [true, false, true]);
}

#[test]
fn a_recheck_that_ends_after_a_sign_out_does_not_bring_the_session_back() {
    let store = open(&FaultyDisk::new(1));
    let key = add(&store, "kim", 1);
    let session = store.find(&key).unwrap();
    let holder = session.holder(&key).unwrap();
    session.end(Ending::SignedOut);
    session.update(&key, &holder);
    assert!(!is_open(&store, &key));
}

#[test]
fn a_confirmed_sign_out_holds_whichever_write_fails_before_a_power_cut() {
    for failing in 0..10 {
        let disk = FaultyDisk::new(1);
        let store = open(&disk);
        let key = add(&store, "kim", 1);
        store.save().unwrap();
        assert!(is_open(&open(&disk), &key));
        store.find(&key).unwrap().end(Ending::SignedOut);
        disk.fail_at(disk.call_count() + failing, Fault::Enospc);
        store.save().unwrap();
        disk.fail_no_more();
        disk.cut_power(UnsyncedFate::Lost);
        assert!(!is_open(&open(&disk), &key), "call {failing}");
    }
}

#[test]
fn a_damaged_file_costs_its_sessions_and_is_replaced() {
    let disk = FaultyDisk::new(1);
    disk.put(&Path::new(DIR).join(FILE), b"not a state file");
    let store = open(&disk);
    let key = add(&store, "kim", 1);
    store.save().unwrap();
    assert!(is_open(&open(&disk), &key));
    assert!(parse(&[7; 60]).is_none());
}
