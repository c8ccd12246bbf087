//! `label_replace` and `label_join`: they change labels and leave values alone.

use crate::PromqlError;
use crate::evaluate::Evaluator;
use crate::limits::{CAPTURE_BYTES_MAX, LABEL_BYTES_MAX};
use crate::meter::Size;
use crate::parse::compile_pattern;
use crate::plan::{Kind, Node};
use crate::rows::{Grid, Row, size_of_labels, with_label};
use model::limits::REGEX_STEPS_MAX;
use model::{InterruptibleRegex, LabelSet, NAME_LABEL};
use std::sync::Arc;

/// Sets a label to what an expression finds in another one; where it does not match, nothing changes.
pub(crate) fn replace(evaluator: &Evaluator<'_>, arguments: &[Node], grid: Grid) -> Result<Vec<Row>, PromqlError> {
    let target = label_name(arguments, 1, "destination", "label_replace")?;
    let [replacement, source, pattern] = [text(arguments, 2)?, text(arguments, 3)?, text(arguments, 4)?];
    // The result is built before its length is checked, so both the replacement and its input must be bounded.
    check_value(target, replacement.len())?;
    // The argument comes first, so that nested calls hold one compiled expression at a time.
    let rows = evaluator.rows(&arguments[0], grid)?;
    evaluator.meter.worked(0)?;
    let pattern = compile_pattern(pattern, CAPTURE_BYTES_MAX)
        .map(InterruptibleRegex::new)
        .map_err(|problem| PromqlError::Evaluation(format!("{problem} in label_replace()")))?;
    changed(evaluator, rows, target, |labels| {
        let from = labels.get(source);
        // An expression may read a text once for each of its states, so its time is unpredictable.
        evaluator.meter.worked(0)?;
        // Neither the search nor the copies of its groups can be interrupted, and remote write allows labels of a megabyte.
        if pattern.steps_with_groups(from).max(from.len() * replacement.len() / 2) > REGEX_STEPS_MAX {
            return Err(PromqlError::Stopped(format!(
                "label {source:?} is {} bytes long, which is too long for this label_replace(); use a simpler expression",
                from.len()
            )));
        }
        let Some(found) = pattern.plain().captures(from) else { return Ok(None) };
        let mut value = String::new();
        found.expand(replacement, &mut value);
        Ok(Some(value))
    })
}

/// Sets a label to the values of others, with a text between them.
pub(crate) fn join(evaluator: &Evaluator<'_>, arguments: &[Node], grid: Grid) -> Result<Vec<Row>, PromqlError> {
    let target = label_name(arguments, 1, "destination", "label_join")?;
    let separator = text(arguments, 2)?;
    let sources = (3..arguments.len()).map(|index| label_name(arguments, index, "source", "label_join"));
    let sources = sources.collect::<Result<Vec<&str>, _>>()?;
    changed(evaluator, evaluator.rows(&arguments[0], grid)?, target, |labels| {
        evaluator.meter.worked(sources.len())?;
        let values: Vec<&str> = sources.iter().map(|source| labels.get(source)).collect();
        let separators = separator.len() * sources.len().saturating_sub(1);
        check_value(target, separators + values.iter().map(|value| value.len()).sum::<usize>())?;
        Ok(Some(values.join(separator)))
    })
}

fn changed(
    evaluator: &Evaluator<'_>,
    mut rows: Vec<Row>,
    target: &str,
    value: impl Fn(&LabelSet) -> Result<Option<String>, PromqlError>,
) -> Result<Vec<Row>, PromqlError> {
    let name: Arc<str> = target.into();
    for row in &mut rows {
        evaluator.meter.worked(size_of_labels(&row.labels) / 8)?;
        if let Some(value) = value(&row.labels)? {
            check_value(target, value.len())?;
            let before = row.size();
            let new = Size::from_bytes(size_of_labels(&row.labels) + target.len() + value.len());
            let _while_both_are_there = evaluator.meter.borrow(new)?;
            row.labels = with_label(&row.labels, &name, &value);
            // A name that was just set is kept.
            row.loses_name &= target != NAME_LABEL;
            evaluator.meter.release_size(before)?;
            evaluator.meter.hold_size(row.size())?;
        }
    }
    evaluator.unique(rows)
}

/// Refuses a label value that is too long.
pub(crate) fn check_value(target: &str, length: usize) -> Result<(), PromqlError> {
    if length <= LABEL_BYTES_MAX {
        return Ok(());
    }
    Err(PromqlError::Stopped(format!(
        "label {target:?} would be {length} bytes long, which exceeds the limit of {LABEL_BYTES_MAX}"
    )))
}

/// A text that was written as an argument.
pub(crate) fn text(arguments: &[Node], index: usize) -> Result<&str, PromqlError> {
    match arguments.get(index).map(|argument| &argument.kind) {
        Some(Kind::Text(text)) => Ok(text),
        _ => Err(PromqlError::Evaluation("expected a string argument".to_owned())),
    }
}

/// The name of a label that was written as an argument.
pub(crate) fn label_name<'n>(
    arguments: &'n [Node],
    index: usize,
    which: &str,
    function: &str,
) -> Result<&'n str, PromqlError> {
    let name = text(arguments, index)?;
    if name.is_empty() || name.len() > LABEL_BYTES_MAX {
        return Err(PromqlError::Evaluation(format!("invalid {which} label name in {function}(): {name:?}")));
    }
    Ok(name)
}
