//! Settles pulled messages: ack, nack, release, extend or reject.

use crate::api_error::ApiError;
use crate::api_state::ApiState;
use crate::body::{self, WholeBody};
use crate::bounded_json::List;
use crate::limits::{INLINE_BYTES_MAX, RECEIPTS_MAX, SETTLE_BYTES_MAX};
use crate::operations::{Routes, WRITE_ERRORS, on_subscription};
use crate::responses::off_loop;
use crate::target::Target;
use axum::body::Body;
use axum::extract::{Request, State};
use axum::response::Response;
use basics::ErrorClass;
use http::Method;
use queue_engine::limits::ERROR_BYTES_MAX;
use queue_engine::{Action, BatchReceipt, DeadReason, Receipt, SettleOutcome};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::api_error::ErrorDetails;
use std::borrow::Cow;
use std::collections::HashSet;
use std::ops::Range;
use std::time::Duration;

/// The result and the error code for a receipt of another queue.
const FOREIGN_RECEIPT: &str = "foreign_receipt";

/// A receipt, and what to do with its message.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct Settlement {
    /// The receipt of a message, or the `batch_receipt` of a pull. A batch leaves out the messages that the request also names alone.
    receipt: String,
    action: ActionName,
    /// For `nack`: the redelivery delay, instead of the subscription's backoff.
    delay_ms: Option<u64>,
    /// For `extend`: the new lease, from now.
    lease_ms: Option<u64>,
    /// For `nack` and `reject`: what went wrong. 256 bytes are kept.
    #[serde(default, deserialize_with = "body::or_default")]
    error: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
enum ActionName {
    /// Processed.
    Ack,
    /// Failed; deliver it again later.
    Nack,
    /// Not attempted; deliver it again at once.
    Release,
    /// Needs more time.
    Extend,
    /// No attempt can succeed; make it a dead letter.
    Reject,
}

/// One result for each receipt, in order.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Settled")]
#[expect(missing_docs, reason = "JSON fields are documented only where their names do not suffice")]
pub struct Results {
    pub results: Vec<ResultBody>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "SettledReceipt")]
#[expect(missing_docs, reason = "JSON fields are documented only where their names do not suffice")]
pub struct ResultBody {
    pub receipt: String,
    /// `lease_lost`: the message was already settled or delivered again, and nothing changed. `foreign_receipt`: another
    /// queue-bridge handed the message out, and nothing changed. A batch has the first failure among its messages, and the others are settled.
    #[schemars(extend("enum" = ["done", "lease_lost", FOREIGN_RECEIPT]))]
    pub result: Cow<'static, str>,
    /// With `foreign_receipt`: what to do about it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub error: Option<ErrorDetails>,
}

impl ResultBody {
    pub(crate) fn is_done(&self) -> bool {
        self.result == "done"
    }

    fn new(receipt: String, settled: SettleOutcome) -> ResultBody {
        let (result, error) = match settled {
            SettleOutcome::Done => ("done", None),
            SettleOutcome::LeaseLost => ("lease_lost", None),
            SettleOutcome::Foreign => {
                let message = "this receipt is from another queue-bridge, or from before the data directory was \
                               replaced; settle a message where it was pulled, and run only one replica of the embedded queue";
                (FOREIGN_RECEIPT, Some(ApiError::new(ErrorClass::Invalid, FOREIGN_RECEIPT, message).into_reason()))
            }
        };
        ResultBody { receipt, result: result.into(), error }
    }
}

impl Settlement {
    fn action(&self) -> Result<Action, ApiError> {
        let misplaced = match self.action {
            ActionName::Nack => self.lease_ms.map(|_| "lease_ms"),
            ActionName::Extend => self.delay_ms.map(|_| "delay_ms"),
            ActionName::Ack | ActionName::Release | ActionName::Reject => {
                self.lease_ms.map(|_| "lease_ms").or(self.delay_ms.map(|_| "delay_ms"))
            }
        };
        if let Some(name) = misplaced {
            return Err(ApiError::invalid(format!(
                "{name} does not apply to this action: delay_ms is for nack, lease_ms for extend"
            )));
        }
        let error = self.error[..self.error.floor_char_boundary(ERROR_BYTES_MAX)].to_owned();
        Ok(match self.action {
            ActionName::Ack => Action::Ack,
            ActionName::Nack => Action::Nack { delay: self.delay_ms.map(Duration::from_millis), error },
            ActionName::Release => Action::Release,
            ActionName::Extend => {
                let lease = self.lease_ms.ok_or_else(|| ApiError::invalid("extend needs lease_ms"))?;
                Action::Extend(Duration::from_millis(lease))
            }
            ActionName::Reject => Action::Reject { error, reason: DeadReason::Rejected },
        })
    }
}

/// The settlements of a request, as actions on single messages.
pub(crate) struct SettlePlan {
    actions: Vec<(Receipt, Action)>,
    /// The receipt of each settlement, and the positions of its actions.
    settlements: Vec<(String, Range<usize>)>,
}

impl SettlePlan {
    pub(crate) fn new(settlements: Vec<Settlement>) -> Result<SettlePlan, ApiError> {
        let mut exceptions: HashSet<Receipt> = HashSet::new();
        if settlements.iter().any(|settlement| BatchReceipt::is_batch(&settlement.receipt)) {
            exceptions.extend(settlements.iter().filter_map(|settlement| settlement.receipt.parse::<Receipt>().ok()));
        }
        let mut plan = SettlePlan { actions: Vec::new(), settlements: Vec::with_capacity(settlements.len()) };
        let mut named_count = 0;
        for settlement in settlements {
            let action = settlement.action()?;
            let first = plan.actions.len();
            if BatchReceipt::is_batch(&settlement.receipt) {
                let batch: BatchReceipt = settlement.receipt.parse()?;
                named_count += batch.receipts().len();
                let others = batch.receipts().iter().filter(|receipt| !exceptions.contains(receipt));
                plan.actions.extend(others.map(|receipt| (*receipt, action.clone())));
            } else {
                named_count += 1;
                plan.actions.push((settlement.receipt.parse()?, action));
            }
            if named_count > RECEIPTS_MAX {
                return Err(ApiError::invalid(format!("a request may settle at most {RECEIPTS_MAX} messages")));
            }
            plan.settlements.push((settlement.receipt, first..plan.actions.len()));
        }
        Ok(plan)
    }

    /// The memory of its actions. A batch has many for little text.
    pub(crate) fn batch_bytes(&self) -> u64 {
        let count = self.actions.len().saturating_sub(self.settlements.len());
        (count * (size_of::<(Receipt, Action)>() + ERROR_BYTES_MAX)) as u64
    }

    /// Settles the messages, and returns a result for each settlement. That of a batch is its first failure.
    pub(crate) async fn apply(self, state: &ApiState, target: &Target) -> Result<Vec<ResultBody>, ApiError> {
        let traced = if state.traces.are_idle() { Vec::new() } else { self.actions.clone() };
        let outcomes = state.backend.settle(target.subscription(), self.actions).await?;
        let done = traced.iter().zip(&outcomes).filter(|(_, outcome)| **outcome == SettleOutcome::Done);
        state.traces.settled(done.map(|((receipt, action), _)| (*receipt, action)));
        let results = self.settlements.into_iter().map(|(receipt, positions)| {
            let failure = outcomes[positions].iter().find(|outcome| **outcome != SettleOutcome::Done);
            ResultBody::new(receipt, failure.copied().unwrap_or(SettleOutcome::Done))
        });
        Ok(results.collect())
    }
}

pub(crate) fn declare(routes: &mut Routes) {
    let operation = on_subscription(Method::POST, "/settle", "Acknowledge, retry, extend or reject leased messages")
        .named("messages", "settle_messages")
        .body::<Vec<Settlement>>()
        .body_example(
            r#"[{"receipt": "1-1-1.9f3c5a1e7b20d846", "action": "ack"}, {"receipt": "1-2-1.9f3c5a1e7b20d846", "action": "reject", "error": "no such address"}]"#,
        )
        .json::<Results>(200, "The results.");
    routes.add(operation.errors(WRITE_ERRORS), settle);
}

/// `POST …/settle`.
async fn settle(State(state): State<ApiState>, target: Target, request: Request) -> Result<Response, ApiError> {
    let mut whole = read_settlements(&state, &target, request.into_body()).await?;
    let bytes = whole.bytes.clone();
    let plan = off_loop(whole.bytes.len() as u64, move || {
        let List::<Settlement, RECEIPTS_MAX>(settlements) = body::json(&bytes)?;
        SettlePlan::new(settlements)
    })
    .await??;
    whole.charge(plan.batch_bytes())?;
    let results = plan.apply(&state, &target).await?;
    whole.respond(Results { results }).await
}

/// Reads a body that may have settlements.
async fn read_settlements(state: &ApiState, target: &Target, body: Body) -> Result<WholeBody, ApiError> {
    // A short body is not charged to the tenant's share: a flooded queue must be able to drain.
    let is_short = http_body::Body::size_hint(&body).exact().is_some_and(|bytes| bytes <= INLINE_BYTES_MAX);
    let budget = if is_short { state.budget.clone() } else { state.shares.for_tenant(&target.tenant).memory.clone() };
    body::read_long(body, &budget, SETTLE_BYTES_MAX).await
}
