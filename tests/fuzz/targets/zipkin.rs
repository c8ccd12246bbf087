//! Spans of Zipkin become sound OTLP.
#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| codecs::fuzz::zipkin(input));
