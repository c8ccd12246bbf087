//! A request that is masked, its form chosen by the first byte: it keeps exactly its accepted records.
#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| mask::fuzz::mask(input));
