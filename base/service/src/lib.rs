//! The runtime that all services share: configuration, listeners, authentication, tasks and telemetry.
//!
//! It reads the configuration ([`config`]), inspects the machine ([`clock`], [`machine`], [`platform`]), binds the ports ([`bind`]),
//! serves HTTP and gRPC on them ([`server`], protected by [`access_control`], [`guard`] and [`auth`]), starts and stops
//! tasks ([`tasks`]), and reports on itself ([`telemetry`], [`metrics`], [`health`]). An HTTP API declares its routes
//! and its document with [`openapi`].
//!
//! Always true:
//! - nothing here knows a signal, a store or a queue: services pass in handlers and settings;
//! - every wait has a deadline and every table a size limit ([`limits`]);
//! - no text from outside reaches a console unescaped ([`escape`]).
//!
//! Start at [`server::serve`] for the network, at [`config::load`] for settings.

pub mod access_control;
pub mod api_error;
pub mod auth;
mod backoff;
pub mod bind;
pub mod caller;
pub mod clock;
pub mod config;
mod connection_info;
pub mod connections;
mod context;
mod cors;
pub mod data_lock;
pub mod descriptors;
pub mod escape;
pub mod exit_code;
mod expiry_clock;
pub mod guard;
pub mod health;
pub mod http_client;
mod idle;
pub mod json;
pub mod limits;
pub mod listener_group;
mod loop_watch;
pub mod machine;
mod maintenance_lock;
pub mod metrics;
pub mod openapi;
pub mod platform;
mod priority;
pub mod refusal;
pub mod reload;
pub mod request_metrics;
mod response_body;
mod scope;
pub mod secret;
pub mod server;
pub mod session;
mod stop_flag;
pub mod tasks;
pub mod telemetry;
pub mod tenant_file;
pub mod timers;
pub mod tls;

pub use access_control::{AccessControl, ShownCredential};
pub use api_error::ApiError;
pub use backoff::Backoff;
pub use bind::{BindError, BindRequest, bind};
pub use caller::{Access, Caller, CredentialCheck, Proof, Revocable, Tenants};
pub use clock::{SystemClock, fill_random};
pub use connection_info::ConnectionInfo;
pub use connections::{Activity, ConnectionSlot, Connections};
pub use context::ProcessContext;
pub use data_lock::{DataLock, DataLockError};
pub use descriptors::ConnectionPlan;
pub use exit_code::ExitCode;
pub use expiry_clock::{ExpiryClock, StoredData};
pub use guard::Guard;
pub use health::{Health, status_page};
pub use idle::{note_thread_idle, set_idle_hook};
pub use listener_group::{ListenerGroup, reachable};
pub use loop_watch::watch_loop;
pub use maintenance_lock::{MaintenanceGuard, MaintenanceLock};
pub use metrics::{MetricDef, Registry};
pub use priority::{BackgroundThreads, stand_back};
pub use refusal::{Refusal, full, refuse_in_json};
pub use request_metrics::RequestMetrics;
pub use response_body::{BoxError, ResponseBody};
pub use scope::{Scope, Scopes};
pub use secret::Secret;
pub use server::local_service::{LocalResponse, LocalService};
pub use server::{Body, BodyError, BodyLimits, CollectError, Listener, Server, ServerSettings, collect, paid, serve};
pub use stop_flag::StopFlag;
pub use tasks::{BoxFuture, Shutdown, Tasks, ThreadKind};
