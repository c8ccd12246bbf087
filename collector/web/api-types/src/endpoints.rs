//! The response to `/ui/endpoints.json`.

use serde::{Deserialize, Serialize};

/// The URLs of a collector's listeners.
#[derive(Debug, Serialize, Deserialize)]
pub struct EndpointUrls {
    pub has_credentials: bool,
    pub otlp_grpc: String,
    pub otlp_http: String,
    /// The queue-bridge in the same process, if it is the one that the web UI shows.
    pub queue: Option<String>,
    pub web: String,
}
