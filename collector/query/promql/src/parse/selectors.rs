//! Selectors: a name, and matchers in braces.

use super::Parser;
use super::pattern::{self, PatternError};
use super::tokens::Kind as TokenKind;
use crate::PromqlError;
use crate::limits::MATCHERS_MAX;
use crate::plan::{Kind, Node, Selector};
use model::{LabelMatcher, LabelTest, NAME_LABEL};

impl Parser<'_, '_> {
    pub(super) fn selector(&mut self) -> Result<Selector, PromqlError> {
        let first = self.peek();
        let has_name = first.kind == TokenKind::Word;
        let name = has_name.then(|| named(self.take().text));
        let matchers = self.matchers(first.start, name)?;
        let names = || matchers.iter().filter(|matcher| &*matcher.name == NAME_LABEL);
        if has_name && names().count() > 1 || names().filter(|matcher| is_exact(matcher)).count() > 1 {
            return self.fail(first.start, "metric name must not be set twice");
        }
        if matchers.iter().all(|matcher| matcher.matches("")) {
            let message = "a selector must contain a metric name or at least one non-empty matcher";
            return self.fail(first.start, message);
        }
        Ok(Selector::new(matchers))
    }

    /// The second argument of `info`: matchers without a name before them, which may match anything.
    pub(super) fn info_labels(&mut self) -> Result<Node, PromqlError> {
        let open = self.peek();
        if !open.is("{") {
            return self.unexpected("matchers in braces");
        }
        Ok(Node::new(open.start, Kind::Selector(Selector::new(self.matchers(open.start, None)?))))
    }

    fn matchers(&mut self, position: usize, name: Option<LabelMatcher>) -> Result<Vec<LabelMatcher>, PromqlError> {
        let mut matchers = Vec::from_iter(name);
        let has_braces = self.takes("{");
        while has_braces && !self.takes("}") {
            if matchers.len() == MATCHERS_MAX {
                return self.fail(position, format!("a selector can have at most {MATCHERS_MAX} matchers"));
            }
            matchers.push(self.matcher()?);
            if self.peek().is("or") {
                return self
                    .fail(self.peek().start, "matchers cannot be joined by `or`: use `=~` or join two selectors");
            }
            if !self.peek().is("}") {
                self.expect(",", "`,` or `}`")?;
            }
        }
        Ok(matchers)
    }

    fn matcher(&mut self) -> Result<LabelMatcher, PromqlError> {
        let is_quoted = self.peek().kind == TokenKind::Quoted;
        let name = self.label()?;
        let operator = self.peek().text;
        match operator {
            "=" | "!=" | "=~" | "!~" => self.take(),
            "," | "}" if is_quoted => return Ok(named(&name)),
            _ => return self.unexpected("`=`, `!=`, `=~` or `!~`"),
        };
        let index = self.peek().start;
        let value = self.quoted()?;
        let test = if !operator.ends_with('~') {
            LabelTest::Equal(value.into())
        } else if let Some(text) = pattern::literal(&value) {
            LabelTest::Equal(text.into())
        } else {
            match self.patterns.compile(&value) {
                Ok(regex) => LabelTest::Pattern(regex.into()),
                Err(PatternError::Text(message)) => return self.fail(index, message),
                Err(PatternError::Stopped(error)) => return Err(error.into()),
            }
        };
        Ok(LabelMatcher { name: name.into(), test, is_negated: operator.starts_with('!') })
    }
}

/// Whether the matcher uses `=`.
fn is_exact(matcher: &LabelMatcher) -> bool {
    !matcher.is_negated && matches!(matcher.test, LabelTest::Equal(_))
}

fn named(metric: &str) -> LabelMatcher {
    LabelMatcher { name: NAME_LABEL.into(), test: LabelTest::Equal(metric.into()), is_negated: false }
}
