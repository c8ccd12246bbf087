use super::{fault, pattern, release};
use crate::routes::tests::check_schema;
use basics::Timestamp;
use findings::{
    CallTarget, Caller, Detail, DetailKind, Fault, FaultKind, FaultStats, NewPattern, Only, Release, SharedValue,
};
use insights::{NodeKind, Stats};
use serde_json::json;

#[test]
fn a_finding_with_everything_is_described() {
    let came = Release {
        service: "pay".into(),
        version: "2".into(),
        time: Timestamp(1),
        query: "service=pay service.version=2".to_owned(),
    };
    let same = SharedValue { field: "host.name".into(), value: "pay-1".into(), records: 3, of: 3 };
    let stats = FaultStats { stats: Stats { requests: 5, errors: 3, ..Stats::default() }, slow: 1, affected: 3 };
    let time = model::TimeRange { start: Timestamp(1), end: Timestamp(3) };
    let found = Fault {
        infrastructure: None,
        id: "failure:pay".into(),
        incident: "pay-0".into(),
        counted: time,
        baseline: time,
        is_sampled_unevenly: false,
        detail: Some(Detail {
            kind: DetailKind::Exception,
            names: vec!["KeyError".into()],
            value: 0.0,
            before: 0.0,
            query: String::new(),
        }),
        all_query: "service=pay".into(),
        refusal: None,
        error: Some("KeyError: 'vat'".into()),
        statement: None,
        causes: Vec::new(),
        cause_condition: String::new(),
        worsened: None,
        only: Some(Only { field: "tenant.id".into(), value: "coral".into(), others: stats }),
        episodes: 2,
        kind: FaultKind::Failure,
        service: "pay".into(),
        called: Some(CallTarget { name: "redis".into(), kind: NodeKind::Cache }),
        caller: Some(Caller { name: "shop".into(), is_refused: true }),
        operations: vec!["GET".into()],
        since: Timestamp(1),
        until: Some(Timestamp(2)),
        during: stats,
        before: stats,
        slow_nanos: Some(1),
        passed_on_by: vec!["gateway".into()],
        release: Some(came.clone()),
        shared: vec![same.clone()],
        query: "service=pay status:error".to_owned(),
    };
    let shown = check_schema("Fault", &fault(&found));
    assert_eq!((&shown["calls"]["kind"], &shown["during"]["errors"]), (&json!("cache"), &json!(3)));
    assert_eq!(shown["title"], "pay: KeyError: 'vat' — 60% errors in calls from shop for tenant.id=coral");
    let said = NewPattern {
        service: "pay".into(),
        id: "message:pay:1".into(),
        incident: "pay-0".into(),
        is_error: true,
        source: findings::PatternSource::Message,
        counted: time,
        baseline: time,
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
    check_schema("PatternFinding", &pattern(&said));
    check_schema("Release", &release(&came));
}
