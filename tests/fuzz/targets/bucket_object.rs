//! A log object, a state or a delete from the bucket, with and without its frame.
#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| replication::format::fuzz_objects(input));
