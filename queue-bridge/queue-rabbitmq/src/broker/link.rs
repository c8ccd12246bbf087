//! A connection that many tasks share, opened again when it is needed after a failure.

use crate::connection::{Endpoints, close, lost};
use crate::error::RabbitError;
use lapin::Connection;
use parking_lot::Mutex;
use queue_backend::{BackendError, BackendKind};
use queue_broker::limits::{BROKER_DEADLINE, RETRY_PAUSE};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use tokio::time::Instant;

/// A connection is replaced after one run for this many of its channel numbers. Few runs meet more than one refusal.
const CHANNELS_PER_RUN: u32 = 3;

pub(super) struct Link {
    endpoints: Endpoints,
    name: &'static str,
    current: Mutex<Option<Arc<Connection>>>,
    /// The calls of [`Link::run`] on the current connection.
    run_count: AtomicU32,
    /// Held while connecting. Keeps the last failure, which those who waited get without trying again.
    connecting: tokio::sync::Mutex<Option<(Instant, String)>>,
}

impl Link {
    pub(super) fn new(endpoints: Endpoints, name: &'static str) -> Link {
        Link {
            endpoints,
            name,
            current: Mutex::default(),
            run_count: AtomicU32::new(0),
            connecting: tokio::sync::Mutex::default(),
        }
    }

    pub(super) async fn connection(&self) -> Result<Arc<Connection>, BackendError> {
        if let Some(connection) = self.live_connection() {
            return Ok(connection);
        }
        let mut failure = self.connecting.lock().await;
        if let Some(connection) = self.live_connection() {
            return Ok(connection);
        }
        if let Some((_, reason)) = failure.as_ref().filter(|(at, _)| at.elapsed() < RETRY_PAUSE) {
            return Err(BackendKind::RabbitMq.unavailable(reason));
        }
        let connected = self.endpoints.connect(self.name).await;
        let connection = Arc::new(connected.inspect_err(|error| *failure = Some((Instant::now(), error.to_string())))?);
        self.run_count.store(0, Ordering::Relaxed);
        *self.current.lock() = Some(connection.clone());
        Ok(connection)
    }

    /// Returns the current connection, unless it has been lost.
    fn live_connection(&self) -> Option<Arc<Connection>> {
        self.current.lock().clone().filter(|connection| connection.status().connected())
    }

    pub(super) fn is_blocked(&self) -> bool {
        self.current.lock().as_ref().is_some_and(|open| open.status().connected() && open.status().blocked())
    }

    /// Stops using a connection that has gone silent or is used up. It closes when its last user is done.
    pub(super) fn discard(&self, connection: &Arc<Connection>) {
        self.current.lock().take_if(|current| Arc::ptr_eq(current, connection));
    }

    /// Does something on the connection, within the deadline.
    pub(super) async fn run<T>(
        &self,
        work: impl AsyncFnOnce(&Connection) -> Result<T, RabbitError>,
    ) -> Result<T, BackendError> {
        let connection = self.connection().await?;
        // Each refusal, such as that for a missing queue, costs the connection one of its channel numbers for good.
        let runs_max = u32::from(connection.configuration().channel_max()) / CHANNELS_PER_RUN;
        if self.run_count.fetch_add(1, Ordering::Relaxed) >= runs_max {
            self.discard(&connection);
        }
        let outcome = guarded(&connection, work(&connection)).await;
        if matches!(outcome, Err(RabbitError::Late { .. })) {
            self.discard(&connection);
        }
        Ok(outcome?)
    }

    pub(super) async fn close(&self) {
        let current = self.current.lock().take();
        if let Some(connection) = current {
            close(&connection).await;
        }
    }
}

/// Waits for work on a connection until the deadline, or until the connection is lost.
pub(super) async fn guarded<T>(
    connection: &Connection,
    work: impl Future<Output = Result<T, RabbitError>>,
) -> Result<T, RabbitError> {
    tokio::select! {
        biased;
        outcome = work => outcome,
        error = lost(connection) => Err(error),
        () = tokio::time::sleep(BROKER_DEADLINE) => Err(RabbitError::Late { what: "respond" }),
    }
}
