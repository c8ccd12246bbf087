//! Support code for the end-to-end tests in `e2e/`: senders, an oracle, a disk whose power can be cut, a tracer that
//! makes system calls fail, a network whose links can be cut, third-party senders, object stores, a Prometheus, and the
//! commands of the README.
//!
//! Start at [`oracle::check_kept`]: it says what "nothing acknowledged is lost" means.

pub mod sample_load;
pub mod senders;
pub mod span_load;

pub mod oracle;

pub mod certificates;
pub mod environment;
pub mod mesh;
pub mod network;
pub mod object_store;
pub mod pages;
pub mod power_cut;
pub mod prometheus;
pub mod real_input;
pub mod syscall_faults;
