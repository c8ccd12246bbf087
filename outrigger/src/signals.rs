//! Listens for the signals that ask the process to stop.

use crate::failure::Failure;
use basics::ErrorClass;
use tokio::signal::unix::{Signal, SignalKind, signal};

/// The signals that ask the process to stop.
pub(crate) struct Signals {
    terminate: Signal,
    interrupt: Signal,
}

impl Signals {
    pub(crate) fn listen() -> Result<Signals, Failure> {
        Ok(Signals { terminate: listen_for(SignalKind::terminate())?, interrupt: listen_for(SignalKind::interrupt())? })
    }

    pub(crate) async fn next(&mut self) -> &'static str {
        tokio::select! {
            _ = self.terminate.recv() => "SIGTERM",
            _ = self.interrupt.recv() => "SIGINT",
        }
    }
}

/// SIGHUP, which a closing terminal sends, often twice. So it asks a server to stop, but never counts as a second request.
pub(crate) struct Hangup(Option<Signal>);

impl Hangup {
    /// Listens, unless the signal is ignored, as under `nohup`. Only Linux tells that.
    pub(crate) fn listen() -> Result<Hangup, Failure> {
        const HANGUP_BIT: u64 = 1;
        let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
        let ignored =
            status.lines().find_map(|line| u64::from_str_radix(line.strip_prefix("SigIgn:")?.trim(), 16).ok());
        let is_heeded = ignored.is_some_and(|signals| signals & HANGUP_BIT == 0);
        Ok(Hangup(is_heeded.then(|| listen_for(SignalKind::hangup())).transpose()?))
    }

    pub(crate) async fn next(&mut self) {
        match &mut self.0 {
            Some(signal) => signal.recv().await.unwrap_or_default(),
            None => std::future::pending().await,
        }
    }
}

/// Installs the handler for one signal.
fn listen_for(kind: SignalKind) -> Result<Signal, Failure> {
    signal(kind).map_err(|error| Failure::new(ErrorClass::Unavailable, &error))
}
