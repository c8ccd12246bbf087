use crate::FleetSettings;
use crate::tests::{Fleet, TENANT};
use model::{DecodedRecords, Stream, Value};

/// Sends records, each with its service, severity number and severity text.
fn send(fleet: &Fleet, records: &[(&str, u8, &str)]) {
    let mut batch = DecodedRecords::default();
    for (service, severity, text) in records {
        let resource = vec![("service.name".into(), Value::Str((*service).into()))];
        batch.stream.push(u32::try_from(batch.streams.len()).unwrap());
        batch.streams.push(Stream { resource, ..Stream::default() });
        batch.time_unix_nano.push(0);
        batch.observed_time_unix_nano.push(0);
        batch.severity.push(*severity);
        batch.severity_text.push(text);
    }
    fleet.metrics.count_logs(fleet.arrival(), &batch, &mut |write| write(&mut *fleet.history.borrow_mut()));
}

#[test]
fn log_records_count_by_service_and_by_the_level_that_searches_find() {
    let fleet = Fleet::new();
    send(&fleet, &[("cart", 17, ""), ("cart", 20, "x"), ("cart", 0, "Warning"), ("web", 0, ""), ("", 9, "error")]);
    let mut found = fleet.samples("log_records_total");
    found.sort();
    let want = [
        r#"log_records_total{level="error",service="cart"} 2"#,
        r#"log_records_total{level="info",service="unknown_service"} 1"#,
        r#"log_records_total{level="warn",service="cart"} 1"#,
        r#"log_records_total{service="web"} 1"#,
    ];
    assert_eq!(found, want);
}

#[test]
fn services_beyond_the_share_of_log_records_count_as_other() {
    let fleet = Fleet::with(FleetSettings { series_max: 100, ..FleetSettings::default() });
    (0..500).for_each(|id| send(&fleet, &[(&format!("job{id}"), 9, "")]));
    let found = fleet.samples("log_records_total");
    assert_eq!((found.len(), &*found[10]), (11, r#"log_records_total{level="info",service="(other)"} 490"#));
    assert_eq!(&*fleet.metrics.overflows(TENANT)[0].example, "job10");
}
