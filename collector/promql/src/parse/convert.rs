//! Converts the parser's tree to a plan. The tokens are walked alongside, because only they have locations.

use super::pattern::{self, PatternError, Patterns};
use super::tokens::{Kind as TokenKind, Token, at};
use crate::functions::Function;
use crate::limits::{LEVELS_MAX, MATCHERS_MAX, TIME_MS_MAX};
use crate::plan::{
    Aggregate, AggregateOperator, Arithmetic, At, Binary, BinaryOperator, Comparison, Kind, LabelChoice, Many,
    Matching, Moment, Node, Range, Selector, Subquery, ValueKind,
};
use crate::{PromqlError, Settings};
use model::{LabelMatcher, LabelTest, NAME_LABEL};
use promql_parser::label::{MatchOp, Matcher};
use promql_parser::parser::{
    AggregateExpr, AtModifier, BinModifier, BinaryExpr, Call, Expr, LabelModifier, Offset, VectorMatchCardinality,
    VectorSelector,
};
use std::sync::Arc;
use std::time::{Duration, SystemTime};

pub(super) fn convert(
    text: &str,
    tokens: &[Token<'_>],
    tree: Expr,
    settings: &Settings,
    patterns: &mut Patterns<'_>,
) -> Result<Node, PromqlError> {
    let mut plan = Converter { text, tokens, next: 0, settings, level: 0, patterns }.node(&tree)?;
    plan.mark_fixed();
    Ok(plan)
}

struct Converter<'q, 'w> {
    text: &'q str,
    tokens: &'q [Token<'q>],
    /// The first token that no node has taken yet.
    next: usize,
    settings: &'q Settings,
    level: usize,
    patterns: &'q mut Patterns<'w>,
}

impl<'q> Converter<'q, '_> {
    fn node(&mut self, tree: &Expr) -> Result<Node, PromqlError> {
        self.level += 1;
        if self.level > LEVELS_MAX {
            return Err(self.mistake(self.place(), format!("more than {LEVELS_MAX} operations inside each other")));
        }
        // The tree has no unary plus.
        while self.takes("+") {}
        let place = self.place();
        let node = match tree {
            Expr::Paren(inner) => {
                self.takes("(");
                let node = self.node(&inner.expr)?;
                self.takes(")");
                node
            }
            Expr::NumberLiteral(number) => {
                while self.takes("-") || self.takes("+") {}
                self.next += 1;
                node(place, Kind::Number(number.val))
            }
            Expr::StringLiteral(text) => {
                self.next += 1;
                node(place, Kind::Text(text.val.clone()))
            }
            Expr::Unary(inner) => {
                self.takes("-");
                node(place, Kind::Negated(Box::new(self.node(&inner.expr)?)))
            }
            Expr::VectorSelector(selector) => {
                let selector = self.selector(selector, true)?;
                self.skip_modifiers();
                node(place, Kind::Selector(selector))
            }
            Expr::MatrixSelector(range) => {
                let selector = self.selector(&range.vs, true)?;
                self.skip_brackets("[", "]");
                self.skip_modifiers();
                node(place, Kind::Range(Range { selector, range_ms: milliseconds(range.range) }))
            }
            Expr::Subquery(subquery) => {
                let inner = self.node(&subquery.expr)?;
                self.skip_brackets("[", "]");
                self.skip_modifiers();
                let moment = self.moment(subquery.at.as_ref(), subquery.offset.as_ref(), place)?;
                let step_ms = subquery.step.map(milliseconds);
                let subquery = Subquery { inner, range_ms: milliseconds(subquery.range), step_ms, moment };
                node(place, Kind::Subquery(Box::new(subquery)))
            }
            Expr::Call(call) => self.call(call, place)?,
            Expr::Aggregate(aggregate) => self.aggregate(aggregate, place)?,
            Expr::Binary(binary) => self.binary(binary, place)?,
            Expr::Extension(_) => return Err(self.mistake(place, "this cannot be evaluated")),
        };
        self.level -= 1;
        Ok(node)
    }

    fn call(&mut self, call: &Call, place: usize) -> Result<Node, PromqlError> {
        let name = call.func.name;
        let function = Function::by_name(name)
            .ok_or_else(|| self.mistake(place, format!("function `{name}` is not supported")))?;
        if call.func.experimental {
            self.check_experimental(place, &format!("function `{name}`"))?;
        }
        self.next += 1;
        self.takes("(");
        let mut arguments = Vec::with_capacity(call.args.args.len());
        for (index, argument) in call.args.args.iter().enumerate() {
            match &**argument {
                // This selector may match anything, which is allowed here.
                Expr::VectorSelector(selector) if function == Function::Info && index == 1 => {
                    let place = self.place();
                    let selector = self.selector(selector, false)?;
                    arguments.push(node(place, Kind::Selector(selector)));
                }
                other => arguments.push(self.node(other)?),
            }
            self.takes(",");
        }
        self.takes(")");
        Ok(node(place, Kind::Call(function, arguments)))
    }

    fn aggregate(&mut self, tree: &AggregateExpr, place: usize) -> Result<Node, PromqlError> {
        let name = tree.op.to_string();
        let operator = match name.as_str() {
            "sum" => AggregateOperator::Sum,
            "avg" => AggregateOperator::Avg,
            "min" => AggregateOperator::Min,
            "max" => AggregateOperator::Max,
            "count" => AggregateOperator::Count,
            "group" => AggregateOperator::Group,
            "stddev" => AggregateOperator::Stddev,
            "stdvar" => AggregateOperator::Stdvar,
            "quantile" => AggregateOperator::Quantile,
            "topk" => AggregateOperator::Topk,
            "bottomk" => AggregateOperator::Bottomk,
            "limitk" => AggregateOperator::Limitk,
            "limit_ratio" => AggregateOperator::LimitRatio,
            "count_values" => AggregateOperator::CountValues,
            _ => return Err(self.mistake(place, format!("aggregation `{name}` is not supported"))),
        };
        if matches!(operator, AggregateOperator::Limitk | AggregateOperator::LimitRatio) {
            self.check_experimental(place, &format!("aggregation `{name}`"))?;
        }
        self.next += 1;
        self.skip_words_with_list(&["by", "without"]);
        self.takes("(");
        let parameter = match &tree.param {
            Some(parameter) => Some(self.node(parameter)?),
            None => None,
        };
        self.takes(",");
        let argument = self.node(&tree.expr)?;
        self.takes(")");
        self.skip_words_with_list(&["by", "without"]);
        let grouping = tree.modifier.as_ref().map(choice).unwrap_or_default();
        let aggregate = Aggregate { operator, argument, parameter, grouping };
        Ok(node(place, Kind::Aggregate(Box::new(aggregate))))
    }

    fn binary(&mut self, tree: &BinaryExpr, place: usize) -> Result<Node, PromqlError> {
        let left = self.node(&tree.lhs)?;
        let name = tree.op.to_string();
        let operator = binary_operator(&name)
            .ok_or_else(|| self.mistake(self.place(), format!("operator `{name}` is not supported")))?;
        self.next += 1;
        if self.peek().is_some_and(|token| token.is_word("bool")) {
            self.next += 1;
        }
        self.skip_words_with_list(&["on", "ignoring"]);
        let grouping = self.place();
        self.skip_words_with_list(&["group_left", "group_right"]);
        let fill = self.place();
        self.skip_words_with_list(&["fill", "fill_left", "fill_right"]);
        let right = self.node(&tree.rhs)?;
        let matching = matching(tree.modifier.as_ref());
        if matching.fill_left.is_some() || matching.fill_right.is_some() {
            self.check_experimental(fill, "`fill`")?;
        }
        let is_scalar = |node: &Node| node.value_kind() == ValueKind::Scalar;
        let value_kind = if is_scalar(&left) && is_scalar(&right) { ValueKind::Scalar } else { ValueKind::Vector };
        if matching.many != Many::Neither && (is_scalar(&left) || is_scalar(&right)) {
            return Err(self.mistake(grouping, "vector matching only allowed between vectors"));
        }
        let is_bool = tree.return_bool();
        let binary = Binary { operator, left, right, value_kind, is_bool, matching };
        Ok(node(place, Kind::Binary(Box::new(binary))))
    }

    fn selector(&mut self, tree: &VectorSelector, has_to_choose: bool) -> Result<Selector, PromqlError> {
        let place = self.place();
        if !tree.matchers.or_matchers.is_empty() {
            return Err(self.mistake(place, "matchers cannot be joined by `or`: use `=~` or join two selectors"));
        }
        let mut matchers = Vec::with_capacity(tree.matchers.matchers.len() + 1);
        if let Some(name) = &tree.name {
            self.next += 1;
            let test = LabelTest::Equal(name.as_str().into());
            matchers.push(LabelMatcher { name: NAME_LABEL.into(), test, is_negated: false });
        }
        for matcher in &tree.matchers.matchers {
            if matchers.len() == MATCHERS_MAX {
                return Err(self.mistake(place, format!("a selector has at most {MATCHERS_MAX} matchers")));
            }
            matchers.push(self.matcher(matcher)?);
        }
        if self.peek().is_some_and(|token| token.is_sign("{")) {
            self.skip_brackets("{", "}");
        }
        if has_to_choose && matchers.iter().all(|matcher| matcher.matches("")) {
            let message = "this selects every series there is: ask for a name or for one label that is not empty";
            return Err(self.mistake(place, message));
        }
        if matchers.iter().filter(|matcher| &*matcher.name == NAME_LABEL && is_equal(matcher)).count() > 1 {
            return Err(self.mistake(place, "metric name must not be set twice"));
        }
        let key = format!("{matchers:?}");
        let moment = self.moment(tree.at.as_ref(), tree.offset.as_ref(), place)?;
        Ok(Selector { matchers, key, moment })
    }

    /// In the tree, regular expressions are replaced by the numbers of their tokens.
    fn matcher(&mut self, tree: &Matcher) -> Result<LabelMatcher, PromqlError> {
        let is_negated = matches!(tree.op, MatchOp::NotEqual | MatchOp::NotRe(_));
        let test = match tree.op {
            MatchOp::Equal | MatchOp::NotEqual => LabelTest::Equal(tree.value.as_str().into()),
            MatchOp::Re(_) | MatchOp::NotRe(_) => {
                let index = tree.value.trim_start_matches('|').parse::<usize>().ok();
                let token = index.and_then(|index| self.tokens.get(index));
                let token = token.ok_or_else(|| self.mistake(self.place(), "invalid regular expression"))?;
                let pattern = token.unquoted().unwrap_or_default();
                match pattern::literal(&pattern) {
                    Some(text) => LabelTest::Equal(text.into()),
                    None => LabelTest::Pattern(self.patterns.compile(&pattern).map_err(|error| match error {
                        PatternError::Text(message) => self.mistake(token.start, message),
                        PatternError::Stopped(error) => error.into(),
                    })?),
                }
            }
        };
        Ok(LabelMatcher { name: tree.name.as_str().into(), test, is_negated })
    }

    fn moment(&self, at: Option<&AtModifier>, offset: Option<&Offset>, place: usize) -> Result<Moment, PromqlError> {
        let at = match at {
            None => None,
            Some(AtModifier::Start) => Some(At::Start),
            Some(AtModifier::End) => Some(At::End),
            Some(AtModifier::At(time)) => {
                let time = match time.duration_since(SystemTime::UNIX_EPOCH) {
                    Ok(after) => milliseconds(after),
                    Err(before) => -milliseconds(before.duration()),
                };
                if time.abs() > TIME_MS_MAX {
                    return Err(self.mistake(place, "the time after `@` is too far away"));
                }
                Some(At::Time(time))
            }
        };
        let offset_ms = match offset {
            None => 0,
            Some(Offset::Pos(earlier)) => milliseconds(*earlier),
            Some(Offset::Neg(later)) => -milliseconds(*later),
        };
        Ok(Moment { at, offset_ms })
    }

    fn check_experimental(&self, place: usize, what: &str) -> Result<(), PromqlError> {
        if self.settings.is_experimental_on {
            return Ok(());
        }
        Err(self.mistake(place, format!("{what} is experimental, and experimental functions are switched off")))
    }

    fn mistake(&self, place: usize, message: impl Into<String>) -> PromqlError {
        at(self.text, place, message)
    }

    fn peek(&self) -> Option<&'q Token<'q>> {
        self.tokens.get(self.next)
    }

    fn place(&self) -> usize {
        self.peek().map_or(self.text.len(), |token| token.start)
    }

    fn takes(&mut self, sign: &str) -> bool {
        let is_there = self.peek().is_some_and(|token| token.is_sign(sign));
        self.next += usize::from(is_there);
        is_there
    }

    fn skip_brackets(&mut self, open: &str, close: &str) {
        let mut depth = 0usize;
        while let Some(token) = self.peek() {
            self.next += 1;
            depth += usize::from(token.is_sign(open));
            if token.is_sign(close) {
                depth = depth.saturating_sub(1);
            }
            if depth == 0 {
                return;
            }
        }
    }

    /// `by (a, b)`, `group_left`, `fill (0)`, as often as they come.
    fn skip_words_with_list(&mut self, words: &[&str]) {
        while let Some(token) = self.peek() {
            let has_list = self.tokens.get(self.next + 1).is_some_and(|after| after.is_sign("("));
            let may_stand_alone = token.is_word("group_left") || token.is_word("group_right");
            if !words.iter().any(|word| token.is_word(word)) || !(has_list || may_stand_alone) {
                return;
            }
            self.next += 1;
            if has_list {
                self.skip_brackets("(", ")");
            }
        }
    }

    /// `offset 5m` and `@ 100` after a selector, in any order.
    fn skip_modifiers(&mut self) {
        while let Some(token) = self.peek() {
            if !(token.is_sign("@") || token.is_word("offset")) {
                return;
            }
            self.next += 1;
            while self.takes("-") || self.takes("+") {}
            let is_call = self.peek().is_some_and(|token| token.kind == TokenKind::Word && !token.is_word("inf"));
            self.next += 1;
            if is_call {
                self.skip_brackets("(", ")");
            }
        }
    }
}

fn node(place: usize, kind: Kind) -> Node {
    Node { place, kind, is_fixed: false }
}

fn is_equal(matcher: &LabelMatcher) -> bool {
    !matcher.is_negated && matches!(matcher.test, LabelTest::Equal(_))
}

/// Tokens were checked before, so no duration comes near overflowing.
fn milliseconds(duration: Duration) -> i64 {
    i64::try_from(duration.as_millis()).unwrap_or(i64::MAX)
}

fn choice(tree: &LabelModifier) -> LabelChoice {
    let (labels, is_without) = match tree {
        LabelModifier::Include(labels) => (labels, false),
        LabelModifier::Exclude(labels) => (labels, true),
    };
    let mut names: Vec<Arc<str>> = labels.labels.iter().map(|name| name.as_str().into()).collect();
    names.sort_unstable();
    names.dedup();
    LabelChoice { names, is_without }
}

fn matching(tree: Option<&BinModifier>) -> Matching {
    let all = LabelChoice { names: Vec::new(), is_without: true };
    let Some(tree) = tree else { return Matching { labels: all, ..Matching::default() } };
    let (many, included) = match &tree.card {
        VectorMatchCardinality::OneToOne | VectorMatchCardinality::ManyToMany => (Many::Neither, Vec::new()),
        VectorMatchCardinality::ManyToOne(labels) => (Many::Left, labels.labels.clone()),
        VectorMatchCardinality::OneToMany(labels) => (Many::Right, labels.labels.clone()),
    };
    Matching {
        labels: tree.matching.as_ref().map_or(all, choice),
        many,
        included: included.iter().map(|name| name.as_str().into()).collect(),
        fill_left: tree.fill_values.lhs,
        fill_right: tree.fill_values.rhs,
    }
}

fn binary_operator(name: &str) -> Option<BinaryOperator> {
    Some(match name {
        "+" => BinaryOperator::Arithmetic(Arithmetic::Add),
        "-" => BinaryOperator::Arithmetic(Arithmetic::Subtract),
        "*" => BinaryOperator::Arithmetic(Arithmetic::Multiply),
        "/" => BinaryOperator::Arithmetic(Arithmetic::Divide),
        "%" => BinaryOperator::Arithmetic(Arithmetic::Modulo),
        "^" => BinaryOperator::Arithmetic(Arithmetic::Power),
        "atan2" => BinaryOperator::Arithmetic(Arithmetic::Atan2),
        "==" => BinaryOperator::Comparison(Comparison::Equal),
        "!=" => BinaryOperator::Comparison(Comparison::NotEqual),
        "<" => BinaryOperator::Comparison(Comparison::Less),
        "<=" => BinaryOperator::Comparison(Comparison::LessOrEqual),
        ">" => BinaryOperator::Comparison(Comparison::Greater),
        ">=" => BinaryOperator::Comparison(Comparison::GreaterOrEqual),
        "and" => BinaryOperator::And,
        "or" => BinaryOperator::Or,
        "unless" => BinaryOperator::Unless,
        _ => return None,
    })
}
