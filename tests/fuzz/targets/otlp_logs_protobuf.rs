//! An OTLP logs request in protobuf: what is validated is decoded, with the same count.
#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| codecs::fuzz::otlp_logs_protobuf(input));
