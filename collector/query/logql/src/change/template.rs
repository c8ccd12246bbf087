//! The templates of `line_format` and `label_format`: text, and Go's `{{ … }}` with labels, strings, `if` and a few functions.
//!
//! Loops, variables and parentheses are refused.

use crate::entry::Entry;
use crate::error::unsupported;
use crate::labels::sanitized;
use crate::tokens::string;

const MALFORMED: &str = "a template has {{ .label }}, {{ function arguments }} or {{ .label | function }}";

/// Its texts and actions, in order. Each `if` has its `end`.
#[derive(Debug, Clone)]
pub(crate) struct Template(Vec<Item>);

#[derive(Debug, Clone)]
enum Item {
    Print(Piece),
    If(Piece),
    /// With a condition for `else if`.
    Else(Option<Piece>),
    End,
}

/// The state of an `if` whose `end` is still to come.
#[derive(PartialEq)]
enum Branch {
    NoneYet,
    Taken,
    Over,
}

/// A value, and the calls that it is piped through. Each call gets the value so far as its last argument.
#[derive(Debug, Clone)]
struct Piece {
    first: Argument,
    calls: Vec<(Function, Vec<Argument>)>,
    is_bool: bool,
}

#[derive(Debug, Clone)]
enum Argument {
    Text(String),
    Label(Box<str>),
    Line,
}

/// Takes the other arguments and the last one. The result is at most a few times as long as the longest.
type Function = fn(&[&str], &str) -> String;

/// A function's names, the number of its arguments before the last, and its code.
type Known = (&'static [&'static str], usize, Function);

static FUNCTIONS: [Known; 12] = [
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
    (&["ne"], 1, |other, text| (other[0] != text).to_string()),
    (&["trunc"], 1, truncated),
];

/// The functions that give a bool, which `if` tells from the text `false`.
const TESTS: [&str; 5] = ["contains", "hasPrefix", "hasSuffix", "eq", "ne"];

/// The first characters of a text or, for a negative count, the last.
fn truncated(count: &[&str], text: &str) -> String {
    let count: isize = count[0].parse().unwrap_or(isize::MAX);
    let skipped = if count < 0 { text.chars().count().saturating_add_signed(count) } else { 0 };
    text.chars().skip(skipped).take(count.unsigned_abs()).collect()
}

impl Template {
    pub(crate) fn new(text: &str) -> Result<Template, String> {
        const UNBALANCED: &str = "a condition is written {{ if .label }} … {{ else }} … {{ end }}";
        let plain = |text: &str| Item::Print(Piece::of(Argument::Text(text.to_owned())));
        let (mut items, mut rest, mut depth) = (Vec::new(), text, 0usize);
        while let Some((before, action)) = rest.split_once("{{") {
            let trimmed = action.strip_prefix("- ");
            items.push(plain(if trimmed.is_some() { before.trim_end() } else { before }));
            rest = trimmed.unwrap_or(action);
            items.push(if take_keyword(&mut rest, "if") {
                depth += 1;
                Item::If(pipeline(&mut rest)?)
            } else if take_keyword(&mut rest, "else") {
                depth.checked_sub(1).ok_or(UNBALANCED)?;
                Item::Else(take_keyword(&mut rest, "if").then(|| pipeline(&mut rest)).transpose()?)
            } else if take_keyword(&mut rest, "end") {
                depth = depth.checked_sub(1).ok_or(UNBALANCED)?;
                Item::End
            } else {
                Item::Print(pipeline(&mut rest)?)
            });
            rest = rest.strip_prefix("-}}").map(str::trim_start).or(rest.strip_prefix("}}")).ok_or(MALFORMED)?;
        }
        items.push(plain(rest));
        if depth == 0 { Ok(Template(items)) } else { Err(UNBALANCED.to_owned()) }
    }

    /// The value of a label.
    pub(crate) fn of_label(name: &str) -> Template {
        Template(vec![Item::Print(Piece::of(Argument::Label(name.into())))])
    }

    /// `None` when the entry has no room for it. Every value on the way takes room, which limits the work too.
    pub(super) fn render(&self, line: &str, entry: &mut Entry<'_>) -> Option<String> {
        let (mut text, mut open) = (String::new(), Vec::new());
        for item in &self.0 {
            let is_printing = open.last().is_none_or(|branch| *branch == Branch::Taken);
            match item {
                Item::Print(piece) if is_printing => text.push_str(&piece.value(line, entry)?),
                Item::Print(_) => {}
                Item::If(piece) => open.push(if is_printing { piece.branch(line, entry)? } else { Branch::Over }),
                Item::Else(condition) => {
                    let next = match (open.pop(), condition) {
                        (Some(Branch::NoneYet), Some(piece)) => piece.branch(line, entry)?,
                        (Some(Branch::NoneYet), None) => Branch::Taken,
                        (Some(Branch::Taken | Branch::Over) | None, _) => Branch::Over,
                    };
                    open.push(next);
                }
                Item::End => drop(open.pop()),
            }
        }
        if text.len() > entry.text_bytes_max {
            entry.fail("TooLargeErr", "a template made a text much longer than its record");
            return None;
        }
        Some(text)
    }
}

impl Piece {
    fn of(first: Argument) -> Piece {
        Piece { first, calls: Vec::new(), is_bool: false }
    }

    fn value(&self, line: &str, entry: &mut Entry<'_>) -> Option<String> {
        let mut value = self.first.value(line, entry).to_owned();
        for (function, arguments) in &self.calls {
            let arguments: Vec<&str> = arguments.iter().map(|argument| argument.value(line, entry)).collect();
            let read = value.len() + arguments.iter().map(|argument| argument.len()).sum::<usize>();
            value = function(&arguments, &value);
            entry.take_room(read).then_some(())?;
        }
        entry.take_room(value.len()).then_some(value)
    }

    fn branch(&self, line: &str, entry: &mut Entry<'_>) -> Option<Branch> {
        let value = self.value(line, entry)?;
        Some(if value == if self.is_bool { "false" } else { "" } { Branch::NoneYet } else { Branch::Taken })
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

/// Consumes a keyword and the space around it, if it is next.
fn take_keyword(rest: &mut &str, keyword: &str) -> bool {
    let behind = rest.trim_start().strip_prefix(keyword).filter(|behind| !behind.starts_with(char::is_alphanumeric));
    *rest = behind.map_or(*rest, str::trim_start);
    behind.is_some()
}

/// Reads a value and its calls, up to `}}`.
fn pipeline(rest: &mut &str) -> Result<Piece, String> {
    let (mut function, mut arguments) = command(rest)?;
    let mut piece = Piece::of(arguments.pop().ok_or(MALFORMED)?);
    loop {
        match function {
            Some((names, count, code)) if *count == arguments.len() => {
                piece.calls.push((*code, arguments));
                piece.is_bool = TESTS.contains(&names[0]);
            }
            None if arguments.is_empty() && piece.calls.is_empty() => {}
            Some(_) | None => return Err(MALFORMED.to_owned()),
        }
        let Some(behind) = rest.strip_prefix('|') else { return Ok(piece) };
        *rest = behind;
        (function, arguments) = command(rest)?;
    }
}

/// A function, if one is named, and the arguments.
type Command = (Option<&'static Known>, Vec<Argument>);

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
            _ if word.parse::<isize>().is_ok() => arguments.push(Argument::Text(word.to_owned())),
            (_, Some(_)) if function.is_none() && arguments.is_empty() => function = known,
            _ => return Err(unsupported(&format!("`{word}` in a template"), "service=cart | fields time, user, body")),
        }
    }
}
