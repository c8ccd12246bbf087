//! A durable queue: topics store messages, and subscriptions lease them to consumers until they are settled.
//!
//! A publish is in the write-ahead log (`wal`) before it is acknowledged. Recent messages are also in memory; they move
//! to parts, which are freed or shrunk individually. A subscription is a cursor plus the open messages below it: in
//! flight, delayed, blocked, waiting for another attempt, or dead letters. When there are many, further delayed and
//! blocked ones are deferred, which takes one bit each.
//!
//! Always true:
//! - every acknowledged operation survives any crash: published messages are there, settled ones are gone;
//! - a message and its lease are durable before a consumer sees it;
//! - at each limit ([`limits`]) publishes are refused before settles are.
//!
//! Plain synchronous code: disk, time and memory are injected, and the caller runs the threads. docs/formats/queue.md
//! describes the files. Start at [`open`], then [`Engine::publish`] and [`Engine::pull`].

mod administration;
mod backlog;
mod bytes_at;
mod checkpoint;
mod clocks;
mod compaction;
mod dead_letters;
mod deferred;
mod edit;
mod engine;
mod error;
mod expiries;
mod expiry;
mod filter;
mod group_cache;
mod ids;
pub mod limits;
mod message;
mod name;
mod open_message;
mod opening;
mod part;
mod publish;
mod pull;
mod receipt;
mod settings;
mod settle;
mod shares;
mod snapshot;
mod state;
mod state_file;
mod subscription;
mod topic;

pub use administration::{Page, PageSize, SubscriptionView, TopicPosition, TopicView};
pub use backlog::UnsettledMessage;
pub use clocks::When;
pub use dead_letters::{DeadLetter, DeadLetterSelection, Redriven};
pub use engine::{Engine, OnReady, SubscriptionId, SubscriptionRef, UnreadGroup, WhenDurable};
pub use error::QueueError;
pub use filter::Filter;
pub use ids::{IdempotencyKey, RecentIds};
pub use message::{HeaderValue, Message, NewMessage};
pub use name::Name;
pub use open_message::DeadReason;
pub use opening::{EngineContext, OpenReport, OpenedEngine, open, read_topics};
pub use publish::{PublishOutcome, Verdicts, WhenPublished};
pub use pull::{Delivery, PullBatch, PullRequest, SubscriptionNumber};
pub use receipt::{BatchReceipt, Receipt};
pub use settings::{ConsumerSettings, EngineSettings, KeyOrdering, Overflow, SubscriptionSettings, TopicSettings};
pub use settle::{Action, SettleOutcome};
pub use subscription::{DeadExpired, SubscriptionCounts};
pub use topic::TopicCounts;

#[cfg(test)]
mod tests;
