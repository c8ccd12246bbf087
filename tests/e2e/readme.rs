//! The commands of the README and of the documentation do what they say, as printed.

mod machines;
mod scenarios;

use crate::usual_ports::{Collector, pages_in};

/// All guides and reference pages.
pub(crate) fn documentation() -> Vec<String> {
    ["docs", "docs/operations", "docs/reference"].map(pages_in).concat()
}

mod suite_docs {
    use super::*;

    #[test]
    #[ignore = "suite docs"]
    fn the_quick_start_works_in_both_languages() {
        for page in ["README.md", "README.ko.md"] {
            let dir = tempfile::tempdir().unwrap();
            assert!(Collector::start(dir.path(), "").run_page(page, dir.path()) >= 4, "{page}");
        }
    }

    /// The pages share one process with the demo's data. Each starts in an empty directory.
    #[test]
    #[ignore = "suite docs"]
    fn every_command_of_the_documentation_works_as_printed() {
        let dir = tempfile::tempdir().unwrap();
        let collector = Collector::start(dir.path(), "");
        assert!(collector.shell("outrigger demo --once --seed 7").output().unwrap().status.success());
        let block_count: usize =
            documentation().iter().map(|page| collector.run_page(page, tempfile::tempdir().unwrap().path())).sum();
        assert!(block_count >= 100, "the pages show only {block_count} blocks of commands");
    }
}
