//! An OTLP traces request in protobuf: what is validated is decoded, in the memory that was priced.
#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| codecs::fuzz::otlp_spans_protobuf(input));
