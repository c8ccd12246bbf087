use super::*;

const RESULT: &str = "command: cargo xtask bench cache
machine: AMD EPYC, 2 cores, 24102 MiB of memory
profile: release for outrigger, release for the benchmark
round 1, Redis 11.80 us
round 2, Redis 19.80 us
round 3, Redis 9.20 us

| embedded | Outrigger | Redis |
| --- | --: | --: |
| GET | **1.50** | 2.25 |
| GET and SET | 3.00 |  |

| proxy | Outrigger |
| --- | --: |
| GET | 7.00 |
";

/// Returns the text that a template gives a page, or the error.
fn render(template: &str, result: &str) -> String {
    let mut tree = Tree::default();
    tree.files.insert(TEMPLATES.to_owned(), format!("Notes.\n\n= first\n@ cache\n{template}\n\n= other\n"));
    tree.files.insert("bench/results/cache.txt".to_owned(), result.to_owned());
    match render_page("above\n<!-- figures: first -->\nold\n<!-- end -->\nbelow\n", &tree) {
        Ok(page) => page.replace("above\n<!-- figures: first -->\n\n", "").replace("\n\n<!-- end -->\nbelow\n", ""),
        Err(error) => error.rsplit(": ").next().unwrap().to_owned(),
    }
}

#[test]
fn figures_come_from_cells_and_from_the_median_of_lines() {
    assert_eq!(render("{embedded > | GET | > Outrigger} and {proxy > GET > Outrigger}", RESULT), "1.50 and 7.00");
    assert_eq!(render("@ cache > round > Redis\n{2} µs on {machine}", RESULT), "11.8 µs on AMD EPYC, 2 cores");
}

#[test]
fn a_figure_that_is_missing_or_ambiguous_is_an_error() {
    assert_eq!(render("{embedded > GET > Outrigger}", RESULT), "it must match exactly one row of a table");
    assert_eq!(render("{proxy > GET > Redis}", RESULT), "there is no such column");
    assert_eq!(render("{GET and SET > Redis}", RESULT), "the cell is empty");
    assert_eq!(render("{Valkey > 1}", RESULT), "no line matches");
}

#[test]
fn figures_are_rounded_to_three_digits() {
    let figures = ["0.50", "0.835", "1.337", "819.8", "999.7", "4466.4", "358905", "1234567"];
    let rounded = figures.map(|figure| rounded(figure.to_owned()));
    assert_eq!(rounded, ["0.50", "0.835", "1.34", "820", "1,000", "4,470", "359,000", "1,230,000"]);
}

#[test]
fn a_trial_a_debug_build_and_a_failed_run_cannot_be_published() {
    let failed = format!("{RESULT}failed: the counts differ\n");
    assert_eq!(render("{machine}", &failed), "the result is from a run that failed");
    for result in [RESULT.replace("bench cache", "bench cache --trial"), RESULT.replacen("release", "debug", 1)] {
        assert_eq!(render("{machine}", &result), "the result is from a trial or from a debug build");
    }
}
