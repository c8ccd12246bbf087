//! Searches and histograms over a store, against the naive reference.

mod behind_escapes;
mod bit_rot;
mod collectors;
mod corpus;
mod damaged_shapes;
mod endings;
pub(crate) mod fixture;
mod histograms;
mod hostile;
mod language_page;
mod mixed_fleet;
mod pace;
mod results;
mod sample_part;
pub(crate) mod shredded;
mod simulated_day;
mod unreadable_columns;
mod word_counts;
