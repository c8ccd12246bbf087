//! No decoder holds more memory than it has reserved, however its input is enlarged.
#![no_main]

use codecs::fuzz::DECODERS;
use testkit::allocation::CountingAllocator;
use testkit::decoder_memory::{Decode, check_input};

#[global_allocator]
static ALLOCATOR: CountingAllocator = CountingAllocator;

libfuzzer_sys::fuzz_target!(|input: &[u8]| {
    let closures = DECODERS.map(|decoder| move |body: &[u8], reserve: &mut dyn FnMut(u64)| decoder.decode(body, reserve));
    let mut decoders: Vec<Decode<'_>> = closures.iter().map(|closure| closure as Decode<'_>).collect();
    decoders.push(&scraper::fuzz::decode_announced);
    check_input(&decoders, input);
});
