//! Why telemetry does not start.

use std::io;
use std::path::PathBuf;

use basics::ErrorClass;

use super::config::ENDPOINT_ALLOWED;

/// Why telemetry does not start.
#[derive(Debug, thiserror::Error)]
pub enum TelemetryError {
    /// It was started before in this process.
    #[error("telemetry has already been started in this process")]
    Started,
    /// The export thread cannot be started.
    #[error("cannot start the telemetry thread")]
    Thread(#[source] io::Error),
    /// The endpoint cannot be sent to.
    #[error(
        "cannot send telemetry to {endpoint:?}: expected {ENDPOINT_ALLOWED}, and valid PEM CA certificates for https"
    )]
    Endpoint {
        /// The endpoint as it is written.
        endpoint: String,
    },
    /// A file cannot be read.
    #[error("cannot read {what} for the telemetry endpoint from {}", path.display())]
    File {
        /// What it should hold.
        what: &'static str,
        /// The file.
        path: PathBuf,
        /// The operating system's error.
        source: io::Error,
    },
    /// The token contains characters that a header may not contain.
    #[error("the token for the telemetry endpoint contains invalid characters")]
    Token,
    /// The system has no list of authorities in the usual locations.
    #[error("no trusted CA certificates found on this system; set telemetry.otlp.ca_file")]
    NoAuthorities,
}

impl TelemetryError {
    /// Who must act.
    pub fn class(&self) -> ErrorClass {
        match self {
            TelemetryError::Started => ErrorClass::Internal,
            TelemetryError::Thread(_) => ErrorClass::Unavailable,
            TelemetryError::Endpoint { .. }
            | TelemetryError::File { .. }
            | TelemetryError::Token
            | TelemetryError::NoAuthorities => ErrorClass::Invalid,
        }
    }
}
