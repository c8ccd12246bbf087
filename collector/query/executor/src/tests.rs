//! Searches and histograms over a store, against the naive reference.

mod behind_escapes;
mod bit_rot;
mod collectors;
mod corpus;
mod damaged_shapes;
mod endings;
#[expect(dead_code, reason = "each crate uses a part of the shared test fixture")]
pub(crate) mod fixture;
mod histograms;
mod hostile;
mod language_page;
mod pace;
mod results;
mod sample_part;
pub(crate) mod shredded;
mod simulated_day;
mod word_counts;
