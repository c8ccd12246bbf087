//! What every question of a caller has in common: who may ask, where its work is done, and how its answer is written.
//!
//! On the event loop only parameters are taken apart. Reading the text of a query, looking, and writing the answer is work of a
//! query thread, whose time is limited and shared.
//!
//! Start at [`ApiState::ask`].

use crate::answer_text::{Answer, AnswerText};
use crate::error::ApiError;
use crate::logs_search::parse_filter;
use crate::params::snapshot_of;
use crate::render;
use crate::routes::{Access, ApiState};
use axum::body::{Body, Bytes};
use basics::{ErrorClass, MemoryBudget, TenantId};
use model::{Filter, Present, QuestionWatch};
use query::{QueryGuard, SeriesGuard};
use serde::Serialize;
use service::server::collect;
use service::{BodyLimits, Scope, paid};
use signals::Snapshot;
use std::fmt::Debug;
use std::time::Duration;

/// A question while it is worked on.
pub(crate) struct Question<'g> {
    /// Of the signal that it is about.
    pub(crate) state: ApiState,
    /// `None` for a tenant that never sent anything.
    pub(crate) tenant: Option<TenantId>,
    pub(crate) guard: &'g QueryGuard,
    /// Holds the memory of its regular expressions.
    regexes: SeriesGuard,
    asked: Duration,
    text_memory: MemoryBudget,
}

impl ApiState {
    /// Reads the body of a request, and charges it to the caller's tenant as it comes.
    pub(crate) async fn read_body(&self, access: &Access, body: Body, bytes_max: usize) -> Result<Bytes, ApiError> {
        let limits = BodyLimits { budget: self.pool.text_memory(access.tenant()), bytes_max: bytes_max as u64 };
        let read = collect(body, None, &limits).await;
        let (bytes, memory) = read.map_err(|error| ApiError::new(error.class(), error.to_string()))?;
        Ok(paid(bytes, memory))
    }

    /// Answers a question about the caller's tenant. `route` and `params` say all that the answer depends on, since equal questions that
    /// wait are answered together.
    pub(crate) async fn ask<P: Clone + Debug + Send + 'static>(
        &self,
        access: &Access,
        route: &'static str,
        params: P,
        work: impl Fn(&Question<'_>, P) -> Result<Answer, ApiError> + Send + 'static,
    ) -> Result<Answer, ApiError> {
        access.require(Scope::Query)?;
        let question = format!("{} {route} {params:?}", self.store.signal().name());
        let (state, tenant) = (self.clone(), access.tenant().clone());
        let asked = state.clock.monotonic();
        let run = move |guard: &QueryGuard| {
            let text_memory = state.pool.text_memory(&tenant);
            let tenant = state.ingest.tenants().find(&tenant);
            work(
                &Question { state: state.clone(), tenant, guard, regexes: guard.for_series(), asked, text_memory },
                params.clone(),
            )
        };
        self.pool.answer(access.tenant(), question, run).await
    }
}

/// Reserves `bytes` for compiled regular expressions until `holder` is dropped.
pub(crate) fn hold_regexes(holder: &SeriesGuard, bytes: usize) -> Result<(), ApiError> {
    let message =
        "the memory of searches has no room for the regular expressions; try again, or use fewer and smaller ones";
    holder
        .holds(isize::try_from(bytes).unwrap_or(isize::MAX))
        .map_err(|_| ApiError::new(ErrorClass::Overloaded, message))
}

impl<'g> Question<'g> {
    /// Parses a filter, and reserves the memory of its regular expressions.
    pub(crate) fn filter(&self, text: &str, present: Present) -> Result<Filter, ApiError> {
        let filter = parse_filter(text, present)?;
        self.hold_regexes_of(text, present).map(|()| filter)
    }

    /// Reserves the memory of a query's regular expressions until the question ends.
    pub(crate) fn hold_regexes_of(&self, text: &str, present: Present) -> Result<(), ApiError> {
        hold_regexes(&self.regexes, search_lang::regex_bytes(text, present))
    }

    /// The caller's records.
    pub(crate) fn snapshot(&self) -> Snapshot {
        snapshot_of(&self.state.store, self.tenant)
    }

    /// How long ago it was asked.
    pub(crate) fn took(&self) -> Duration {
        self.state.clock.monotonic().saturating_sub(self.asked)
    }

    /// The same in milliseconds.
    pub(crate) fn took_ms(&self) -> f64 {
        render::milliseconds(self.took())
    }

    /// An empty text for the answer.
    pub(crate) fn text(&self) -> AnswerText<'g> {
        AnswerText::new(self.text_memory.clone(), self.guard)
    }

    /// A value as the answer.
    pub(crate) fn json(&self, value: &impl Serialize) -> Result<Answer, ApiError> {
        self.text().json(value)
    }
}
