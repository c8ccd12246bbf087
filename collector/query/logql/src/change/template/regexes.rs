//! The functions of templates that take a regular expression. It is compiled when it is first used.

use super::{CallResult, value_text};
use crate::limits::{REGEX_CACHE_BYTES, TEMPLATE_REGEX_BYTES_MAX, TEMPLATE_REGEXES_MAX};
use crate::parse::Re2;
use go_template::{RunError, TextBuffer, Value};
use model::InterruptibleRegex;
use model::limits::{REGEX_BYTES_MAX, REGEX_COST_MAX, REGEX_STEPS_MAX};
use parking_lot::Mutex;
use regex::RegexBuilder;
use std::collections::BTreeMap;
use std::sync::Arc;

/// Steps of a search that cost as much as one unit of work.
const STEPS_PER_WORK: usize = 64;

/// The expressions that one template has used.
#[derive(Debug)]
pub(crate) struct Regexes {
    re2: Re2,
    compiled: Mutex<BTreeMap<String, Arc<InterruptibleRegex>>>,
}

type Spend<'a> = dyn FnMut(usize) -> Result<(), RunError> + 'a;

impl Regexes {
    pub(super) fn new(re2: Re2) -> Regexes {
        Regexes { re2, compiled: Mutex::default() }
    }

    pub(super) fn call(&self, name: &str, arguments: &[Value], bytes_max: usize, spend: &mut Spend<'_>) -> CallResult {
        let (pattern, text, replacement) = match (name, arguments) {
            ("count", [pattern, text]) => (pattern, value_text(text)?, None),
            ("regexReplaceAll" | "regexReplaceAllLiteral", [pattern, text, new]) => {
                (pattern, value_text(text)?, Some(value_text(new)?))
            }
            _ => return Ok(None),
        };
        let regex = self.compiled(pattern.as_text()?, spend)?;
        // The search for each match may read all of the remaining text.
        let steps = regex.steps_with_groups(&text);
        if steps > REGEX_STEPS_MAX {
            return Err(RunError::Limit(format!(
                "the regular expression is too large for a text of {} bytes",
                text.len()
            )));
        }
        spend(steps / STEPS_PER_WORK)?;
        let mut out = TextBuffer::new(bytes_max);
        let mut behind = 0;
        let mut count = 0;
        for found in regex.plain().captures_iter(&text) {
            spend(steps / STEPS_PER_WORK + 1)?;
            count += 1;
            let (Some(replacement), whole) = (&replacement, found.get_match()) else { continue };
            out.append(&text[behind..whole.start()])?;
            behind = whole.end();
            if name == "regexReplaceAllLiteral" {
                out.append(replacement)?;
            } else {
                // No group is longer than the whole match.
                out.check_space(replacement.len() + replacement.matches('$').count() * whole.len())?;
                found.expand(replacement, &mut out.text);
            }
        }
        if replacement.is_none() {
            return Ok(Some(Value::Int(count)));
        }
        out.append(&text[behind..]).map(|()| Some(Value::Text(out.text.into())))
    }

    fn compiled(&self, pattern: &str, spend: &mut Spend<'_>) -> Result<Arc<InterruptibleRegex>, RunError> {
        if let Some(known) = self.compiled.lock().get(pattern) {
            return Ok(known.clone());
        }
        if pattern.len() > REGEX_BYTES_MAX {
            return Err(invalid_regex(pattern));
        }
        let expression = (self.re2)(pattern).map_err(|error| RunError::Invalid(error.to_string()))?;
        spend(TEMPLATE_REGEX_BYTES_MAX)?;
        let mut builder = RegexBuilder::new(&expression);
        builder.size_limit(TEMPLATE_REGEX_BYTES_MAX).dfa_size_limit(REGEX_CACHE_BYTES);
        let regex = if model::regex_cost(&expression) <= REGEX_COST_MAX { builder.build().ok() } else { None };
        let regex = Arc::new(InterruptibleRegex::new(regex.ok_or_else(|| invalid_regex(pattern))?));
        let mut compiled = self.compiled.lock();
        if compiled.len() == TEMPLATE_REGEXES_MAX {
            compiled.clear();
        }
        compiled.insert(pattern.to_owned(), regex.clone());
        Ok(regex)
    }
}

/// Builds the error for a pattern that does not compile.
fn invalid_regex(pattern: &str) -> RunError {
    RunError::Invalid(format!("{pattern:?} is not a valid regular expression, or is too large"))
}
