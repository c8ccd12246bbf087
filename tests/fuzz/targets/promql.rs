//! A PromQL query: a response over a few series, or an error with a place inside the text.
#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| {
    testkit::fuzz_corpus::pass_over_contained_panics();
    promql::fuzz::promql(input)
});
