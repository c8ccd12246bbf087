//! One connection from its handshake to its end.

use std::future::Future;
use std::net::SocketAddr;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use hyper_util::server::conn::auto;
use tokio::net::TcpStream;
use tokio::time::{Instant, sleep, timeout};

use super::local_service::LocalService;
use super::request::RequestHandler;
use super::stream::{Stream, WatchedStream};
use super::wake_filter::when_woken;
use super::watch::{Verdict, Watch, verdict};
use super::websocket::PendingUpgrade;
use super::{Server, ServerSettings};
use crate::access_control::AccessControl;
use crate::clock::random_u64;
use crate::connection_info::ConnectionInfo;
use crate::connections::ConnectionSlot;
use crate::limits;
use crate::tasks::Shutdown;
use crate::tls::Tls;

/// The state that a connection needs.
pub(crate) struct Connection {
    pub(crate) server: Arc<Server>,
    pub(crate) access_control: Arc<AccessControl>,
    pub(crate) tls: Option<Arc<Tls>>,
    pub(crate) peer: SocketAddr,
    pub(crate) app: LocalService,
    pub(crate) shutdown: Shutdown,
}

/// Why we end a connection.
enum Interruption {
    Shutdown,
    Evicted,
    Retire(&'static str),
    Abort(&'static str),
}

impl Connection {
    /// Serves the connection until it ends or is evicted.
    pub(crate) async fn run(self, stream: TcpStream, slot: &ConnectionSlot) {
        let Some(tls) = &self.tls else {
            let info = ConnectionInfo { peer: self.peer, is_tls: false, client_certificate: None };
            return self.speak(Box::new(stream), info, slot).await;
        };
        let handshake = timeout(self.server.settings.handshake, tls.acceptor().accept(stream));
        let stopped = self.shutdown.requested();
        let outcome = tokio::select! {
            outcome = handshake => outcome,
            () = stopped => return,
            () = slot.evicted() => return,
        };
        let Ok(Ok(stream)) = outcome else {
            self.server.counts.failed_handshakes.fetch_add(1, Ordering::Relaxed);
            tracing::debug!(peer = ?self.peer, "TLS handshake failed");
            return;
        };
        let certificates = stream.get_ref().1.peer_certificates();
        let client_certificate = certificates.and_then(<[_]>::first).map(|leaf| Arc::from(leaf.as_ref()));
        let info = ConnectionInfo { peer: self.peer, is_tls: true, client_certificate };
        self.speak(Box::new(stream), info, slot).await;
    }

    /// Speaks HTTP until the peer, a deadline or the process ends the connection.
    async fn speak(self, stream: Box<dyn Stream>, info: ConnectionInfo, slot: &ConnectionSlot) {
        let watch = Arc::new(Watch::new(slot.notes(), self.access_control.wants_credentials()));
        let stream = WatchedStream::new(stream, Arc::clone(&watch));
        let settings = &self.server.settings;
        let websocket = PendingUpgrade::default();
        let handler = Arc::new(RequestHandler {
            server: Arc::clone(&self.server),
            access_control: self.access_control,
            watch: Arc::clone(&watch),
            info,
            app: self.app,
            websocket: websocket.clone(),
        });
        let service = hyper::service::service_fn(move |request| Arc::clone(&handler).respond(request));
        let builder = http_builder(settings);
        let mut connection = pin!(builder.serve_connection_with_upgrades(TokioIo::new(stream), service));

        let age_max = settings.age_max + jitter(settings.age_max);
        let interruption = pin!(self.server.interruption(&watch, age_max, slot, &self.shutdown));
        let interruption = tokio::select! {
            // First, because a busy connection may use up the task's whole turn.
            biased;
            interruption = when_woken(interruption) => Some(interruption),
            () = async { drop(when_woken(connection.as_mut()).await) } => None,
        };
        let retired = match interruption {
            // HTTP ends when the peer closes, and also when a WebSocket begins.
            None => {
                if let Some(serving) = websocket.take(settings) {
                    self.server.keep_websocket(serving, &watch, slot, &self.shutdown).await;
                }
                return;
            }
            Some(Interruption::Evicted) => {
                if watch.has_spoken_and_rests() {
                    // The peer may be about to send another request, and is told not to.
                    connection.as_mut().graceful_shutdown();
                    basics::ignore_error(timeout(limits::EVICTION_GRACE, connection).await, "it has had its time");
                }
                return;
            }
            Some(Interruption::Abort(reason)) => return self.server.note_timeout(reason, &watch),
            Some(Interruption::Retire(reason)) => Some(reason),
            Some(Interruption::Shutdown) => None,
        };
        connection.as_mut().graceful_shutdown();
        if let Some(reason) = retired {
            self.server.note_timeout(reason, &watch);
        }
        let grace = if retired.is_some() { settings.retired.max(settings.drain) } else { settings.drain };
        tokio::select! {
            () = self.server.take_leave(connection, &watch, age_max, grace, &self.shutdown) => {}
            // Evicted connections that linger keep new ones out.
            () = slot.evicted() => {}
        }
    }
}

impl Server {
    /// Waits until a connection has to end.
    async fn interruption(
        &self,
        watch: &Watch,
        age_max: Duration,
        slot: &ConnectionSlot,
        shutdown: &Shutdown,
    ) -> Interruption {
        loop {
            tokio::select! {
                () = shutdown.requested() => return Interruption::Shutdown,
                () = slot.evicted() => return Interruption::Evicted,
                () = sleep(self.settings.tick()) => match verdict(&watch.notes(), &self.settings, age_max) {
                    Verdict::Stay => {}
                    Verdict::Retire(reason) => return Interruption::Retire(reason),
                    Verdict::Abort(reason) => return Interruption::Abort(reason),
                },
            }
        }
    }

    /// Serves a WebSocket as one long request: until it ends, is evicted, or the process has drained.
    async fn keep_websocket(&self, serving: impl Future, watch: &Watch, slot: &ConnectionSlot, shutdown: &Shutdown) {
        watch.note_request();
        let drained = async {
            shutdown.requested().await;
            sleep(self.settings.drain).await;
        };
        tokio::select! {
            _ended = serving => {}
            () = slot.evicted() => {}
            () = drained => {}
        }
    }

    /// Continues until running requests have ended; an idle connection only has to close gracefully. Process shutdown
    /// allows less time than retiring a connection does.
    async fn take_leave(
        &self,
        mut connection: Pin<&mut impl Future>,
        watch: &Watch,
        age_max: Duration,
        timeout: Duration,
        shutdown: &Shutdown,
    ) {
        let settings = &self.settings;
        let mut deadline = Instant::now() + timeout;
        let mut is_stopping = shutdown.is_requested();
        let leave = limits::CLOSE_GRACE.min(settings.drain) + watch.notes().resting;
        loop {
            tokio::select! {
                _closed = connection.as_mut() => return,
                () = shutdown.requested(), if !is_stopping => {
                    is_stopping = true;
                    deadline = deadline.min(Instant::now() + settings.drain);
                }
                () = sleep(settings.tick()) => {
                    // The last answer may still be in transit, so being idle is not enough.
                    let has_left = !watch.is_busy() && watch.notes().resting >= leave;
                    if has_left || Instant::now() >= deadline {
                        return;
                    }
                    if let Verdict::Abort(reason) = verdict(&watch.notes(), settings, age_max) {
                        return self.note_timeout(reason, watch);
                    }
                }
            }
        }
    }

    fn note_timeout(&self, reason: &'static str, watch: &Watch) {
        self.counts.timed_out.fetch_add(1, Ordering::Relaxed);
        // Logging this for the connection that exports our logs would open the next such connection.
        if !watch.is_own() {
            tracing::debug!(reason, "connection timed out");
        }
    }
}

/// HTTP/1.1 and HTTP/2 with their limits. hyper's own header deadline stays off: it also runs between
/// requests, and `watch` tells the two apart. Its default of at most 100 header lines applies: setting one slows its parser.
fn http_builder(settings: &ServerSettings) -> auto::Builder<TokioExecutor> {
    let mut builder = auto::Builder::new(TokioExecutor::new());
    builder.http1().timer(TokioTimer::new()).header_read_timeout(None).max_buf_size(settings.http1_buffer_bytes());
    builder
        .http2()
        .timer(TokioTimer::new())
        .keep_alive_interval(settings.ping_interval)
        .keep_alive_timeout(settings.ping_timeout)
        .max_concurrent_streams(settings.streams_max())
        .max_header_list_size(limits::HEADER_BYTES_MAX)
        .initial_stream_window_size(settings.window_bytes / 2)
        .initial_connection_window_size(settings.window_bytes)
        .max_send_buf_size(limits::SEND_BUFFER_BYTES_MAX)
        .max_pending_accept_reset_streams(limits::RESET_STREAMS_MAX)
        .max_local_error_reset_streams(limits::LOCAL_RESET_STREAMS_MAX);
    builder
}

/// Up to a tenth of `time`, so that connections made together do not all end together.
fn jitter(time: Duration) -> Duration {
    let tenth_ms = u64::try_from(time.as_millis() / 10).unwrap_or(u64::MAX);
    Duration::from_millis(random_u64() % tenth_ms.max(1))
}
