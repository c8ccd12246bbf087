//! A shape as it is judged: its text, and what is known of its variables.

use crate::splitter::PLACEHOLDER;
use crate::variable_form::VariableForm;

/// A shape's text and the forms of its variables.
#[derive(Debug, Clone, Copy)]
pub struct ShapeText<'a> {
    text: &'a str,
    forms: Option<&'a [VariableForm]>,
}

/// A piece of a shape.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ShapePiece<'a> {
    /// Text that is the same in all of its messages, byte for byte.
    Fixed(&'a str),
    /// A variable.
    Variable(&'a VariableForm),
}

impl<'a> ShapeText<'a> {
    /// There is one form for each placeholder ([`crate::ShapeForms::keep_fitting`]).
    pub fn new(text: &'a str, forms: Option<&'a [VariableForm]>) -> ShapeText<'a> {
        ShapeText { text, forms }
    }

    /// The shape's text.
    pub fn text(self) -> &'a str {
        self.text
    }

    /// The forms of its variables in their order; `None` where they are not known.
    pub fn forms(self) -> Option<&'a [VariableForm]> {
        self.forms
    }

    /// Its pieces, in their order. Each text of the shape is made of the same fixed ones, with a value that the form covers
    /// for each variable.
    pub fn pieces(self) -> impl Iterator<Item = ShapePiece<'a>> {
        self.text.split(PLACEHOLDER).enumerate().flat_map(move |(number, fixed)| {
            let variable = number.checked_sub(1).map(|before| ShapePiece::Variable(self.variable_form(before)));
            variable.into_iter().chain((!fixed.is_empty()).then_some(ShapePiece::Fixed(fixed)))
        })
    }

    /// Returns the form of a variable. An unknown form allows any value.
    fn variable_form(self, number: usize) -> &'a VariableForm {
        self.forms.and_then(|forms| forms.get(number)).unwrap_or(&VariableForm::ANY)
    }
}
