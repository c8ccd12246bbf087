//! Commands that compare a string before they change it, and so replace the scripts of locks: `DELEX`, `DELIFEQ`, `DIGEST`,
//! and the conditions of `SET`.

use crate::call::{Call, Stop};
use crate::context::Class;
use crate::error::CommandError;
use crate::value::Value;
use resp::{Command, DIGEST_BYTES};
use xxhash_rust::xxh3::xxh3_64;

/// `IFEQ`, `IFNE`, `IFDEQ` or `IFDNE` with its argument.
#[derive(Debug, Clone, Copy)]
pub(super) struct Condition<'r> {
    kind: ConditionKind,
    other: &'r [u8],
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct ConditionKind {
    wants_equal: bool,
    is_digest: bool,
}

impl<'r> Condition<'r> {
    /// The condition that begins at an index.
    pub(super) fn at(call: &Call<'_, 'r, '_>, index: usize) -> Option<Condition<'r>> {
        let kinds = [("ifeq", true, false), ("ifne", false, false), ("ifdeq", true, true), ("ifdne", false, true)];
        let (_, wants_equal, is_digest) = kinds.into_iter().find(|(word, ..)| call.is_word(index, word))?;
        Some(Condition { kind: ConditionKind { wants_equal, is_digest }, other: call.request.get(index + 1)? })
    }

    pub(super) fn is_like(&self, other: &Condition<'_>) -> bool {
        self.kind == other.kind
    }

    /// Whether it holds for a string. A missing one equals nothing.
    pub(super) fn holds(&self, text: Option<&[u8]>) -> Result<bool, CommandError> {
        let is_equal = match text {
            None => false,
            Some(text) if !self.kind.is_digest => text == self.other,
            Some(_) if self.other.len() != DIGEST_BYTES => return Err(CommandError::other(resp::BAD_DIGEST)),
            Some(text) => text_digest(text).as_bytes().eq_ignore_ascii_case(self.other),
        };
        Ok(is_equal == self.kind.wants_equal)
    }
}

fn text_digest(text: &[u8]) -> String {
    format!("{:016x}", xxh3_64(text))
}

pub(super) fn digest(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let digest = call.db.read::<Vec<u8>>(call.ctx, call.request.arg(1))?.map(|text| text_digest(text));
    call.reply.bulk_or_null(digest.as_ref().map(String::as_bytes));
    Ok(())
}

/// `DELEX key [condition]`
pub(super) fn delex(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    match call.request.len() {
        2 => return super::keys::del(call),
        4 => {}
        _ => return Err(call.arity_error(Command::Delex)),
    }
    let condition = Condition::at(call, 2);
    let is_met = match call.db.value(call.ctx, call.request.arg(1)) {
        None => false,
        Some(Value::Text(text)) => {
            let unknown = CommandError::other("ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE");
            condition.ok_or(unknown)?.holds(Some(text))?
        }
        Some(_) => {
            return Err(CommandError::other("ERR Key should be of string type if conditions are specified").into());
        }
    };
    delete_if(call, is_met)
}

pub(super) fn delifeq(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let text = call.db.read::<Vec<u8>>(call.ctx, call.request.arg(1))?;
    let is_met = text.is_some_and(|text| text == call.request.arg(2));
    delete_if(call, is_met)
}

fn delete_if(call: &mut Call<'_, '_, '_>, is_met: bool) -> Result<(), Stop> {
    let key = call.key();
    if is_met && call.db.remove(call.ctx, key) {
        call.changed(key, Class::Generic, "del");
    }
    call.reply.flag(is_met);
    Ok(())
}
