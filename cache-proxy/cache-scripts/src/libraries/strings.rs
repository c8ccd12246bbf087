//! The functions of `string` that can take long: searches, substitutions and `rep`.
//!
//! None of them calls back into Lua. `sandbox.lua` builds `gmatch`, and `gsub` with a function or table, on `scan`.

use crate::arguments::{Arguments, Library};
use crate::limits::BYTES_PER_STEP;
use crate::pattern::{Capture, Matcher};
use mlua::{MultiValue, Result, Value};
use std::ops::Range;

pub(crate) fn define(library: &Library<'_>) -> Result<()> {
    library.define("find", |arguments| search(arguments, SearchOutput::Bounds))?;
    library.define("match", |arguments| search(arguments, SearchOutput::Captures))?;
    library.define("scan", |arguments| search(arguments, SearchOutput::Both))?;
    library.define("gsub", substitute)?;
    library.define("rep", repeat)
}

/// What a search returns.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum SearchOutput {
    /// The first and last position, and the captures if the pattern has any.
    Bounds,
    /// The captures, or else the whole match.
    Captures,
    /// The positions, and then the captures or the whole match.
    Both,
}

fn search(arguments: &Arguments<'_>, wanted: SearchOutput) -> Result<MultiValue> {
    let text = arguments.text(1)?.as_bytes();
    let pattern = arguments.text(2)?.as_bytes();
    let position = arguments.integer_or(3, 1)?;
    let distance = usize::try_from(position.unsigned_abs()).unwrap_or(usize::MAX);
    let start =
        if position < 0 { text.len().saturating_sub(distance) } else { distance.saturating_sub(1).min(text.len()) };

    let (is_anchored, items) = without_anchor(&pattern);
    let mut matcher = Matcher::new(&text, items, arguments.meter)?;
    if wanted == SearchOutput::Bounds && (arguments.is_true(4) || !has_specials(&pattern)) {
        let found = find_plain(arguments, &text, &pattern, start)?;
        return Ok(found.map_or_else(no_match, |found| lua_bounds(&found).into_iter().collect()));
    }
    let last_start = if is_anchored { start } else { text.len() };
    let Some(found) = matcher.find(start..last_start + 1)? else { return Ok(no_match()) };
    let mut results = MultiValue::new();
    if wanted != SearchOutput::Captures {
        results.extend(lua_bounds(&found));
    }
    for index in 0..matcher.capture_count().max(usize::from(wanted != SearchOutput::Bounds)) {
        results.push_back(match matcher.capture(index, &found)? {
            Capture::Text(range) => arguments.string(&text[range])?,
            Capture::Position(offset) => Value::Number((offset + 1) as f64),
        });
    }
    Ok(results)
}

/// Whether a pattern has a magic character before its first zero byte.
fn has_specials(pattern: &[u8]) -> bool {
    pattern.iter().take_while(|byte| **byte != 0).any(|byte| b"^$*+?.([%-".contains(byte))
}

/// Returns the single `nil` of a failed search.
fn no_match() -> MultiValue {
    MultiValue::from_iter([Value::Nil])
}

/// Converts a range to Lua's inclusive indexes, which start at 1.
fn lua_bounds(found: &Range<usize>) -> [Value; 2] {
    [Value::Number((found.start + 1) as f64), Value::Number(found.end as f64)]
}

fn without_anchor(pattern: &[u8]) -> (bool, &[u8]) {
    pattern.strip_prefix(b"^").map_or((false, pattern), |items| (true, items))
}

fn find_plain(arguments: &Arguments<'_>, text: &[u8], wanted: &[u8], start: usize) -> Result<Option<Range<usize>>> {
    let Some(first) = wanted.first() else { return Ok(Some(start..start)) };
    let mut offset = start;
    while let Some(skipped) = text[offset..].iter().position(|byte| byte == first) {
        offset += skipped;
        arguments.meter.spend(1 + (skipped + wanted.len()) / BYTES_PER_STEP)?;
        if text[offset..].starts_with(wanted) {
            return Ok(Some(offset..offset + wanted.len()));
        }
        offset += 1;
    }
    arguments.meter.spend((text.len() - offset) / BYTES_PER_STEP)?;
    Ok(None)
}

/// `gsub` with a string as the replacement.
fn substitute(arguments: &Arguments<'_>) -> Result<(Value, i64)> {
    let text = arguments.text(1)?.as_bytes();
    let pattern = arguments.text(2)?.as_bytes();
    let most = arguments.integer_or(4, i64::MAX)?;
    let replacement = arguments.text(3).map_err(|_| arguments.bad(3, "string/function/table expected"))?.as_bytes();
    let (is_anchored, items) = without_anchor(&pattern);
    let most = if is_anchored { most.min(1) } else { most };
    let starts_end = if is_anchored { 1 } else { text.len() + 1 };
    let mut matcher = Matcher::new(&text, items, arguments.meter)?;
    let mut result = Vec::new();
    let mut count = 0;
    let mut copied = 0;
    let mut start = 0;
    while count < most
        && let Some(found) = matcher.find(start..starts_end)?
    {
        arguments.append(&mut result, &text[copied..found.start])?;
        let mut rest = &*replacement;
        while let Some(escape) = rest.iter().position(|byte| *byte == b'%') {
            arguments.append(&mut result, &rest[..escape])?;
            match *rest.get(escape + 1).unwrap_or(&0) {
                b'0' => arguments.append(&mut result, &text[found.clone()]),
                digit @ b'1'..=b'9' => match matcher.capture(usize::from(digit - b'1'), &found)? {
                    Capture::Text(range) => arguments.append(&mut result, &text[range]),
                    Capture::Position(offset) => arguments.append(&mut result, (offset + 1).to_string().as_bytes()),
                },
                sign => arguments.append(&mut result, &[sign]),
            }?;
            rest = rest.get(escape + 2..).unwrap_or_default();
        }
        arguments.append(&mut result, rest)?;
        count += 1;
        copied = found.end;
        start = found.end + usize::from(found.is_empty());
    }
    arguments.append(&mut result, &text[copied..])?;
    Ok((arguments.string(&result)?, count))
}

fn repeat(arguments: &Arguments<'_>) -> Result<Value> {
    let text = arguments.text(1)?.as_bytes();
    let count = usize::try_from(arguments.integer(2)?).unwrap_or(0);
    arguments.meter.fit(arguments.lua, text.len().saturating_mul(count).saturating_mul(2))?;
    arguments.string(&text.repeat(count))
}
