//! The stages that change the line or the labels of an entry.
//!
//! The longer ones have a file each: [`json`], [`logfmt`], [`pattern`], and [`template`] for `line_format` and `label_format`.

mod json;
mod logfmt;
mod pattern;
mod template;

pub(crate) use json::{JSON_ERROR, json_path};
pub(crate) use pattern::Pattern;
pub(crate) use template::Template;

use crate::entry::{ERROR, Entry, LabelKind};
use crate::query::Test;
use model::{Amount, AmountKind, InterruptibleRegex, Spend};

/// A stage other than a filter.
#[derive(Debug, Clone)]
pub struct Change(pub(crate) Action);

#[derive(Debug, Clone)]
pub(crate) enum Action {
    /// Labels and their paths; without any, all fields.
    Json(Vec<(Box<str>, Vec<Box<str>>)>),
    Logfmt {
        is_strict: bool,
        /// Labels and their keys; without any, all keys.
        chosen: Vec<(Box<str>, Box<str>)>,
    },
    Unpack,
    Regexp(InterruptibleRegex),
    Pattern(Pattern),
    LineFormat(Template),
    LabelFormat(Vec<LabelFormat>),
    Drop(Vec<LabelChoice>),
    Keep(Vec<LabelChoice>),
    /// Drops these labels where they are [`LabelKind::Derived`]. No query writes this stage.
    DropDerived(Vec<&'static str>),
    Decolorize,
    Unwrap(Box<str>, Conversion),
}

/// A label, its value, and the label that it replaces.
pub(crate) type LabelFormat = (Box<str>, Template, Option<Box<str>>);

/// A label of `drop` or `keep`, perhaps with a test of its value and whether that is negated.
#[derive(Debug, Clone)]
pub(crate) struct LabelChoice {
    pub(crate) name: Box<str>,
    pub(crate) test: Option<(Test, bool)>,
}

/// How `unwrap` reads a value.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Conversion {
    Number,
    Seconds,
    Bytes,
}

impl Change {
    /// `| json` without arguments.
    pub fn json() -> Change {
        Change(Action::Json(Vec::new()))
    }

    /// `| logfmt --strict`, which takes nothing from prose.
    pub fn strict_logfmt() -> Change {
        Change(Action::Logfmt { is_strict: true, chosen: Vec::new() })
    }

    /// Applies the stage. A failure sets the label `__error__`, and keeps the entry. Regular expressions, paths and templates
    /// report their work to `spend`; after its error the entry is incomplete.
    pub fn apply<E>(&self, entry: &mut Entry<'_>, spend: Spend<'_, E>) -> Result<(), E> {
        // Taken out, so that a parser can read it while it adds labels.
        let line = std::mem::take(&mut entry.line);
        let mut new_line = None;
        match &self.0 {
            Action::Json(chosen) => json::extract(&line, chosen, entry, spend)?,
            Action::Logfmt { is_strict: true, .. } if model::logfmt::walk(&line, &mut |_, _| {}).is_none() => {
                entry.fail("LogfmtParserErr", "the line is not logfmt");
            }
            Action::Logfmt { chosen, .. } => logfmt::extract(&line, chosen, entry),
            Action::Unpack => new_line = json::unpack(&line, entry),
            Action::Regexp(regex) => {
                let groups = regex.groups(&line, spend)?;
                for (number, name) in regex.plain().capture_names().enumerate() {
                    let Some(name) = name else { continue };
                    entry.extract(name, groups.get(number).copied().flatten().unwrap_or_default());
                }
            }
            Action::Pattern(pattern) => pattern.extract(&line, entry),
            Action::LineFormat(template) => new_line = template.render(&line, entry, spend)?,
            Action::LabelFormat(formats) => {
                // All values are made from the labels as they were before the stage.
                let values = formats.iter().map(|(_, template, _)| template.render(&line, entry, spend));
                let values = values.collect::<Result<Vec<_>, E>>()?;
                for old in formats.iter().filter_map(|(.., old)| old.as_deref()) {
                    entry.labels.remove(old);
                }
                for ((name, _, old), value) in formats.iter().zip(values) {
                    // Renaming a label that is missing changes nothing.
                    if let Some(value) = value.filter(|value| old.is_none() || !value.is_empty()) {
                        entry.set(name.to_string(), &value);
                    }
                }
            }
            Action::Drop(choices) => {
                for name in chosen(choices, entry, spend)? {
                    entry.labels.remove(name);
                }
            }
            Action::Keep(choices) => {
                let kept = chosen(choices, entry, spend)?;
                entry.labels.retain(|name, _| name.starts_with("__error") || kept.contains(&&**name));
            }
            Action::DropDerived(names) => {
                entry.labels.retain(|name, (_, kind)| *kind != LabelKind::Derived || !names.contains(&&**name));
            }
            Action::Decolorize => new_line = line.contains('\x1b').then(|| without_colors(&line)),
            Action::Unwrap(name, conversion) => {
                if let Some((value, _)) = entry.labels.remove(&**name) {
                    entry.sample = conversion.read(&value);
                    if entry.sample.is_none() {
                        entry.fail("SampleExtractionErr", "the unwrapped label is not a number");
                    }
                }
            }
        }
        entry.line = new_line.map_or(line, Into::into);
        Ok(())
    }

    pub(crate) fn is_parser(&self) -> bool {
        matches!(
            self.0,
            Action::Json(_) | Action::Logfmt { .. } | Action::Unpack | Action::Regexp(_) | Action::Pattern(_)
        )
    }

    pub(crate) fn may_change_line(&self) -> bool {
        matches!(self.0, Action::LineFormat(_) | Action::Decolorize | Action::Unpack)
    }

    pub(crate) fn may_change_label(&self, name: &str) -> bool {
        let is_error = name.starts_with(ERROR.trim_end_matches('_'));
        match &self.0 {
            // A parser never replaces a label of the record, and every record has these two. After `drop` or `keep` it
            // could set them again, but then that stage has changed them.
            Action::Json(_) | Action::Logfmt { .. } | Action::Unpack | Action::Regexp(_) | Action::Pattern(_) => {
                ![crate::SERVICE_NAME, crate::DETECTED_LEVEL].contains(&name)
            }
            Action::LabelFormat(formats) => {
                is_error || formats.iter().any(|(new, _, old)| **new == *name || old.as_deref() == Some(name))
            }
            Action::Drop(choices) => choices.iter().any(|choice| *choice.name == *name),
            Action::Keep(choices) => !choices.iter().any(|choice| *choice.name == *name && choice.test.is_none()),
            Action::DropDerived(names) => names.contains(&name),
            Action::Unwrap(unwrapped, _) => is_error || **unwrapped == *name,
            Action::LineFormat(_) => is_error,
            Action::Decolorize => false,
        }
    }
}

/// The names of the choices that the entry's labels meet.
fn chosen<'c, E>(choices: &'c [LabelChoice], entry: &Entry<'_>, spend: Spend<'_, E>) -> Result<Vec<&'c str>, E> {
    let mut names = Vec::new();
    for LabelChoice { name, test } in choices {
        let is_chosen = match test {
            Some((Test::Regex(regex), is_negated)) => regex.is_match(entry.label(name), spend)? != *is_negated,
            Some((test, is_negated)) => test.passes(entry.label(name)) != *is_negated,
            None => true,
        };
        if is_chosen {
            names.push(&**name);
        }
    }
    Ok(names)
}

/// Removes sequences such as `ESC[31m`.
fn without_colors(line: &str) -> String {
    let mut pieces = line.split("\x1b[");
    let mut plain = pieces.next().unwrap_or_default().to_owned();
    for piece in pieces {
        let command = piece.trim_start_matches(|next: char| next.is_ascii_digit() || matches!(next, ';' | ':' | '?'));
        plain.push_str(command.strip_prefix(|next: char| next.is_ascii_alphabetic()).unwrap_or(command));
    }
    plain
}

impl Conversion {
    pub(crate) fn read(self, text: &str) -> Option<f64> {
        match self {
            Conversion::Number => text.parse().ok(),
            Conversion::Seconds => {
                let duration = Amount::parse(text).filter(|amount| amount.kind == AmountKind::Duration);
                duration.map(|duration| duration.quantity / 1e9)
            }
            Conversion::Bytes => parse_bytes(text),
        }
    }
}

/// Reads a size with a unit in any case (`5MB`, `1.5 kib`), or a number of bytes.
pub(crate) fn parse_bytes(text: &str) -> Option<f64> {
    let (number, unit) = text.split_at(text.find(char::is_alphabetic).unwrap_or(text.len()));
    let unit = unit.to_ascii_lowercase();
    let prefix = unit.strip_suffix('b').unwrap_or(&unit);
    let (prefix, base) = prefix.strip_suffix('i').map_or((prefix, 1000f64), |prefix| (prefix, 1024.0));
    let (power, _) = (0..).zip(["", "k", "m", "g", "t", "p", "e"]).find(|(_, known)| *known == prefix)?;
    Some(number.trim_end().parse::<f64>().ok()? * base.powi(power))
}
