use super::{fault, pattern, release};
use crate::routes::tests::check_schema;
use basics::Timestamp;
use insights::{
    Called, Caller, Fault, FaultFigures, FaultKind, Figures, NewPattern, NodeKind, Only, Release, SharedValue,
};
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
    let figures = FaultFigures { figures: Figures { requests: 5, errors: 3, ..Figures::default() }, slow: 1 };
    let found = Fault {
        refusal: None,
        only: Some(Only { field: "tenant.id".into(), value: "coral".into(), others: figures }),
        episodes: 2,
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
    let shown = check_schema("Fault", &fault(&found));
    assert_eq!((&shown["calls"]["kind"], &shown["during"]["errors"]), (&json!("cache"), &json!(3)));
    assert_eq!(shown["id"], "failure:pay:to:redis:from:shop:tenant.id=coral");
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
    check_schema("NewPattern", &pattern(&said));
    check_schema("Release", &release(&came));
}
