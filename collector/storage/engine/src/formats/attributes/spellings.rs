//! Decides which spelling of a key gets a column when several differ only in case.
//!
//! Many programs that read parts treat `User` and `user` as one column: Spark refuses such a file, and DuckDB puts the
//! values of one under the name of the other as soon as it reads two parts together. So in a whole store the first
//! spelling that gets a column keeps it, and the others are stored in the list.
//!
//! This state is only in memory. It is read from the existing parts before the first new one is written, and no result
//! depends on it: at worst an unreadable part leads to two columns, as in older stores.

use super::TypedKey;
use parking_lot::Mutex;
use std::collections::HashMap;
use std::sync::Once;

/// Most keys that are remembered. Later keys get columns only if they have no capitals, because those cannot collide.
const KEYS_MAX: usize = 65_536;

/// The spellings that have columns.
#[derive(Debug)]
pub(crate) struct Spellings {
    /// By their lower-case form.
    kept: Mutex<HashMap<Box<str>, Box<str>>>,
    learned: Once,
}

impl Default for Spellings {
    fn default() -> Spellings {
        Spellings { kept: Mutex::default(), learned: Once::new() }
    }
}

impl Spellings {
    /// Registers the existing columns, older ones first. Only the first call has an effect.
    pub(crate) fn learn(&self, columns: impl FnOnce() -> Vec<TypedKey>) {
        self.learned.call_once(|| {
            self.keep(columns(), usize::MAX);
        });
    }

    /// Returns the first `count_max` of these keys that may have columns, and registers their spelling.
    pub(crate) fn keep(&self, typed: Vec<TypedKey>, count_max: usize) -> Vec<TypedKey> {
        let mut kept = self.kept.lock();
        let mut columns = Vec::new();
        for typed in typed {
            if columns.len() < count_max && claim_spelling(&mut kept, &typed) {
                columns.push(typed);
            }
        }
        columns
    }
}

/// Whether this spelling of a key may have a column. The first spelling is remembered while there is capacity.
fn claim_spelling(kept: &mut HashMap<Box<str>, Box<str>>, typed: &TypedKey) -> bool {
    let small: Box<str> = typed.key.to_lowercase().into();
    match kept.get(&small) {
        Some(spelling) => *spelling == typed.key,
        None if kept.len() >= KEYS_MAX => small == typed.key,
        None => {
            kept.insert(small, typed.key.clone());
            true
        }
    }
}

#[cfg(test)]
mod tests;
