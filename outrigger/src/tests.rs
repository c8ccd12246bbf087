//! Tests of the program as a whole, against its documentation and earlier releases.

mod command_tree;
mod documented_commands;
pub(crate) mod fixtures;
mod promised_names;
mod reference_pages;
