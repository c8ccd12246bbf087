//! Reads the test scripts of Prometheus.
//!
//! A script loads series and evaluates queries over them. A blank line ends a command, and a comment counts as one.

use crate::notation;
pub(super) use crate::notation::Item;
use model::LabelSet;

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
    pub(super) fails: Option<ExpectedMessage>,
    pub(super) warnings: Vec<ExpectedMessage>,
    pub(super) infos: Vec<ExpectedMessage>,
    pub(super) has_no_warning: bool,
    pub(super) has_no_info: bool,
}

/// What a message has to be.
#[derive(Debug, Clone)]
pub(super) enum ExpectedMessage {
    Any,
    Text(String),
    Pattern(String),
}

impl ExpectedMessage {
    pub(super) fn fits(&self, message: &str) -> bool {
        match self {
            ExpectedMessage::Any => true,
            ExpectedMessage::Text(text) => message == text,
            ExpectedMessage::Pattern(pattern) => regex::Regex::new(pattern).unwrap().is_match(message),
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
                starts: body
                    .iter()
                    .filter_map(|line| line.split_once("@st "))
                    .map(|(metric, words)| starts(metric, words))
                    .collect(),
                converts_histograms: word == "load_with_nhcb",
            }),
            Some((word, rest)) if word.starts_with("eval") => Command::Eval(eval(begin + 1, word, rest, body)),
            _ => panic!("line {}: unknown command {:?}", begin + 1, lines[begin]),
        });
    }
    commands
}

fn eval(line: usize, word: &str, rest: &str, body: &[&str]) -> Eval {
    let mut eval = Eval { line, fails: (word == "eval_fail").then_some(ExpectedMessage::Any), ..Eval::default() };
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
        Some(("msg", text)) => ExpectedMessage::Text(text.trim().to_owned()),
        Some(("regex", pattern)) => ExpectedMessage::Pattern(pattern.trim().to_owned()),
        _ => ExpectedMessage::Any,
    };
    match what {
        "fail" => eval.fails = Some(wanted),
        "warn" => eval.warnings.push(wanted),
        "info" => eval.infos.push(wanted),
        "no_warn" => eval.has_no_warning = true,
        "no_info" => eval.has_no_info = true,
        "ordered" => eval.is_ordered = true,
        "string" => eval.text = Some(basics::go_string::parse_lossy(rest).unwrap().0),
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
    let mut rest = text.trim_start_matches('+');
    let mut total = 0;
    while !rest.is_empty() {
        let (digits, after) = rest.split_at(rest.find(|next: char| !next.is_ascii_digit()).unwrap_or(rest.len()));
        let (unit, unit_ms) = units.into_iter().find(|(unit, _)| after.starts_with(unit)).unwrap();
        total += digits.parse::<i64>().unwrap() * unit_ms;
        rest = &after[unit.len()..];
    }
    total
}

/// The two sides of `metric{a="b"}@st _ -1mx2 -30s-1mx2`.
fn starts(metric: &str, words: &str) -> (LabelSet, Vec<Option<i64>>) {
    let mut offsets = Vec::new();
    for word in words.split_whitespace() {
        let (first, count) = word.split_once('x').map_or((word, None), |(first, count)| (first, count.parse().ok()));
        if first == "_" {
            offsets.extend((0..count.unwrap_or(1)).map(|_| None));
            continue;
        }
        let step = first.rfind(['+', '-']).filter(|&index| index > 0);
        let (first, step) = step.map_or((first, "0"), |index| first.split_at(index));
        offsets.extend((0..=count.unwrap_or(0)).map(|index: i64| Some(duration(first) + index * duration(step))));
    }
    (series(metric).0, offsets)
}

/// `metric{a="b"} 1 2+1x5 _`.
fn series(line: &str) -> (LabelSet, Vec<Item>) {
    let (labels, values) = notation::labels(line).unwrap_or_else(|| panic!("no series: {line}"));
    (labels, notation::items(values).unwrap())
}
