mod typing_errors;

use super::*;
use crate::limits::{SOURCE_OPERATIONS_MAX, names_max};
use basics::Timestamp;
use live_series::FamilyView;
use model::{Record, RecordPosition, Signal, Stream, Value};
use query_testkit::{
    NOW, SteppingClock, StoppedClock, TENANT, new_logs, record, store_with_parts, text, unlimited_guard,
};
use record_store::{NewRecords, RecordStore, RetentionSettings};
use std::path::Path;
use std::time::Duration;
use testkit::faulty_disk::FaultyDisk;
use testkit::spans::{span, to_span_batch};

fn new_names() -> TenantNames {
    TenantNames::new(MemoryBudget::new(1 << 30))
}

fn request(text: &str, kinds: &[NameKind]) -> NamesRequest {
    NamesRequest { text: text.to_owned(), kinds: kinds.to_vec(), signal: None, parent: None, limit: 50 }
}

fn search(names: &mut TenantNames, stores: &[&RecordStore], request: &NamesRequest) -> NamesResult {
    let records: Vec<Snapshot> = stores.iter().map(|store| store.snapshot(TENANT)).collect();
    names
        .search(&NameSources { records: &records, metrics: None, clock: &StoppedClock }, request, &unlimited_guard())
        .unwrap()
}

fn shown(result: &NamesResult) -> Vec<String> {
    result
        .names
        .iter()
        .map(|FoundName { name, .. }| match &*name.parent {
            "" => format!("{:?} {}", name.kind, name.text),
            parent => format!("{:?} {} of {parent}", name.kind, name.text),
        })
        .collect()
}

#[track_caller]
fn check(names: &mut TenantNames, store: &RecordStore, text: &str, want: &[&str]) {
    let result = search(names, &[store], &request(text, &NameKind::ALL));
    assert_eq!(shown(&result), want, "text: {text}");
    assert_eq!((result.cut_short, result.is_truncated), (None, false));
}

fn log(service: &str, attributes: &[(&str, &str)]) -> Record {
    let stream = Arc::new(Stream { resource: vec![("service.name".into(), text(service))], ..Stream::default() });
    let attributes = attributes.iter().map(|(key, value)| ((*key).into(), text(value))).collect();
    Record { stream, attributes, ..record("hello") }
}

fn at(time: Timestamp, record: Record) -> Record {
    Record { position: RecordPosition { time, sequence: 0, collector: model::CollectorId(0) }, ..record }
}

fn seal(store: &RecordStore) {
    assert!(store.freeze());
    store.seal().unwrap();
}

fn append_spans(store: &RecordStore, position: u64, spans: &[Record]) {
    store.append(vec![NewRecords { batch: to_span_batch(spans), ..new_logs(position, &[], None) }]);
}

#[test]
fn a_name_is_found_as_soon_as_it_arrives_and_after_its_seal() {
    let store = store_with_parts();
    let mut names = new_names();
    check(&mut names, &store, "checkout", &[]);
    let body = text(r#"{"checkout":{"step":"address"}}"#);
    store.append(vec![new_logs(1, &[Record { body, ..log("checkout", &[("page", "checkout")]) }], None)]);
    let want = ["Service checkout", "Value checkout of page", "Field body.checkout.step"];
    check(&mut names, &store, "checkout", &want);
    seal(&store);
    check(&mut names, &store, "checkout", &want);
    check(&mut new_names(), &store, "addr", &["Value address of body.checkout.step"]);
}

#[test]
fn services_of_one_name_are_told_apart_across_sources() {
    let store = store_with_parts();
    let mut names = new_names();
    let in_namespace = |namespace: &str| {
        let resource =
            vec![("k8s.deployment.name".into(), text("cart")), ("k8s.namespace.name".into(), text(namespace))];
        Record { stream: Arc::new(Stream { resource, ..Stream::default() }), ..record("hello") }
    };
    let mut services = |store: &RecordStore| {
        let result = search(&mut names, &[store], &request("cart", &[NameKind::Service]));
        result.names.iter().map(|found| format!("{} {}", found.name.text, found.records)).collect::<Vec<_>>()
    };
    store.append(vec![new_logs(1, &[in_namespace("shop"), in_namespace("shop"), log("cart", &[])], None)]);
    assert_eq!(services(&store), ["cart 3"]);
    seal(&store);
    store.append(vec![new_logs(2, &[in_namespace("admin")], None)]);
    assert_eq!(services(&store), ["cart 1", "cart.shop 2", "cart.admin 1"]);
    check(
        &mut names,
        &store,
        "cart",
        &["Service cart", "Service cart.shop", "Service cart.admin", "Value cart of k8s.deployment.name"],
    );
}

#[test]
fn a_service_or_key_that_one_record_of_a_part_has_is_found_wherever_it_is() {
    let store = store_with_parts();
    let records: Vec<Record> = (0..90)
        .map(|number| at(Timestamp(NOW.0 + number), log(&format!("s{number}"), &[(&format!("k{number}"), "v")])))
        .collect();
    store.append(vec![new_logs(1, &records, None)]);
    seal(&store);
    let mut names = new_names();
    for (prefix, kind) in [("s", NameKind::Service), ("k", NameKind::Field)] {
        let result = search(&mut names, &[&store], &NamesRequest { limit: 500, ..request(prefix, &[kind]) });
        assert_eq!(result.names.iter().filter(|found| found.name.text.len() <= 3).count(), 90, "{kind:?}");
    }
}

#[test]
fn a_field_that_one_line_of_a_part_has_is_found_wherever_it_is() {
    let store = store_with_parts();
    let records: Vec<Record> = (0..90)
        .map(|number| {
            let line = match number % 2 {
                0 => format!(r#"{{"msg":"paid","order":{{"step{number}":{number}}}}}"#),
                _ => format!("msg=paid took=3 step{number}=done"),
            };
            at(Timestamp(NOW.0 + number), Record { body: text(&line), ..log("shop", &[]) })
        })
        .collect();
    store.append(vec![new_logs(1, &records, None)]);
    seal(&store);
    let result =
        search(&mut new_names(), &[&store], &NamesRequest { limit: 500, ..request("step", &[NameKind::Field]) });
    let found = shown(&result);
    assert_eq!(found.len(), 90, "{found:?}");
    assert!(found.contains(&"Field body.order.step44".to_owned()), "{found:?}");
    assert!(found.contains(&"Field body.step45".to_owned()), "{found:?}");
}

#[test]
fn repeated_and_frequent_values_are_names_and_ids_are_not() {
    let store = RecordStore::new(Signal::Logs);
    let record = |number: usize| {
        let customer = if number.is_multiple_of(10) { "acme".to_owned() } else { format!("c{number}") };
        let region = ["seoul", "busan"][usize::from(number == 7)];
        log("shop", &[("request", &format!("r{number}")), ("customer", &customer), ("region", region)])
    };
    store.append(vec![new_logs(1, &(0..900).map(record).collect::<Vec<_>>(), None)]);
    let result = search(&mut new_names(), &[&store], &request("", &[NameKind::Value]));
    assert_eq!(
        shown(&result),
        ["Value info of level", "Value seoul of region", "Value acme of customer", "Value busan of region"]
    );
    assert_eq!(result.names[2].records, 90);
}

#[test]
fn the_names_of_deleted_records_are_gone_with_the_next_search() {
    for is_sealed in [false, true] {
        let store = store_with_parts();
        let mut names = new_names();
        store.append(vec![new_logs(1, &[log("shop", &[]), log("secret", &[("secret_key", "secret value")])], None)]);
        if is_sealed {
            seal(&store);
        }
        check(
            &mut names,
            &store,
            "secret",
            &["Service secret", "Field secret_key", "Value secret value of secret_key"],
        );
        store.hide(TENANT, vec![1 << 20 | 1], (NOW, NOW), NOW).unwrap();
        check(&mut names, &store, "secret", &[]);
        check(&mut names, &store, "shop", &["Service shop"]);
    }
}

#[test]
fn names_expire_with_their_parts_and_give_their_memory_back() {
    let store = store_with_parts();
    let budget = MemoryBudget::new(1 << 30);
    let mut names = TenantNames::new(budget.clone());
    let day = Duration::from_secs(86_400);
    store.append(vec![new_logs(1, &[at(NOW.saturating_sub(3 * day), log("shop-old", &[])), log("shop", &[])], None)]);
    seal(&store);
    check(&mut names, &store, "shop", &["Service shop", "Service shop-old"]);
    let used_bytes = budget.used_bytes();
    store.parts().expire(RetentionSettings { keep: day, bytes_max: None }, NOW).unwrap();
    check(&mut names, &store, "shop", &["Service shop"]);
    assert!(budget.used_bytes() < used_bytes);
    drop(names);
    assert_eq!(budget.used_bytes(), 0);
}

#[test]
fn a_service_of_two_signals_is_one_name_and_requests_narrow_the_result() {
    let logs = RecordStore::new(Signal::Logs);
    let spans = RecordStore::new(Signal::Spans);
    logs.append(vec![new_logs(1, &[log("pay", &[]), log("payroll", &[])], None)]);
    append_spans(&spans, 1, &[span("pay", "pay card", (1, 1, 0), 1, 1), span("web", "pay card", (1, 2, 0), 1, 1)]);
    let mut names = new_names();
    names.set_bridge_names(NameKind::Topic, "local", &["payments".to_owned()]);
    let mut find = |request: NamesRequest| search(&mut names, &[&logs, &spans], &request);
    let all = || request("pay", &NameKind::ALL);
    let first = find(NamesRequest { limit: 1, ..all() });
    assert_eq!((&first.names[0].signals[..], first.names[0].records), (&[Telemetry::Logs, Telemetry::Spans][..], 2));
    assert!(first.has_more);
    assert_eq!(
        shown(&find(NamesRequest { signal: Some(Telemetry::Logs), ..all() })),
        ["Service pay", "Service payroll"]
    );
    assert_eq!(shown(&find(NamesRequest { parent: Some("web".into()), ..all() })), ["Operation pay card of web"]);
    assert_eq!(shown(&find(request("pay", &[NameKind::Topic]))), ["Topic payments of local"]);
}

#[test]
fn a_search_that_runs_out_of_time_says_so_and_the_next_one_continues() {
    let store = store_with_parts();
    for number in 1..=3 {
        let record = at(NOW.saturating_add(Duration::from_secs(number)), log(&format!("s{number}"), &[]));
        store.append(vec![new_logs(number, &[record], None)]);
        seal(&store);
    }
    let clock = SteppingClock { checks: 0.into(), at_check: Box::new(|_| ()) };
    let sources = NameSources { records: &[store.snapshot(TENANT)], metrics: None, clock: &clock };
    let mut names = new_names();
    let mut next = || {
        let result = names.search(&sources, &request("s", &[NameKind::Service]), &unlimited_guard()).unwrap();
        (shown(&result).join(", "), result.cut_short)
    };
    assert_eq!(next(), ("Service s3".to_owned(), Some(CutShort::Deadline)));
    assert_eq!(next(), ("Service s2, Service s3".to_owned(), Some(CutShort::Deadline)));
    assert_eq!(next(), ("Service s1, Service s2, Service s3".to_owned(), None));
}

#[test]
fn with_little_memory_the_newest_names_are_kept_and_the_result_says_so() {
    let store = store_with_parts();
    let budget = MemoryBudget::new(40_000);
    for part in 1..=10 {
        let record = |number| at(NOW.saturating_add(Duration::from_secs(part)), log(&format!("p{part}-{number}"), &[]));
        store.append(vec![new_logs(part, &(0..30).map(record).collect::<Vec<_>>(), None)]);
        seal(&store);
    }
    let mut names = TenantNames::new(budget.clone());
    for _ in 0..2 {
        let result = search(&mut names, &[&store], &NamesRequest { limit: 1, ..request("p10-7", &NameKind::ALL) });
        assert_eq!((shown(&result), result.cut_short), (vec!["Service p10-7".to_owned()], Some(CutShort::Memory)));
    }
    let result = search(&mut TenantNames::new(MemoryBudget::new(0)), &[&store], &request("", &NameKind::ALL));
    assert_eq!((result.names.len(), result.cut_short), (0, Some(CutShort::Memory)));
}

#[test]
fn a_damaged_part_is_reported_and_never_yields_wrong_names() {
    let open = |disk: &Arc<FaultyDisk>| RecordStore::open(Signal::Logs, disk.clone(), Path::new("/data/logs")).unwrap();
    let whole = Arc::new(FaultyDisk::new(1));
    let record =
        |number: i64| Record { attributes: vec![("code".into(), Value::Int(500 + number % 3))], ..log("shop", &[]) };
    let store = open(&whole);
    store.append(vec![new_logs(1, &(0..60).map(record).collect::<Vec<_>>(), None)]);
    seal(&store);
    let all_names = |store: &RecordStore| search(&mut new_names(), &[store], &request("", &NameKind::ALL));
    let want = shown(&all_names(&store));
    assert!(want.contains(&"Value 502 of code".to_owned()), "{want:?}");
    drop(store);
    let file = whole.paths().into_iter().find(|path| path.ends_with("records.parquet")).unwrap();
    let length = whole.bytes(&file).len();
    let mut reported = 0;
    for offset in (0..length as u64).step_by(length / 100) {
        let disk = Arc::new(whole.copy());
        disk.flip(&file, offset, 3);
        let result = all_names(&open(&disk));
        let is_reported = result.cut_short == Some(CutShort::Damaged);
        assert_eq!(shown(&result), if is_reported { &[][..] } else { &want }, "byte {offset}");
        reported += usize::from(is_reported);
    }
    assert!(reported > 0);
}

#[test]
fn the_series_of_a_histogram_are_one_metric_and_types_are_inferred_from_names() {
    let described = FamilyView { name: "http".into(), kind: "histogram", unit: "".into(), help: "".into() };
    let series = ["http_bucket", "http_sum", "jobs_count", "rpc_bucket", "rpc_count", "rpc_sum", "up", "writes_total"];
    let metrics = metrics::other_metrics(&series.map(Box::from), &[described]);
    let shown: Vec<_> = metrics.iter().map(|name| (&*name.text, name.metric_type)).collect();
    assert_eq!(shown, [("jobs_count", ""), ("rpc", "histogram"), ("up", ""), ("writes_total", "counter")]);
}

mod suite_properties {
    use super::*;

    #[test]
    #[ignore = "suite properties"]
    fn at_the_limit_of_a_kind_the_oldest_names_make_way_and_the_result_says_so() {
        let store = store_with_parts();
        let mut names = new_names();
        let old = |number| at(Timestamp(NOW.0 - 1), log(&format!("old{number}"), &[]));
        let spans = RecordStore::new(Signal::Spans);
        let logs = RecordStore::new(Signal::Logs);
        logs.append(vec![new_logs(1, &(0..names_max(NameKind::Service)).map(old).collect::<Vec<_>>(), None)]);
        assert!(!search(&mut names, &[&logs], &request("", &NameKind::ALL)).is_truncated);
        store.append(vec![new_logs(1, &[log("fresh", &[])], None)]);
        let result =
            search(&mut names, &[&logs, &store], &NamesRequest { limit: 10_000, ..request("", &[NameKind::Service]) });
        assert!(result.is_truncated && shown(&result).contains(&"Service fresh".to_owned()));
        assert_eq!(result.names.len(), names_max(NameKind::Service));
        assert!(!search(&mut names, &[&logs, &store], &request("", &[NameKind::Field])).is_truncated);

        let noisy = (0..=SOURCE_OPERATIONS_MAX).map(|number| span("noisy", &format!("GET /{number}"), (1, 1, 0), 1, 1));
        append_spans(&spans, 1, &noisy.chain([span("quiet", "refund", (1, 1, 0), 2, 1)]).collect::<Vec<_>>());
        let result = search(&mut new_names(), &[&spans], &request("refund", &[NameKind::Operation]));
        assert_eq!((shown(&result), result.is_truncated), (vec!["Operation refund of quiet".to_owned()], true));
    }
}
