//! Shared code for tests. Product code must not use it.
//!
//! Start at [`naive`] for the meaning of a search, at [`generate`] for records and filters made at random, at
//! [`faulty_disk`] for a crash as a unit test, at [`outrigger_process`] for a test of the real binary.

pub mod allocation;
pub mod decoded_records;
pub mod decoder_memory;
pub mod fuzz_corpus;
pub mod generate;
pub mod naive;
pub mod openapi;
pub mod random_cases;
pub mod spans;
pub mod store_faults;

pub mod faulty_disk;

mod ports;
mod waiting;

pub mod clickhouse;
pub mod kafka;
pub mod outrigger_process;
pub mod rabbitmq;
pub mod s3;
pub mod wire;

#[cfg(test)]
mod state_file_proofs;

pub mod api_client;
pub mod http_client;
pub mod log_load;

pub use ports::reserve_address;
pub use waiting::{DEADLINE, NEVER, PollResult, eventually, eventually_async};

/// The stack of a query or script thread. Unoptimised code needs far more.
pub const WORKER_STACK_BYTES: usize = if cfg!(debug_assertions) { 64 << 20 } else { 2 << 20 };

/// The folder into which the suites install outside programs.
pub fn real_input_dir() -> std::path::PathBuf {
    std::env::var_os("OUTRIGGER_REAL_INPUT")
        .map(Into::into)
        .or_else(|| {
            std::path::Path::new(env!("CARGO_MANIFEST_DIR"))
                .ancestors()
                .nth(2)
                .map(|root| root.join("target/real-input"))
        })
        .expect("this crate is two folders below the root")
}
