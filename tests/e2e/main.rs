//! End-to-end tests: the real binary, real sockets, a real disk. One test binary, so that it is linked once.
//!
//! Each test ends with the loss ledger: received = stored + rejected + dropped + in_flight, and nothing in flight
//! ([`endings::balanced`]).

// All of this is test code, not only the functions that are marked as tests.
#![allow(clippy::unwrap_used)]

mod endings;

mod boards;
mod bucket;
mod cache;
mod compose;
mod connections;
mod counted;
mod demo;
mod encrypted;
mod first_steps;
mod gate;
mod histograms;
mod kubernetes;
mod log_api;
mod loggers;
mod logs_command;
mod loki;
mod looking_after_data;
mod mask;
mod mcp;
mod mesh;
mod metrics;
mod names;
mod neighbours;
mod outside_readers;
mod overload;
mod page;
mod queue;
mod readme;
mod real_input;
mod released_data;
mod retention;
mod rules;
mod sessions;
mod shop;
mod spans;
mod starting;
mod tokens;
mod traces;

mod disk_full;
mod forward;
mod incident;
mod kill;
mod power_cut;
mod retries;
mod syscall_faults;
