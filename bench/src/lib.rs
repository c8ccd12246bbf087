//! Load generators and benchmarks for `cargo xtask bench`. Each benchmark compares Outrigger with a peer or a baseline.
//!
//! Two sides of a comparison always take turns in short rounds (ABAB), because the speed of a shared machine drifts;
//! a figure is the median over rounds. Start at [`wal_ratio`], [`ack`], [`broker`], [`bucket`], [`cache`], [`clickhouse`], [`first_page`], [`lines`], [`logs`], [`month`], [`queue`], [`spans`], [`versus`] and [`store_cost`].

pub mod ack;
pub mod broker;
pub mod bucket;
pub mod cache;
pub mod clickhouse;
pub mod first_page;
pub mod lines;
pub mod logs;
pub mod metrics;
pub mod month;
mod pages;
pub mod pods;
pub mod queue;
pub mod spans;
pub mod stdout;
pub mod store_cost;
pub mod versus;
pub mod wal_ratio;

pub mod bare_loop;
pub mod dashboard;
pub mod day;
pub mod fleet;
pub mod load;
mod mixed_fleet;
mod peer;
pub mod process;

pub mod machine;
pub mod report;
pub mod stats;
