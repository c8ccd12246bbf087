//! Sign-in to the web UI. A token or OpenID Connect opens a session, which is kept in a cookie.
//!
//! There are no users here. A session remembers a token, or what the identity provider said about a person; its rights
//! are worked out for each request, from the token file or from the roles of the configuration.
//!
//! Always true:
//! - the cookie is a random key and nothing else; the server keeps a hash of it, and the session's secrets encrypted
//!   with it, so neither the cookie nor the data directory reveals a token;
//! - a cookie counts only for requests of our own page;
//! - the server stores nothing for a caller who has no rights, so anonymous callers cannot evict a session.
//!
//! Start at [`SignIn`]. docs/design/alerting-and-web-ui.md#sessions gives the reasons.

mod config;
mod cookie;
mod holder;
mod id_token;
mod limits;
mod paths;
mod provider;
mod rights;
mod routes;
mod sessions;
mod store;
mod turns;

pub use config::{OidcConfig, RoleConfig, SignInConfig};
pub use paths::SESSION_PATH;
pub use provider::{ProviderError, ProviderReport, probe};
pub use routes::operations;
pub use sessions::SignIn;
