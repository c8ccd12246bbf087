use super::*;
use http_body_util::BodyExt;
use serde_json::json;

fn wait<T>(work: impl Future<Output = T>) -> T {
    tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap().block_on(work)
}

#[test]
fn a_response_holds_its_memory_until_it_was_read_and_exactly_what_it_takes() {
    let budget = MemoryBudget::new(100_000);
    wait(async {
        // Escaped, a control character takes six bytes.
        let response = json(&budget, 1, json!({ "data": "\u{1}".repeat(1_000) })).await.unwrap();
        assert_eq!(budget.used_bytes(), 6_000 + r#"{"data":""}"#.len() as u64);
        let body = response.into_body().collect().await.unwrap().to_bytes();
        assert!(budget.used_bytes() > 0, "somebody has it");
        drop(body);
        assert_eq!(budget.used_bytes(), 0);
    });
}

#[test]
fn a_response_that_the_budget_has_no_room_for_is_refused_and_may_be_requested_again() {
    let budget = MemoryBudget::new(100_000);
    let refused = wait(json(&budget, 200_000, "x".repeat(200_000))).map(drop).unwrap_err();
    assert!(refused.into_response().headers().contains_key(header::RETRY_AFTER));
    assert_eq!(budget.used_bytes(), 0);
}

#[test]
fn unread_responses_of_one_tenant_leave_room_for_publishers_and_for_other_tenants() {
    let budget = MemoryBudget::new(1_000_000);
    let memory = crate::tenant_shares::TenantShares::new(&budget, 1);
    let greedy = "greedy".parse().unwrap();
    let modest = "modest".parse().unwrap();
    wait(async {
        let mut unread = Vec::new();
        while let Ok(response) = json(&memory.for_tenant(&greedy).responses, 1, "x".repeat(50_000)).await {
            unread.push(response);
        }
        assert!(unread.len() > 5, "{} responses", unread.len());
        assert!(budget.try_reserve(500_000).is_some(), "the rest of the process has the other half");
        assert!(memory.for_tenant(&greedy).memory.try_reserve(40_000).is_some(), "its own publishes go on");
        assert!(json(&memory.for_tenant(&modest).responses, 1, "x".repeat(20_000)).await.is_ok());
    });
}
