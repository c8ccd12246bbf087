//! The notations of Prometheus outside of queries: durations, and the series of its tests.
//!
//! A series is written `metric{a="b"} 1 2+1x5 _ stale {{count:2 sum:3}}`. Start at [`labels`] and [`items`].

use crate::histograms::joined_hint;
use basics::go_string;
use model::{Bucket, BucketLayout, LabelSet, NAME_LABEL, NativeHistogram, ResetHint, STALE};
use std::sync::Arc;

/// Most items of one series; a histogram counts once for each bucket.
const ITEMS_MAX: usize = 2_000_000;
/// Longest duration: 290 years, as in Prometheus.
const DURATION_MS_MAX: i64 = 9_200_000_000_000;

/// What a series has at one step.
#[derive(Debug, Clone, PartialEq)]
pub enum Item {
    /// No sample.
    Gap,
    /// A number, or the stale marker.
    Value(f64),
    /// A native histogram, and whether its reset hint was written.
    Histogram(Arc<NativeHistogram>, bool),
}

/// Reads `1h30m`, `1w` or `0`.
pub fn duration_ms(text: &str) -> Option<i64> {
    let duration = basics::quantity::parse_strict_duration(text).ok()?;
    i64::try_from(duration.as_millis()).ok().filter(|millis| *millis <= DURATION_MS_MAX)
}

/// Reads the `metric{a="b"}` that `text` begins with, and returns it with the text after it.
pub fn labels(text: &str) -> Option<(LabelSet, &str)> {
    let (name, rest) = text.split_at(text.find(|next: char| next == '{' || next.is_whitespace()).unwrap_or(text.len()));
    let mut pairs = vec![(Arc::from(NAME_LABEL), Arc::from(name))];
    let Some(mut rest) = rest.trim_start().strip_prefix('{').filter(|inside| !inside.starts_with('{')) else {
        return Some((LabelSet::new(pairs), rest));
    };
    loop {
        rest = rest.trim_start_matches(|next: char| next == ',' || next.is_whitespace());
        if let Some(after) = rest.strip_prefix('}') {
            return Some((LabelSet::new(pairs), after));
        }
        let (name, after) = go_string::parse_lossy(rest)
            .or_else(|| rest.find(['=', ' ']).map(|end| (rest[..end].to_owned(), &rest[end..])))?;
        let (name, (value, after)) = match after.trim_start().strip_prefix('=') {
            Some(value) => (name, go_string::parse_lossy(value.trim_start())?),
            None => (NAME_LABEL.to_owned(), (name, after)),
        };
        pairs.push((name.into(), value.into()));
        rest = after;
    }
}

/// An item is invalid, or makes its series too long.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("invalid or too long from {excerpt:?} on")]
pub struct ItemError {
    /// The first characters from that item on.
    excerpt: String,
}

/// Reads the values of a series.
pub fn items(text: &str) -> Result<Vec<Item>, ItemError> {
    let mut items = Vec::new();
    let mut available = ITEMS_MAX;
    let mut rest = text.trim_start();
    while !rest.is_empty() {
        let after = if rest.starts_with("{{") {
            histograms(rest, &mut items, &mut available)
        } else {
            let (word, after) = first_word(rest);
            sequence(word, &mut items, &mut available).map(|()| after)
        };
        rest = after.ok_or_else(|| ItemError { excerpt: rest.chars().take(40).collect() })?.trim_start();
    }
    Ok(items)
}

fn first_word(text: &str) -> (&str, &str) {
    text.split_at(text.find(char::is_whitespace).unwrap_or(text.len()))
}

/// Reads `{{..}}`, `{{..}}x4` or `{{..}}+{{..}}x4`, and returns the text after it.
fn histograms<'t>(text: &'t str, items: &mut Vec<Item>, available: &mut usize) -> Option<&'t str> {
    let (first, mut rest) = text[2..].split_once("}}")?;
    let mut value = histogram(first)?;
    let mut step = None;
    let is_falling = rest.starts_with('-');
    if rest.starts_with("+{{") || rest.starts_with("-{{") {
        let (second, after) = rest[3..].split_once("}}")?;
        step = Some(histogram(second)?);
        rest = after;
    }
    let has_hint = text[..text.len() - rest.len()].contains("counter_reset_hint");
    let (repeats, rest) = first_word(rest);
    for _ in 0..=if repeats.is_empty() { 0 } else { repeats.strip_prefix('x')?.parse::<usize>().ok()? } {
        *available = available.checked_sub(1 + value.bucket_count())?;
        items.push(Item::Histogram(Arc::new(value.clone()), has_hint));
        if let Some(step) = &step {
            if is_falling { value.subtract(step) } else { value.add(step) }.ok()?;
            value.reset_hint = joined_hint(value.reset_hint, step.reset_hint);
        }
    }
    Some(rest)
}

/// `schema:0 sum:5 count:4 buckets:[1 2 1]`.
fn histogram(text: &str) -> Option<NativeHistogram> {
    let mut fields = std::collections::BTreeMap::new();
    let mut rest = text;
    while let Some((key, after)) = rest.split_once(':') {
        let after = after.trim_start();
        let (value, after) = after.strip_prefix('[').map_or(Some(first_word(after)), |list| list.split_once(']'))?;
        fields.insert(key.trim(), value);
        rest = after;
    }
    let mut field = |key: &str| fields.remove(key);
    let bounds = parse_list(field("custom_values"))?;
    let zero_threshold = parse_or_zero(field("z_bucket_w"))?;
    let histogram = NativeHistogram {
        reset_hint: match field("counter_reset_hint") {
            None | Some("unknown") => ResetHint::Unknown,
            Some("reset") => ResetHint::Reset,
            Some("not_reset") => ResetHint::NotReset,
            Some("gauge") => ResetHint::Gauge,
            // Prometheus does not have this one.
            Some("delta") => ResetHint::Delta,
            Some(_) => return None,
        },
        layout: match field("schema").map_or(Some(0), |schema| schema.parse().ok())? {
            -53 => BucketLayout::Custom(bounds.into()),
            scale @ -10..=20 => BucketLayout::Exponential { scale, zero_threshold },
            _ => return None,
        },
        count: parse_or_zero(field("count"))?,
        sum: parse_or_zero(field("sum"))?,
        zero_count: parse_or_zero(field("z_bucket"))?,
        positive: parse_buckets(field("buckets"), field("offset"))?,
        negative: parse_buckets(field("n_buckets"), field("n_offset"))?,
    };
    (fields.is_empty() && rest.trim().is_empty()).then_some(histogram)
}

/// Parses the counts of consecutive buckets, and drops the empty ones.
fn parse_buckets(counts: Option<&str>, offset: Option<&str>) -> Option<Vec<Bucket>> {
    let indexes = offset.map_or(Some(0), |offset| offset.parse().ok())?..i32::MAX;
    let buckets = indexes.zip(parse_list(counts)?).map(|(index, count)| Bucket { index, count });
    Some(buckets.filter(|bucket| bucket.count != 0.0).collect())
}

/// Parses a number that defaults to 0.
fn parse_or_zero(value: Option<&str>) -> Option<f64> {
    value.map_or(Some(0.0), number)
}

/// Parses numbers separated by spaces; an absent list is empty.
fn parse_list(value: Option<&str>) -> Option<Vec<f64>> {
    value.unwrap_or("").split_whitespace().map(number).collect::<Option<Vec<f64>>>()
}

/// `1`, `1x3`, `1+2x3`, `_`, `_x3` or `stale`.
fn sequence(word: &str, items: &mut Vec<Item>, available: &mut usize) -> Option<()> {
    let (values, repeats) = match word.rsplit_once('x') {
        Some((values, count)) => (values, Some(count.parse::<usize>().ok()?)),
        None => (word, None),
    };
    let count = if values == "_" { repeats.unwrap_or(1) } else { repeats.unwrap_or(0).checked_add(1)? };
    *available = available.checked_sub(count)?;
    if values == "_" {
        items.extend(std::iter::repeat_n(Item::Gap, count));
    } else if let Some(value) = if word == "stale" { Some(STALE) } else { number(values) } {
        items.extend(std::iter::repeat_n(Item::Value(value), count));
    } else {
        // The sign of the step is the last one that does not belong to an exponent.
        let index = values
            .rmatch_indices(['+', '-'])
            .map(|(index, _)| index)
            .find(|index| *index > 0 && !values[..*index].ends_with(['e', 'E', '+', '-']))?;
        let start = number(&values[..index])?;
        let step = repeats.and(number(&values[index..]))?;
        items.extend(std::iter::successors(Some(start), |value| Some(value + step)).take(count).map(Item::Value));
    }
    Some(())
}

fn number(text: &str) -> Option<f64> {
    // Signs may be doubled: `1--2x3`.
    text.replace("--", "").replace("+-", "-").parse().ok()
}
