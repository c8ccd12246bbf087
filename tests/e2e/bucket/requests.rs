//! Every request of the bucket's client gets the same response from the lying bucket and, in a soak, from real stores.

use basics::{Disk, ErrorClass, MIB};
use bucket::{Bucket, BucketError, BucketSettings, CreateOutcome, Key};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread;
use testkit::faulty_disk::{Fault, FaultyDisk};
use testkit::s3::BUCKET;
use tests::network::Network;
use tests::object_store::{ObjectStore, PREFIX, READER, Store, StoreKind};

/// More than the 1,000 of one page.
const LISTED_KEYS: usize = 1_050;

fn client(store: &ObjectStore, name: &str, prefix: &str) -> Bucket {
    let url = format!("s3://{BUCKET}/{prefix}").parse().unwrap();
    let ca_file = store.ca_file().map(PathBuf::from);
    let variables = store.environment(name);
    Bucket::open(&BucketSettings { url, endpoint: None, region: None, ca_file }, &|name: &str| {
        variables.iter().find(|(known, _)| *known == name).map(|(_, value)| value.clone())
    })
    .unwrap()
}

fn key(path: &str) -> Key {
    Key::join(&path.split('/').collect::<Vec<_>>()).unwrap()
}

fn check_creates(bucket: &Bucket) {
    bucket.wait(bucket.probe()).unwrap();
    let create = |writer: u8| bucket.wait(bucket.create(&key("contest/1"), vec![writer].into())).unwrap();
    let outcomes = thread::scope(|threads| {
        [1, 2, 3].map(|writer| threads.spawn(move || create(writer))).map(|writer| writer.join().unwrap())
    });
    let kept = bucket.wait(bucket.get(&key("contest/1"), 1)).unwrap().unwrap();
    let expected =
        [1, 2, 3].map(|writer| if *kept == [writer] { CreateOutcome::Yes } else { CreateOutcome::Taken(kept.clone()) });
    assert_eq!(outcomes, expected);
    assert_eq!(create(kept[0]), CreateOutcome::Yes, "a writer recognises its own object");
    assert_eq!(bucket.wait(bucket.get(&key("contest/2"), 1)).unwrap(), None);
}

fn check_large_file(bucket: &Bucket, store: &ObjectStore) {
    let content = (0..=250).collect::<Vec<u8>>().repeat(70_000);
    let faulty = FaultyDisk::new(1);
    let path = Path::new("/large");
    let length = content.len() as u64;
    faulty.put(path, &content);
    let disk: Arc<dyn Disk> = Arc::new(faulty.clone());
    bucket.wait(bucket.put_file(&key("large"), &disk, path)).unwrap();
    assert!(bucket.wait(bucket.get(&key("large"), length)).unwrap().unwrap() == content);
    // The second range crosses the border of two pieces.
    for range in [0..1, 8 * MIB - 1_000..8 * MIB + 1_000, length - 7..length] {
        let wanted = &content[usize::try_from(range.start).unwrap()..usize::try_from(range.end).unwrap()];
        assert_eq!(bucket.wait(bucket.get_range(&key("large"), range)).unwrap(), wanted);
    }
    for range in [length - 1..length + 1, length..length + 1] {
        let read = bucket.wait(bucket.get_range(&key("large"), range));
        assert!(matches!(read, Err(BucketError::Missing { .. })), "{read:?}");
    }

    // The file is opened and measured, and the upload begins. Then no piece can be read.
    faulty.fail_from(faulty.call_count() + 2, Fault::Eio);
    let written = bucket.stats(bucket::Operation::Write).requests;
    bucket.wait(bucket.put_file(&key("broken"), &disk, path)).unwrap_err();
    assert!(bucket.stats(bucket::Operation::Write).requests > written, "the upload has begun");
    assert_eq!(store.unfinished_uploads(&format!("{PREFIX}/broken")), 0);
    assert_eq!(bucket.wait(bucket.get(&key("broken"), length)).unwrap(), None);
}

fn check_lists_and_deletes(bucket: &Bucket) {
    // Stores differ in whether `a/1` comes before `a-1`.
    let mut names: Vec<String> =
        (0..LISTED_KEYS).map(|number| format!("a{}{number}", ["/", "-"][number % 2])).collect();
    names.sort();
    let mut keys: Vec<Key> = names.iter().map(|name| key(&format!("many/{name}"))).collect();
    for key in &keys {
        bucket.wait(bucket.put(key, "four".into())).unwrap();
    }
    let listed = bucket.wait(bucket.list(&key("many"))).unwrap();
    assert!(listed.iter().all(|object| object.bytes == 4));
    assert_eq!(listed.into_iter().map(|object| object.name).collect::<Vec<_>>(), names);
    assert_eq!(bucket.wait(bucket.folders(&key("many"))).unwrap(), ["a"]);
    keys.push(key("many/never"));
    bucket.wait(bucket.delete(&keys)).unwrap();
    assert_eq!(bucket.wait(bucket.list(&key("many"))).unwrap(), []);
}

/// The keys of the other checks were really restricted.
fn check_permissions(store: &ObjectStore) {
    let reader = client(store, READER, PREFIX);
    let stranger = client(store, "a", "other");
    reader.wait(reader.folders(&key("contest"))).unwrap();
    assert!(reader.wait(reader.get(&key("contest/1"), 1)).unwrap().is_some());
    assert_eq!(reader.wait(reader.get(&key("contest/2"), 1)).unwrap(), None);
    for bucket in [reader, stranger] {
        assert_eq!(bucket.wait(bucket.probe()).unwrap_err().class(), ErrorClass::Forbidden);
    }
}

mod suite_network {
    use super::*;

    #[test]
    #[ignore = "suite network"]
    fn every_request_of_the_client_gets_the_same_response_from_every_store() {
        for kind in StoreKind::wanted() {
            println!("the requests of the client against {kind:?}");
            let network = Network::enter(0);
            let store = ObjectStore::start(kind, &network);
            let bucket = client(&store, "a", PREFIX);
            check_creates(&bucket);
            check_large_file(&bucket, &store);
            check_lists_and_deletes(&bucket);
            if kind == StoreKind::Minio {
                check_permissions(&store);
            }
        }
    }
}
