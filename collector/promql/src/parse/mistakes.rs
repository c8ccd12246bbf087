//! Finds what is wrong with a text that the parser refused, and where: for most mistakes the parser says neither.
//!
//! The tokens are read once more as a chain of operands and operators, which finds the first misplaced token. A
//! semantic mistake is located at the word that the parser's message quotes.

use super::tokens::{BINARY_SIGNS, BINARY_WORDS, Kind, Token, at, unclosed};
use crate::PromqlError;
use crate::functions;

const AGGREGATIONS: &[&str] = &[
    "sum",
    "avg",
    "min",
    "max",
    "count",
    "group",
    "stddev",
    "stdvar",
    "quantile",
    "topk",
    "bottomk",
    "limitk",
    "limit_ratio",
    "count_values",
];

/// Words that may precede a parenthesis and are not functions.
const LIST_WORDS: &[&str] = &[
    "by",
    "without",
    "on",
    "ignoring",
    "group_left",
    "group_right",
    "fill",
    "fill_left",
    "fill_right",
    "or",
    "and",
    "unless",
    "atan2",
    "bool",
    "offset",
];

/// Words and signs of Prometheus that the parser does not know.
const UNSUPPORTED: &[&str] = &["anchored", "smoothed", "</", ">/"];

/// Refuses unreadable strings, such as `"\\d"`, which result from changing an expression's backquotes into other
/// quotes.
pub(super) fn check_texts(text: &str, tokens: &[Token<'_>]) -> Result<(), PromqlError> {
    let is_wrong = |token: &&Token<'_>| token.kind == Kind::Quoted && token.unquoted().is_none();
    let Some(wrong) = tokens.iter().find(is_wrong) else { return Ok(()) };
    let message =
        format!("{} has an escape that is unknown: write `\\\\` for a backslash, or use backquotes", wrong.text);
    Err(at(text, wrong.start, message))
}

/// Refuses labels after `by` or `without` that are not in parentheses: the last of them would otherwise be read as a
/// function.
pub(super) fn check_lists(text: &str, tokens: &[Token<'_>]) -> Result<(), PromqlError> {
    for (index, three) in tokens.windows(3).enumerate() {
        let [before, word, label] = three else { continue };
        let aggregation = AGGREGATIONS.iter().find(|name| before.is_word(name));
        let is_label = label.kind == Kind::Word && !LIST_WORDS.iter().any(|known| label.is_word(known));
        let is_list = (word.is_word("by") || word.is_word("without")) && is_label;
        if !is_list || !(aggregation.is_some() || before.is_sign(")")) {
            continue;
        }
        // More of them follow where no argument of a function can.
        let more = tokens[index + 3..].chunks(2).take_while(|pair| {
            aggregation.is_some() && pair.len() == 2 && pair[0].is_sign(",") && pair[1].kind == Kind::Word
        });
        let labels: Vec<&str> = std::iter::once(label.text).chain(more.map(|pair| pair[1].text)).collect();
        let labels = labels.join(", ");
        let written = match aggregation {
            Some(name) => format!("{name} {} ({labels}) (…)", word.text),
            None => format!("{} ({labels})", word.text),
        };
        return Err(at(text, label.start, format!("labels must be in parentheses: `{written}`")));
    }
    Ok(())
}

/// Refuses functions that do not exist, and names the nearest that does.
pub(super) fn check_names(text: &str, tokens: &[Token<'_>]) -> Result<(), PromqlError> {
    for pair in tokens.windows(2) {
        let [name, open] = pair else { continue };
        let is_call = name.kind == Kind::Word && open.is_sign("(");
        let is_known = |list: &[&str]| list.iter().any(|word| name.is_word(word));
        if !is_call
            || is_known(AGGREGATIONS)
            || is_known(LIST_WORDS)
            || functions::names().any(|known| known == name.text)
        {
            continue;
        }
        if name.text == "start_timestamp" {
            let message =
                "function `start_timestamp` is not supported: when a counter began is not kept with its samples";
            return Err(at(text, name.start, message));
        }
        let known = functions::names().chain(AGGREGATIONS.iter().copied());
        let nearest = known
            .filter(|known| known.len().abs_diff(name.text.len()) <= 2)
            .map(|known| (strsim::osa_distance(name.text, known), !known.starts_with(name.text), known))
            .min();
        let hint = match nearest {
            Some((steps, _, known)) if steps <= 2 && steps < name.text.len() => format!("; did you mean `{known}`?"),
            _ => String::new(),
        };
        return Err(at(text, name.start, format!("unknown function `{}`{hint}", name.text)));
    }
    Ok(())
}

/// The mistake that made the parser say `message`.
pub(super) fn explain(text: &str, tokens: &[Token<'_>], message: &str) -> PromqlError {
    if let Err(mistake) = (TokenReader { text, tokens, next: 0, open: Vec::new() }).read() {
        return mistake;
    }
    let quoted = message.split('\'').nth(1).unwrap_or("");
    let named = tokens.iter().find(|token| !quoted.is_empty() && token.text == quoted);
    let place = named.or(tokens.first()).map_or(0, |token| token.start);
    at(text, place, message)
}

struct TokenReader<'q> {
    text: &'q str,
    tokens: &'q [Token<'q>],
    next: usize,
    /// Parentheses that are open.
    open: Vec<&'q Token<'q>>,
}

impl<'q> TokenReader<'q> {
    fn read(&mut self) -> Result<(), PromqlError> {
        loop {
            self.operand()?;
            if !self.operator()? {
                return match self.open.pop() {
                    Some(open) => Err(unclosed(self.text, open.start, "parenthesis")),
                    None => Ok(()),
                };
            }
        }
    }

    /// Signs and opening parentheses, then a name, a number, a text or a selector in braces.
    fn operand(&mut self) -> Result<(), PromqlError> {
        loop {
            let Some(token) = self.take() else {
                return Err(at(self.text, self.text.len(), "the query ends where an expression is expected"));
            };
            let is_empty_call = token.is_sign(")") && self.next >= 3 && self.tokens[self.next - 2].is_sign("(");
            match token.kind {
                Kind::Sign if token.is_sign("+") || token.is_sign("-") => {}
                Kind::Sign if token.is_sign("(") => self.open.push(token),
                Kind::Sign if token.is_sign("{") => return self.skip_to(token, "}", "brace"),
                Kind::Sign if is_empty_call => {
                    self.open.pop();
                    return Ok(());
                }
                Kind::Sign => return Err(self.unexpected(token, "an expression")),
                Kind::Number | Kind::Quoted => return Ok(()),
                Kind::Word => {
                    let is_call = self.peek_is("(");
                    let is_grouped = self.is_list_ahead(&["by", "without"]);
                    if is_grouped {
                        self.skip_list()?;
                    }
                    if !(is_call || is_grouped && self.peek_is("(")) {
                        return Ok(());
                    }
                }
            }
        }
    }

    /// Reads what may follow an operand, up to the next operator or comma; false at the end.
    fn operator(&mut self) -> Result<bool, PromqlError> {
        while let Some(token) = self.take() {
            let is_operator = BINARY_SIGNS.iter().any(|sign| token.is_sign(sign))
                || BINARY_WORDS.iter().any(|word| token.is_word(word));
            if is_operator {
                self.skip_matching()?;
                return Ok(true);
            }
            match token.text {
                "," if !self.open.is_empty() => return Ok(true),
                ")" if self.open.pop().is_some() => {}
                "{" => self.skip_to(token, "}", "brace")?,
                "[" => self.skip_to(token, "]", "bracket")?,
                "@" => self.skip_value(token, "a time")?,
                _ if token.is_word("offset") => self.skip_value(token, "a duration")?,
                _ if (token.is_word("by") || token.is_word("without")) && self.peek_is("(") => {
                    self.next -= 1;
                    self.skip_list()?;
                }
                ")" => return Err(at(self.text, token.start, "this parenthesis closes nothing")),
                _ => return Err(self.unexpected(token, "an operator")),
            }
        }
        Ok(false)
    }

    fn skip_matching(&mut self) -> Result<(), PromqlError> {
        if self.tokens.get(self.next).is_some_and(|token| token.is_word("bool")) {
            self.next += 1;
        }
        let words = ["on", "ignoring", "group_left", "group_right", "fill", "fill_left", "fill_right"];
        while self.is_list_ahead(&words) {
            self.skip_list()?;
        }
        let is_bare_group = |token: &Token<'_>| token.is_word("group_left") || token.is_word("group_right");
        self.next += usize::from(self.tokens.get(self.next).is_some_and(is_bare_group));
        Ok(())
    }

    /// The value after `@` or `offset`.
    fn skip_value(&mut self, word: &Token<'_>, what: &str) -> Result<(), PromqlError> {
        while self.peek_is("-") || self.peek_is("+") {
            self.next += 1;
        }
        match self.take() {
            Some(token) if token.kind == Kind::Number => Ok(()),
            Some(token) if word.is_sign("@") && token.kind == Kind::Word && self.peek_is("(") => {
                let open = self.tokens[self.next];
                self.next += 1;
                self.skip_to(&open, ")", "parenthesis")
            }
            Some(token) => Err(self.unexpected(token, what)),
            None => Err(at(self.text, word.start, format!("{what} is missing after `{}`", word.text))),
        }
    }

    fn is_list_ahead(&self, words: &[&str]) -> bool {
        let is_word = |token: &Token<'_>| words.iter().any(|word| token.is_word(word));
        self.tokens.get(self.next).is_some_and(is_word)
            && self.tokens.get(self.next + 1).is_some_and(|token| token.is_sign("("))
    }

    fn skip_list(&mut self) -> Result<(), PromqlError> {
        self.next += 2;
        let open = self.tokens[self.next - 1];
        self.skip_to(&open, ")", "parenthesis")
    }

    fn skip_to(&mut self, open: &Token<'_>, close: &str, what: &str) -> Result<(), PromqlError> {
        while let Some(token) = self.take() {
            if token.is_sign(close) {
                return Ok(());
            }
        }
        Err(unclosed(self.text, open.start, what))
    }

    fn unexpected(&self, token: &Token<'_>, wanted: &str) -> PromqlError {
        if UNSUPPORTED.contains(&token.text) {
            return at(self.text, token.start, format!("`{}` is not supported", token.text));
        }
        at(self.text, token.start, format!("unexpected `{}`, expected {wanted}", token.text))
    }

    fn take(&mut self) -> Option<&'q Token<'q>> {
        let token = self.tokens.get(self.next)?;
        self.next += 1;
        Some(token)
    }

    fn peek_is(&self, sign: &str) -> bool {
        self.tokens.get(self.next).is_some_and(|token| token.is_sign(sign))
    }
}
