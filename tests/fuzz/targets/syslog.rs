//! A stream of syslog messages becomes sound OTLP.
#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| codecs::fuzz::syslog(input));
