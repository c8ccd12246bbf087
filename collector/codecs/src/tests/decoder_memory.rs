//! No decoder holds more than it has reserved, however its seeds are enlarged.

use crate::fuzz::DECODERS;
use testkit::allocation::overdraft_bytes;
use testkit::decoder_memory::{Decode, ENLARGED_BYTES, UNRESERVED_BYTES_MAX, check, check_input};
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

#[test]
fn a_record_that_is_split_or_truncated_stays_within_the_reservation() {
    let large = "x".repeat(1_500_000);
    let many: String = (0..1_100).map(|index| format!(r#""k{index}":"{}","#, "v".repeat(1_000))).collect();
    let bodies = [
        ("loki", format!(r#"{{"streams":[{{"values":[["1","{large}",{{"a":"{large}"}}]]}}]}}"#)),
        ("loki", format!(r#"{{"streams":[{{"values":[["1","a",{{{many}"a":"b"}}]]}}]}}"#)),
        ("zipkin", format!(r#"[{{"id":"1","name":"{large}","tags":{{{many}"error":"{large}"}}}}]"#)),
    ];
    for (corpus, body) in bodies {
        // The first decoder of each reads JSON.
        let decoder = DECODERS.into_iter().find(|decoder| decoder.corpus == corpus).unwrap();
        let overdraft = overdraft_bytes(|reserve| decoder.decode(body.as_bytes(), reserve));
        assert!(overdraft <= UNRESERVED_BYTES_MAX, "{corpus}: {overdraft}");
    }
}

mod suite_properties {
    use super::*;

    #[test]
    #[ignore = "suite properties"]
    fn every_decoder_stays_within_its_reservation_for_many_shapes_and_sizes() {
        check_all(500, ENLARGED_BYTES);
        check_all(40, 3_000_000);
    }
}
