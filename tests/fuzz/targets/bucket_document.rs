//! A shared document or a lease from the bucket, with and without its frame.
#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| replication::shared::fuzz_document(input));
