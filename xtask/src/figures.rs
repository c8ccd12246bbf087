//! `cargo xtask figures`: writes the figures of the READMEs and of docs/performance.md from the files in `bench/results`.
//!
//! A page has the lines `<!-- figures: NAME -->` and `<!-- end -->`. The text between them is the template `= NAME` of
//! `bench/figures.txt`, whose opening explains the placeholders. A rule of `tidy` fails when a page differs.
//!
//! Start at [`render_page`].

use std::fs;

use crate::failure::Failure;
use crate::tidy::Tree;

const TEMPLATES: &str = "bench/figures.txt";
const BEGIN: &str = "<!-- figures: ";
const END: &str = "<!-- end -->";
const SEPARATOR: &str = " > ";

/// Rewrites the pages whose figures differ from the results.
pub(crate) fn write() -> Result<(), Failure> {
    let tree = Tree::read(&crate::repository())?;
    for (path, page) in pages(&tree) {
        let rendered = render_page(page, &tree).map_err(Failure::Refused)?;
        if rendered != *page {
            let failed = |source| Failure::Disk { action: "write", path: path.clone(), source };
            fs::write(crate::repository().join(path), rendered).map_err(failed)?;
            println!("figures: wrote {path}");
        }
    }
    Ok(())
}

/// Returns the path and the text of each page that has figures.
pub(crate) fn pages(tree: &Tree) -> impl Iterator<Item = (&String, &String)> {
    tree.files.iter().filter(|(path, text)| path.ends_with(".md") && text.contains(BEGIN))
}

/// Returns a page with the figures of the result files, or the reason why one was not found.
pub(crate) fn render_page(page: &str, tree: &Tree) -> Result<String, String> {
    let mut rendered = String::new();
    let mut lines = page.lines();
    while let Some(line) = lines.next() {
        rendered += &format!("{line}\n");
        if let Some(rest) = line.strip_prefix(BEGIN) {
            lines.find(|line| *line == END).ok_or_else(|| format!("`{line}` has no `{END}`"))?;
            rendered += &format!("{}\n\n{END}\n", render_template(rest.trim_end_matches(" -->"), tree)?);
        }
    }
    Ok(rendered)
}

fn render_template(name: &str, tree: &Tree) -> Result<String, String> {
    let mut templates = tree.text(TEMPLATES).split("\n= ");
    let template = templates.find_map(|template| template.strip_prefix(name)?.strip_prefix('\n'));
    let template = template.ok_or_else(|| format!("{TEMPLATES} has no template `{name}`"))?;
    let mut rendered = String::new();
    let mut prefix = "";
    for line in template.trim_end().lines() {
        if let Some(start) = line.strip_prefix("@ ") {
            prefix = start;
            continue;
        }
        rendered.push('\n');
        let mut rest = line;
        while let Some((text, after)) = rest.split_once('{') {
            let (end, after) = after.split_once('}').ok_or_else(|| format!("{TEMPLATES}: no `}}` in `{line}`"))?;
            let address = format!("{prefix}{SEPARATOR}{end}");
            rendered += text;
            rendered += &find_figure(&address, tree).map_err(|reason| format!("{TEMPLATES}: `{address}`: {reason}"))?;
            rest = after;
        }
        rendered += rest;
    }
    Ok(rendered)
}

/// Looks up an address such as `versus > JSON lines > ingestion > Outrigger`.
fn find_figure(address: &str, tree: &Tree) -> Result<String, &'static str> {
    let steps: Vec<&str> = address.split(SEPARATOR).collect();
    let result = tree.files.get(&format!("bench/results/{}.txt", steps[0])).ok_or("there is no such result file")?;
    let is_trial = |line: &str| line.starts_with("command: ") && line.contains("--trial");
    let is_unoptimised = |line: &str| line.starts_with("profile: ") && line.contains("debug");
    if result.lines().any(|line| is_trial(line) || is_unoptimised(line)) {
        return Err("the result is from a trial or from a debug build");
    }
    if result.lines().any(|line| line.starts_with("failed: ")) {
        return Err("the result is from a run that failed");
    }
    match steps.as_slice() {
        [_, .., "machine"] => machine(result).map(|(processor, cores)| format!("{processor}, {cores} cores")),
        [_, .., "processor"] => machine(result).map(|(processor, _)| processor.to_owned()),
        [_, .., "cores"] => machine(result).map(|(_, cores)| cores.to_owned()),
        [_, contexts @ .., text, column] => {
            let lines = matching_lines(result, contexts, text);
            let figure = match column.parse() {
                Ok(position) => median_number(&lines, position),
                Err(_) => cell(&lines, column),
            };
            figure.map(rounded)
        }
        _ => Err("it names no line"),
    }
}

/// Reads the processor and the number of cores from `machine: AMD EPYC, 2 cores, …`.
fn machine(result: &str) -> Result<(&str, &str), &'static str> {
    let line = result.lines().find_map(|line| line.strip_prefix("machine: "));
    let start = line.and_then(|line| line.split_once(" cores")).map(|(start, _)| start);
    start.and_then(|start| start.split_once(", ")).ok_or("it names no machine")
}

/// Rounds a number to three digits, because runs differ in the second. `4466.4` becomes `4,470`, and `0.50` stays.
fn rounded(figure: String) -> String {
    let Ok(number) = figure.parse::<f64>() else { return figure };
    let digits = figure.trim_start_matches(['0', '.']).replace('.', "");
    if digits.len() <= 3 {
        return figure;
    }
    let number: f64 = format!("{number:.2e}").parse().unwrap_or(number);
    let mut text = number.to_string();
    if number >= 1000.0 {
        for position in (1..=text.len() - 3).rev().step_by(3) {
            text.insert(position, ',');
        }
    }
    text
}

/// A line of a result file.
struct Line<'a> {
    /// The first line of its paragraph, which for a table has the title and the columns.
    heading: &'a str,
    text: &'a str,
}

/// Returns the lines that contain `wanted`, and each of `contexts` either themselves or in their heading.
fn matching_lines<'a>(result: &'a str, contexts: &[&str], wanted: &str) -> Vec<Line<'a>> {
    let mut lines = Vec::new();
    for paragraph in result.split("\n\n") {
        let heading = paragraph.trim_start().lines().next().unwrap_or_default();
        for text in paragraph.lines().filter(|text| text.contains(wanted)) {
            if contexts.iter().all(|context| text.contains(context) || heading.contains(context)) {
                lines.push(Line { heading, text });
            }
        }
    }
    lines
}

fn cell(lines: &[Line<'_>], column: &str) -> Result<String, &'static str> {
    let rows: Vec<&Line<'_>> = lines.iter().filter(|line| line.heading.starts_with('|')).collect();
    let [row] = rows.as_slice() else { return Err("it must match exactly one row of a table") };
    let index = row.heading.split('|').position(|heading| heading.trim() == column).ok_or("there is no such column")?;
    match row.text.split('|').nth(index).unwrap_or_default().trim_matches([' ', '*']) {
        "" => Err("the cell is empty"),
        figure => Ok(figure.to_owned()),
    }
}

/// Takes the number at `position`, counted from 1, of each line. Returns the median as the file has it.
fn median_number(lines: &[Line<'_>], position: usize) -> Result<String, &'static str> {
    let mut found: Vec<(f64, &str)> = Vec::new();
    for line in lines {
        let words = line.text.split([' ', '=']).map(|word| word.trim_end_matches([',', ':', 's']));
        let mut numbers = words.filter_map(|word| Some((word.parse().ok()?, word)));
        found.push(numbers.nth(position.saturating_sub(1)).ok_or("a line has too few numbers")?);
    }
    found.sort_by(|left, right| left.0.total_cmp(&right.0));
    let (_, median) = found.get(found.len().saturating_sub(1) / 2).ok_or("no line matches")?;
    Ok((*median).to_owned())
}

#[cfg(test)]
mod tests;
