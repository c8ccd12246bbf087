//! `cjson.decode`. Beyond JSON it accepts raw control characters in strings and, by default, all numbers that C reads.

use super::{OFF, Settings};
use crate::arguments::Arguments;
use crate::limits::DATA_DEPTH_MAX;
use crate::number::parse_prefix;
use mlua::{Error, Result, Table, Value};

pub(super) fn decode(arguments: &Arguments<'_>, settings: Settings) -> Result<Value> {
    let text = arguments.text(1)?.as_bytes();
    if matches!(*text, [0, _, ..] | [_, 0, ..]) {
        return Err(Error::runtime("JSON parser does not support UTF-16 or UTF-32"));
    }
    arguments.meter.spend_value(text.len())?;
    let mut decoder = Decoder { arguments, settings, text: &text, offset: 0, token_offset: 0, token: Token::End };
    decoder.advance()?;
    let value = decoder.value(0)?;
    if matches!(decoder.token, Token::End) { Ok(value) } else { Err(decoder.expected("the end")) }
}

enum Token {
    /// One of `{}[]:,`.
    Mark(u8),
    Scalar(Value),
    End,
    Invalid(&'static str),
}

struct Decoder<'a> {
    arguments: &'a Arguments<'a>,
    settings: Settings,
    text: &'a [u8],
    offset: usize,
    /// The next token to parse, and where it begins or is invalid.
    token: Token,
    token_offset: usize,
}

impl Decoder<'_> {
    /// Only this function recurses. The others are not inlined, which keeps its frame small.
    fn value(&mut self, depth: usize) -> Result<Value> {
        let close = match self.token {
            Token::Mark(b'{') => b'}',
            Token::Mark(b'[') => b']',
            _ => return self.scalar(),
        };
        let table = self.open(depth + 1)?;
        let mut count = 0.0;
        while !self.skip(close)? {
            count += 1.0;
            let key = self.key(close, count)?;
            table.raw_set(key, self.value(depth + 1)?)?;
        }
        Ok(Value::Table(table))
    }

    #[inline(never)]
    fn scalar(&mut self) -> Result<Value> {
        let Token::Scalar(value) = &mut self.token else { return Err(self.expected("value")) };
        let value = std::mem::take(value);
        self.advance().map(|()| value)
    }

    #[inline(never)]
    fn open(&mut self, depth: usize) -> Result<Table> {
        if depth > self.settings.decode_depth_max.min(DATA_DEPTH_MAX) {
            let offset = self.offset;
            return Err(Error::runtime(format!(
                "Found too many nested data structures ({depth}) at character {offset}"
            )));
        }
        self.advance()?;
        self.arguments.lua.create_table()
    }

    /// Parses what precedes the value of a table's entry with this number, and returns its key.
    #[inline(never)]
    fn key(&mut self, close: u8, number: f64) -> Result<Value> {
        if number > 1.0 && !self.skip(b',')? {
            return Err(self.expected(if close == b']' { "comma or array end" } else { "comma or object end" }));
        }
        if close == b']' {
            return Ok(Value::Number(number));
        }
        if !matches!(self.token, Token::Scalar(Value::String(_))) {
            return Err(self.expected("object key string"));
        }
        let key = self.scalar()?;
        if self.skip(b':')? { Ok(key) } else { Err(self.expected("colon")) }
    }

    fn skip(&mut self, mark: u8) -> Result<bool> {
        if matches!(self.token, Token::Mark(found) if found == mark) {
            self.advance().map(|()| true)
        } else {
            Ok(false)
        }
    }

    fn expected(&self, wanted: &str) -> Error {
        let found = match &self.token {
            Token::Mark(b'{') => "T_OBJ_BEGIN",
            Token::Mark(b'}') => "T_OBJ_END",
            Token::Mark(b'[') => "T_ARR_BEGIN",
            Token::Mark(b']') => "T_ARR_END",
            Token::Mark(b':') => "T_COLON",
            Token::Mark(_) => "T_COMMA",
            Token::Scalar(Value::String(_)) => "T_STRING",
            Token::Scalar(Value::Number(_)) => "T_NUMBER",
            Token::Scalar(Value::Boolean(_)) => "T_BOOLEAN",
            Token::Scalar(_) => "T_NULL",
            Token::End => "T_END",
            Token::Invalid(why) => why,
        };
        Error::runtime(format!("Expected {wanted} but found {found} at character {}", self.token_offset + 1))
    }

    /// Reads the next token.
    #[inline(never)]
    fn advance(&mut self) -> Result<()> {
        self.arguments.meter.spend_value(0)?;
        self.offset += self.text[self.offset..].iter().take_while(|byte| b" \t\n\r".contains(byte)).count();
        self.token_offset = self.offset;
        let (token, length) = match &self.text[self.offset..] {
            [] | [0, ..] => (Token::End, 0),
            [mark @ (b'{' | b'}' | b'[' | b']' | b':' | b','), ..] => (Token::Mark(*mark), 1),
            [b'"', ..] => (self.string()?, 0),
            [b't', b'r', b'u', b'e', ..] => (Token::Scalar(Value::Boolean(true)), 4),
            [b'f', b'a', b'l', b's', b'e', ..] => (Token::Scalar(Value::Boolean(false)), 5),
            [b'n', b'u', b'l', b'l', ..] => (Token::Scalar(Value::NULL), 4),
            rest => self.number(rest),
        };
        self.token = token;
        self.offset += length;
        Ok(())
    }

    fn number(&self, rest: &[u8]) -> (Token, usize) {
        let is_strict = self.settings.decodes_invalid == OFF;
        let is_json = match rest.strip_prefix(b"-").unwrap_or(rest) {
            [b'0', b'0'..=b'9' | b'x' | b'X', ..] => false,
            unsigned => matches!(unsigned, [b'0'..=b'9' | b'.', ..]),
        };
        let parsed = if is_json || !is_strict { parse_prefix(rest) } else { None };
        match (rest.first(), parsed) {
            (Some(b'.'), _) => (Token::Invalid("invalid token"), 0),
            (_, Some((number, length))) => (Token::Scalar(Value::Number(number)), length),
            (Some(b'-' | b'0'..=b'9'), None) => (Token::Invalid("invalid number"), 0),
            (Some(b'+'), None) if !is_strict => (Token::Invalid("invalid number"), 0),
            (_, None) => (Token::Invalid("invalid token"), 0),
        }
    }

    fn string(&mut self) -> Result<Token> {
        let mut unescaped = Vec::new();
        self.offset += 1;
        let why = loop {
            let rest = &self.text[self.offset..];
            let (plain, rest) = rest.split_at(rest.iter().take_while(|byte| !matches!(byte, b'"' | b'\\' | 0)).count());
            self.arguments.append(&mut unescaped, plain)?;
            self.offset += plain.len();
            let (sign, length) = match rest {
                [b'"', ..] => {
                    self.offset += 1;
                    return self.arguments.string(&unescaped).map(Token::Scalar);
                }
                [b'\\', b'u', ..] => match unicode_escape(rest) {
                    Some(escape) => escape,
                    None => break "invalid unicode escape code",
                },
                [b'\\', sign @ (b'"' | b'\\' | b'/'), ..] => (char::from(*sign), 2),
                [b'\\', b'b', ..] => ('\x08', 2),
                [b'\\', b'f', ..] => ('\x0c', 2),
                [b'\\', b'n', ..] => ('\n', 2),
                [b'\\', b'r', ..] => ('\r', 2),
                [b'\\', b't', ..] => ('\t', 2),
                [b'\\', ..] => break "invalid escape code",
                _ => break "unexpected end of string",
            };
            unescaped.extend_from_slice(sign.encode_utf8(&mut [0; 4]).as_bytes());
            self.offset += length;
        };
        self.token_offset = self.offset;
        Ok(Token::Invalid(why))
    }
}

/// Reads `\uXXXX`, or a surrogate pair of them, and returns the character with the length of its escape.
fn unicode_escape(text: &[u8]) -> Option<(char, usize)> {
    let sign =
        char::decode_utf16(text.as_chunks::<6>().0.iter().map_while(|escape| parse_code_unit(escape))).next()?.ok()?;
    Some((sign, sign.len_utf16() * 6))
}

/// Parses one `\uXXXX` escape.
fn parse_code_unit(escape: &[u8]) -> Option<u16> {
    let digits = escape.strip_prefix(b"\\u")?.iter().map(|digit| char::from(*digit).to_digit(16));
    u16::try_from(digits.into_iter().try_fold(0, |unit, digit| Some(unit << 4 | digit?))?).ok()
}
