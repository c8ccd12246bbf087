//! Go's `fmt` for the values of templates: `print`, `println` and `printf`.
//!
//! As in Go, a verb that does not fit its value is no error: it prints a note such as `%!d(float64=1.5)`.

use super::buffer::TextBuffer;
use super::time;
use super::value::Value;
use crate::error::RunError;
use crate::limits::FORMAT_BYTES_MAX;

/// Largest width or precision.
const WIDTH_MAX: usize = 10_000;

/// One `%` directive.
#[derive(Clone, Copy, Default)]
struct Directive {
    verb: char,
    plus: bool,
    minus: bool,
    sharp: bool,
    space: bool,
    zero: bool,
    width: usize,
    precision: Option<usize>,
}

/// Reads a format, and hands out its values.
struct Format<'a> {
    rest: &'a str,
    values: &'a [Value],
    next: usize,
    is_reordered: bool,
    has_bad_index: bool,
}

/// Appends a value as `%v` does.
pub(super) fn push_value(out: &mut TextBuffer, value: &Value) -> Result<(), RunError> {
    match value {
        Value::Text(text) => out.append(text),
        _ => Directive { verb: 'v', ..Directive::default() }.write(out, value),
    }
}

/// Formats values as Go's `fmt.Sprint` does.
pub fn print(values: &[Value], bytes_max: usize) -> Result<String, RunError> {
    joined(values, bytes_max, |pair| !pair.iter().any(|value| matches!(value, Value::Text(_))))
}

pub(super) fn println(values: &[Value], bytes_max: usize) -> Result<String, RunError> {
    Ok(joined(values, bytes_max, |_| true)? + "\n")
}

fn joined(values: &[Value], bytes_max: usize, needs_space: fn(&[Value]) -> bool) -> Result<String, RunError> {
    let mut out = TextBuffer::new(bytes_max);
    for (index, value) in values.iter().enumerate() {
        if index > 0 && needs_space(&values[index - 1..=index]) {
            out.text.push(' ');
        }
        push_value(&mut out, value)?;
    }
    Ok(out.text)
}

pub(super) fn printf(format: &str, values: &[Value], bytes_max: usize) -> Result<String, RunError> {
    if format.len() > FORMAT_BYTES_MAX {
        return Err(RunError::Limit(format!("the format is longer than {FORMAT_BYTES_MAX} bytes")));
    }
    let mut out = TextBuffer::new(bytes_max);
    let mut format = Format { rest: format, values, next: 0, is_reordered: false, has_bad_index: false };
    while let Some((text, rest)) = format.rest.split_once('%') {
        out.append(text)?;
        format.rest = rest;
        let Some(directive) = format.directive(&mut out) else { return Ok(out.text + "%!(NOVERB)") };
        match directive.verb {
            '%' => out.text.push('%'),
            verb if format.has_bad_index => out.text.push_str(&format!("%!{verb}(BADINDEX)")),
            verb => match format.value() {
                Some(value) => directive.write(&mut out, value)?,
                None => out.text.push_str(&format!("%!{verb}(MISSING)")),
            },
        }
    }
    out.append(format.rest)?;
    if !format.is_reordered && format.next < values.len() {
        for (index, value) in values[format.next..].iter().enumerate() {
            out.text.push_str(if index == 0 { "%!(EXTRA " } else { ", " });
            push_typed(&mut out, value)?;
        }
        out.text.push(')');
    }
    Ok(out.text)
}

fn push_typed(out: &mut TextBuffer, value: &Value) -> Result<(), RunError> {
    if *value != Value::Nil {
        out.text.push_str(value.type_name());
        out.text.push('=');
    }
    push_value(out, value)
}

impl<'a> Format<'a> {
    fn accept(&mut self, sign: char) -> bool {
        self.rest.strip_prefix(sign).inspect(|rest| self.rest = rest).is_some()
    }

    fn value(&mut self) -> Option<&'a Value> {
        self.values.get(self.next).inspect(|_| self.next += 1)
    }

    /// Reads `[2]`.
    fn index(&mut self) {
        let Some((index, rest)) = self.rest.strip_prefix('[').and_then(|rest| rest.split_once(']')) else { return };
        self.rest = rest;
        self.is_reordered = true;
        match index.parse::<usize>().ok().filter(|index| (1..=self.values.len()).contains(index)) {
            Some(index) => self.next = index - 1,
            None => self.has_bad_index = true,
        }
    }

    /// Reads digits or `*`. No digits are 0.
    fn number(&mut self) -> Option<i64> {
        self.index();
        let number = if self.accept('*') {
            if let Value::Int(number) = self.value()? { *number } else { return None }
        } else {
            let (digits, rest) = self.rest.split_at(self.rest.bytes().take_while(u8::is_ascii_digit).count());
            self.rest = rest;
            if digits.is_empty() { 0 } else { digits.parse().ok()? }
        };
        (number.unsigned_abs() <= WIDTH_MAX as u64).then_some(number)
    }

    fn directive(&mut self, out: &mut TextBuffer) -> Option<Directive> {
        let (flags, rest) = self.rest.split_at(self.rest.bytes().take_while(|byte| b"+-# 0".contains(byte)).count());
        self.rest = rest;
        self.has_bad_index = false;
        let [plus, minus, sharp, space, zero] = ['+', '-', '#', ' ', '0'].map(|flag| flags.contains(flag));
        let mut directive = Directive { plus, minus, sharp, space, zero, ..Directive::default() };
        match self.number() {
            Some(width) => {
                directive.width = usize::try_from(width.abs()).ok()?;
                directive.minus |= width < 0;
            }
            None => out.text.push_str("%!(BADWIDTH)"),
        }
        if self.accept('.') {
            directive.precision = self.number().and_then(|precision| precision.try_into().ok());
            if directive.precision.is_none() {
                out.text.push_str("%!(BADPREC)");
            }
        }
        self.index();
        directive.verb = self.rest.chars().next()?;
        self.accept(directive.verb);
        Some(directive)
    }
}

impl Directive {
    fn write(self, out: &mut TextBuffer, value: &Value) -> Result<(), RunError> {
        let is_syntax = self.sharp && self.verb == 'v';
        let text = match (value, self.verb) {
            (_, 'T') | (Value::Nil, 'v') => Some(self.padded(value.type_name())),
            (Value::Bool(truth), 't' | 'v') => Some(self.padded(&truth.to_string())),
            (Value::Nil | Value::Bool(_), _) => None,
            (Value::Int(number), _) | (Value::Duration(number), 'd') => self.integer(*number),
            (Value::Float(number), _) => self.float(*number),
            (Value::Complex(real, imaginary), _) => {
                let parts = self.float(*real).zip(self.float(*imaginary));
                parts.map(|(real, other)| {
                    format!("({real}{}{other}i)", if other.starts_with(['+', '-']) { "" } else { "+" })
                })
            }
            (Value::Text(text), _) => self.text(text),
            (Value::Time(nanos), _) => self.text(&time::time_text(*nanos)),
            (Value::Duration(nanos), _) => self.text(&time::duration_text(*nanos)),
            (Value::Labels(_) | Value::Map(_) | Value::List(_), _) => {
                let is_map = !matches!(value, Value::List(_));
                let opening = if is_map { "map[" } else { "[" };
                out.append(&if is_syntax { format!("{}{{", value.type_name()) } else { opening.to_owned() })?;
                for (index, (key, element)) in (0..).map_while(|index| value.entry(index)).enumerate() {
                    if index > 0 {
                        out.text.push_str(if is_syntax { ", " } else { " " });
                    }
                    if is_map {
                        self.write(out, &key)?;
                        out.text.push(':');
                    }
                    self.write(out, &element)?;
                }
                Some(if is_syntax { "}" } else { "]" }.to_owned())
            }
            (Value::Struct(record), _) => {
                for (index, (name, field)) in record.fields.iter().enumerate() {
                    out.text.push(if index == 0 { '{' } else { ' ' });
                    if self.verb == 'v' && (self.plus || self.sharp) {
                        out.text.push_str(&format!("{name}:"));
                    }
                    self.write(out, field)?;
                }
                Some("}".to_owned())
            }
        };
        if let Some(text) = text {
            return out.append(&text);
        }
        out.text.push_str(&format!("%!{}(", self.verb));
        if *value == Value::Nil {
            return out.append("<nil>)");
        }
        out.text.push_str(&format!("{}=", value.type_name()));
        let verb = if matches!(value, Value::Float(_)) { 'g' } else { 'v' };
        Directive { verb, sharp: false, ..self }.write(out, value)?;
        out.append(")")
    }

    fn padded(self, text: &str) -> String {
        let padding = if self.zero && !self.minus { "0" } else { " " };
        let padding = padding.repeat(self.width.saturating_sub(text.chars().count()));
        if self.minus { format!("{text}{padding}") } else { padding + text }
    }

    fn sign(self, is_negative: bool) -> &'static str {
        match (is_negative, self.plus && self.verb != 'v', self.space) {
            (true, ..) => "-",
            (_, true, _) => "+",
            (_, _, true) => " ",
            _ => "",
        }
    }

    /// Pads a number: zeros go after its sign, spaces before.
    fn signed(self, sign: &str, digits: &str) -> String {
        if self.zero && !self.minus {
            return format!(
                "{sign}{}",
                Directive { width: self.width.saturating_sub(sign.len()), ..self }.padded(digits)
            );
        }
        self.padded(&format!("{sign}{digits}"))
    }

    fn integer(self, number: i64) -> Option<String> {
        let size = number.unsigned_abs();
        let letter = u32::try_from(number).ok().and_then(char::from_u32).unwrap_or(char::REPLACEMENT_CHARACTER);
        let (prefix, digits) = match self.verb {
            'd' | 'v' => ("", size.to_string()),
            'b' => ("0b", format!("{size:b}")),
            'o' => ("0", format!("{size:o}")),
            'O' => ("0o", format!("{size:o}")),
            'x' => ("0x", format!("{size:x}")),
            'X' => ("0X", format!("{size:X}")),
            'c' => return Some(self.padded(&letter.to_string())),
            'q' => return Some(self.padded(&quoted(&letter.to_string(), '\'', self.plus))),
            'U' if self.sharp => return Some(self.padded(&format!("U+{size:04X} '{letter}'"))),
            'U' => return Some(self.padded(&format!("U+{size:04X}"))),
            _ => return None,
        };
        let sign = self.sign(number < 0);
        let prefix = if self.sharp || self.verb == 'O' { prefix } else { "" };
        let filled = if self.zero && !self.minus { self.width.saturating_sub(sign.len()) } else { 0 };
        let digits = if size == 0 && self.precision == Some(0) { "" } else { &digits };
        let least = self.precision.unwrap_or(filled);
        Some(Directive { zero: false, ..self }.padded(&format!("{sign}{prefix}{digits:0>least$}")))
    }

    fn float(self, number: f64) -> Option<String> {
        let size = number.abs();
        let decimals = self.precision.unwrap_or(6);
        if !"vbeEfFgGxX".contains(self.verb) {
            return None;
        }
        if !number.is_finite() {
            let sign = if number == f64::INFINITY && !self.space { "+" } else { self.sign(number < 0.0) };
            let name = if number.is_nan() { "NaN" } else { "Inf" };
            return Some(Directive { zero: false, ..self }.padded(&format!("{sign}{name}")));
        }
        let mut digits = match self.verb.to_ascii_lowercase() {
            'f' => format!("{size:.decimals$}"),
            'e' => scientific(&format!("{size:.decimals$e}")),
            'b' | 'x' => binary(size, self),
            _ => general(size, self.precision),
        };
        if self.sharp && "eEfFgG".contains(self.verb) {
            let (mantissa, exponent) = digits.split_at(digits.find('e').unwrap_or(digits.len()));
            let shown = mantissa.trim_start_matches(['0', '.']).bytes().filter(u8::is_ascii_digit).count().max(1);
            let zeros = if "gG".contains(self.verb) { decimals.saturating_sub(shown) } else { 0 };
            digits =
                format!("{mantissa}{}{}{exponent}", if mantissa.contains('.') { "" } else { "." }, "0".repeat(zeros));
        }
        if self.verb.is_ascii_uppercase() {
            digits.make_ascii_uppercase();
        }
        Some(self.signed(self.sign(number.is_sign_negative()), &digits))
    }

    fn text(self, text: &str) -> Option<String> {
        let most = self.precision.unwrap_or(usize::MAX);
        let cut = &text[..text.char_indices().nth(most).map_or(text.len(), |(end, _)| end)];
        Some(self.padded(&match self.verb {
            'v' if self.sharp => quoted(cut, '"', false),
            'v' | 's' => cut.to_owned(),
            'q' if self.sharp && can_backquote(cut) => format!("`{cut}`"),
            'q' => quoted(cut, '"', self.plus),
            'x' | 'X' => {
                let mut hex = String::new();
                for (index, byte) in text.bytes().take(most).enumerate() {
                    let gap = if self.space && index > 0 { " " } else { "" };
                    let prefix = if self.sharp && (self.space || index == 0) { "0x" } else { "" };
                    hex.push_str(&format!("{gap}{prefix}{byte:02x}"));
                }
                if self.verb == 'X' { hex.to_ascii_uppercase() } else { hex }
            }
            _ => return None,
        }))
    }
}

/// Whether the text can be written as a raw string literal.
fn can_backquote(text: &str) -> bool {
    text.chars().all(|letter| letter != '`' && (letter == '\t' || !letter.is_control()))
}

/// `%g`: that many significant digits, or as many as identify the number.
pub fn general(number: f64, precision: Option<usize>) -> String {
    if !number.is_finite() {
        return if number.is_nan() {
            "NaN"
        } else if number > 0.0 {
            "+Inf"
        } else {
            "-Inf"
        }
        .to_owned();
    }
    let precision = precision.map(|digits| digits.max(1));
    let text = precision.map_or_else(|| format!("{number:e}"), |digits| format!("{number:.*e}", digits - 1));
    let (mantissa, exponent) = text.split_once('e').unwrap_or((&text, "0"));
    let mantissa = if mantissa.contains('.') { mantissa.trim_end_matches('0').trim_end_matches('.') } else { mantissa };
    let exponent: isize = exponent.parse().unwrap_or(0);
    if !(-4..precision.unwrap_or(6).cast_signed()).contains(&exponent) {
        return scientific(&format!("{mantissa}e{exponent}"));
    }
    let fraction = mantissa.split_once('.').map_or(0, |(_, fraction)| fraction.len());
    format!("{number:.*}", fraction.saturating_add_signed(-exponent))
}

/// Turns Rust's `1.5e3` into Go's `1.5e+03`.
fn scientific(text: &str) -> String {
    let (mantissa, exponent) = text.split_once('e').unwrap_or((text, "0"));
    format!("{mantissa}e{:+03}", exponent.parse::<i32>().unwrap_or(0))
}

/// `%b` and `%x` of a float: a mantissa and a power of two.
fn binary(size: f64, directive: Directive) -> String {
    let biased = size.to_bits() >> 52;
    let fraction = size.to_bits() & ((1 << 52) - 1);
    let mut mantissa = fraction | u64::from(biased > 0) << 52;
    let mut exponent = biased.max(1).cast_signed() - 1023;
    if directive.verb == 'b' {
        return format!("{mantissa}p{:+}", exponent - 52);
    }
    if let Some(digits) = directive.precision.filter(|digits| *digits < 13) {
        let dropped = 52 - 4 * digits;
        mantissa = (mantissa + (1 << (dropped - 1)) - 1 + (mantissa >> dropped & 1)) >> dropped << dropped;
    }
    if mantissa >> 53 != 0 {
        mantissa >>= 1;
        exponent += 1;
    }
    let digits = format!("{:013x}", mantissa & ((1 << 52) - 1));
    let least = directive.precision.unwrap_or(0);
    let text = format!("0x{}.{:0<least$}", mantissa >> 52, digits.trim_end_matches('0'));
    format!("{}p{:+03}", text.trim_end_matches('.'), if mantissa == 0 { 0 } else { exponent })
}

pub(super) fn is_printable(letter: char) -> bool {
    letter == ' ' || !(letter.is_control() || letter.is_whitespace())
}

fn quoted(text: &str, quote: char, is_ascii_only: bool) -> String {
    let mut out = String::from(quote);
    for letter in text.chars() {
        let code = u32::from(letter);
        match "\x07\x08\x0c\n\r\t\x0b\\".find(letter) {
            Some(index) => out.push_str(&format!("\\{}", &"abfnrtv\\"[index..=index])),
            None if letter == quote => out.extend(['\\', quote]),
            None if is_printable(letter) && (letter.is_ascii() || !is_ascii_only) => out.push(letter),
            None if letter.is_ascii() => out.push_str(&format!("\\x{code:02x}")),
            None if code < 0x1_0000 => out.push_str(&format!("\\u{code:04x}")),
            None => out.push_str(&format!("\\U{code:08x}")),
        }
    }
    out.push(quote);
    out
}
