//! LogQL and a line: a plan whose stages stay within their memory, or an error.
#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| logql::fuzz::logql(input));
