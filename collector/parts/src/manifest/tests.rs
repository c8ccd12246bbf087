//! The proofs of the manifest: on a disk that lies, against a witness who writes down what was answered.

mod edits;
mod run;

mod flips;
mod full_disk;
mod stops;
mod troubles;

mod behaviour;
mod fuzzing;
mod properties;
