//! The tenant directory as stored on disk.
#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| pipeline::fuzz::fuzz_tenant_directory(input));
