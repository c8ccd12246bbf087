//! A rule file: its YAML, queries, searches and templates.
#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| rules::fuzz::rule_file(input));
