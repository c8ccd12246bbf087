//! A durable queue: topics that keep messages, subscriptions that hand them out with a lease until they are settled.
//!
//! A publish is in the write-ahead log (`wal`) before its publisher hears yes. Recent messages are in memory too; they move
//! to parts, which are freed or shrunk singly. A subscription is a cursor and the messages below it that are open: in
//! flight, delayed, waiting for another attempt, or dead letters.
//!
//! Always true:
//! - whoever was answered finds the same after any crash: what was published is there, what was settled is gone;
//! - what a consumer is shown was durable before, and so was its lease;
//! - at each ceiling ([`limits`]) publishes are refused before those who settle are.
//!
//! Plain synchronous code: disk, time and memory are handed in, and threads are run by the front door. docs/formats/queue.md
//! draws the files. Start at [`open`], then [`Engine::publish`] and [`Engine::pull`].

mod administration;
mod bytes_at;
mod checkpoint;
mod clocks;
mod dead_letters;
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
mod upkeep;

pub use administration::{NotedSubscription, Page, PageSize, Place, SubscriptionView, TopicView};
pub use clocks::When;
pub use dead_letters::{DeadLetter, Redriven, Selected};
pub use engine::{Engine, OnReady, SubscriptionRef, UnreadGroup, WhenDurable};
pub use error::QueueError;
pub use filter::Filter;
pub use message::{HeaderValue, Message, NewMessage};
pub use name::Name;
pub use open_message::DeadReason;
pub use opening::{OpenReport, Opened, Surroundings, open};
pub use publish::{Published, Verdicts, WhenPublished};
pub use pull::{Delivery, PullRequest, Pulled, SubscriptionNumber};
pub use receipt::Receipt;
pub use settings::{EngineSettings, Overflow, SubscriptionSettings, TopicSettings};
pub use settle::{Action, Settled};
pub use subscription::{DeadExpired, SubscriptionCounts};
pub use topic::TopicCounts;

#[cfg(test)]
mod tests;
