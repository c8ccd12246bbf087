//! What tests share, and nothing else: no product code may use it.
//!
//! Start at [`naive`] for the meaning of a search, at [`generate`] for records and filters made at random, at
//! [`faulty_disk`] for a crash as a unit test, at [`outrigger_process`] for a test of the real binary.

pub mod allocation;
pub mod decoded_records;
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

pub mod outrigger_process;
pub mod rabbitmq;
pub mod s3;

#[cfg(test)]
mod state_file_proofs;

pub mod api_client;
pub mod http_client;
pub mod log_load;

pub use ports::reserve_address;
pub use waiting::{DEADLINE, Polled, eventually, eventually_async};
