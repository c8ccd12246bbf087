//! Sorted-set operations: `ZUNION`, `ZINTER`, `ZDIFF`, and their `STORE` forms. Members of plain sets have score 1.

use super::set_algebra::{count_limit, counted_keys};
use super::sorted_ranges::store;
use super::sorted_sets::write_members;
use crate::call::{Call, Stop};
use crate::error::CommandError;
use crate::sorted_set::SortedSet;
use crate::value::Value;
use crate::weight::Weigh;
use resp::parse_float;
use std::collections::BTreeMap;

/// How sets are combined.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum SetOperation {
    Union,
    Intersection,
    Difference,
}

/// How the scores of one member are aggregated.
#[derive(Debug, Clone, Copy)]
enum Sum {
    Added,
    Lowest,
    Highest,
    /// Each score counts as 1, and they are added.
    Counted,
}

impl Sum {
    fn add(self, left: f64, right: f64) -> f64 {
        match self {
            // Infinite scores with opposite signs are zero together.
            Sum::Added | Sum::Counted => Some(left + right).filter(|sum| !sum.is_nan()).unwrap_or_default(),
            Sum::Lowest => left.min(right),
            Sum::Highest => left.max(right),
        }
    }
}

/// The parsed arguments.
struct Query<'r> {
    keys: Vec<&'r [u8]>,
    weights: Vec<f64>,
    sum: Sum,
    with_scores: bool,
}

/// Like [`counted_keys`], with the errors of sorted sets.
fn input_keys<'r>(call: &Call<'_, 'r, '_>, index: usize) -> Result<(Vec<&'r [u8]>, usize), CommandError> {
    call.integer(index)?;
    counted_keys(call, index).map_err(|error| match error {
        CommandError::NoKeys => {
            let name = String::from_utf8_lossy(call.arg(0)).to_lowercase();
            CommandError::other(format!("ERR at least 1 input key is needed for '{name}' command"))
        }
        _ => CommandError::Syntax,
    })
}

fn query<'r>(call: &Call<'_, 'r, '_>, index: usize, way: SetOperation) -> Result<Query<'r>, CommandError> {
    let (keys, rest) = input_keys(call, index)?;
    let mut query = Query { weights: vec![1.0; keys.len()], keys, sum: Sum::Added, with_scores: false };
    let is_stored = index == 2;
    let mut at = rest;
    while at < call.request.len() {
        if way != SetOperation::Difference && call.is_word(at, "weights") && call.request.len() - at > query.keys.len()
        {
            for (index, weight) in query.weights.iter_mut().enumerate() {
                let text = call.arg(at + 1 + index);
                *weight = parse_float(text).ok_or(CommandError::other("ERR weight value is not a float"))?;
            }
            at += query.keys.len();
        } else if way != SetOperation::Difference && call.is_word(at, "aggregate") && at + 1 < call.request.len() {
            at += 1;
            query.sum = match call.arg(at).to_ascii_lowercase().as_slice() {
                b"sum" => Sum::Added,
                b"min" => Sum::Lowest,
                b"max" => Sum::Highest,
                b"count" => Sum::Counted,
                _ => return Err(CommandError::Syntax),
            };
        } else if call.is_word(at, "withscores") && !is_stored {
            query.with_scores = true;
        } else {
            return Err(CommandError::Syntax);
        }
        at += 1;
    }
    Ok(query)
}

/// The members under a key with their weighted scores.
fn scores(call: &mut Call<'_, '_, '_>, key: &[u8], weight: f64) -> Result<BTreeMap<Box<[u8]>, f64>, CommandError> {
    // They are held temporarily, sorted by name, and then again in the result.
    let bytes = call.db.peek(call.ctx, key).map_or(0, |entry| entry.value.weight());
    call.ctx.borrow_memory(bytes.saturating_mul(2))?;
    match call.db.value(call.ctx, key) {
        None => Ok(BTreeMap::new()),
        Some(Value::Sorted(set)) => {
            Ok(set.iter().map(|(member, score)| (member.into(), apply_weight(weight, score))).collect())
        }
        Some(Value::Set(set)) => Ok(set.keys().map(|member| (member.into(), apply_weight(weight, 1.0))).collect()),
        Some(Value::Text(_) | Value::Hash(_) | Value::List(_) | Value::Stream(_)) => Err(CommandError::WrongType),
    }
}

/// Multiplies a score by its weight; NaN becomes zero.
fn apply_weight(weight: f64, score: f64) -> f64 {
    Some(score * weight).filter(|score| !score.is_nan()).unwrap_or_default()
}

fn together(call: &mut Call<'_, '_, '_>, query: &Query<'_>, way: SetOperation) -> Result<SortedSet, CommandError> {
    let mut result: Option<BTreeMap<Box<[u8]>, f64>> = None;
    for (key, weight) in query.keys.iter().zip(&query.weights) {
        let mut next = scores(call, key, *weight)?;
        if matches!(query.sum, Sum::Counted) {
            for score in next.values_mut() {
                *score = *weight;
            }
        }
        let Some(result) = &mut result else {
            result = Some(next);
            continue;
        };
        match way {
            SetOperation::Union => {
                for (member, score) in next {
                    result.entry(member).and_modify(|old| *old = query.sum.add(*old, score)).or_insert(score);
                }
            }
            SetOperation::Intersection => result.retain(|member, old| match next.get(member) {
                None => false,
                Some(score) => {
                    *old = query.sum.add(*old, *score);
                    true
                }
            }),
            SetOperation::Difference => result.retain(|member, _| !next.contains_key(member)),
        }
    }
    let mut set = SortedSet::new(call.db.seed());
    for (member, score) in result.into_iter().flatten() {
        set.insert(&member, score);
    }
    Ok(set)
}

fn respond(call: &mut Call<'_, '_, '_>, way: SetOperation) -> Result<(), Stop> {
    let query = query(call, 1, way)?;
    let set = together(call, &query, way)?;
    write_members(call.reply, &set.iter().collect::<Vec<_>>(), query.with_scores);
    Ok(())
}

fn keep(call: &mut Call<'_, '_, '_>, way: SetOperation, event: &'static str) -> Result<(), Stop> {
    let query = query(call, 2, way)?;
    let set = together(call, &query, way)?;
    store(call, call.arg(1), set, event);
    Ok(())
}

pub(super) fn zunion(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    respond(call, SetOperation::Union)
}

pub(super) fn zinter(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    respond(call, SetOperation::Intersection)
}

pub(super) fn zdiff(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    respond(call, SetOperation::Difference)
}

pub(super) fn zunionstore(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    keep(call, SetOperation::Union, "zunionstore")
}

pub(super) fn zinterstore(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    keep(call, SetOperation::Intersection, "zinterstore")
}

pub(super) fn zdiffstore(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    keep(call, SetOperation::Difference, "zdiffstore")
}

pub(super) fn zintercard(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let (keys, rest) = input_keys(call, 1)?;
    let limit = count_limit(call, rest)?;
    let query = Query { weights: vec![1.0; keys.len()], keys, sum: Sum::Added, with_scores: false };
    let count = together(call, &query, SetOperation::Intersection)?.len();
    call.reply.count(count.min(limit));
    Ok(())
}
