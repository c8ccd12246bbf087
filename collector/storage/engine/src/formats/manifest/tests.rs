//! The proofs of the manifest: on a faulty disk, against an oracle that records what was acknowledged.

mod edits;
mod run;

mod flips;
mod full_disk;
mod stops;
mod troubles;

mod behaviour;
mod fuzzing;
mod properties;
