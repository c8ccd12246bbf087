//! A line as the body of a log record: what is read from it stays within the bounds of time and memory.
#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| codecs::fuzz::log_line(input));
