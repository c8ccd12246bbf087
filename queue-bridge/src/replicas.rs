//! Calls between the replicas of a queue-bridge on a broker: each request for a subscription goes to the replica that owns it.
//!
//! Every replica has a second listener for this (`replica_listener.rs`), with a certificate and a token that it makes at its
//! start and announces through the broker. So the calls are encrypted and authenticated in both directions, and there is no
//! secret to hand out.
//!
//! Always true: the caller was authenticated by the replica that it called, and a request is forwarded at most once.

mod forwarder;

pub(crate) use forwarder::{Forwarder, RouteDecision};

/// Carries the token of the replica that is called.
pub(crate) const TOKEN_HEADER: &str = "outrigger-replica-token";
/// Carries the tenant of the caller.
pub(crate) const TENANT_HEADER: &str = "outrigger-replica-tenant";
/// Says who has made a forwarded request.
pub(crate) const CONSUMER_HEADER: &str = "outrigger-consumer";
/// Says how the caller was authenticated: `own`, `session` or `token`.
pub(crate) const PROOF_HEADER: &str = "outrigger-replica-proof";
/// Carries the name of the caller, percent-encoded.
pub(crate) const CALLER_HEADER: &str = "outrigger-replica-caller";
