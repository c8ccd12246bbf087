//! Reads the test scripts of Prometheus.
//!
//! A script loads series and evaluates queries over them. A blank line ends a command, and a comment counts as one.

use super::memory::labels;
use crate::Query;
use crate::histograms::joined_hint;
use crate::plan::Kind;
use model::{Bucket, BucketLayout, LabelSet, NAME_LABEL, NativeHistogram, ResetHint, STALE};
use std::sync::{Arc, OnceLock};

#[derive(Debug)]
pub(super) enum Command {
    Clear,
    Load(Load),
    Eval(Eval),
}

#[derive(Debug)]
pub(super) struct Load {
    pub(super) interval_ms: i64,
    pub(super) series: Vec<(LabelSet, Vec<Item>)>,
    /// For some series, how long after each sample it starts, in milliseconds.
    pub(super) starts: Vec<(LabelSet, Vec<Option<i64>>)>,
    /// Classic histograms are there as native ones too.
    pub(super) converts_histograms: bool,
}

#[derive(Debug, Clone, PartialEq)]
pub(super) enum Item {
    Gap,
    Value(f64),
    /// A native histogram, and whether its reset hint was written.
    Histogram(Arc<NativeHistogram>, bool),
}

#[derive(Debug, Default)]
pub(super) struct Eval {
    pub(super) line: usize,
    pub(super) query: String,
    pub(super) first_ms: i64,
    /// An instant query has none.
    pub(super) range: Option<(i64, i64)>,
    pub(super) series: Vec<(LabelSet, Vec<Item>)>,
    pub(super) scalar: Option<f64>,
    pub(super) text: Option<String>,
    /// The times of the samples of a range.
    pub(super) raw: Option<(i64, i64)>,
    pub(super) is_ordered: bool,
    pub(super) fails: Option<Wanted>,
    pub(super) warnings: Vec<Wanted>,
    pub(super) infos: Vec<Wanted>,
    pub(super) has_no_warning: bool,
    pub(super) has_no_info: bool,
}

/// What a message has to be.
#[derive(Debug, Clone)]
pub(super) enum Wanted {
    Any,
    Text(String),
    Pattern(String),
}

impl Wanted {
    pub(super) fn fits(&self, message: &str) -> bool {
        match self {
            Wanted::Any => true,
            Wanted::Text(text) => message == text,
            Wanted::Pattern(pattern) => regex::Regex::new(pattern).unwrap().is_match(message),
        }
    }
}

pub(super) fn read(script: &str) -> Vec<Command> {
    let lines: Vec<&str> =
        script.lines().map(str::trim).map(|line| if line.starts_with('#') { "" } else { line }).collect();
    let mut commands = Vec::new();
    let mut next = 0;
    while next < lines.len() {
        let begin = next;
        next += 1;
        if lines[begin].is_empty() {
            continue;
        }
        if lines[begin] == "clear" {
            commands.push(Command::Clear);
            continue;
        }
        next += lines[next..].iter().take_while(|line| !line.is_empty()).count();
        let body = &lines[begin + 1..next];
        commands.push(match lines[begin].split_once(' ') {
            Some((word, interval)) if word.starts_with("load") => Command::Load(Load {
                interval_ms: duration(interval.trim()),
                series: body.iter().filter(|line| !line.contains("@st ")).map(|line| series(line)).collect(),
                starts: body.iter().filter_map(|line| line.split_once("@st ")).map(starts).collect(),
                converts_histograms: word == "load_with_nhcb",
            }),
            Some((word, rest)) if word.starts_with("eval") => Command::Eval(eval(begin + 1, word, rest, body)),
            _ => panic!("line {}: unknown command {:?}", begin + 1, lines[begin]),
        });
    }
    commands
}

fn eval(line: usize, word: &str, rest: &str, body: &[&str]) -> Eval {
    let mut eval = Eval { line, fails: (word == "eval_fail").then_some(Wanted::Any), ..Eval::default() };
    let mut words = rest.splitn(4, char::is_whitespace);
    match words.next().unwrap() {
        "instant" => {
            assert_eq!(words.next(), Some("at"), "line {line}");
            eval.first_ms = duration(words.next().unwrap());
            eval.query = words.next().unwrap().trim().to_owned();
        }
        _ => {
            // range from 0 to 5m step 1m query
            let words: Vec<&str> = rest.splitn(8, char::is_whitespace).collect();
            eval.first_ms = duration(words[2]);
            eval.range = Some((duration(words[4]), duration(words[6])));
            eval.query = words[7].trim().to_owned();
        }
    }
    for line in body {
        match line.strip_prefix("expect ") {
            Some(expectation) => expect(&mut eval, expectation.trim()),
            None => match line.parse::<f64>() {
                Ok(number) => eval.scalar = Some(number),
                Err(_) => eval.series.push(series(line)),
            },
        }
    }
    eval
}

fn expect(eval: &mut Eval, expectation: &str) {
    let (what, rest) = expectation.split_once(' ').unwrap_or((expectation, ""));
    let rest = rest.trim();
    let wanted = match rest.split_once(':') {
        Some(("msg", text)) => Wanted::Text(text.trim().to_owned()),
        Some(("regex", pattern)) => Wanted::Pattern(pattern.trim().to_owned()),
        _ => Wanted::Any,
    };
    match what {
        "fail" => eval.fails = Some(wanted),
        "warn" => eval.warnings.push(wanted),
        "info" => eval.infos.push(wanted),
        "no_warn" => eval.has_no_warning = true,
        "no_info" => eval.has_no_info = true,
        "ordered" => eval.is_ordered = true,
        "string" => eval.text = Some(unquoted(rest)),
        // range vector from 0 to 5m step 1m
        "range" => {
            let words: Vec<&str> = rest.split_whitespace().collect();
            eval.raw = Some((duration(words[2]), duration(words[6])));
        }
        _ => panic!("line {}: unknown expectation {expectation:?}", eval.line),
    }
}

/// `5m`, `1h30m`, `-10s`, or seconds.
pub(super) fn duration(text: &str) -> i64 {
    if let Some(later) = text.strip_prefix('-') {
        return -duration(later);
    }
    let units = [("ms", 1), ("s", 1_000), ("m", 60_000), ("h", 3_600_000), ("d", 86_400_000), ("", 1_000)];
    let (mut rest, mut total) = (text.trim_start_matches('+'), 0);
    while !rest.is_empty() {
        let (digits, after) = rest.split_at(rest.find(|next: char| !next.is_ascii_digit()).unwrap_or(rest.len()));
        let (unit, unit_ms) = units.into_iter().find(|(unit, _)| after.starts_with(unit)).unwrap();
        total += digits.parse::<i64>().unwrap() * unit_ms;
        rest = &after[unit.len()..];
    }
    total
}

fn unquoted(literal: &str) -> String {
    match &Query::parse(literal).unwrap().plan().kind {
        Kind::Text(text) => text.clone(),
        other => panic!("no text: {other:?}"),
    }
}

/// The two sides of `metric{a="b"}@st _ -1mx2 -30s-1mx2`.
fn starts((metric, words): (&str, &str)) -> (LabelSet, Vec<Option<i64>>) {
    let mut offsets = Vec::new();
    for word in words.split_whitespace() {
        let (first, count) = word.split_once('x').map_or((word, None), |(first, count)| (first, count.parse().ok()));
        if first == "_" {
            offsets.extend((0..count.unwrap_or(1)).map(|_| None));
            continue;
        }
        let step = first.rfind(['+', '-']).filter(|&place| place > 0);
        let (first, step) = step.map_or((first, "0"), |place| first.split_at(place));
        offsets.extend((0..=count.unwrap_or(0)).map(|index: i64| Some(duration(first) + index * duration(step))));
    }
    (series(metric).0, offsets)
}

/// `metric{a="b"} 1 2+1x5 _`.
fn series(line: &str) -> (LabelSet, Vec<Item>) {
    let mut pairs: Vec<(String, String)> = Vec::new();
    let name_end = line.find(|next: char| next == '{' || next.is_whitespace()).unwrap_or(line.len());
    let (name, mut rest) = line.split_at(name_end);
    if !name.is_empty() {
        pairs.push((NAME_LABEL.to_owned(), name.to_owned()));
    }
    if rest.starts_with('{') && !rest.starts_with("{{") {
        rest = &rest[1..];
        loop {
            rest = rest.trim_start_matches([' ', ',']);
            if let Some(after) = rest.strip_prefix('}') {
                rest = after;
                break;
            }
            let (name, after) = match quoted(rest) {
                Some((name, after)) => (name, after),
                None => {
                    let end = rest.find(['=', ' ']).unwrap();
                    (rest[..end].to_owned(), &rest[end..])
                }
            };
            match after.trim_start().strip_prefix('=') {
                Some(value) => {
                    let (value, after) = quoted(value.trim_start()).unwrap();
                    pairs.push((name, value));
                    rest = after;
                }
                None => {
                    pairs.push((NAME_LABEL.to_owned(), name));
                    rest = after;
                }
            }
        }
    }
    let pairs: Vec<(&str, &str)> = pairs.iter().map(|(name, value)| (name.as_str(), value.as_str())).collect();
    (labels(&pairs), items(rest))
}

fn quoted(text: &str) -> Option<(String, &str)> {
    let quote = text.chars().next().filter(|quote| matches!(quote, '"' | '\'' | '`'))?;
    let mut is_escaped = false;
    for (offset, next) in text.char_indices().skip(1) {
        if next == quote && !is_escaped {
            let end = offset + 1;
            return Some((unquoted(&text[..end]), &text[end..]));
        }
        is_escaped = next == '\\' && !is_escaped;
    }
    None
}

fn items(text: &str) -> Vec<Item> {
    let mut items = Vec::new();
    let mut rest = text.trim_start();
    while !rest.is_empty() {
        if rest.starts_with("{{") {
            rest = histograms(rest, &mut items).trim_start();
            continue;
        }
        let end = rest.find(char::is_whitespace).unwrap_or(rest.len());
        sequence(&rest[..end], &mut items);
        rest = rest[end..].trim_start();
    }
    items
}

/// Reads `{{..}}`, `{{..}}x4` or `{{..}}+{{..}}x4`, and returns the text after it.
fn histograms<'t>(text: &'t str, items: &mut Vec<Item>) -> &'t str {
    let (first, mut rest) = text[2..].split_once("}}").unwrap();
    let (mut value, mut step) = (histogram(first), None);
    let is_falling = rest.starts_with('-');
    if rest.starts_with("+{{") || rest.starts_with("-{{") {
        let (second, after) = rest[3..].split_once("}}").unwrap();
        (step, rest) = (Some(histogram(second)), after);
    }
    let has_hint = text[..text.len() - rest.len()].contains("counter_reset_hint");
    let (repeats, rest) = rest.split_at(rest.find(char::is_whitespace).unwrap_or(rest.len()));
    for _ in 0..=repeats.strip_prefix('x').map_or(0, |count| count.parse().unwrap()) {
        items.push(Item::Histogram(Arc::new(value.clone()), has_hint));
        if let Some(step) = &step {
            if is_falling { value.subtract(step) } else { value.add(step) }.unwrap();
            value.reset_hint = joined_hint(value.reset_hint, step.reset_hint);
        }
    }
    rest
}

/// `schema:0 sum:5 count:4 buckets:[1 2 1]`.
fn histogram(text: &str) -> NativeHistogram {
    let pattern = || regex::Regex::new(r"(\w+):\s*(?:\[(.*?)\]|(\S+))").unwrap();
    static FIELD: OnceLock<regex::Regex> = OnceLock::new();
    let fields: Vec<[&str; 2]> =
        FIELD.get_or_init(pattern).captures_iter(text).map(|found| found.extract().1).collect();
    let field = |key: &str| fields.iter().find(|[name, _]| *name == key).map(|[_, value]| *value);
    let list = |key: &str| field(key).unwrap_or("").split_whitespace().map(|word| number(word).unwrap());
    let figure = |key: &str| list(key).next().unwrap_or(0.0);
    let buckets = |key: &str, offset: &str| {
        let indexes = field(offset).map_or(0, |offset| offset.parse().unwrap())..;
        indexes
            .zip(list(key))
            .map(|(index, count)| Bucket { index, count })
            .filter(|bucket| bucket.count != 0.0)
            .collect()
    };
    NativeHistogram {
        reset_hint: match field("counter_reset_hint") {
            None | Some("unknown") => ResetHint::Unknown,
            Some("reset") => ResetHint::Reset,
            Some("not_reset") => ResetHint::NotReset,
            Some("gauge") => ResetHint::Gauge,
            // Only our own scripts have it.
            Some("delta") => ResetHint::Delta,
            Some(other) => panic!("unknown hint {other:?}"),
        },
        layout: match field("schema").map_or(0, |schema| schema.parse().unwrap()) {
            -53 => BucketLayout::Custom(list("custom_values").collect()),
            scale => BucketLayout::Exponential { scale, zero_threshold: figure("z_bucket_w") },
        },
        count: figure("count"),
        sum: figure("sum"),
        zero_count: figure("z_bucket"),
        positive: buckets("buckets", "offset"),
        negative: buckets("n_buckets", "n_offset"),
    }
}

fn sequence(word: &str, items: &mut Vec<Item>) {
    if let Some(gaps) = word.strip_prefix('_') {
        let count = gaps.strip_prefix('x').map_or(1, |count| count.parse().unwrap());
        items.extend(std::iter::repeat_n(Item::Gap, count));
        return;
    }
    if word == "stale" {
        items.push(Item::Value(STALE));
        return;
    }
    if let Ok(value) = number(word) {
        items.push(Item::Value(value));
        return;
    }
    let (values, count) = word.rsplit_once('x').unwrap_or_else(|| panic!("unknown item {word:?}"));
    let count: usize = count.parse().unwrap();
    if let Ok(value) = number(values) {
        items.extend(std::iter::repeat_n(Item::Value(value), count + 1));
        return;
    }
    // The sign of the step is the last one that does not belong to an exponent.
    let places = values.char_indices().skip(1).filter(|&(place, next)| {
        matches!(next, '+' | '-') && !matches!(values.as_bytes()[place - 1], b'e' | b'E' | b'+' | b'-')
    });
    let (place, _) = places.last().unwrap_or_else(|| panic!("unknown item {word:?}"));
    let (start, step) = (number(&values[..place]).unwrap(), number(&values[place..]).unwrap());
    let mut value = start;
    for _ in 0..=count {
        items.push(Item::Value(value));
        value += step;
    }
}

fn number(text: &str) -> Result<f64, std::num::ParseFloatError> {
    // Signs may be doubled: `1--2x3`.
    text.replace("--", "").replace("+-", "-").parse()
}
