//! A query in TraceQL: a filter, or an error with a place inside the text.
#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| search_lang::fuzz::traceql(input));
