use super::*;

#[test]
fn a_ratio_is_the_median_of_the_first_side_over_that_of_a_peer() {
    let mut table = Table::new("CPU ms");
    for (ours, peers) in [(9.0, 8.0), (1.0, 7.0), (2.0, 90.0)] {
        table.add("top", "Outrigger", ours);
        table.add("top", "DuckDB", peers);
    }
    table.add("sort", "Outrigger", 1_234.56);
    let want = "| CPU ms | Outrigger | DuckDB | over DuckDB |
| --- | --: | --: | --: |
| top | 2.00 | 8.00 | 0.25 |
| sort | 1235 |  |  |";
    assert_eq!(table.render(), want);
    assert_eq!(table.rounds(), ["CPU ms: top, Outrigger: 9.00 1.00 2.00", "CPU ms: top, DuckDB: 8.00 7.00 90.0"]);
}
