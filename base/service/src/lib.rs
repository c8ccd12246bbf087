//! The process kit: what every service of the house needs to be a well-behaved process.
//!
//! Read the configuration ([`config`]), take the machine's measure ([`clock`], [`machine`]), bind the ports
//! ([`bind`]), serve HTTP and gRPC on them ([`server`], guarded by [`front`], [`guard`] and [`auth`]), start
//! and stop tasks ([`tasks`]), and say how it goes ([`telemetry`], [`metrics`], [`health`]).
//! An HTTP API declares its routes and its document with [`openapi`].
//!
//! Always true:
//! - nothing here knows a signal, a store or a queue: houses hand in handlers and settings;
//! - every wait has a deadline and every table a ceiling ([`limits`]);
//! - no text from outside reaches a console unescaped ([`escape`]).
//!
//! Start at [`server::serve`] for the network, at [`config::load`] for settings.

pub mod auth;
pub mod bind;
pub mod caller;
pub mod clock;
pub mod config;
pub mod connections;
mod cors;
pub mod data_lock;
pub mod descriptors;
pub mod escape;
pub mod exit_code;
pub mod front;
pub mod guard;
pub mod health;
pub mod limits;
pub mod listener_group;
mod loop_watch;
pub mod machine;
pub mod metrics;
mod neighbour;
pub mod openapi;
mod priority;
pub mod refusal;
mod reload;
pub mod request_metrics;
pub mod secret;
pub mod server;
mod surroundings;
pub mod tasks;
pub mod telemetry;
pub mod tls;

pub use bind::{BindError, BindRequest, bind};
pub use caller::{Access, Caller, Proof, Scope, Scopes, Standing, Tenants};
pub use clock::SystemClock;
pub use connections::{Activity, Connections, Place};
pub use data_lock::{DataLock, DataLockError};
pub use descriptors::ConnectionPlan;
pub use exit_code::ExitCode;
pub use front::{Front, ShownCredential};
pub use guard::Guard;
pub use health::{Health, status_page};
pub use listener_group::{ListenerGroup, reachable};
pub use loop_watch::watch_loop;
pub use metrics::{MetricDef, Registry};
pub use neighbour::{Neighbour, NeighbourAnswer};
pub use priority::{BackgroundThreads, stand_back};
pub use refusal::{Refusal, full};
pub use request_metrics::RequestMetrics;
pub use secret::Secret;
pub use server::{
    Body, BodyError, BodyLimits, BoxError, CollectError, ConnectionInfo, Listener, ResponseBody, Server,
    ServerSettings, collect, paid, serve,
};
pub use surroundings::Surroundings;
pub use tasks::{Shutdown, Tasks, ThreadKind};
