use super::*;

#[test]
fn a_ratio_is_our_median_over_the_other_sides() {
    let mut table = Table::new("JSON", 10);
    for (ours, peers) in [(9.0, 8.0), (1.0, 7.0), (2.0, 90.0)] {
        for (label, ours) in [("top, ms", ours), ("sort, ms", ours * 16.0)] {
            table.add(RowKind::Query, label, OURS, ours);
            table.add(RowKind::Query, label, BEFORE, ours * 2.0);
            table.add(RowKind::Query, label, DUCKDB, peers);
        }
    }
    let tables = [table];
    let text = render(&tables);
    assert!(text.contains("| JSON over DuckDB: geometric mean of queries | 2.00 | **1.00** |\n"), "{text}");
    assert!(text.contains("| top, ms | **0.50** | **0.25** | 2.0 | 4.0 | 8.0 |\n"), "{text}");
    assert_eq!(ratios(&tables)[1], ("json_over_duckdb_worst_query".to_owned(), 4.0));
}

#[test]
fn only_the_text_between_the_marks_is_replaced() {
    let page = |table: &str| format!("above\n{BEGIN}{table}{END}\nbelow\n");
    assert_eq!(replace_in(&page("old\n"), "new\n").unwrap(), page("new\n"));
    assert!(replace_in("no marks", "new\n").is_err());
}
