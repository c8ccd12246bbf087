//! No decoder holds more than it has reserved, however its seeds are enlarged.

use crate::fuzz::DECODERS;
use testkit::decoder_memory::{Decode, ENLARGED_BYTES, check, check_input};
use testkit::fuzz_corpus::seeds;

/// Enlarges the seeds of each decoder in turn, in this many ways.
fn check_all(rounds: u64, bytes: usize) {
    for decoder in DECODERS {
        let seeds = seeds(decoder.corpus);
        // The first byte of these seeds chooses a version or a coding.
        let skipped = usize::from(matches!(decoder.corpus, "remote_write" | "inflate"));
        for (round, seed) in (0..rounds).zip(seeds.iter().cycle()) {
            let name = format!("{}/{}", decoder.corpus, seed.name);
            let body = seed.bytes.get(skipped..).unwrap_or_default();
            check(&name, &|body, reserve| decoder.decode(body, reserve), body, round, bytes);
        }
    }
}

#[test]
fn every_decoder_stays_within_its_reservation() {
    check_all(2, ENLARGED_BYTES);
}

#[test]
fn inputs_that_once_exceeded_a_reservation_stay_within_it() {
    let closures =
        DECODERS.map(|decoder| move |body: &[u8], reserve: &mut dyn FnMut(u64)| decoder.decode(body, reserve));
    let decoders: Vec<Decode<'_>> = closures.iter().map(|closure| closure as Decode<'_>).collect();
    for seed in seeds("decoder_memory") {
        check_input(&decoders, &seed.bytes);
    }
}

mod suite_properties {
    use super::*;

    #[test]
    fn every_decoder_stays_within_its_reservation_for_many_shapes_and_sizes() {
        check_all(500, ENLARGED_BYTES);
        check_all(40, 3_000_000);
    }
}
