//! The promise of docs/reference/search-api.md: of 50 loose descriptions, at least 45 have their line among the first three.

use super::*;

const LINES: &str = include_str!("../../../../test_data/loose-descriptions.tsv");

#[test]
fn a_loose_description_finds_its_line_among_the_first_three() {
    let rows: Vec<Vec<&str>> =
        LINES.lines().filter(|line| !line.starts_with('#')).map(|line| line.split('\t').collect()).collect();
    let mut logs = Logs::new();
    logs.append(&rows.iter().map(|row| log(row[0], row[1])).collect::<Vec<_>>());
    let mut described = 0;
    let mut misses = Vec::new();
    for row in &rows {
        let [_, line, description] = row[..] else { continue };
        described += 1;
        let result = logs.search_in(None, description);
        let mut found = result.messages.iter().take(3).flat_map(|message| logs.records(message));
        if !found.any(|record| record.body == text(line)) {
            misses.push(format!("{description}: {:#?}", shown(&result)));
        }
    }
    println!("{} of {described} were found; not these: {}", described - misses.len(), misses.join("\n"));
    assert_eq!(described, 50);
    assert!(misses.len() <= 5);
}
