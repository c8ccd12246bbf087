//! The templates of `line_format` and `label_format`: text, and Go's `{{ … }}` with labels, strings and a few functions.
//!
//! Conditions, loops, variables and parentheses are refused.

use crate::entry::Entry;
use crate::error::unsupported;
use crate::labels::sanitized;
use crate::tokens::string;

/// Pieces whose values are joined.
#[derive(Debug, Clone)]
pub(crate) struct Template(Vec<Piece>);

/// A value, and the calls that it is piped through. Each call gets the value so far as its last argument.
#[derive(Debug, Clone)]
struct Piece {
    first: Argument,
    calls: Vec<(Function, Vec<Argument>)>,
}

#[derive(Debug, Clone)]
enum Argument {
    Text(String),
    Label(Box<str>),
    Line,
}

/// Takes the other arguments and the last one. The result is at most a few times as long as the longest.
type Function = fn(&[&str], &str) -> String;

/// Each function's names, the number of its arguments before the last, and its code.
const FUNCTIONS: [(&[&str], usize, Function); 10] = [
    (&["lower", "ToLower"], 0, |_, text| text.to_lowercase()),
    (&["upper", "ToUpper"], 0, |_, text| text.to_uppercase()),
    (&["trim", "TrimSpace"], 0, |_, text| text.trim().to_owned()),
    (&["trimPrefix"], 1, |other, text| text.strip_prefix(other[0]).unwrap_or(text).to_owned()),
    (&["trimSuffix"], 1, |other, text| text.strip_suffix(other[0]).unwrap_or(text).to_owned()),
    (&["default"], 1, |other, text| if text.is_empty() { other[0] } else { text }.to_owned()),
    (&["contains"], 1, |other, text| text.contains(other[0]).to_string()),
    (&["hasPrefix"], 1, |other, text| text.starts_with(other[0]).to_string()),
    (&["hasSuffix"], 1, |other, text| text.ends_with(other[0]).to_string()),
    (&["eq"], 1, |other, text| (other[0] == text).to_string()),
];

impl Template {
    pub(crate) fn new(text: &str) -> Result<Template, String> {
        let plain = |text: &str| Piece { first: Argument::Text(text.to_owned()), calls: Vec::new() };
        let (mut pieces, mut rest) = (Vec::new(), text);
        while let Some((before, action)) = rest.split_once("{{") {
            let trimmed = action.strip_prefix("- ");
            pieces.push(plain(if trimmed.is_some() { before.trim_end() } else { before }));
            rest = trimmed.unwrap_or(action);
            pieces.push(action_piece(&mut rest)?);
        }
        pieces.push(plain(rest));
        Ok(Template(pieces))
    }

    /// The value of a label.
    pub(crate) fn of_label(name: &str) -> Template {
        Template(vec![Piece { first: Argument::Label(name.into()), calls: Vec::new() }])
    }

    /// `None` when the entry has no room for it. Every value on the way takes room, which limits the work too.
    pub(super) fn render(&self, line: &str, entry: &mut Entry<'_>) -> Option<String> {
        let mut text = String::new();
        for piece in &self.0 {
            let mut value = piece.first.value(line, entry).to_owned();
            for (function, arguments) in &piece.calls {
                let arguments: Vec<&str> = arguments.iter().map(|argument| argument.value(line, entry)).collect();
                let read = value.len() + arguments.iter().map(|argument| argument.len()).sum::<usize>();
                value = function(&arguments, &value);
                entry.take_room(read).then_some(())?;
            }
            entry.take_room(value.len()).then(|| text.push_str(&value))?;
        }
        Some(text)
    }
}

impl Argument {
    fn value<'a>(&'a self, line: &'a str, entry: &'a Entry<'_>) -> &'a str {
        match self {
            Argument::Text(text) => text,
            Argument::Label(name) => entry.label(name),
            Argument::Line => line,
        }
    }
}

/// Reads what follows `{{`, up to and including `}}`.
fn action_piece(rest: &mut &str) -> Result<Piece, String> {
    const MALFORMED: &str = "a template has {{ .label }}, {{ function arguments }} or {{ .label | function }}";
    let (mut first, mut calls) = (None, Vec::new());
    loop {
        let (function, mut arguments) = command(rest)?;
        if first.is_none() {
            first = Some(arguments.pop().ok_or(MALFORMED)?);
        }
        match function {
            Some((count, function)) if count == arguments.len() => calls.push((function, arguments)),
            None if arguments.is_empty() && calls.is_empty() => {}
            Some(_) | None => return Err(MALFORMED.to_owned()),
        }
        match rest.strip_prefix('|') {
            Some(behind) => *rest = behind,
            None => break,
        }
    }
    *rest = rest.strip_prefix("-}}").map(str::trim_start).or(rest.strip_prefix("}}")).ok_or(MALFORMED)?;
    Ok(Piece { first: first.ok_or(MALFORMED)?, calls })
}

/// A function with the number of its other arguments, if one is named, and the arguments.
type Command = (Option<(usize, Function)>, Vec<Argument>);

/// Reads up to a pipe or the end of the action.
fn command(rest: &mut &str) -> Result<Command, String> {
    let (mut function, mut arguments) = (None, Vec::new());
    loop {
        *rest = rest.trim_start();
        if rest.is_empty() || rest.starts_with(['|', '}']) || rest.starts_with("-}}") {
            return Ok((function, arguments));
        }
        if rest.starts_with(['"', '`']) {
            let (text, length) = string(rest)?;
            arguments.push(Argument::Text(text));
            *rest = &rest[length..];
            continue;
        }
        let word;
        (word, *rest) =
            rest.split_at(rest.find(|next: char| next.is_whitespace() || "|}".contains(next)).unwrap_or(rest.len()));
        let known = FUNCTIONS.iter().find(|(names, ..)| names.contains(&word));
        match (word.strip_prefix('.'), known) {
            (Some(name), _) if sanitized(name) == name => arguments.push(Argument::Label(name.into())),
            _ if word == "__line__" => arguments.push(Argument::Line),
            (_, Some((_, count, code))) if function.is_none() && arguments.is_empty() => {
                function = Some((*count, *code))
            }
            _ => return Err(unsupported(&format!("`{word}` in a template"), "service=cart | fields time, user, body")),
        }
    }
}
