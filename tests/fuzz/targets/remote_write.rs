//! Requests of remote write 1.0 and 2.0.
#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| {
    codecs::fuzz::remote_write(input);
    mask::fuzz::remote_write(input);
});
