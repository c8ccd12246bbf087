//! `| logfmt` and `| logfmt label="key"`.
//!
//! Pairs are taken from any line, and other words are passed over. [`model::logfmt`] cannot do that: it decides whether
//! a whole line is logfmt, and stops at the first word that is not.

use crate::entry::Entry;
use model::find_closing_quote;
use model::logfmt::push_unescaped;

pub(super) fn extract(line: &str, chosen: &[(Box<str>, Box<str>)], entry: &mut Entry<'_>) {
    let mut rest = line;
    let mut value = String::new();
    while !rest.is_empty() {
        let (key, behind) = rest.split_at(rest.find(|next| is_space(next) || next == '=').unwrap_or(rest.len()));
        value.clear();
        rest = match behind.strip_prefix('=') {
            Some(quoted) if quoted.starts_with('"') => {
                let Some(length) = find_closing_quote(&quoted.as_bytes()[1..], 0, b'"') else { return };
                push_unescaped(&quoted[1..=length], &mut value);
                &quoted[length + 2..]
            }
            Some(plain) => {
                let (plain, behind) = plain.split_at(plain.find(is_space).unwrap_or(plain.len()));
                value.push_str(plain);
                behind
            }
            None => behind,
        }
        .trim_start_matches(is_space);
        if value.is_empty() || key.is_empty() || key.contains('"') {
            continue;
        }
        if chosen.is_empty() {
            entry.extract(key, &value);
        }
        for (name, _) in chosen.iter().filter(|(_, wanted)| **wanted == *key) {
            entry.extract(name, &value);
        }
    }
}

/// Whether the character separates pairs, as spaces and the control characters below them do.
fn is_space(next: char) -> bool {
    next <= ' '
}
