//! Deployment environments.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The request header that limits a query to one environment. Its value is percent-encoded.
pub const ENVIRONMENT_HEADER: &str = "x-outrigger-environment";

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Environments {
    pub environments: Vec<EnvironmentInfo>,
    /// The one to show first: production, else the senders without an environment, else the largest. Null without data.
    pub primary: Option<Box<str>>,
    /// Some service runs in several environments, so its figures mix them unless one is selected.
    pub are_mixed: bool,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct EnvironmentInfo {
    /// `deployment.environment.name`, or `none` for the senders without one.
    pub name: Box<str>,
    /// The number of its services.
    pub services: usize,
    /// The condition for its records, in the search language.
    pub q: String,
}
