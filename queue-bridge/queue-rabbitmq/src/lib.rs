//! RabbitMQ as the backend that holds the messages of the queue-bridge, by lapin.
//!
//! Always true:
//! - connections and channels are supervised here and never recovered by the library, which duplicates bindings when it
//!   does so;
//! - each wait for the broker has a deadline: a connection that the broker blocks stops all writes.
//!
//! Start at [`RabbitMq::new`].

mod broker;
mod connection;
mod error;
pub mod properties;
mod raw_client;
mod setup;
mod topology;
mod unreadable;

pub use broker::RabbitMq;
pub use connection::{Endpoints, UrlError};
pub use setup::setup_commands;
