use super::*;
use crate::config::tests::parse_settings;
use codecs::inflate::Coding;
use testkit::allocation::{CountingAllocator, measure};
use testkit::decoder_memory::{ENLARGED_BYTES, check};
use testkit::fuzz_corpus::seeds;

#[global_allocator]
static ALLOCATOR: CountingAllocator = CountingAllocator;

/// Pages that take many times their size in different ways.
fn pages(count: usize) -> Vec<(&'static str, Vec<u8>)> {
    let lines = |line: &dyn Fn(usize) -> String| ((0..count).map(line).collect::<String>() + "# EOF\n").into_bytes();
    let labels = |count: usize| (0..count).map(|number| format!("l{number}=\"v\",")).collect::<String>();
    let long = "x".repeat(100 * count);
    let short_series = lines(&|number| format!("a{number} 1\n"));
    let gzip = |page: &[u8]| codecs::deflate::deflate(Coding::Gzip, page).unwrap();
    vec![
        (
            "many labels",
            lines(&|number| format!("a{number}{{{}}} 1\n", labels(if number < 3 { 511 } else { number % 7 }))),
        ),
        ("displaced labels", lines(&|number| format!("a{{job=\"{number}\",exported_job=\"b\",zone=\"c\"}} 1\n"))),
        ("exemplars", lines(&|number| format!("a{number} 1 # {{{}}} 1\n", "\"\",".repeat(number % 40)))),
        ("families", lines(&|number| format!("# TYPE a{} gauge\n", number % 2))),
        ("one series in many spellings", lines(&|number| format!("a{{b{number}=\"\"}} 1\n"))),
        ("a long value", format!("a{{b=\"{long}\"}} 1\n").into_bytes()),
        ("a long name", format!("{long} 1\n").into_bytes()),
        ("invalid help", [b"# HELP a \\n".to_vec(), vec![0xff; 100 * count]].concat()),
        ("gzip of blank lines", gzip(&vec![b'\n'; 100 * count])),
        ("gzip members", gzip(&short_series).repeat(2)),
        ("short series", short_series),
    ]
}

#[test]
fn a_page_never_holds_more_than_is_reserved() {
    for count in [1, 90, 1_100] {
        for (name, page) in pages(count) {
            for limit_bytes in [0, 50_000, 300_000, 64 << 20] {
                let (reserved, taken) = measure(|| decode_page(&page, limit_bytes));
                assert!(taken.peak_bytes <= reserved, "{name}, {count}, {limit_bytes}: {taken:?} of {reserved}");
                assert!(reserved <= limit_bytes as u64 + CONNECTION_BYTES, "{name}: {reserved} of {limit_bytes}");
            }
        }
    }
}

#[test]
fn the_labels_of_the_target_and_of_relabelling_are_charged() {
    let rules = "[{source_labels: [b, b], target_label: c, replacement: '$1$1$1$1'}, \
        {source_labels: [c], target_label: d, action: uppercase}, {regex: '(.+)', replacement: '${1}_$1', action: labelmap}]";
    let job = parse_settings(&format!("{{job_name: a, metric_relabel_configs: {rules}}}"));
    let target: Labels = (0..8).map(|number| (format!("t{number}"), "v".repeat(500))).collect();
    for (name, page) in pages(60) {
        for limit_bytes in [100_000, 64 << 20] {
            // The caches of regular expressions belong to the configuration, and stay from one page to the next.
            decode_for(&job, &target, &page, limit_bytes);
            let (reserved, taken) = measure(|| decode_for(&job, &target, &page, limit_bytes));
            assert!(taken.peak_bytes <= reserved, "{name}, {limit_bytes}: {taken:?} of {reserved}");
        }
    }
}

mod suite_properties {
    use super::*;

    #[test]
    #[ignore = "suite properties"]
    fn enlarged_pages_never_hold_more_than_is_reserved() {
        for (round, seed) in (0..200).zip(seeds("exposition").iter().cycle()) {
            check(&seed.name, &decode_announced, &seed.bytes, round, ENLARGED_BYTES);
        }
    }
}
