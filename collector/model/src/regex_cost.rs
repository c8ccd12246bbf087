//! Estimates the work of expanding the character classes of a regular expression.
//!
//! The size limit of the crate `regex` applies to the finished program. Before that each Unicode class is copied from its table, and
//! under `(?i)` each character of a class is visited. That work cannot be interrupted, so both query languages bound it beforehand.

use regex_syntax::ast::{self, Ast, ClassSetBinaryOp, ClassSetItem, Flag, Flags};
use std::convert::Infallible;

/// The width of a class that may hold any character.
const ALL_CHARACTERS: u64 = 0x11_0000;
/// The width of `\w`, the widest of `\w`, `\d` and `\s`.
const WORD_CHARACTERS: u64 = 150_000;
/// Copying the table of a Unicode class, which takes some kilobytes.
const TABLE_COST: u64 = 20_000;
/// Making a class in brackets.
const BRACKET_COST: u64 = 1_000;

/// Estimates the work in characters visited. A text that is not a regular expression costs nothing.
pub fn regex_cost(pattern: &str) -> u64 {
    let Ok(tree) = ast::parse::Parser::new().parse(pattern) else { return 0 };
    let Ok(cost) = ast::visit(&tree, Cost::default());
    cost
}

#[derive(Default)]
struct Cost {
    sum: u64,
    /// Stays set after the end of its group, which errs on the high side.
    ignores_case: bool,
}

impl Cost {
    fn note_flags(&mut self, flags: Option<&Flags>) {
        self.ignores_case |= flags.and_then(|flags| flags.flag_state(Flag::CaseInsensitive)) == Some(true);
    }

    fn folding(&self, characters: u64) -> u64 {
        if self.ignores_case { characters } else { 0 }
    }
}

impl ast::Visitor for Cost {
    type Output = u64;
    type Err = Infallible;

    fn finish(self) -> Result<u64, Infallible> {
        Ok(self.sum)
    }

    fn visit_pre(&mut self, node: &Ast) -> Result<(), Infallible> {
        match node {
            Ast::Flags(set) => self.note_flags(Some(&set.flags)),
            Ast::Group(group) => self.note_flags(group.flags()),
            Ast::ClassUnicode(_) => self.sum += TABLE_COST + self.folding(ALL_CHARACTERS),
            Ast::ClassBracketed(_) => self.sum += BRACKET_COST,
            _ => {}
        }
        Ok(())
    }

    fn visit_class_set_item_pre(&mut self, item: &ClassSetItem) -> Result<(), Infallible> {
        self.sum += match item {
            ClassSetItem::Range(range) => self.folding(u64::from(range.end.c).abs_diff(u64::from(range.start.c))),
            ClassSetItem::Unicode(_) => TABLE_COST + self.folding(ALL_CHARACTERS),
            ClassSetItem::Perl(class) if !class.negated => self.folding(WORD_CHARACTERS),
            ClassSetItem::Ascii(class) if !class.negated => 0,
            ClassSetItem::Perl(_) | ClassSetItem::Ascii(_) | ClassSetItem::Bracketed(_) => self.folding(ALL_CHARACTERS),
            ClassSetItem::Empty(_) | ClassSetItem::Literal(_) | ClassSetItem::Union(_) => 0,
        };
        Ok(())
    }

    fn visit_class_set_binary_op_pre(&mut self, _: &ClassSetBinaryOp) -> Result<(), Infallible> {
        self.sum += self.folding(ALL_CHARACTERS);
        Ok(())
    }
}
