//! An OTLP metrics request in JSON: what is transcoded is validated and decoded.
#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| codecs::fuzz::otlp_metrics_json(input));
