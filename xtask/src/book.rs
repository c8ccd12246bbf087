//! `cargo xtask book`: builds the documentation site with mdBook, and checks its links with lychee.

use crate::failure::Failure;
use crate::{release, stage};

/// The site, and the pages that are read in the repository.
const CHECKED: &[&str] =
    &["target/book/**/*.html", "*.md", "docs/*.md", "kubernetes/*.md", "dashboards/*.md", "examples/*/*.md"];

/// Builds the site. Fails on a link to a missing file or heading; links to other sites are not followed.
pub(crate) fn build() -> Result<(), Failure> {
    let tools = release::install_book_tools()?;
    let program = |name, arguments| stage::program(&tools.join(name).to_string_lossy(), arguments);
    stage::run(&mut program("mdbook", &["build"]))?;
    let mut lychee = program("lychee", &["--offline", "--include-fragments", "--no-progress", "--root-dir"]);
    stage::run(lychee.arg(crate::repository().join("target/book")).args(CHECKED))
}
