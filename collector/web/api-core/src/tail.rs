//! The live tail: streams records to a client as they arrive, in any [`TailProtocol`].
//!
//! Each client polls the store a few times a second for records that arrived after its cursor. The store's writer
//! knows nothing of clients and never waits for one. A slow client gets its backlog in later polls or, if it is too
//! large, the excess is skipped and counted.
//!
//! Always true:
//! - a matching record is sent once or counted as missed, whatever is sealed or merged meanwhile;
//! - a waiting client holds no snapshot, text or thread; its polls take turns with the queries of all tenants;
//! - a stream ends when the process stops or its token no longer permits it, with an event that says so.
//!
//! Start at [`follow`].

use crate::access::Access;
use crate::cursor::CursorCodec;
use crate::limits::{TAIL_CLIENTS_MAX, TAIL_CLIENTS_PER_TENANT_MAX, TAIL_INTERVAL, TAIL_QUIET_MAX, TAIL_ROUND_MAX};
use crate::missing::DataGaps;
use crate::query::hold_regexes;
use crate::state::QueryState;
use axum::body::Body;
use basics::{ErrorClass, MemoryBudget, TenantName};
use bytes::Bytes;
use executor::{ArrivalCursor, QueryGuard};
use http_body::Frame;
use model::TimeRange;
use record_store::Snapshot;
use scheduler::{JobSpec, Slot};
use service::ApiError;
use service::Scope;
use std::convert::Infallible;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

/// The query of one client, and the messages of its protocol.
pub trait TailProtocol: Send + Sync {
    /// Chooses where the stream starts, and writes its first message.
    fn begin(&self, snapshot: Snapshot, ctx: &TailContext<'_>) -> TailPoll;

    /// Writes the matches that arrived after a cursor. After an error, the next poll covers the same records.
    fn poll(&self, snapshot: &Snapshot, after: &ArrivalCursor, ctx: &TailContext<'_>) -> Result<TailPoll, ApiError>;

    /// Writes the message that names the collectors whose data is missing.
    fn missing(&self, lacks: &DataGaps) -> Option<String>;

    /// Writes the message that keeps an idle connection open, if the protocol needs one. `id` is the stream's position.
    fn heartbeat(&self, _id: Option<String>) -> Option<String> {
        None
    }

    /// Writes the last message, if the protocol has one.
    fn end(&self, _id: Option<String>, _reason: &'static str) -> Option<String> {
        None
    }
}

/// The resources of one poll.
pub struct TailContext<'a> {
    /// Writes positions in the stream.
    pub arrivals: CursorCodec,
    /// Messages are charged to this until they are sent.
    pub memory: &'a MemoryBudget,
    /// Ends the poll at its limits.
    pub guard: &'a QueryGuard,
}

/// The result of a poll.
pub enum TailPoll {
    /// Records from before a restart are being replayed.
    Replaying,
    /// The stream has started.
    Begun {
        /// Its first position.
        after: ArrivalCursor,
        /// Its first message.
        text: Option<Bytes>,
    },
    /// The store was searched for new records.
    Arrived {
        /// The messages for the matches.
        text: Option<Bytes>,
        /// The position of the next poll.
        next: ArrivalCursor,
        /// Whether more records are waiting, so the next poll follows at once.
        has_more: bool,
    },
}

/// Admits a client. Fails when there are too many, or the collector is stopping.
pub fn admit(state: &QueryState, tenant: &TenantName) -> Result<Slot, ApiError> {
    state.require_running()?;
    state.tails.take(tenant).ok_or_else(|| {
        let message = format!(
            "at most {TAIL_CLIENTS_MAX} clients can tail at once, {TAIL_CLIENTS_PER_TENANT_MAX} per tenant; close one, or poll /api/v1/logs/search with after"
        );
        ApiError::new(ErrorClass::Overloaded, message)
    })
}

/// Starts a client's stream. Each frame of the body is a whole message, or whole events.
pub fn follow(
    state: QueryState,
    access: Access,
    slot: Slot,
    protocol: Arc<dyn TailProtocol>,
    regex_bytes: usize,
) -> Body {
    let after = ArrivalCursor::default();
    let quiet = Duration::ZERO;
    let has_begun = false;
    let has_ended = false;
    let lacks = DataGaps::default();
    let follower = Follower { state, access, slot, protocol, regex_bytes, after, quiet, has_begun, has_ended, lacks };
    Body::new(TailBody { step: Some(Box::pin(follower.next())) })
}

/// One client's stream.
struct Follower {
    state: QueryState,
    access: Access,
    slot: Slot,
    protocol: Arc<dyn TailProtocol>,
    /// Reserved during each poll.
    regex_bytes: usize,
    has_begun: bool,
    after: ArrivalCursor,
    /// How long nothing was sent.
    quiet: Duration,
    has_ended: bool,
    /// What the client was last told to be missing.
    lacks: DataGaps,
}

type Step = Pin<Box<dyn Future<Output = Option<(Follower, Bytes)>> + Send>>;

impl Follower {
    /// Waits for the next piece of the stream; `None` is its end.
    async fn next(mut self) -> Option<(Follower, Bytes)> {
        let stop = self.state.stop.clone();
        loop {
            if self.has_ended {
                return None;
            }
            if stop.is_requested() {
                return self.ended("stopping");
            }
            let lacks = self.state.lacks(TimeRange::ALL);
            if self.has_begun && !lacks.names_the_same_as(&self.lacks) {
                self.lacks = lacks;
                if let Some(text) = self.protocol.missing(&self.lacks) {
                    return Some((self, text.into()));
                }
            }
            let poll = self.poll().await;
            // Checked after the poll, which may have waited for other queries.
            if !self.access.may_still(Scope::Query) {
                self.access.tell_revoked("live tail");
                return self.ended("revoked");
            }
            match poll {
                TailPoll::Replaying => {}
                TailPoll::Begun { after, text } => {
                    self.after = after;
                    self.has_begun = true;
                    if let Some(text) = text {
                        return Some((self, text));
                    }
                }
                TailPoll::Arrived { text, next, has_more } => {
                    self.after = next;
                    if let Some(text) = text {
                        self.quiet = Duration::ZERO;
                        return Some((self, text));
                    }
                    if has_more {
                        continue;
                    }
                }
            }
            if self.quiet >= TAIL_QUIET_MAX {
                self.quiet = Duration::ZERO;
                if let Some(text) = self.protocol.heartbeat(CursorCodec::from_state(&self.state).write(&self.after)) {
                    return Some((self, text.into()));
                }
            }
            self.quiet += TAIL_INTERVAL;
            tokio::select! {
                () = stop.requested() => {}
                () = tokio::time::sleep(TAIL_INTERVAL) => {}
            }
        }
    }

    fn ended(mut self, reason: &'static str) -> Option<(Follower, Bytes)> {
        self.has_ended = true;
        let text = self.protocol.end(CursorCodec::from_state(&self.state).write(&self.after), reason)?;
        Some((self, text.into()))
    }

    async fn poll(&self) -> TailPoll {
        self.state.prepare_query().await;
        let tenant = self.state.ingest.tenants().find(&self.slot.tenant);
        let store = self.state.store.clone();
        let has_begun = self.has_begun;
        let after = self.after.clone();
        let pool = &self.state.pool;
        let environment = self.access.environment().cloned();
        let protocol = self.protocol.clone();
        let memory = pool.text_memory(&self.slot.tenant);
        let regex_bytes = self.regex_bytes;
        let arrivals = CursorCodec::from_state(&self.state);
        let job_spec = JobSpec { within: TAIL_ROUND_MAX, ..pool.job_spec(&self.slot.tenant) };
        let job = pool.run(job_spec, move |guard: &QueryGuard| {
            let regexes = guard.for_series();
            hold_regexes(&regexes, regex_bytes)?;
            let snapshot = store.snapshot_for(tenant).in_environment(environment.as_ref());
            if snapshot.is_replaying() || store.is_replaying() {
                return Ok(TailPoll::Replaying);
            }
            let ctx = TailContext { arrivals, memory: &memory, guard };
            if has_begun { protocol.poll(&snapshot, &after, &ctx) } else { Ok(protocol.begin(snapshot, &ctx)) }
        });
        // If there is no turn now, or the poll fails, the next poll covers these records.
        job.await.unwrap_or_else(|_| TailPoll::Arrived { text: None, next: self.after.clone(), has_more: false })
    }
}

/// The stream as a body: each frame is the outcome of one step.
struct TailBody {
    step: Option<Step>,
}

impl http_body::Body for TailBody {
    type Data = Bytes;
    type Error = Infallible;

    fn poll_frame(mut self: Pin<&mut Self>, ctx: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, Infallible>>> {
        let Some(step) = &mut self.step else { return Poll::Ready(None) };
        match step.as_mut().poll(ctx) {
            Poll::Pending => Poll::Pending,
            Poll::Ready(None) => {
                self.step = None;
                Poll::Ready(None)
            }
            Poll::Ready(Some((follower, bytes))) => {
                self.step = Some(Box::pin(follower.next()));
                Poll::Ready(Some(Ok(Frame::data(bytes))))
            }
        }
    }
}
