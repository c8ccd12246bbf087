//! The first steps of a plan, as far as they parse JSON or logfmt and then only read labels.
//!
//! Such steps need the texts of a few labels and no entry, so the executor can run them on columns.

use crate::change::{Action, Change, Conversion};
use crate::entry::{Entry, RECORD_LABELS};
use crate::labels::{TAKEN_SUFFIX, label_name};
use crate::plan::{Plan, Step};
use crate::query::Grouping;
use model::limits::BODY_PATH_NAMES_MAX;
use model::{Field, Filter, Level, LineSyntax, Spend, Stream, TextTarget};

/// Steps that need more labels than this are left to entries.
const LABELS_MAX: usize = 16;

/// Parsers, and the steps on labels that follow them. Labels are named by their index in `labels`.
#[derive(Debug, Clone, Default)]
pub struct LabelSteps {
    /// `json` or `logfmt`, or both in this order.
    parsers: Vec<Change>,
    /// The names of the labels that are read.
    pub labels: Vec<Box<str>>,
    /// Each filter, with the labels that it can see. Any other label is empty there.
    pub filters: Vec<(Filter, Vec<usize>)>,
    unwrap: Option<(usize, Conversion)>,
    /// The labels that the series are grouped by. `None` unless these are all steps of the plan.
    pub grouped: Option<Vec<usize>>,
    /// No later step is a filter.
    pub has_all_filters: bool,
    dropped: Vec<Box<str>>,
}

/// What a label is before the parsers run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum StreamLabel {
    /// It has this value, which may be empty, whatever the line holds.
    Fixed(Box<str>),
    /// It gets what [`LabelSteps::parse`] finds.
    Parsed,
}

impl StreamLabel {
    /// The fixed value; empty for a parsed label.
    pub fn text(&self) -> &str {
        match self {
            StreamLabel::Fixed(text) => text,
            StreamLabel::Parsed => "",
        }
    }
}

impl LabelSteps {
    /// `None` when the plan does not begin with such steps. `grouping` is that of a metric query.
    pub fn new(plan: &Plan, grouping: Option<&Grouping>) -> Option<LabelSteps> {
        let parser_count = match (action_at(plan, 0)?, action_at(plan, 1)) {
            (Action::Json(chosen), _) if !chosen.iter().flat_map(|(_, path)| path).all(|key| is_plain_key(key)) => {
                return None;
            }
            (Action::Json(_), Some(Action::Logfmt { is_strict: false, .. })) => 2,
            (Action::Json(_) | Action::Logfmt { .. }, _) => 1,
            _ => return None,
        };
        let parsers = (0..parser_count).filter_map(|index| action_at(plan, index)).cloned().map(Change).collect();
        let mut steps = LabelSteps { parsers, ..LabelSteps::default() };
        let rest: Vec<&Step> = plan.steps[parser_count..].iter().skip_while(|step| steps.add(step).is_some()).collect();
        steps.has_all_filters = rest.iter().all(|step| matches!(step, Step::Change(_)));
        if let Some(Grouping::By(names)) = grouping
            && rest[..].is_empty()
        {
            steps.grouped = steps.visible(names.iter().map(|name| &**name));
        }
        (steps.grouped.is_some() || !steps.filters.is_empty()).then_some(steps)
    }

    /// The label that is unwrapped.
    #[inline]
    pub fn unwrapped(&self) -> Option<usize> {
        self.unwrap.map(|(label, _)| label)
    }

    /// The sample of a line whose unwrapped label has this text.
    pub fn sample(&self, text: &str) -> Option<f64> {
        self.unwrap?.1.read(text)
    }

    /// True when the unwrapped label is read as a plain number.
    #[inline]
    pub fn unwraps_number(&self) -> bool {
        matches!(self.unwrap, Some((_, Conversion::Number)))
    }

    /// True when a label that no field of a line provides is empty. A second parser may find it within a value.
    pub fn reads_only_fields(&self) -> bool {
        self.parsers.len() == 1
    }

    /// True when a line that is neither JSON nor logfmt gives none of the labels, not even an error.
    pub fn ignores_plain_lines(&self) -> bool {
        matches!(&self.parsers[..], [Change(Action::Json(_))]) && !self.labels.iter().any(|name| name.starts_with('_'))
    }

    /// True when a record's attribute with this key affects one of the labels.
    pub fn reads_attribute(&self, key: &str) -> bool {
        let name = label_name(key);
        self.labels.iter().any(|label| **label == name || parsed_name(label) == name)
    }

    /// Each label of a record that has this stream and level, and no attribute that is read.
    pub fn for_stream(&self, stream: &Stream, level: Option<Level>) -> Vec<StreamLabel> {
        let entry = Entry::from_stream(stream, level);
        self.labels.iter().map(|name| classify_label(&entry, name)).collect()
    }

    /// What the parsers find for each label in a JSON or logfmt line. `None` when that depends on the labels of the
    /// record, or on more than the line's fields.
    pub fn parse<E>(&self, line: &str, spend: Spend<'_, E>) -> Result<Option<Vec<String>>, E> {
        let is_logfmt_first = matches!(self.parsers[0].0, Action::Logfmt { .. });
        let mut entry = Entry::from_line(line);
        for parser in &self.parsers {
            parser.apply(&mut entry, spend)?;
        }
        let is_certain = (!is_logfmt_first || LineSyntax::new(line.as_bytes()) == LineSyntax::Logfmt)
            && entry.has_room_for_any_values()
            && self.labels.iter().all(|name| parsed_name(name) == &**name || entry.label(name).is_empty());
        Ok(is_certain.then(|| self.labels.iter().map(|name| entry.label(parsed_name(name)).to_owned()).collect()))
    }

    /// `None` for a step that needs an entry.
    fn add(&mut self, step: &Step) -> Option<()> {
        match step {
            Step::Filter(filter) => {
                let mut names = Vec::new();
                collect_labels(filter, &mut names)?;
                let labels = self.visible(names.into_iter())?;
                self.filters.push((filter.clone(), labels));
            }
            Step::Change(Change(Action::Drop(choices))) if choices.iter().all(|choice| choice.test.is_none()) => {
                self.dropped.extend(choices.iter().map(|choice| choice.name.clone()));
            }
            // A failure also sets `__error__`, but such a line has no sample and counts nowhere.
            Step::Change(Change(Action::Unwrap(name, conversion))) if self.unwrap.is_none() => {
                self.unwrap = Some((self.visible([&**name].into_iter())?.pop()?, *conversion));
                self.dropped.push(name.clone());
            }
            Step::Change(_) => return None,
        }
        Some(())
    }

    /// The indexes of those labels that are not dropped; `None` if one of them needs an entry.
    fn visible<'n>(&mut self, names: impl Iterator<Item = &'n str>) -> Option<Vec<usize>> {
        let mut indexes = Vec::new();
        for name in names {
            if self.dropped.iter().any(|dropped| **dropped == *name) {
                continue;
            }
            let index = self.labels.iter().position(|known| **known == *name).unwrap_or(self.labels.len());
            let is_too_deep = name.matches('_').count() >= BODY_PATH_NAMES_MAX;
            if index >= LABELS_MAX || is_too_deep || RECORD_LABELS.contains(&parsed_name(name)) {
                return None;
            }
            if index == self.labels.len() {
                self.labels.push(name.into());
            }
            if !indexes.contains(&index) {
                indexes.push(index);
            }
        }
        Some(indexes)
    }
}

/// Decides whether the stream fixes a label or a parser supplies it.
fn classify_label(entry: &Entry<'_>, name: &str) -> StreamLabel {
    match entry.label(name) {
        "" if parsed_name(name) == name || !entry.label(parsed_name(name)).is_empty() => StreamLabel::Parsed,
        value => StreamLabel::Fixed(value.into()),
    }
}

/// Whether a part of a path is no index and does not begin with `$`.
///
/// A path into a list or into the text form of bytes has no column.
fn is_plain_key(key: &str) -> bool {
    key.parse::<usize>().is_err() && !key.starts_with('$')
}

/// Returns the action of a step, unless the step is a filter.
fn action_at(plan: &Plan, index: usize) -> Option<&Action> {
    match plan.steps.get(index)? {
        Step::Change(change) => Some(&change.0),
        Step::Filter(_) => None,
    }
}

/// The name under which a parser finds a label, before it turns out to be taken.
fn parsed_name(label: &str) -> &str {
    label.strip_suffix(TAKEN_SUFFIX).unwrap_or(label)
}

/// Adds the labels that the filter of a step tests; `None` if it tests the line.
pub(crate) fn collect_labels<'f>(filter: &'f Filter, names: &mut Vec<&'f str>) -> Option<()> {
    match filter {
        Filter::And(parts) | Filter::Or(parts) => {
            for part in parts {
                collect_labels(part, names)?;
            }
        }
        Filter::Not(inner) => collect_labels(inner, names)?,
        Filter::Equals { field: Field::Attribute(name), .. }
        | Filter::OneOf { field: Field::Attribute(name), .. }
        | Filter::Compare { field: Field::Attribute(name), .. }
        | Filter::InIpRange { field: Field::Attribute(name), .. }
        | Filter::Regex { target: TextTarget::Printed(Field::Attribute(name)), .. } => names.push(name),
        _ => return None,
    }
    Some(())
}
