//! Which arguments of a request are keys.

use super::Command;
use crate::number::parse_unsigned;
use crate::request::Request;
use crate::slot::key_slot;

/// The keys of a request are in several cluster slots, which a cluster refuses.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the keys of the request are in several slots")]
pub struct SeveralSlots;

/// The positions of a command's keys among its arguments.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct KeyLocations {
    /// The first key; 0 when there is none.
    pub first: usize,
    /// The last key; below zero it is counted from the end.
    pub last: i32,
    /// From one key to the next.
    pub step: usize,
}

impl Command {
    /// The argument indexes of the keys in a request for this command.
    pub fn keys(self, request: &Request<'_>) -> Vec<usize> {
        match self {
            Command::Lmpop | Command::Zmpop | Command::Sintercard | Command::Zdiff | Command::Zinter => {
                counted(request, 1)
            }
            Command::Zintercard | Command::Zunion => counted(request, 1),
            Command::Blmpop | Command::Bzmpop => counted(request, 2),
            Command::Eval | Command::EvalRo | Command::Evalsha | Command::EvalshaRo => counted(request, 2),
            Command::Fcall | Command::FcallRo => counted(request, 2),
            Command::Zdiffstore | Command::Zinterstore | Command::Zunionstore => {
                let mut keys = vec![1];
                keys.extend(counted(request, 2));
                keys
            }
            Command::Msetex => {
                let count = counted(request, 1).len();
                (2..request.len()).step_by(2).take(count).collect()
            }
            Command::Xread | Command::Xreadgroup => streams(request),
            Command::Sort | Command::Georadius | Command::Georadiusbymember => {
                let mut keys = vec![1];
                let positions = 2..request.len();
                keys.extend(
                    positions
                        .filter(|index| is_store_option(request, *index))
                        .map(|index| index + 1)
                        .filter(|index| *index < request.len()),
                );
                keys
            }
            // A subcommand precedes the key.
            Command::Object | Command::Xinfo | Command::Xgroup if request.len() > 2 => vec![2],
            Command::Memory if request.arg(1).eq_ignore_ascii_case(b"usage") && request.len() > 2 => vec![2],
            _ => self.fixed(request.len()),
        }
    }

    /// The cluster slot of a request's keys; `None` without keys.
    ///
    /// # Errors
    /// [`SeveralSlots`]
    pub fn slot(self, request: &Request<'_>) -> Result<Option<u16>, SeveralSlots> {
        if self.key_locations() == (KeyLocations { first: 1, last: 1, step: 1 }) && !self.flags().has_movable_keys() {
            return Ok(request.get(1).map(key_slot));
        }
        let mut slots = self.keys(request).into_iter().map(|index| key_slot(request.arg(index)));
        let first = slots.next();
        if slots.all(|slot| Some(slot) == first) { Ok(first) } else { Err(SeveralSlots) }
    }

    fn fixed(self, count: usize) -> Vec<usize> {
        let KeyLocations { first, last, step } = self.key_locations();
        if first == 0 || step == 0 {
            return Vec::new();
        }
        let last = match usize::try_from(last) {
            Ok(last) => last,
            Err(_) => count.saturating_sub(usize::try_from(last.unsigned_abs()).unwrap_or(count)),
        };
        (first..=last.min(count.saturating_sub(1))).step_by(step).collect()
    }
}

/// Whether the argument is an option that a destination key follows.
fn is_store_option(request: &Request<'_>, index: usize) -> bool {
    request.is_word(index, "store") || request.is_word(index, "storedist")
}

/// The keys that follow their count, which is at `index`.
fn counted(request: &Request<'_>, index: usize) -> Vec<usize> {
    let count = request.get(index).and_then(parse_unsigned).and_then(|count| usize::try_from(count).ok());
    let first = index + 1;
    (first..first.saturating_add(count.unwrap_or(0)).min(request.len())).collect()
}

/// The first half of the arguments after `STREAMS`.
fn streams(request: &Request<'_>) -> Vec<usize> {
    let mut index = 1;
    loop {
        let Some(word) = request.get(index) else { return Vec::new() };
        if word.eq_ignore_ascii_case(b"streams") {
            break;
        }
        // A group or a consumer may be named `streams`.
        index += if word.eq_ignore_ascii_case(b"group") { 3 } else { 1 };
    }
    let first = index + 1;
    let count = (request.len() - first) / 2;
    (first..first + count).collect()
}
