//! End-to-end tests: the real binary, real sockets, a real disk. One test binary, so that it is linked once.
//!
//! Each test ends with the loss ledger: received = stored + rejected + dropped + in_flight, and nothing in flight
//! ([`endings::balanced`]).
//!
//! A test below a module `suite_NAME` runs with `cargo xtask test NAME`. All others need only our binary and `sh`.

// All of this is test code, not only the functions that are marked as tests.
#![allow(clippy::unwrap_used)]

mod endings;

mod backup;
mod bucket;
mod cache;
mod calls;
mod command_line;
mod compose;
mod connections;
mod containers;
mod counted;
mod dashboards;
mod demo;
mod discovery;
mod environments;
mod error_body;
mod findings;
mod first_steps;
mod forward;
mod gate;
mod gateways;
mod histograms;
mod incident;
mod infrastructure;
mod ingestion_rules;
mod kill;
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
mod outcomes;
mod overload;
mod page;
mod patterns;
mod queue;
mod readme;
mod released_data;
mod retention;
mod retries;
mod rules;
mod scraping;
mod secrets;
mod send;
mod sessions;
mod spans;
mod starting;
mod suite_clickhouse;
mod tokens;
mod traces;
mod usual_ports;
mod ways_in;

// Files whose tests all belong to one suite. The attribute keeps them in this folder.

#[path = "."]
mod suite_faults {
    mod syscall_faults;
}

#[path = "."]
mod suite_limits {
    mod neighbours;
}

#[path = "."]
mod suite_log_files {
    mod log_files;
}

#[path = "."]
mod suite_power_cut {
    mod disk_full;
    mod power_cut;
}

#[path = "."]
mod suite_proxy {
    mod proxy;
}

#[path = "."]
mod suite_sdks {
    mod encrypted;
    mod outside_readers;
    mod real_input;
    pub(crate) mod shop;
    mod sql_views;
}

#[path = "."]
mod suite_shippers {
    mod shippers;
}
