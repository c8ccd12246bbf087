//! Settling what was pulled: done, again later, given up, extended.

use crate::answers::off_loop;
use crate::api_error::ApiError;
use crate::body;
use crate::bounded_json::List;
use crate::durable::{durable, durable_off_loop};
use crate::limits::{INLINE_BYTES_MAX, INLINE_RECEIPTS_MAX, RECEIPTS_MAX, SETTLE_BYTES_MAX};
use crate::routes::{ApiState, Target};
use axum::extract::{Request, State};
use axum::response::Response;
use queue_engine::{Action, DeadReason, Receipt, Settled, WhenDurable};
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// One receipt, and what is to become of its message.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Asked {
    receipt: String,
    action: ActionName,
    delay_ms: Option<u64>,
    lease_ms: Option<u64>,
    #[serde(default)]
    error: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
enum ActionName {
    Ack,
    Nack,
    Release,
    Extend,
    Reject,
}

/// What became of each receipt, in order.
#[derive(Debug, Serialize)]
struct Results {
    results: Vec<ResultBody>,
}

#[derive(Debug, Serialize)]
struct ResultBody {
    receipt: String,
    result: &'static str,
}

impl Asked {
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
                "{name} has no meaning here: delay_ms is for nack, lease_ms for extend"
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

/// `POST …/settle`.
pub(crate) async fn settle(
    State(state): State<ApiState>,
    target: Target,
    request: Request,
) -> Result<Response, ApiError> {
    // Outside the tenant's share when it is short: a queue that is flooded must be able to drain.
    let is_short = http_body::Body::size_hint(request.body()).exact().is_some_and(|bytes| bytes <= INLINE_BYTES_MAX);
    let budget = if is_short { state.budget.clone() } else { state.shares.of(&target.tenant).memory.clone() };
    let whole = body::read_long(request.into_body(), &budget, SETTLE_BYTES_MAX).await?;
    let bytes = whole.bytes.clone();
    let parse = move || {
        let List::<Asked, RECEIPTS_MAX>(asked) = body::json(&bytes)?;
        asked.iter().map(Asked::action).collect::<Result<Vec<_>, _>>().map(|actions| (asked, actions))
    };
    let (asked, actions) = off_loop(whole.bytes.len() as u64, parse).await??;
    let traced = if state.traces.are_idle() { Vec::new() } else { actions.clone() };
    let (engine, is_long) = (state.engine.clone(), actions.len() > INLINE_RECEIPTS_MAX);
    let settle = move |done: WhenDurable| engine.settle(target.subscription(), actions, done);
    let settled = if is_long { durable_off_loop(settle).await? } else { durable(settle).await? };
    let is_done = |(_, settled): &(_, &Settled)| **settled == Settled::Done;
    state.traces.settled(traced.iter().zip(&settled).filter(is_done).map(|((receipt, action), _)| (*receipt, action)));
    let result = |settled: Settled| match settled {
        Settled::Done => "done",
        Settled::LeaseLost => "lease_lost",
    };
    let results = asked.into_iter().zip(settled);
    let results = results.map(|(asked, settled)| ResultBody { receipt: asked.receipt, result: result(settled) });
    whole.answer(Results { results: results.collect() }).await
}
