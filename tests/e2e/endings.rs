//! How an end-to-end test begins to wait and how it ends.

use serde_json::Value;
use testkit::api_client::{LedgerAccount, ledger, ledger_at_rest, search_all};
use testkit::http_client::get;
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan};
use testkit::{DEADLINE, eventually};
use tests::oracle::{CheckCounts, check_kept};
use tests::senders::SentRequest;

/// Starts a process and waits until it is ready. Unlike `start_accepting`, this needs no credential.
#[track_caller]
pub(crate) fn start_ready(plan: &ProcessPlan) -> OutriggerProcess {
    let mut process = OutriggerProcess::start(plan).unwrap_or_else(|error| panic!("{error}"));
    let web = process.web;
    process
        .wait_until("become ready", DEADLINE, || Ok(get(web, "/readyz", DEADLINE)?.status == 200))
        .unwrap_or_else(|error| panic!("{error}"));
    process
}

/// Waits until nothing is in flight and checks the ledger's equation on the way.
#[track_caller]
pub(crate) fn balanced(process: &OutriggerProcess) -> LedgerAccount {
    ledger_at_rest(process.web, "default", DEADLINE).unwrap_or_else(|error| panic!("{error}\n{}", process.printed()))
}

/// The account of spans, once none is in flight.
#[track_caller]
pub(crate) fn balanced_spans(process: &OutriggerProcess) -> LedgerAccount {
    eventually("no span is in flight", || {
        // Checks the equation of all accounts.
        balanced(process);
        let accounts = ledger(process.web, None).unwrap_or_else(|error| panic!("{error}"));
        let account = accounts.into_iter().find(|account| account.tenant == "default" && account.signal == "spans");
        match account {
            Some(account) if account.in_flight == 0 => Ok(account),
            account => Err(account),
        }
    })
}

/// Waits until all spans that the log holds can be found, and gives them, newest first.
#[track_caller]
pub(crate) fn all_spans(process: &mut OutriggerProcess) -> Vec<Value> {
    let mut spans = Vec::new();
    let address = process.web;
    process
        .wait_until("given all spans", DEADLINE, || {
            let response = get(address, "/api/v1/spans/export?since=30d", DEADLINE)?;
            spans = response.text().lines().map(serde_json::from_str).collect::<Result<Vec<Value>, _>>()?;
            // The last line says whether it is all.
            let end = spans.pop().unwrap_or_default();
            Ok(end["summary"].is_object() && end["summary"]["cut_short"].is_null())
        })
        .unwrap_or_else(|error| panic!("{error}"));
    spans
}

/// Checks that the collector kept its word about `history`, requests of spans, and that its ledger counts what is there.
#[track_caller]
pub(crate) fn spans_kept_whole(process: &mut OutriggerProcess, history: &[SentRequest]) -> CheckCounts {
    // A span is acknowledged before the store writer has made it searchable.
    balanced_spans(process);
    let found = all_spans(process);
    let kept = check_kept(history, &found);
    assert!(kept.is_whole(), "{kept}\n{}", process.printed());
    assert_eq!(balanced_spans(process).stored, found.len() as u64, "the ledger counts what is found");
    kept
}

/// Checks that the collector kept its word about `history`, once it has replayed its log, and that its ledger counts
/// what is there.
#[track_caller]
pub(crate) fn kept_whole(process: &mut OutriggerProcess, history: &[SentRequest]) -> CheckCounts {
    let kept = kept(process, history);
    assert!(kept.is_whole(), "{kept}\n{}", process.printed());
    kept
}

/// Compares what the collector holds with `history`.
#[track_caller]
pub(crate) fn kept(process: &mut OutriggerProcess, history: &[SentRequest]) -> CheckCounts {
    process.wait_replayed(DEADLINE).unwrap_or_else(|error| panic!("{error}"));
    let account = balanced(process);
    let found = search_all(process.web, "").unwrap_or_else(|error| panic!("{error}\n{}", process.printed()));
    assert_eq!(found.cut_short, None);
    assert_eq!(account.stored, found.records.len() as u64, "the ledger counts what a search finds: {account:?}");
    check_kept(history, &found.records)
}

/// Checks the ledger, asks the process to stop, and expects a clean end.
#[track_caller]
pub(crate) fn stopped_cleanly(process: OutriggerProcess) {
    balanced(&process);
    let status = process.terminate(DEADLINE).unwrap_or_else(|error| panic!("{error}"));
    assert_eq!(status.code(), Some(0), "{status}");
}
