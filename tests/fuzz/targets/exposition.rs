//! The page of a Prometheus exporter is read without a panic.
#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| codecs::fuzz::exposition(input));
