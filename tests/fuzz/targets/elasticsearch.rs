//! A bulk request of Elasticsearch becomes sound OTLP.
#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| codecs::fuzz::elasticsearch(input));
