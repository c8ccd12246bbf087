//! The runs of ASCII letters and digits of a needle. They occur in every text that holds the needle in any reading.

use crate::fold::fold;
use crate::shape_text::ShapeText;
use crate::splitter::PLACEHOLDER;
use crate::variable_form::CharacterSet;
use memchr::memmem::Finder;

/// The runs of a needle.
#[derive(Debug, Clone)]
pub(super) struct Runs(Vec<Run>);

/// Where the runs of a needle may lie.
#[derive(Debug, Clone, Copy)]
pub(super) enum RunLocation {
    /// The shape's text holds all of them.
    Shape,
    /// It lacks some, which its variables may hold.
    Variables,
    /// One is in neither.
    Nowhere,
}

#[derive(Debug, Clone)]
struct Run {
    finder: Finder<'static>,
    characters: CharacterSet,
    /// No shape's text holds it.
    has_digit: bool,
}

impl Runs {
    /// The runs of a folded needle.
    pub(super) fn from_needle(needle: &str) -> Runs {
        let runs = needle.as_bytes().split(|byte| !byte.is_ascii_alphanumeric()).filter(|run| !run.is_empty());
        Runs(runs.map(compile_run).collect())
    }

    /// Where the runs may lie in the texts of a shape.
    pub(super) fn position_in(&self, shape: ShapeText<'_>) -> RunLocation {
        let text = fold(shape.text());
        let in_variables = |run: &Run| match shape.forms() {
            Some(forms) => forms.iter().any(|form| form.characters().may_fold_to(run.characters)),
            None => text.contains(PLACEHOLDER),
        };
        let mut missing = self.0.iter().filter(|run| run.has_digit || run.finder.find(text.as_bytes()).is_none());
        match missing.next() {
            None => RunLocation::Shape,
            Some(run) if in_variables(run) && missing.all(in_variables) => RunLocation::Variables,
            Some(_) => RunLocation::Nowhere,
        }
    }
}

/// Prepares the search for one run of letters and digits.
fn compile_run(run: &[u8]) -> Run {
    Run {
        finder: Finder::new(run).into_owned(),
        characters: CharacterSet::from_bytes(run),
        has_digit: run.iter().any(u8::is_ascii_digit),
    }
}
