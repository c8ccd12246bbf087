//! A selector and the stages after it.

use super::Parser;
use crate::change::{Action, Change, Conversion, LabelChoice, LabelFormat, Pattern, Template, json_path};
use crate::error::{LogqlError, unsupported};
use crate::limits::{ITEMS_MAX, TEMPLATE_REGEX_BYTES_MAX, TEMPLATE_REGEXES_MAX};
use crate::query::{Condition, LogQuery, Stage};
use crate::tokens::Kind;

impl Parser<'_> {
    pub(super) fn log_query(&mut self) -> Result<LogQuery, LogqlError> {
        let mut query = if self.take("(") { self.nested(Self::log_query)? } else { self.selector()? };
        self.stages(&mut query)?;
        Ok(query)
    }

    pub(super) fn selector(&mut self) -> Result<LogQuery, LogqlError> {
        self.regexes.in_log_query = 0;
        self.expect("{")?;
        let mut matchers = Vec::new();
        let mut selected_labels = Vec::new();
        while !self.take("}") {
            let name = self.label()?;
            let (test, is_negated) = self.text_test()?;
            selected_labels.push(name.clone());
            matchers.push(Condition::Label(name, test).negated_if(is_negated));
            if !self.take(",") && !self.peek().is("}") {
                return Err(self.expected("`,` or `}`"));
            }
        }
        Ok(LogQuery { selected_labels, stages: vec![Stage::Filter(Condition::And(matchers))] })
    }

    pub(super) fn stages(&mut self, query: &mut LogQuery) -> Result<(), LogqlError> {
        loop {
            let stage = match self.line_filter()? {
                Some(condition) => Stage::Filter(condition),
                None if self.take("|") => self.stage()?,
                None => return Ok(()),
            };
            if query.stages.len() > ITEMS_MAX {
                return Err(self.error_here(format!("a query can have at most {ITEMS_MAX} stages")));
            }
            query.stages.push(stage);
        }
    }

    fn stage(&mut self) -> Result<Stage, LogqlError> {
        let name = self.peek().written.to_ascii_lowercase();
        let read: fn(&mut Self) -> Result<Action, LogqlError> = match &*name {
            // `| json != "text"` is a parser and a line filter, while `| pattern="x"` tests a label.
            _ if self.is_before_comparison() && !(takes_nothing(&name) && self.ahead(1).written.starts_with('!')) => {
                return self.label_filter().map(Stage::Filter);
            }
            "json" => Self::json,
            "logfmt" => Self::logfmt,
            "regexp" => Self::regexp,
            "pattern" => |parser| parser.string(|_, text| Pattern::new(text).checked().map(Action::Pattern)),
            "line_format" => |parser| parser.template().map(Action::LineFormat),
            "label_format" => |parser| parser.list(Self::label_format).map(Action::LabelFormat),
            "drop" => |parser| parser.list(Self::label_choice).map(Action::Drop),
            "keep" => |parser| parser.list(Self::label_choice).map(Action::Keep),
            "unpack" => |_| Ok(Action::Unpack),
            "decolorize" => |_| Ok(Action::Decolorize),
            "unwrap" => Self::unwrap,
            _ if self.peek().kind == Kind::Name => {
                let what = format!("the stage `{}`", self.peek().written);
                return Err(self.error_here(unsupported(&what, "service=cart | parse json | where status>=500")));
            }
            _ => return Err(self.expected("a stage such as json, or a label filter such as level=\"error\"")),
        };
        self.at += 1;
        read(self).map(|action| Stage::Change(Change(action)))
    }

    fn json(&mut self) -> Result<Action, LogqlError> {
        if self.peek().kind != Kind::Name {
            return Ok(Action::Json(Vec::new()));
        }
        let chosen = self.list(|parser| {
            let name = parser.label()?;
            let path = if parser.take("=") { parser.string(|_, text| json_path(text))? } else { vec![name.clone()] };
            Ok((name, path))
        });
        chosen.map(Action::Json)
    }

    fn logfmt(&mut self) -> Result<Action, LogqlError> {
        let mut is_strict = false;
        while self.peek().kind == Kind::Flag {
            is_strict |= self.peek().is("--strict");
            self.at += 1;
        }
        let chosen = if self.peek().kind == Kind::Name {
            self.list(|parser: &mut Self| {
                let name = parser.label()?;
                let key = if parser.take("=") { parser.string(|_, text| Ok(text.into()))? } else { name.clone() };
                Ok((name, key))
            })?
        } else {
            Vec::new()
        };
        Ok(Action::Logfmt { is_strict, chosen })
    }

    fn regexp(&mut self) -> Result<Action, LogqlError> {
        self.string(|parser, text| {
            let regex = parser.regex(parser.translate_re2(text)?)?;
            if regex.plain().capture_names().flatten().next().is_none() {
                return Err("regexp needs a named group, such as (?P<status>\\d+)".to_owned());
            }
            Ok(Action::Regexp(regex))
        })
    }

    fn template(&mut self) -> Result<Template, LogqlError> {
        self.string(|parser, text| {
            let regexes = text.matches("regexReplaceAll").count() + text.matches("count ").count();
            for _ in 0..regexes.min(TEMPLATE_REGEXES_MAX) {
                parser.hold_regex(TEMPLATE_REGEX_BYTES_MAX, 0)?;
            }
            Template::new(text, parser.re2)
        })
    }

    /// `new=old` or `new="template"`.
    fn label_format(&mut self) -> Result<LabelFormat, LogqlError> {
        let name = self.label()?;
        self.expect("=")?;
        if self.peek().kind == Kind::Name {
            let old = self.label()?;
            return Ok((name, Template::Label(old.clone()), Some(old)));
        }
        Ok((name, self.template()?, None))
    }

    fn label_choice(&mut self) -> Result<LabelChoice, LogqlError> {
        let name = self.label()?;
        let has_test = ["=", "!=", "=~", "!~"].contains(&self.peek().written);
        Ok(LabelChoice { name, test: has_test.then(|| self.text_test()).transpose()? })
    }

    fn unwrap(&mut self) -> Result<Action, LogqlError> {
        if !self.ahead(1).is("(") {
            return Ok(Action::Unwrap(self.label()?, Conversion::Number));
        }
        let conversion = match self.peek().written {
            "duration" | "duration_seconds" => Conversion::Seconds,
            "bytes" => Conversion::Bytes,
            _ => return Err(self.expected("duration, duration_seconds or bytes")),
        };
        self.at += 2;
        Ok(Action::Unwrap(self.nested(Self::label)?, conversion))
    }
}

/// True for the stages that are complete without an argument.
fn takes_nothing(stage: &str) -> bool {
    ["json", "logfmt", "unpack", "decolorize"].contains(&stage)
}
