//! The paths of the session routes.

/// The path of the session, and the start of the others.
pub const SESSION_PATH: &str = "/api/v1/session";
pub(crate) const LOGIN_PATH: &str = "/api/v1/session/oidc";
pub(crate) const CALLBACK_PATH: &str = "/api/v1/session/callback";
