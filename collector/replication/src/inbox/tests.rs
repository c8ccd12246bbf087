use super::*;
use bucket::BucketSettings;
use model::Signal;
use testkit::s3::LyingBucket;

#[tokio::test(flavor = "multi_thread")]
async fn an_owner_repeats_a_delete_that_met_damage_and_skips_one_that_is_invalid() {
    let (lying, dir) = (LyingBucket::start(), tempfile::tempdir().unwrap());
    let settings = BucketSettings::at(&lying.url(), &lying.endpoint()).unwrap();
    let tenants = Arc::new(TenantDirectory::open(Arc::new(basics::OsDisk), dir.path()).unwrap());
    let inboxes = Inboxes::new(Bucket::open(&settings, &lying.variables("b")).unwrap(), tenants);
    let (folder, stores) = (Folder::new("b").unwrap(), Signal::ALL.map(|signal| Arc::new(RecordStore::new(signal))));
    for (number, selector) in [(1, "invalid"), (2, "damaged")] {
        let deleted = Deleted::Series { selectors: vec![selector.to_owned()], range_ms: (0, 9), hashes: Vec::new() };
        let (owner, tenant) = (stores[0].collector(), TenantName::default_tenant());
        let request = DeleteRequest { owner, asked_at: Timestamp(5_000_000), tenant, deleted };
        lying.put(folder.inbox(number).as_str(), &request.encode());
    }
    let calls = Arc::new(Mutex::new(Vec::new()));
    let noted = calls.clone();
    let delete_series: Box<DeleteSeries> = Box::new(move |_, mut selectors, range_ms| {
        assert_eq!(range_ms, (0, 5), "later samples stay");
        let mut calls = noted.lock().unwrap();
        calls.append(&mut selectors);
        let class = [ErrorClass::Invalid, ErrorClass::Internal].get(calls.len() - 1).copied();
        Box::pin(async move { class.map_or(Ok(()), |class| Err((class, String::new()))) })
    });
    inboxes.follow(&folder, None, &stores, 1);
    inboxes.read(&folder).await.unwrap();
    tokio::select! {
        () = inboxes.apply(&folder, &stores, 1, &*delete_series, &|_| {}) => {}
        () = inboxes.until(|| inboxes.is_applied("b", 2).then_some(())) => {}
        () = tokio::time::sleep(Duration::from_secs(60)) => {}
    }
    assert_eq!(*calls.lock().unwrap(), ["invalid", "damaged", "damaged"]);
}
