//! A log file becomes sound OTLP.
#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| codecs::fuzz::log_file(input));
