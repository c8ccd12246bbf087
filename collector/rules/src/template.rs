//! Texts with placeholders for labels and values, as alert rules have them: `{{ $labels.job }} is down for {{
//! humanizeDuration $value }}`.
//!
//! This is the part of Go's templates that alert rules use: values, functions, pipes, and `if`. Everything else
//! (`range`, `query`, named templates) is refused when the rule is read, not when the alert fires.
//!
//! Start at [`Template::parse`].

mod functions;
mod parse;

use model::LabelSet;

/// A text with placeholders.
#[derive(Debug, Clone, PartialEq)]
pub struct Template {
    text: String,
    pieces: Vec<TemplatePiece>,
}

/// What is wrong with a text.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct TemplateError(pub(crate) String);

#[derive(Debug, Clone, PartialEq)]
enum TemplatePiece {
    Text(String),
    Value(Expression),
    If { condition: Expression, then: Vec<TemplatePiece>, otherwise: Vec<TemplatePiece> },
}

#[derive(Debug, Clone, PartialEq)]
enum Expression {
    Text(String),
    Number(f64),
    Label(String),
    Value,
    Call { name: String, arguments: Vec<Expression> },
}

/// The data that a template can use.
pub(crate) struct Context<'a> {
    pub(crate) labels: &'a LabelSet,
    pub(crate) value: f64,
}

/// What an expression gives.
#[derive(Debug, Clone, PartialEq)]
enum Given {
    Text(String),
    Number(f64),
    Truth(bool),
}

impl Template {
    /// Reads a text.
    ///
    /// # Errors
    /// What in it is not understood.
    pub fn parse(text: &str) -> Result<Template, TemplateError> {
        Ok(Template { text: text.to_owned(), pieces: parse::pieces(text)? })
    }

    /// As it was written.
    pub fn text(&self) -> &str {
        &self.text
    }

    /// Fills in the labels and the value.
    pub(crate) fn expand(&self, context: &Context<'_>) -> Result<String, String> {
        let mut out = String::new();
        write(&self.pieces, context, &mut out)?;
        Ok(out)
    }
}

fn write(pieces: &[TemplatePiece], context: &Context<'_>, out: &mut String) -> Result<(), String> {
    for piece in pieces {
        match piece {
            TemplatePiece::Text(text) => out.push_str(text),
            TemplatePiece::Value(expression) => out.push_str(&value_of(expression, context)?.text()),
            TemplatePiece::If { condition, then, otherwise } => {
                let chosen = if value_of(condition, context)?.is_true() { then } else { otherwise };
                write(chosen, context, out)?;
            }
        }
    }
    Ok(())
}

fn value_of(expression: &Expression, context: &Context<'_>) -> Result<Given, String> {
    Ok(match expression {
        Expression::Text(text) => Given::Text(text.clone()),
        Expression::Number(number) => Given::Number(*number),
        // A label that is not there is an empty text.
        Expression::Label(name) => Given::Text(context.labels.get(name).to_owned()),
        Expression::Value => Given::Number(context.value),
        Expression::Call { name, arguments } => {
            let arguments =
                arguments.iter().map(|argument| value_of(argument, context)).collect::<Result<Vec<_>, _>>()?;
            functions::call(name, &arguments)?
        }
    })
}

impl Given {
    fn text(&self) -> String {
        match self {
            Given::Text(text) => text.clone(),
            Given::Number(number) => functions::plain(*number),
            Given::Truth(truth) => truth.to_string(),
        }
    }

    fn number(&self) -> Result<f64, String> {
        match self {
            Given::Number(number) => Ok(*number),
            Given::Text(text) => text.trim().parse().map_err(|_| format!("{text:?} is not a number")),
            Given::Truth(_) => Err("true and false are not numbers".to_owned()),
        }
    }

    fn is_true(&self) -> bool {
        match self {
            Given::Text(text) => !text.is_empty(),
            Given::Number(number) => *number != 0.0,
            Given::Truth(truth) => *truth,
        }
    }
}

#[cfg(test)]
mod tests;
