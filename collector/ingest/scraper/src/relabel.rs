//! Prometheus' `relabel_config`: rules that change a set of labels, or drop it.
//!
//! Source: the configuration reference of Prometheus, section "relabel_config".

use crate::Labels;
use md5::{Digest, Md5};
use regex::Regex;
use std::convert::Infallible;
use yaml::{LocatedError, Node};

/// What a label takes besides its texts: its share of a map's nodes, which may be half empty, and of a list that doubles.
const LABEL_BYTES: usize = 256;
/// The first node of a map.
const MAP_BYTES: usize = 1_024;

const KEYS: [&str; 7] = ["source_labels", "separator", "regex", "modulus", "target_label", "replacement", "action"];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Action {
    Replace,
    Keep,
    Drop,
    KeepEqual,
    DropEqual,
    HashMod,
    LabelMap,
    LabelDrop,
    LabelKeep,
    Lowercase,
    Uppercase,
}

/// Each action, and whether it needs a `target_label`.
const ACTIONS: [(&str, Action, bool); 11] = [
    ("replace", Action::Replace, true),
    ("keep", Action::Keep, false),
    ("drop", Action::Drop, false),
    ("keepequal", Action::KeepEqual, true),
    ("dropequal", Action::DropEqual, true),
    ("hashmod", Action::HashMod, true),
    ("labelmap", Action::LabelMap, false),
    ("labeldrop", Action::LabelDrop, false),
    ("labelkeep", Action::LabelKeep, false),
    ("lowercase", Action::Lowercase, true),
    ("uppercase", Action::Uppercase, true),
];

/// One rule.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Rule {
    action: Action,
    sources: Vec<String>,
    separator: String,
    pattern: Pattern,
    modulus: u64,
    target: String,
    replacement: String,
}

/// A regular expression that must match a whole text.
#[derive(Debug, Clone)]
struct Pattern(Regex);

impl PartialEq for Pattern {
    fn eq(&self, other: &Pattern) -> bool {
        self.0.as_str() == other.0.as_str()
    }
}

impl Rule {
    pub(crate) fn parse(node: &Node) -> Result<Rule, LocatedError> {
        node.allow_keys(&KEYS)?;
        // An empty text is a value of its own, not the default.
        let given = node.entries()?;
        let name = text_or(given, "action", "replace")?.to_ascii_lowercase();
        let Some((_, action, needs_target)) = ACTIONS.into_iter().find(|(known, ..)| *known == name) else {
            let known = ACTIONS.map(|(name, ..)| name).join(", ");
            return Err(
                node.error(format!("unknown action {:?}; allowed: {known}", service::secret::shown_refused(&name)))
            );
        };
        let target = text_or(given, "target_label", "")?.to_owned();
        if needs_target && target.is_empty() {
            return Err(node.error(format!("the action {name} needs a target_label")));
        }
        let modulus =
            text_or(given, "modulus", "0")?.parse().ok().filter(|modulus| *modulus > 0 || action != Action::HashMod);
        Ok(Rule {
            action,
            sources: node
                .list_for("source_labels")?
                .iter()
                .map(|name| name.text().map(str::to_owned))
                .collect::<Result<_, _>>()?,
            separator: text_or(given, "separator", ";")?.to_owned(),
            pattern: Pattern(
                promql::from_re2(text_or(given, "regex", "(.*)")?)
                    .map_err(|error| error.to_string())
                    .and_then(|pattern: String| {
                        Regex::new(&format!("^(?s:{pattern})$")).map_err(|error| error.to_string())
                    })
                    .map_err(|problem| node.error(problem))?,
            ),
            modulus: modulus.ok_or_else(|| node.error("modulus must be a whole number above 0"))?,
            target,
            replacement: text_or(given, "replacement", "$1")?.to_owned(),
        })
    }

    /// Returns false if the labels are dropped.
    fn apply(&self, labels: &mut Labels) -> bool {
        let value = self.sources.iter().map(|name| label_value(labels, name)).collect::<Vec<_>>().join(&self.separator);
        let regex = &self.pattern.0;
        match self.action {
            Action::Keep => return regex.is_match(&value),
            Action::Drop => return !regex.is_match(&value),
            Action::KeepEqual => return value == label_value(labels, &self.target),
            Action::DropEqual => return value != label_value(labels, &self.target),
            Action::Replace => {
                let expanded = self.expanded(&value, &self.target).zip(self.expanded(&value, &self.replacement));
                if let Some((name, value)) = expanded {
                    set(labels, name, value);
                }
            }
            Action::HashMod => {
                let hash = Md5::digest(&value).iter().skip(8).fold(0, |hash: u64, byte| hash << 8 | u64::from(*byte));
                set(labels, self.target.clone(), (hash % self.modulus).to_string());
            }
            Action::LabelMap => {
                let copies: Vec<_> = labels
                    .iter()
                    .filter_map(|(name, value)| Some((self.expanded(name, &self.replacement)?, value.clone())))
                    .collect();
                for (name, value) in copies {
                    set(labels, name, value);
                }
            }
            Action::LabelDrop => labels.retain(|name, _| !regex.is_match(name)),
            Action::LabelKeep => labels.retain(|name, _| regex.is_match(name)),
            Action::Lowercase => set(labels, self.target.clone(), value.to_lowercase()),
            Action::Uppercase => set(labels, self.target.clone(), value.to_uppercase()),
        }
        true
    }

    /// The most memory that [`Rule::apply`] adds to these labels, with its temporary values.
    fn growth_bytes_max(&self, labels: &Labels) -> usize {
        let value_bytes: usize = self
            .sources
            .iter()
            .map(|name| labels.get(name).map_or(0, String::len) + self.separator.len() + size_of::<&str>())
            .sum();
        let new_bytes = match self.action {
            Action::Keep
            | Action::Drop
            | Action::KeepEqual
            | Action::DropEqual
            | Action::LabelDrop
            | Action::LabelKeep => 0,
            Action::Replace => {
                LABEL_BYTES
                    + expanded_bytes_max(&self.target, value_bytes)
                    + expanded_bytes_max(&self.replacement, value_bytes)
            }
            // A letter of the other case may be three times as long.
            Action::HashMod | Action::Lowercase | Action::Uppercase => {
                LABEL_BYTES + self.target.len() + 3 * value_bytes
            }
            Action::LabelMap => labels
                .iter()
                .map(|(name, value)| LABEL_BYTES + expanded_bytes_max(&self.replacement, name.len()) + value.len())
                .sum(),
        };
        // A new text grows by doubling, and is copied once more when the labels are encoded.
        value_bytes + 3 * new_bytes
    }

    /// The template with the groups of a match; `None` if the text does not match.
    fn expanded(&self, text: &str, template: &str) -> Option<String> {
        let mut out = String::new();
        self.pattern.0.captures(text)?.expand(template, &mut out);
        Some(out)
    }
}

/// Bounds the length of a template whose references each expand to at most `bytes`.
///
/// Each `$` of a template may stand for the whole text.
fn expanded_bytes_max(template: &str, bytes: usize) -> usize {
    template.len() + template.matches('$').count() * bytes
}

/// Returns the value of a label. A missing label is empty.
fn label_value<'a>(labels: &'a Labels, name: &str) -> &'a str {
    labels.get(name).map_or("", String::as_str)
}

/// Returns the text of a key of a rule, or the default if the key is absent.
fn text_or<'a>(given: &'a [(Node, Node)], key: &str, default: &'a str) -> Result<&'a str, LocatedError> {
    given
        .iter()
        .find(|(name, _)| name.text().is_ok_and(|name| name == key))
        .map_or(Ok(default), |(_, value)| value.text())
}

/// Applies rules in their order; `None` if one drops the labels.
pub(crate) fn relabel(labels: Labels, rules: &[Rule]) -> Option<Labels> {
    let Ok(kept) = relabel_within(labels, rules, |_| Ok::<(), Infallible>(()));
    kept
}

/// Like [`relabel`]. Before each rule it calls `charge` with the most memory that the rule adds.
pub(crate) fn relabel_within<E>(
    mut labels: Labels,
    rules: &[Rule],
    mut charge: impl FnMut(usize) -> Result<(), E>,
) -> Result<Option<Labels>, E> {
    labels.retain(|_, value| !value.is_empty());
    for rule in rules {
        charge(rule.growth_bytes_max(&labels))?;
        if !rule.apply(&mut labels) {
            return Ok(None);
        }
    }
    Ok(Some(labels))
}

/// The most memory that a copy of these labels takes.
pub(crate) fn label_set_bytes(labels: &Labels) -> usize {
    MAP_BYTES + labels.iter().map(|(name, value)| LABEL_BYTES + name.len() + value.len()).sum::<usize>()
}

/// An empty value removes the label.
fn set(labels: &mut Labels, name: String, value: String) {
    if value.is_empty() {
        labels.remove(&name);
    } else if !name.is_empty() {
        labels.insert(name, value);
    }
}

#[cfg(test)]
mod tests;
