//! Which labels a metric query reads, and where its parsers find them, so that a database can aggregate its lines.
//!
//! That takes a plan whose steps are parsers, followed by steps that only test, remove or unwrap labels.
//!
//! Start at [`LabelUse::new`].

use crate::change::{Action, Change, Conversion, JSON_ERROR};
use crate::entry::ERROR;
use crate::label_steps::collect_labels;
use crate::labels::{TAKEN_SUFFIX, sanitized};
use crate::limits::LABEL_SOURCES_MAX;
use crate::plan::{Plan, Step};
use model::{FieldSource, Filter};

/// The steps of a plan, by what they do with labels.
#[derive(Debug)]
pub struct LabelUse<'p> {
    parsers: Vec<&'p Action>,
    /// The later steps, other than those in `filters`.
    changes: Vec<&'p Step>,
    /// The filters that test labels as the parsers have left them, each with those labels.
    pub filters: Vec<(&'p Filter, Vec<&'p str>)>,
    /// The labels that the other steps test.
    pub tested: Vec<&'p str>,
    /// The label that is unwrapped.
    pub unwrapped: Option<(&'p str, Unwrapped)>,
}

/// Which texts an `unwrap` takes for samples.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Unwrapped {
    /// Plain numbers.
    Number,
    /// Durations, as seconds.
    Seconds,
    /// Any others, or those of a label that an earlier step may have removed.
    Other,
}

impl<'p> LabelUse<'p> {
    /// `None` for a plan with other steps, or with these in another order.
    pub fn new(plan: &'p Plan) -> Option<LabelUse<'p>> {
        let mut uses = LabelUse {
            parsers: Vec::new(),
            changes: Vec::new(),
            filters: Vec::new(),
            tested: Vec::new(),
            unwrapped: None,
        };
        for (index, step) in plan.steps.iter().enumerate() {
            match step {
                Step::Change(change)
                    if change.is_parser() && !change.may_change_line() && index == uses.parsers.len() =>
                {
                    uses.parsers.push(&change.0);
                }
                Step::Change(change) => {
                    uses.note_change(&change.0)?;
                    uses.changes.push(step);
                }
                Step::Filter(filter) => {
                    let mut labels = Vec::new();
                    collect_labels(filter, &mut labels)?;
                    if labels.iter().any(|name| uses.may_be_removed(name)) {
                        uses.tested.extend(labels);
                        uses.changes.push(step);
                    } else {
                        uses.filters.push((filter, labels));
                    }
                }
            }
        }
        Some(uses)
    }

    /// Whether a step reads the line.
    pub fn has_parser(&self) -> bool {
        !self.parsers.is_empty()
    }

    /// Where the parsers find a label, the first place first. `None` if that depends on the record's own labels, or cannot be described.
    pub fn sources(&self, label: &str) -> Option<Vec<FieldSource>> {
        let is_error_detail = label != ERROR && label.starts_with(ERROR.trim_end_matches('_'));
        if label.ends_with(TAKEN_SUFFIX) || is_error_detail {
            return None;
        }
        let mut sources = Vec::new();
        for parser in &self.parsers {
            if label == ERROR && matches!(parser, Action::Json(_)) {
                // A failure replaces what an earlier parser has found.
                sources.insert(0, FieldSource::JsonError(JSON_ERROR));
            } else {
                sources.extend(parser_sources(parser, label)?);
            }
            if sources.len() > LABEL_SOURCES_MAX {
                return None;
            }
        }
        Some(sources)
    }

    /// The steps for a record that stands for a group of lines. Its body has the parsed labels as JSON, if there are any.
    ///
    /// Without `needs_filters`, all lines of the group are known to pass [`LabelUse::filters`].
    pub fn steps_for_groups(&self, has_parsed_labels: bool, needs_filters: bool) -> Vec<Step> {
        let mut steps = Vec::new();
        if has_parsed_labels {
            steps.push(Step::Change(Change::json()));
        }
        if needs_filters {
            steps.extend(self.filters.iter().map(|(filter, _)| Step::Filter((*filter).clone())));
        }
        steps.extend(self.changes.iter().copied().cloned());
        steps
    }

    /// `None` for a step that does more than remove or unwrap labels.
    fn note_change(&mut self, action: &'p Action) -> Option<()> {
        match action {
            Action::Drop(choices) | Action::Keep(choices) => {
                let tested = choices.iter().filter(|choice| choice.test.is_some());
                self.tested.extend(tested.map(|choice| &*choice.name));
            }
            Action::Unwrap(name, conversion) if self.unwrapped.is_none() => {
                let unwrapped = match conversion {
                    _ if self.may_be_removed(name) => Unwrapped::Other,
                    Conversion::Number => Unwrapped::Number,
                    Conversion::Seconds => Unwrapped::Seconds,
                    Conversion::Bytes => Unwrapped::Other,
                };
                self.unwrapped = Some((name, unwrapped));
            }
            _ => return None,
        }
        Some(())
    }

    /// A failed `unwrap` also sets `__error__`, but such a line has no sample and counts nowhere.
    fn may_be_removed(&self, label: &str) -> bool {
        self.changes.iter().any(|step| match step {
            Step::Change(Change(Action::Unwrap(name, _))) => **name == *label,
            Step::Change(change) => change.may_change_label(label),
            Step::Filter(_) => false,
        })
    }
}

/// Where one parser finds a label.
fn parser_sources(parser: &Action, label: &str) -> Option<Vec<FieldSource>> {
    let mut sources = Vec::new();
    match parser {
        Action::Json(chosen) if chosen.is_empty() => sources.push(FieldSource::JsonLabel(label.into())),
        Action::Json(chosen) => {
            let paths = chosen.iter().filter(|(name, _)| sanitized(name) == label);
            sources.extend(paths.map(|(_, path)| FieldSource::JsonMember(path.clone())));
        }
        Action::Logfmt { is_strict: false, chosen } if chosen.is_empty() => {
            sources.push(FieldSource::LogfmtLabel(label.into()));
        }
        Action::Logfmt { is_strict: false, chosen } => {
            let keys = Vec::from_iter(chosen.iter().filter(|(name, _)| sanitized(name) == label));
            // Of several keys for one label, the order in the line decides.
            if keys.len() > 1 {
                return None;
            }
            sources.extend(keys.into_iter().map(|(_, key)| FieldSource::LogfmtKey(key.clone())));
        }
        Action::Regexp(regex) => {
            let groups = regex.plain().capture_names().flatten().filter(|name| sanitized(name) == label);
            sources.extend(groups.map(|group| capture(regex.plain().as_str(), group)));
        }
        Action::Pattern(pattern) => match pattern.capture_count(label) {
            0 => {}
            1 => sources.push(capture(&pattern.capture_expression(label), label)),
            _ => return None,
        },
        _ => return None,
    }
    Some(sources)
}

fn capture(regex: &str, group: &str) -> FieldSource {
    FieldSource::Capture { input: None, regex: regex.into(), group: group.into() }
}
