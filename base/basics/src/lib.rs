//! What every crate of every service needs: time, disk, units, error classes, the memory budget, tenants.
//!
//! Always true:
//! - nothing here starts a thread, reads a clock or the environment, or opens a socket;
//! - time comes in through [`Clock`] and storage through [`Disk`], so that a crash, a full disk and a clock jump are
//!   plain unit tests in the crates that use them.
//!
//! Start at [`Disk`] for storage, at [`MemoryBudget`] for overload, at [`ErrorClass`] for failures.

mod budget;
mod byte_reader;
mod contain;
mod disk;
mod disk_floor;
mod error_class;
pub mod go_string;
mod os_disk;
pub mod quantity;
mod size;
mod state_file;
mod tenant;
mod text_hash;
mod time;
mod token_bucket;
mod try_sort;

pub use budget::{MemoryBudget, Reservation, SharedBytes};
pub use byte_reader::ByteReader;
pub use contain::{contain_panic, is_panic_contained};
pub use disk::{Disk, DiskEntry, DiskFile, OpenMode};
pub use disk_floor::DiskFloor;
pub use error_class::{ClientError, ErrorClass, error_chain, ignore_error};
pub use os_disk::OsDisk;
pub use size::{ByteSize, ByteSizeError, GIB, KIB, MIB};
pub use state_file::{StateError, StateFile, StateFormat, StateLayout, sync_ancestors};
pub use tenant::{TenantId, TenantName, TenantNameError};
pub use text_hash::{TextHash, TextHasher};
pub use time::{Clock, Timestamp, millis, unsigned_millis};
pub use token_bucket::{Allowance, TokenBucket};
pub use try_sort::{try_sort_by, try_sort_unstable_by};
