//! The life cycle of stored data: the head, and the sealing, merging, expiry, quarantine and backup of parts.
//!
//! These modules choose the parts to write and to remove, and commit each step. The bytes of a part are left to [`crate::formats`].
//!
//! Start at [`store`].

pub(crate) mod head;
pub mod merge_plan;
pub mod retention;
pub(crate) mod store;
