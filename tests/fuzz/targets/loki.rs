//! A push request of Loki becomes sound OTLP.
#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| codecs::fuzz::loki(input));
