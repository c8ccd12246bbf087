//! Counts test results from libtest's output or nextest's JUnit report.

/// The results so far. A test that was filtered out counts as neither passed nor failed.
#[derive(Debug, Default, PartialEq)]
pub(crate) struct Tally {
    pub(crate) passed: u64,
    pub(crate) failed: u64,
    /// Names of the failed tests.
    pub(crate) failures: Vec<String>,
    /// Seconds and name of each test. Only nextest reports them.
    pub(crate) times: Vec<(f64, String)>,
    /// The only failure is that the filter matched no test, which says nothing about the suite.
    pub(crate) is_empty_selection: bool,
}

impl Tally {
    /// Counts a failure that is not that of one test.
    pub(crate) fn fail(&mut self, what: String) {
        println!("{what}");
        self.failed += 1;
        self.failures.push(what);
    }

    /// Adds the results of another suite.
    pub(crate) fn add(&mut self, other: Tally) {
        self.passed += other.passed;
        self.failed += other.failed;
        self.failures.extend(other.failures);
        self.times.extend(other.times);
    }

    /// Reads one line of a test program.
    pub(super) fn read_libtest(&mut self, line: &str) {
        if let Some(counts) = line.strip_prefix("test result: ") {
            self.passed += count_before(counts, " passed");
            self.failed += count_before(counts, " failed");
        } else if let Some(name) = line.strip_prefix("test ").and_then(|rest| rest.strip_suffix(" ... FAILED")) {
            self.failures.push(name.to_string());
        }
    }

    /// Reads a whole report. XML escapes `<` in texts, so splitting at tags is enough.
    pub(super) fn read_junit(&mut self, report: &str) {
        for case in report.split("<testcase").skip(1).filter(|case| !case.contains("<skipped")) {
            let name = format!("{} {}", attribute(case, "classname"), attribute(case, "name"));
            if case.contains("<failure") || case.contains("<error") {
                self.failed += 1;
                self.failures.push(name.clone());
            } else {
                self.passed += 1;
            }
            self.times.push((attribute(case, "time").parse().unwrap_or(0.0), name));
        }
    }
}

/// The number that stands before a word: 3 for ` failed` in `ok. 5 passed; 3 failed;`.
fn count_before(counts: &str, word: &str) -> u64 {
    let Some((before, _)) = counts.split_once(word) else { return 0 };
    before.rsplit(' ').next().and_then(|number| number.parse().ok()).unwrap_or(0)
}

fn attribute<'a>(element: &'a str, name: &str) -> &'a str {
    let value = element.split_once(&format!(" {name}=\"")).and_then(|(_, rest)| rest.split('"').next());
    value.unwrap_or_default()
}

#[cfg(test)]
mod tests;
