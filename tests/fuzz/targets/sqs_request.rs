//! The body of a request in SQS's JSON protocol.
#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| queue_bridge::fuzz::request(input));
