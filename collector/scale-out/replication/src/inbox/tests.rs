use super::*;
use bucket::BucketSettings;
use model::Signal;
use testkit::s3::LyingBucket;

/// Lets an owner apply a delete for each selector, and returns its calls. `failure` gets a call and how often it was made before.
async fn calls_for(selectors: &[&str], failure: fn(&str, usize) -> Option<ErrorClass>) -> Vec<String> {
    let (lying, dir) = (LyingBucket::start(), tempfile::tempdir().unwrap());
    let settings = BucketSettings::at(&lying.url(), &lying.endpoint()).unwrap();
    let tenants = Arc::new(TenantDirectory::open(Arc::new(basics::OsDisk), dir.path()).unwrap());
    let inboxes = Inboxes::new(Bucket::open(&settings, &lying.variables("b")).unwrap(), tenants);
    let (folder, stores) = (Folder::new("b").unwrap(), Signal::ALL.map(|signal| Arc::new(RecordStore::new(signal))));
    for (number, selector) in (1..).zip(selectors) {
        let deleted = Deleted::Series { selectors: vec![(*selector).to_owned()], range_ms: (0, 9), hashes: vec![7] };
        let (owner, tenant) = (stores[0].collector(), TenantName::default_tenant());
        let request = DeleteRequest { owner, requested_at: Timestamp(5_000_000), tenant, deleted };
        lying.put(folder.inbox(number).as_str(), &request.encode());
    }
    let calls = Arc::new(Mutex::new(Vec::<String>::new()));
    let noted = calls.clone();
    let delete_series: Box<DeleteSeries> = Box::new(move |_, selectors, range_ms, hashes| {
        assert_eq!(range_ms, (0, 5), "later samples stay");
        let call = selectors.concat() + &hashes.map(|hashes| format!(" {hashes:?}")).unwrap_or_default();
        let mut calls = noted.lock();
        let class = failure(&call, calls.iter().filter(|earlier| **earlier == call).count());
        calls.push(call);
        Box::pin(async move { class.map_or(Ok(()), |class| Err((class, String::new()))) })
    });
    inboxes.follow(&folder, None, &stores, 1);
    inboxes.read(&folder).await.unwrap();
    tokio::select! {
        () = inboxes.apply(&folder, &stores, 1, &*delete_series, &|_| {}) => {}
        () = inboxes.until(|| inboxes.is_applied("b", selectors.len() as u64).then_some(())) => {}
        () = tokio::time::sleep(testkit::DEADLINE) => {}
    }
    calls.lock().clone()
}

#[tokio::test(flavor = "multi_thread")]
async fn an_owner_repeats_a_delete_that_met_damage_and_skips_one_that_is_invalid() {
    let failure = |call: &str, earlier| match call {
        "damaged" => (earlier == 0).then_some(ErrorClass::Internal),
        _ => Some(ErrorClass::Invalid),
    };
    assert_eq!(calls_for(&["invalid", "damaged"], failure).await, ["invalid", "invalid [7]", "damaged", "damaged"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_delete_beyond_the_query_limits_is_applied_by_its_hashes_and_holds_up_no_later_one() {
    let calls = calls_for(&["huge", "small"], |call, _| (call == "huge").then_some(ErrorClass::Overloaded)).await;
    assert_eq!(calls, ["huge", "huge", "huge", "huge", "huge", "huge [7]", "small"]);
}
