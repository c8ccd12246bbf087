//! Matchers, line filters and label filters.

use super::Parser;
use crate::change::{Pattern, parse_bytes};
use crate::error::LogqlError;
use crate::limits::{LITERAL_BYTES_PER_BYTE, REGEX_CACHE_BYTES, REGEX_USUAL_BYTES, REGEXES_BYTES_MAX, REGEXES_MAX};
use crate::query::{Condition, Test};
use crate::tokens::Kind;
use model::limits::{REGEX_BYTES_MAX, REGEX_COST_MAX, REGEX_PROGRAM_BYTES_MAX};
use model::{Amount, AmountKind, Comparison, InterruptibleRegex, IpRange, Literal};
use regex::RegexBuilder;

/// [`Condition::And`] or [`Condition::Or`].
type Join = fn(Vec<Condition>) -> Condition;

impl Parser<'_> {
    /// `="x"`, `!="x"`, `=~"x"` or `!~"x"`: the test, and whether it is negated.
    pub(super) fn text_test(&mut self) -> Result<(Test, bool), LogqlError> {
        let operator = self.peek().written;
        if !["=", "!=", "=~", "!~"].contains(&operator) {
            return Err(self.expected("=, !=, =~ or !~"));
        }
        self.at += 1;
        let is_negated = operator.starts_with('!');
        self.string(|parser, text| match (operator.ends_with('~'), text) {
            (false, _) => Ok((Test::OneOf(vec![text.into()]), is_negated)),
            // Grafana writes these for "all", and a list for a variable with several values.
            (true, ".+") => Ok((Test::OneOf(vec!["".into()]), !is_negated)),
            (true, ".*") => Ok((Test::OneOf(Vec::new()), !is_negated)),
            (true, _) => match alternatives(text) {
                Some(values) => Ok((Test::OneOf(values), is_negated)),
                None => Ok((Test::Regex(parser.regex(format!("^(?s:{})$", parser.translate_re2(text)?))?), is_negated)),
            },
        })
    }

    /// `|= "a" or "b"`, if a line filter is next.
    pub(super) fn line_filter(&mut self) -> Result<Option<Condition>, LogqlError> {
        let operator = self.peek().written;
        if !["|=", "!=", "|~", "!~", "|>", "!>"].contains(&operator) {
            return Ok(None);
        }
        self.at += 1;
        let mut any = vec![self.line_test(operator)?];
        while self.take("or") {
            any.push(self.line_test(operator)?);
        }
        Ok(Some(Condition::Or(any).negated_if(operator.starts_with('!'))))
    }

    fn line_test(&mut self, operator: &str) -> Result<Condition, LogqlError> {
        if operator.ends_with('=') && self.take("ip") {
            return self.addresses().map(Condition::LineIp);
        }
        self.string(|parser, text| {
            let expression = match operator {
                "|>" | "!>" => Pattern::new(text).expression()?,
                _ if text.is_empty() => return Ok(Condition::And(Vec::new())),
                "|~" | "!~" => parser.translate_re2(text)?,
                // A regular expression compares exactly, without folding or word boundaries, and still uses the index.
                _ => {
                    let expression = regex::escape(text);
                    check_length(&expression)?;
                    parser.hold(LITERAL_BYTES_PER_BYTE * (256 + text.len()))?;
                    return Ok(Condition::Line(expression.into()));
                }
            };
            Ok(Condition::Line(parser.regex(expression)?.plain().as_str().into()))
        })
    }

    /// Label filters with `or`, which binds less tightly than `and`.
    pub(super) fn label_filter(&mut self) -> Result<Condition, LogqlError> {
        let mut any = Vec::new();
        loop {
            let mut all = vec![self.comparison()?];
            while self.take("and") || self.take(",") || self.is_before_comparison() {
                all.push(self.comparison()?);
            }
            any.push(Condition::And(all));
            if !self.take("or") {
                return Ok(Condition::Or(any));
            }
        }
    }

    /// True before a label and an operator, or before a parenthesis.
    pub(super) fn is_before_comparison(&self) -> bool {
        let is_operator = ["=", "==", "!=", "=~", "!~", "<", "<=", ">", ">="].contains(&self.ahead(1).written);
        self.peek().is("(") || self.peek().kind == Kind::Name && is_operator
    }

    fn comparison(&mut self) -> Result<Condition, LogqlError> {
        if self.take("(") {
            return self.nested(Self::label_filter);
        }
        let name = self.label()?;
        let operator = self.peek().written;
        if matches!(self.ahead(1).kind, Kind::Text(_)) {
            let (test, is_negated) = self.text_test()?;
            return Ok(Condition::Label(name, test).negated_if(is_negated));
        }
        if ["=", "!="].contains(&operator) && self.ahead(1).is("ip") {
            self.at += 2;
            return Ok(Condition::Label(name, Test::Ip(self.addresses()?)).negated_if(operator == "!="));
        }
        let (comparisons, join): (&[Comparison], Join) = match operator {
            "<" => (&[Comparison::Less], Condition::And),
            "<=" => (&[Comparison::LessOrEqual], Condition::And),
            ">" => (&[Comparison::Greater], Condition::And),
            ">=" => (&[Comparison::GreaterOrEqual], Condition::And),
            "=" | "==" => (&[Comparison::LessOrEqual, Comparison::GreaterOrEqual], Condition::And),
            "!=" => (&[Comparison::Less, Comparison::Greater], Condition::Or),
            _ => return Err(self.expected("an operator and a value")),
        };
        self.at += 1;
        let mut alternatives = Vec::new();
        for literal in self.literals()? {
            let tests = comparisons.iter().map(|comparison| Test::Compare(*comparison, literal.clone()));
            alternatives.push(join(tests.map(|test| Condition::Label(name.clone(), test)).collect()));
        }
        Ok(Condition::Or(alternatives))
    }

    /// A number, a duration or a size. A size also compares with a plain number of bytes, so it has two forms.
    fn literals(&mut self) -> Result<Vec<Literal>, LogqlError> {
        let sign = if self.take("-") { "-" } else { "" };
        let written = self.peek().written;
        let text = format!("{sign}{}{written}", if written.starts_with('.') { "0" } else { "" });
        let duration = Amount::parse(&text).filter(|amount| amount.kind == AmountKind::Duration);
        let literals = match (Literal::number(&text), duration, parse_bytes(&text)) {
            (Some(number), ..) => vec![number],
            (_, Some(duration), _) => vec![Literal::Amount(duration)],
            (.., Some(quantity)) => {
                vec![Literal::Amount(Amount { kind: AmountKind::Size, quantity }), Literal::Number(quantity)]
            }
            _ => {
                return Err(self.expected("a quoted string, a number, a duration such as 250ms or a size such as 5MB"));
            }
        };
        self.at += 1;
        Ok(literals)
    }

    /// What follows `ip`: `("10.0.0.1")`, `("10.0.0.0/8")` or `("10.0.0.1-10.0.0.9")`.
    fn addresses(&mut self) -> Result<IpRange, LogqlError> {
        self.expect("(")?;
        let range =
            self.string(|_, text| Ok(parse_ip_range(text).ok_or("expected an IP address, a network or a range")?))?;
        self.expect(")").map(|()| range)
    }

    /// Counts an expression against the limits of filters.
    fn count_regex(&mut self, expression: &str) -> Result<(), String> {
        let cost = &mut self.regexes;
        cost.count += 1;
        cost.in_log_query += 1;
        if cost.count > REGEXES_MAX || cost.in_log_query > model::limits::REGEXES_MAX {
            return Err(format!(
                "a selector can have at most {} regular expressions, and a query at most {REGEXES_MAX}; combine some as |~ \"a|b\"",
                model::limits::REGEXES_MAX
            ));
        }
        check_length(expression)?;
        cost.work += model::regex_cost(expression);
        if cost.work > REGEX_COST_MAX {
            return Err("the regular expressions in this query have too many large character classes".to_owned());
        }
        Ok(())
    }

    /// Counts the memory of an expression: a program for each direction, and a slot for each group in each state.
    pub(super) fn hold_regex(&mut self, program_bytes: usize, groups: usize) -> Result<(), String> {
        self.hold(REGEX_CACHE_BYTES + program_bytes * (2 + groups / 8))
    }

    fn hold(&mut self, bytes: usize) -> Result<(), String> {
        self.regexes.bytes += bytes;
        if self.regexes.bytes > REGEXES_BYTES_MAX {
            return Err("the line filters and regular expressions in this query are too large in total".to_owned());
        }
        Ok(())
    }

    /// Compiles an expression in the syntax of the crate `regex`.
    pub(super) fn regex(&mut self, expression: String) -> Result<InterruptibleRegex, String> {
        self.count_regex(&expression)?;
        for bytes in [REGEX_USUAL_BYTES, REGEX_PROGRAM_BYTES_MAX] {
            match RegexBuilder::new(&expression).size_limit(bytes).dfa_size_limit(REGEX_CACHE_BYTES).build() {
                Ok(regex) => {
                    return self.hold_regex(bytes, regex.captures_len()).map(|()| InterruptibleRegex::new(regex));
                }
                Err(regex::Error::CompiledTooBig(_)) => {}
                Err(error) => {
                    let error = error.to_string();
                    let reason = error.lines().last().unwrap_or_default().trim_start_matches("error: ");
                    return Err(format!("invalid regular expression: {reason}"));
                }
            }
        }
        Err("this regular expression is too large; use fewer repetitions or a smaller character class".to_owned())
    }
}

/// Parses an address, a network in CIDR notation, or `first-last`.
fn parse_ip_range(text: &str) -> Option<IpRange> {
    match text.split_once('/') {
        Some((address, prefix)) => IpRange::network(address.parse().ok()?, prefix.parse().ok()?),
        None => {
            let (first, last) = text.split_once('-').unwrap_or((text, text));
            IpRange::new(first.trim().parse().ok()?, last.trim().parse().ok()?)
        }
    }
}

fn check_length(expression: &str) -> Result<(), String> {
    if expression.len() > REGEX_BYTES_MAX {
        return Err(format!("a line filter or regular expression must be at most {REGEX_BYTES_MAX} bytes; split it"));
    }
    Ok(())
}

/// The texts of an expression that only lists them: `cart|mail\.eu` or `(cart|mail)`.
fn alternatives(expression: &str) -> Option<Vec<Box<str>>> {
    let inner = expression.strip_prefix('(').and_then(|inner| inner.strip_suffix(')')).unwrap_or(expression);
    let mut values = vec![String::new()];
    let mut characters = inner.chars();
    while let Some(next) = characters.next() {
        match next {
            '|' => values.push(String::new()),
            '\\' => values.last_mut()?.push(characters.next().filter(char::is_ascii_punctuation)?),
            _ if ".+*?()[]{}^$".contains(next) => return None,
            _ => values.last_mut()?.push(next),
        }
    }
    (values.len() <= model::limits::LIST_VALUES_MAX).then(|| values.into_iter().map(Into::into).collect())
}
