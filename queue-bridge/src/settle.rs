//! Settles pulled messages: ack, nack, release, extend or reject.

use crate::api_error::ApiError;
use crate::api_state::ApiState;
use crate::body;
use crate::bounded_json::List;
use crate::limits::{INLINE_BYTES_MAX, RECEIPTS_MAX, SETTLE_BYTES_MAX};
use crate::operations::{Routes, WRITE_ERRORS, on_subscription};
use crate::responses::off_loop;
use crate::target::Target;
use axum::extract::{Request, State};
use axum::response::Response;
use basics::ErrorClass;
use http::Method;
use queue_engine::{Action, DeadReason, Receipt, SettleOutcome};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::api_error::ErrorDetails;
use std::borrow::Cow;
use std::time::Duration;

/// The result and the error code for a receipt of another queue.
const FOREIGN_RECEIPT: &str = "foreign_receipt";

/// A receipt, and what to do with its message.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Settlement {
    /// The receipt returned by the pull.
    receipt: String,
    action: ActionName,
    /// For `nack`: the redelivery delay, instead of the subscription's backoff.
    delay_ms: Option<u64>,
    /// For `extend`: the new lease, from now.
    lease_ms: Option<u64>,
    /// For `nack` and `reject`: what went wrong. 256 bytes are kept.
    #[serde(default)]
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
    /// queue-bridge handed the message out, and nothing changed.
    #[schemars(extend("enum" = ["done", "lease_lost", FOREIGN_RECEIPT]))]
    pub result: Cow<'static, str>,
    /// With `foreign_receipt`: what to do about it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub error: Option<ErrorDetails>,
}

impl ResultBody {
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
    fn action(&self) -> Result<(Receipt, Action), ApiError> {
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
        let action = match self.action {
            ActionName::Ack => Action::Ack,
            ActionName::Nack => {
                Action::Nack { delay: self.delay_ms.map(Duration::from_millis), error: self.error.clone() }
            }
            ActionName::Release => Action::Release,
            ActionName::Extend => {
                let lease = self.lease_ms.ok_or_else(|| ApiError::invalid("extend needs lease_ms"))?;
                Action::Extend(Duration::from_millis(lease))
            }
            ActionName::Reject => Action::Reject { error: self.error.clone(), reason: DeadReason::Rejected },
        };
        Ok((self.receipt.parse()?, action))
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
    // A short body is not charged to the tenant's share: a flooded queue must be able to drain.
    let is_short = http_body::Body::size_hint(request.body()).exact().is_some_and(|bytes| bytes <= INLINE_BYTES_MAX);
    let budget = if is_short { state.budget.clone() } else { state.shares.for_tenant(&target.tenant).memory.clone() };
    let whole = body::read_long(request.into_body(), &budget, SETTLE_BYTES_MAX).await?;
    let bytes = whole.bytes.clone();
    let (settlements, actions) = off_loop(whole.bytes.len() as u64, move || {
        let List::<Settlement, RECEIPTS_MAX>(settlements) = body::json(&bytes)?;
        settlements.iter().map(Settlement::action).collect::<Result<Vec<_>, _>>().map(|actions| (settlements, actions))
    })
    .await??;
    let traced = if state.traces.are_idle() { Vec::new() } else { actions.clone() };
    let settled = state.backend.settle(target.subscription(), actions).await?;
    let done = traced.iter().zip(&settled).filter(|(_, outcome)| **outcome == SettleOutcome::Done);
    let done_actions = done.map(|(action, _)| action);
    state.traces.settled(done_actions.map(|(receipt, action)| (*receipt, action)));
    let results =
        settlements.into_iter().zip(settled).map(|(settlement, settled)| ResultBody::new(settlement.receipt, settled));
    whole.respond(Results { results: results.collect() }).await
}
