//! Pushes messages to webhooks, as CloudEvents over HTTP.
//!
//! A push is an ordinary consumer: it pulls with a lease, sends, and settles according to the response. Attempts,
//! pauses and dead letters are therefore those of the subscription, and survive a restart. An unreachable endpoint uses
//! no attempts: its subscription pauses, and the messages wait. Nor does one that fails every message
//! ([`crate::outage`]).
//!
//! Start at [`Pusher::run`].

use crate::api_state::ApiState;
use crate::cloud_events::{encoded, event_attributes, to_structured};
use crate::limits::PULL_BYTES_MAX;
use crate::message_json::CONTENT_ENCODING;
use crate::metrics::PushCounts;
use crate::outage::OutageDetector;
use crate::responses::off_loop;
use crate::tenant_shares::TenantShare;
use crate::webhook::{Webhook, WebhookFormat, may_lead_to};
use crate::webhook_address::GuardedResolver;
use crate::webhook_clients::{WebhookClients, WebhookError};
use basics::{Reservation, error_chain};
use bytes::Bytes;
use http::{HeaderName, HeaderValue, Request, Response, StatusCode, Uri, header};
use http_body_util::{BodyExt, Full};
use parking_lot::{Mutex, MutexGuard};
use queue_backend::PullOutcome;
use queue_backend::trace_headers::{TRACE_PARENT, TRACE_STATE, trace_name};
use queue_backend::traces::{DeliveryStep, Work};
use queue_engine::{Action, DeadReason, Delivery, HeaderValue as StoredValue, PullRequest, SubscriptionId};
use service::http_client::Incoming;
use service::telemetry::TraceContext;
use service::{Backoff, BodyLimits, Shutdown};
use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::task::JoinSet;
use tokio::time::Instant;

/// How often subscriptions are checked for changes.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Lease time beyond the request timeout, so that the response can still be recorded.
const LEASE_MARGIN: Duration = Duration::from_secs(10);
/// First pause when an endpoint cannot be reached. It doubles up to [`PAUSE_MAX`].
const PAUSE_MIN: Duration = Duration::from_millis(500);
const PAUSE_MAX: Duration = Duration::from_secs(60);
/// Pause when an endpoint says that it is gone for good.
const GONE_PAUSE: Duration = Duration::from_secs(300);
/// Pause between two rounds of requests to an endpoint that fails every message.
const THROTTLE_PAUSE: Duration = Duration::from_secs(1);
/// Wait before a failure makes a dead letter, in which the next messages can show that the endpoint is at fault.
const DEAD_LETTER_WAIT: Duration = Duration::from_secs(1);
/// How long requests may go on after shutdown begins.
const STOP_GRACE: Duration = Duration::from_secs(1);
/// Bytes of a response that are kept as the reason for a failure.
const RESPONSE_BYTES_MAX: usize = 200;

/// Pushes for all subscriptions that have a webhook.
pub(crate) struct Pusher {
    state: ApiState,
    client: Arc<WebhookClients>,
    counts: PushCounts,
}

/// One subscription that is pushed.
struct Push {
    state: ApiState,
    client: Arc<WebhookClients>,
    share: Arc<TenantShare>,
    counts: PushCounts,
    target: SubscriptionId,
    webhook: Webhook,
    /// Nothing is sent until this pause ends.
    pause: Mutex<Pause>,
    outage: Mutex<OutageDetector>,
}

#[derive(Debug)]
struct Pause {
    until: Instant,
    backoff: Backoff,
}

impl Pusher {
    pub(crate) fn new(state: ApiState, counts: PushCounts, idle_connections_max: usize) -> Pusher {
        let resolver = GuardedResolver { allow_private: state.allows_private_webhooks };
        let client = Arc::new(WebhookClients::new(resolver, idle_connections_max));
        Pusher { state, client, counts }
    }

    /// Keeps one task for each subscription with a webhook that this replica owns, until shutdown.
    pub(crate) async fn run(self) {
        let stop = self.state.waiters.stop.clone();
        let mut tasks = JoinSet::new();
        let mut running: HashMap<SubscriptionId, (String, Shutdown)> = HashMap::new();
        while !stop.is_requested() {
            let backend = self.state.backend.clone();
            let wanted = tokio::task::spawn_blocking(move || backend.noted_subscriptions()).await;
            let wanted: HashMap<SubscriptionId, String> = wanted.unwrap_or_default().into_iter().collect();
            running.retain(|target, (note, own_stop)| {
                let is_wanted = wanted.get(target) == Some(note);
                if !is_wanted {
                    // The task waits for the responses to its in-flight requests.
                    own_stop.request();
                }
                is_wanted
            });
            for (target, note) in wanted {
                let Entry::Vacant(entry) = running.entry(target) else { continue };
                let Some(webhook) = Webhook::from_note(&note) else { continue };
                let own_stop = Shutdown::new();
                tasks.spawn(self.push(entry.key().clone(), webhook).run(own_stop.clone()));
                entry.insert((note, own_stop));
            }
            while tasks.try_join_next().is_some() {}
            self.state.traces.end_leases();
            tokio::select! {
                () = tokio::time::sleep(POLL_INTERVAL) => {}
                () = stop.requested() => {}
            }
        }
        let ended = async { while tasks.join_next().await.is_some() {} };
        let in_time = tokio::time::timeout(STOP_GRACE, ended).await;
        basics::ignore_error(in_time, "what is on its way is handed out again when its lease ends");
    }

    fn push(&self, target: SubscriptionId, webhook: Webhook) -> Arc<Push> {
        let pause = Mutex::new(Pause { until: Instant::now(), backoff: Backoff::new(PAUSE_MIN, PAUSE_MAX) });
        let state = self.state.clone();
        let client = self.client.clone();
        let counts = self.counts.clone();
        let share = state.shares.for_tenant(&target.tenant);
        Arc::new(Push { state, client, share, counts, target, webhook, pause, outage: Mutex::default() })
    }
}

/// The outcome of one push.
enum Outcome {
    Taken,
    /// The endpoint responded with a failure status.
    Failed {
        error: String,
        delay: Option<Duration>,
    },
    Refused {
        error: String,
    },
    /// Nothing was sent, so the message is not at fault.
    Unreachable {
        error: String,
    },
    Gone,
}

impl Push {
    /// Runs until shutdown, or the subscription has changed.
    async fn run(self: Arc<Self>, own_stop: Shutdown) {
        let stop = self.state.waiters.stop.clone();
        let mut sending = JoinSet::new();
        let connections = self.share.pushes.fair_share();
        let slots = Arc::new(Semaphore::new(self.webhook.concurrency));
        while !stop.is_requested() && !own_stop.is_requested() {
            // Waits for a free slot.
            drop(slots.acquire().await);
            while sending.try_join_next().is_some() {}
            let until = self.pause.lock().until;
            tokio::select! {
                () = tokio::time::sleep_until(until) => {}
                () = stop.requested() => continue,
                () = own_stop.requested() => continue,
            }
            let positions: Vec<(OwnedSemaphorePermit, Reservation)> =
                std::iter::from_fn(|| Some((slots.clone().try_acquire_owned().ok()?, connections.try_reserve(1)?)))
                    .collect();
            if positions.is_empty() {
                tokio::select! {
                    Some(_) = sending.join_next() => {}
                    () = tokio::time::sleep(PAUSE_MIN) => {}
                }
                continue;
            }
            let request = PullRequest {
                messages_max: positions.len(),
                bytes_max: PULL_BYTES_MAX,
                lease: Some(self.webhook.timeout() + LEASE_MARGIN),
            };
            let (ready, next_due) =
                match self.state.backend.pull(self.target.as_ref(), request, &self.share.responses).await {
                    Ok(PullOutcome::Found(deliveries)) => {
                        for (delivery, (slot, index)) in deliveries.into_iter().zip(positions) {
                            sending.spawn(self.clone().deliver(delivery, slot, index));
                        }
                        continue;
                    }
                    Ok(PullOutcome::Nothing { ready, next_due }) => (ready, next_due),
                    // If the subscription was deleted or has moved to another replica, the pusher ends this task.
                    Err(_) => (Arc::default(), None),
                };
            let wait = next_due.map_or(POLL_INTERVAL, |due| due.clamp(Duration::from_millis(1), POLL_INTERVAL));
            drop(positions);
            // A wake-up that came during the pull has been stored.
            tokio::select! {
                () = ready.notified() => {}
                () = tokio::time::sleep(wait) => {}
                () = stop.requested() => {}
            }
        }
        while sending.join_next().await.is_some() {}
    }

    async fn deliver(self: Arc<Self>, delivery: Delivery, slot: OwnedSemaphorePermit, index: Reservation) {
        let receipt = delivery.receipt;
        let sequence = delivery.message.sequence();
        let copies = if self.webhook.format == WebhookFormat::Structured { 3 } else { 1 };
        // A message that is too large for the share would otherwise never be sent.
        let bytes = (delivery.message.stored_len() as u64 * copies).min(self.share.responses.limit_bytes() / 4 * 3);
        let limits = BodyLimits { budget: self.share.responses.clone(), bytes_max: bytes };
        let Ok(memory) = limits.reserve(bytes).await else {
            // Others need the memory for the moment.
            let release = vec![(receipt, Action::Release)];
            let released = self.state.backend.settle(self.target.as_ref(), release).await;
            basics::ignore_error(released, "the message is handed out again when its lease ends");
            return;
        };
        let work = self.state.traces.handed_out(self.target.as_ref(), &delivery, DeliveryStep::Push);
        let is_last = delivery.is_last_attempt;
        let sent = Instant::now();
        let outcome = self.send(delivery, work.as_ref().map(Work::context)).await;
        let ended_at = self.state.clock.now();
        drop((memory, index));
        self.counts.note(match &outcome {
            Outcome::Taken => "taken",
            Outcome::Failed { .. } => "failed",
            Outcome::Refused { .. } => "refused",
            Outcome::Unreachable { .. } | Outcome::Gone => "unreachable",
        });
        let action = match outcome {
            Outcome::Taken => {
                self.pause.lock().backoff.reset();
                self.outage().succeeded(sequence, Instant::now());
                Action::Ack
            }
            Outcome::Failed { error, delay } => {
                self.note_failure(sequence, sent, &error);
                Action::Nack { delay, error }
            }
            Outcome::Refused { error } => {
                self.note_failure(sequence, sent, &error);
                Action::Reject { error, reason: DeadReason::Rejected }
            }
            Outcome::Unreachable { error } => {
                self.hold(None, &error);
                Action::Release
            }
            Outcome::Gone => {
                self.hold(Some(GONE_PAUSE), "the webhook returned 410 Gone");
                Action::Release
            }
        };
        let mut action = self.excused(action, sent);
        if matches!(action, Action::Reject { .. }) || (is_last && matches!(action, Action::Nack { .. })) {
            drop(slot);
            tokio::select! {
                () = tokio::time::sleep(DEAD_LETTER_WAIT) => {}
                () = self.state.waiters.stop.requested() => {}
            }
            action = self.excused(action, sent);
            if !matches!(action, Action::Postpone { .. }) {
                self.outage().forget(sequence);
            }
        }
        if let Some(work) = work {
            work.end(&action, ended_at);
        }
        if self.state.backend.settle(self.target.as_ref(), vec![(receipt, action)]).await.is_err() {
            tracing::debug!("the outcome of a push could not be recorded; the message will be delivered again");
        }
    }

    fn outage(&self) -> MutexGuard<'_, OutageDetector> {
        self.outage.lock()
    }

    /// Notes a failed request, and slows down if the endpoint fails every message.
    fn note_failure(&self, sequence: u64, sent: Instant, why: &str) {
        if self.outage().failed(sequence, sent) {
            let topic = self.target.topic.as_str();
            let subscription = self.target.subscription.as_str();
            tracing::warn!(
                topic,
                subscription,
                why,
                "a webhook is failing for every message; attempts are not counted"
            );
        }
        if self.outage().is_throttled() {
            let mut pause = self.pause.lock();
            pause.until = pause.until.max(Instant::now() + THROTTLE_PAUSE);
        }
    }

    /// Replaces the failure of a request that met an outage with one that costs no attempt.
    fn excused(&self, action: Action, sent: Instant) -> Action {
        match (action, self.outage().delay(sent, Instant::now())) {
            (Action::Nack { delay: retry_after, error }, Some(delay)) => {
                Action::Postpone { delay: delay.max(retry_after.unwrap_or_default()), error }
            }
            (Action::Reject { error, .. }, Some(delay)) => Action::Postpone { delay, error },
            (action, _) => action,
        }
    }

    /// Sends nothing for a while.
    fn hold(&self, pause: Option<Duration>, why: &str) {
        let mut held = self.pause.lock();
        let now = Instant::now();
        // Other in-flight requests fail from the same outage.
        if held.until > now {
            return;
        }
        let next_pause = held.backoff.next_pause();
        let length = pause.unwrap_or(next_pause);
        held.until = now + length;
        drop(held);
        let topic = self.target.topic.as_str();
        let subscription = self.target.subscription.as_str();
        let pause_ms = basics::unsigned_millis(length);
        tracing::warn!(topic, subscription, why, pause_ms, "a webhook is unreachable; its messages stay queued");
    }

    async fn send(self: &Arc<Self>, delivery: Delivery, trace: Option<TraceContext>) -> Outcome {
        let uri: Option<Uri> = self.webhook.url.parse().ok();
        let Some(uri) = uri.filter(|uri| may_lead_to(uri, self.state.allows_private_webhooks)) else {
            // The configuration has changed since the address was given, and may change again.
            return Outcome::Unreachable { error: crate::webhook_address::REFUSED.to_owned() };
        };
        let push = self.clone();
        let bytes = delivery.message.stored_len() as u64;
        let request = match off_loop(bytes, move || push.request(uri, &delivery, trace)).await {
            Ok(Ok(request)) => request,
            Ok(Err(error)) => return Outcome::Refused { error },
            Err(error) => return Outcome::Failed { error: error.message().to_owned(), delay: None },
        };
        let end = Instant::now() + self.webhook.timeout();
        match tokio::time::timeout_at(end, self.client.request(request)).await {
            Ok(Ok(response)) => evaluate(response, end).await,
            Ok(Err(WebhookError::Request(error))) if !error.is_connect() => {
                Outcome::Failed { error: error_chain(&error), delay: None }
            }
            Ok(Err(error)) => Outcome::Unreachable { error: error_chain(&error) },
            Err(_) => {
                Outcome::Failed { error: format!("no response within {} ms", self.webhook.timeout_ms), delay: None }
            }
        }
    }

    /// Builds the request of a push. In a sampled trace it is a child of our span, while the event keeps its original
    /// trace context.
    fn request(
        &self,
        uri: Uri,
        delivery: &Delivery,
        trace: Option<TraceContext>,
    ) -> Result<Request<Full<Bytes>>, String> {
        let webhook = &self.webhook;
        let message = &delivery.message;
        let topic = self.target.topic.as_str();
        let mut request = Request::post(uri).header("outrigger-attempt", delivery.attempt);
        if let Some(authorization) = &webhook.authorization {
            request = request.header(header::AUTHORIZATION, authorization);
        }
        for (name, value) in message.headers() {
            let StoredValue::Text(mut text) = value else { continue };
            let sent = trace_name(&name).map_or_else(|| format!("outrigger-header-{name}"), str::to_owned);
            if let (TRACE_PARENT, Some(trace)) = (sent.as_str(), &trace) {
                text = trace.trace_parent();
            }
            let is_coding = name == CONTENT_ENCODING;
            let is_of_event = name.get(..3).is_some_and(|start| start.eq_ignore_ascii_case("ce-"));
            if is_of_event {
                continue;
            }
            let (Ok(name), Ok(value)) = (HeaderName::try_from(sent), HeaderValue::from_bytes(text.as_bytes())) else {
                self.counts.note_omitted_header();
                continue;
            };
            // A structured event is not compressed itself, only its data.
            if is_coding && matches!(webhook.format, WebhookFormat::Binary) {
                request = request.header(header::CONTENT_ENCODING, value.clone());
            }
            request = request.header(name, value);
        }
        let body = match webhook.format {
            WebhookFormat::Binary => {
                for (name, text) in event_attributes(message, topic) {
                    if trace.is_some() || ![TRACE_PARENT, TRACE_STATE].contains(&name.as_str()) {
                        request = request.header(format!("ce-{name}"), encoded(&text));
                    }
                }
                if !message.content_type().is_empty() {
                    request = request.header(header::CONTENT_TYPE, message.content_type());
                }
                // A copy, or a slow webhook would keep the whole batch of the message in memory.
                Bytes::copy_from_slice(&message.payload())
            }
            WebhookFormat::Structured => {
                request = request.header(header::CONTENT_TYPE, "application/cloudevents+json; charset=utf-8");
                serde_json::to_vec(&to_structured(message, topic)).map_err(|error| error.to_string())?.into()
            }
        };
        request.body(Full::new(body)).map_err(|error| format!("the message cannot be sent over HTTP: {error}"))
    }
}

/// Interprets a response according to the CloudEvents webhook specification. The body is read only until `end`.
async fn evaluate(response: Response<Incoming>, end: Instant) -> Outcome {
    let status = response.status();
    if status.is_success() {
        return Outcome::Taken;
    }
    if status == StatusCode::GONE {
        return Outcome::Gone;
    }
    let retry_after = response.headers().get(header::RETRY_AFTER).and_then(|value| value.to_str().ok()?.parse().ok());
    let mut body = response.into_body();
    let mut bytes = Vec::new();
    let read = async {
        while bytes.len() < RESPONSE_BYTES_MAX
            && let Some(Ok(frame)) = body.frame().await
        {
            bytes.extend(frame.into_data().unwrap_or_default().iter().take(RESPONSE_BYTES_MAX));
        }
    };
    basics::ignore_error(tokio::time::timeout_at(end, read).await, "the status says enough");
    let excerpt: String = String::from_utf8_lossy(&bytes).chars().take(RESPONSE_BYTES_MAX).collect();
    let error = format!("HTTP {}: {}", status.as_u16(), excerpt.trim()).trim_end_matches(": ").to_owned();
    match status {
        StatusCode::UNSUPPORTED_MEDIA_TYPE => Outcome::Refused { error },
        _ => Outcome::Failed { error, delay: retry_after.map(|seconds: u64| Duration::from_secs(seconds.min(3_600))) },
    }
}
