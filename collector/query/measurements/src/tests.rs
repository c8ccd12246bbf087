//! Each row is valid PromQL, and is in the documentation.

use crate::{Area, Measurement, Source, Vocabulary};
use promql::Query;

const REFERENCE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../docs/reference");
const HEADER: &str = "| Measurement | OpenTelemetry | Prometheus |\n|---|---|---|\n";

#[test]
fn each_query_is_valid_with_and_without_matchers_and_reads_its_metric() {
    for source in Area::ALL.into_iter().flat_map(Area::sources) {
        for matchers in [Vec::new(), vec![r#"a="b""#.to_owned(), r#"c=~"d""#.to_owned()]] {
            let text = source.query_over(&matchers, 60);
            let query = Query::parse(&text).unwrap_or_else(|error| panic!("{text}: {error}"));
            assert!(text.contains(source.metric), "{text}");
            for selector in query.selectors() {
                assert_eq!(selector.iter().any(|matcher| *matcher.name == *"a"), !matchers.is_empty(), "{text}");
            }
        }
    }
}

fn cell(measurement: Measurement, vocabulary: Vocabulary) -> String {
    let sources = measurement.sources().filter(|source| source.sender().vocabulary == vocabulary);
    sources.map(describe).collect::<Vec<_>>().join("<br>")
}

fn describe(source: &Source) -> String {
    let option = if source.option.is_empty() { String::new() } else { format!(", needs `{}`", source.option) };
    format!("`{}` ({}{option})", source.metric, source.sender().name)
}

#[test]
fn the_reference_of_the_infrastructure_has_the_table() {
    let mut table = String::from(HEADER);
    for measurement in Area::Infrastructure.measurements() {
        let cells = [Vocabulary::OpenTelemetry, Vocabulary::Prometheus].map(|vocabulary| cell(measurement, vocabulary));
        table += &format!("| {} | {} |\n", measurement.description(), cells.join(" | "));
    }
    let path = format!("{REFERENCE}/infrastructure.md");
    let page = std::fs::read_to_string(&path).unwrap();
    let start = page.find(HEADER).unwrap();
    let end = page[start..].find("\n\n").map_or(page.len(), |length| start + length + 1);
    if std::env::var_os("UPDATE_EXPECT").is_some() {
        return std::fs::write(path, format!("{}{table}{}", &page[..start], &page[end..])).unwrap();
    }
    assert_eq!(
        page[start..end],
        table,
        "docs/reference/infrastructure.md has another table; UPDATE_EXPECT=1 writes this one"
    );
}

#[test]
fn the_references_of_runtimes_and_findings_name_their_metrics() {
    for (area, name) in
        [(Area::Processes, "runtimes.md"), (Area::Saturation, "findings.md"), (Area::Queues, "findings.md")]
    {
        let page = std::fs::read_to_string(format!("{REFERENCE}/{name}")).unwrap();
        for source in area.sources() {
            assert!(page.contains(&format!("`{}`", source.metric)), "{name} lacks {}", source.metric);
        }
    }
}

#[test]
fn the_rows_of_a_measurement_follow_each_other() {
    let all: Vec<Measurement> = Area::ALL.into_iter().flat_map(Area::measurements).collect();
    assert_eq!(all.len(), std::collections::BTreeSet::from_iter(&all).len());
}
