use super::*;
use basics::Timestamp;
use insights::{Called, Caller, FaultKind, Figures, NodeKind};

/// Every name that is shown is a property of the schema, at any depth, and everything the schema requires is shown.
fn check(shown: &Json_, schema: &Json_, document: &Json_) {
    let schema = match schema["$ref"].as_str() {
        Some(reference) => document.pointer(reference.trim_start_matches('#')).unwrap(),
        None => schema["oneOf"].get(0).map_or(schema, |first| match first["$ref"].as_str() {
            Some(reference) => document.pointer(reference.trim_start_matches('#')).unwrap(),
            None => first,
        }),
    };
    for item in shown.as_array().into_iter().flatten() {
        check(item, &schema["items"], document);
    }
    let Some(entries) = shown.as_object() else { return };
    for (name, value) in entries {
        let described = schema["properties"].get(name).unwrap_or_else(|| panic!("{name} is shown and not described"));
        check(value, described, document);
    }
    for name in schema["required"].as_array().into_iter().flatten() {
        assert!(entries.contains_key(name.as_str().unwrap()), "{name} is promised and not shown");
    }
}

#[test]
fn a_finding_with_everything_is_described() {
    let document: Json_ = serde_json::from_str(include_str!("../openapi.json")).unwrap();
    let findings = &document["components"]["schemas"]["Findings"]["properties"];
    let came = Release {
        service: "pay".into(),
        version: "2".into(),
        time: Timestamp(1),
        query: "service=pay service.version=2".to_owned(),
    };
    let same = Shared { field: "host.name".into(), value: "pay-1".into(), records: 3, of: 3 };
    let figures = FaultFigures { figures: Figures { requests: 5, errors: 3, ..Figures::default() }, slow: 1 };
    let found = Fault {
        kind: FaultKind::Failure,
        service: "pay".into(),
        called: Some(Called { name: "redis".into(), kind: NodeKind::Cache }),
        caller: Some(Caller { name: "shop".into(), is_refused: true }),
        operations: vec!["GET".into()],
        since: Timestamp(1),
        until: Some(Timestamp(2)),
        during: figures,
        before: figures,
        slow_nanos: Some(1),
        passed_on_by: vec!["gateway".into()],
        release: Some(came.clone()),
        shared: vec![same.clone()],
        query: "service=pay status:error".to_owned(),
    };
    let shown = fault(&found);
    check(&shown, &findings["faults"]["items"], &document);
    assert_eq!((&shown["calls"]["kind"], &shown["during"]["errors"]), (&json!("cache"), &json!(3)));
    let said = NewPattern {
        service: "pay".into(),
        pattern: "charge <_> failed".into(),
        message: "charge … failed".to_owned(),
        record: None,
        since: Timestamp(1),
        until: None,
        records: 3,
        before: 0,
        shared: vec![same],
        query: "service=pay".to_owned(),
    };
    check(&pattern(&said), &findings["patterns"]["items"], &document);
    check(&release(&came), &findings["releases"]["items"], &document);
}
