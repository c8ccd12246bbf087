//! Chooses indexed counts from the requests of text lines, and counts their right answers there.
//!
//! The two languages differ: Outrigger ignores case, splits words at `_` and also searches attributes; VictoriaLogs does none of
//! that by default. So a text is asked for only if the strictest and the loosest reading find the same records. Each side then gets
//! its plainest, fastest form of the query, and both owe the same count.
//!
//! Start at [`choose`].

use super::queries::{Language, Query, Run};
use crate::workloads::random::Random;
use opentelemetry_proto::tonic::collector::logs::v1::ExportLogsServiceRequest;
use opentelemetry_proto::tonic::common::v1::{AnyValue, KeyValue, any_value};
use prost::Message;
use regex::Regex;
use std::collections::{HashMap, HashSet};
use std::io;

/// Timed queries of each kind, and one that warms up.
const QUERIES: usize = 12;
/// Records that queries are drawn from. Most texts are ambiguous or drawn twice.
const DRAWS: usize = 2_000;
/// Shorter words are nearly always part of some other word too.
const WORD_LETTERS_MIN: usize = 4;

/// What is counted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Kind {
    User,
    ServiceAndWord,
    Word,
    Phrase,
}

/// In the order of the table's rows.
const KINDS: [(Kind, &str); 4] = [
    (Kind::User, "indexed count of one user"),
    (Kind::ServiceAndWord, "indexed count of a service and a word"),
    (Kind::Word, "indexed count of a word"),
    (Kind::Phrase, "indexed count of a phrase"),
];

/// What queries see of the records. Records with the same service and body are kept once, with their number.
#[derive(Default)]
struct SentRecords {
    services: HashMap<String, HashMap<String, u64>>,
    users: HashMap<String, u64>,
    /// The distinct strings among all attributes.
    values: HashSet<String>,
    /// Records spread evenly over the day: service, body and user.
    drawn: Vec<[String; 3]>,
}

/// Returns a query for each of [`KINDS`], whose runs all differ and match a record. Also returns the most frequent of their words.
pub(super) fn choose(requests: &[Vec<u8>]) -> io::Result<(Vec<Query>, String)> {
    let sent = SentRecords::read(requests)?;
    let values = sent.values.iter().map(String::as_str).collect::<Vec<_>>().join("\n");
    let mut random = Random::new(0);
    let mut all = Vec::new();
    let mut frequent = (None, String::new());
    for (kind, name) in KINDS {
        let mut tried = HashSet::new();
        let mut chosen = Vec::new();
        for _ in 0..DRAWS {
            let [service, body, user] = &sent.drawn[random.pick(sent.drawn.len())];
            let texts = texts_in(body, if kind == Kind::Phrase { 2 } else { 1 });
            let text = match kind {
                Kind::User => user,
                _ if texts.is_empty() => continue,
                Kind::ServiceAndWord | Kind::Word | Kind::Phrase => &texts[random.pick(texts.len())],
            };
            if tried.insert(text.clone())
                && let Some(run) = sent.case(kind, service, text, &values)
            {
                if kind == Kind::Word {
                    frequent = frequent.max((run.count, text.clone()));
                }
                chosen.push(run);
            }
            if chosen.len() == QUERIES {
                break;
            }
        }
        if chosen.len() < QUERIES {
            return Err(io::Error::other(format!("the lines yield only {} queries of kind {kind:?}", chosen.len())));
        }
        all.push(Query { name: name.to_owned(), is_summarized: false, runs: chosen });
    }
    Ok((all, frequent.1))
}

/// The query that checks that a side has all records.
pub(super) fn count_all(records: u64) -> Query {
    let run = count_matches([(Language::Search, "*"), (Language::LogsQl, "*")], records);
    Query { name: "count of all records".to_owned(), is_summarized: false, runs: vec![run] }
}

fn count_matches(filters: [(Language, &str); 2], count: u64) -> Run {
    let forms = filters.map(|(language, filter)| (language, format!("{filter} | stats count()")));
    Run { forms: forms.into(), count: Some(count) }
}

impl SentRecords {
    fn read(requests: &[Vec<u8>]) -> io::Result<SentRecords> {
        let mut sent = SentRecords::default();
        let mut random = Random::new(1);
        let draws_each = DRAWS.div_ceil(requests.len());
        for request in requests {
            let request = ExportLogsServiceRequest::decode(request.as_slice()).map_err(io::Error::other)?;
            let mut records = Vec::new();
            for logs in &request.resource_logs {
                let resource = logs.resource.as_ref().map_or(&[][..], |resource| &resource.attributes);
                sent.note_values(resource);
                let service = attribute_value(resource, "service.name");
                for record in logs.scope_logs.iter().flat_map(|scope| &scope.log_records) {
                    sent.note_values(&record.attributes);
                    records.push([
                        service,
                        value_text(record.body.as_ref()),
                        attribute_value(&record.attributes, "user.id"),
                    ]);
                }
            }
            sent.drawn.extend((0..draws_each).map(|_| records[random.pick(records.len())].map(str::to_owned)));
            for [service, body, user] in records {
                *sent.services.entry(service.to_owned()).or_default().entry(body.to_owned()).or_default() += 1;
                *sent.users.entry(user.to_owned()).or_default() += 1;
            }
        }
        Ok(sent)
    }

    fn note_values(&mut self, attributes: &[KeyValue]) {
        for text in attributes.iter().map(|attribute| value_text(attribute.value.as_ref())) {
            if !self.values.contains(text) {
                self.values.insert(text.to_owned());
            }
        }
    }

    /// Returns `None` where the two languages could disagree. `values` holds all strings among the attributes.
    fn case(&self, kind: Kind, service: &str, text: &str, values: &str) -> Option<Run> {
        let quoted = format!("\"{text}\"");
        let everywhere = || count_text(text, self.services.values().flatten(), values);
        let (ours, peers, count) = match kind {
            Kind::User => (format!("user.id={quoted}"), format!("user.id:={quoted}"), *self.users.get(text)?),
            Kind::ServiceAndWord => (
                format!("service=\"{service}\" {quoted}"),
                format!("{{service.name=\"{service}\"}} {quoted}"),
                count_text(text, self.services.get(service)?.iter(), values)?,
            ),
            Kind::Word | Kind::Phrase => (quoted.clone(), quoted, everywhere()?),
        };
        Some(count_matches([(Language::Search, &ours), (Language::LogsQl, &peers)], count))
    }
}

/// Counts the records that have `text` as whole words; `None` if a looser reading finds more.
fn count_text<'b>(text: &str, bodies: impl Iterator<Item = (&'b String, &'b u64)>, values: &str) -> Option<u64> {
    let regex = |pattern: String| Regex::new(&pattern).expect("a text is only letters and spaces");
    let loose = regex(format!("(?i-u:{})", text.replace(' ', "[[:punct:][:space:]]+")));
    let strict = regex(format!(r"(?:^|\W){text}(?:\W|$)"));
    if loose.is_match(values) {
        return None;
    }
    bodies.filter(|(body, _)| loose.is_match(body)).map(|(body, count)| strict.is_match(body).then_some(*count)).sum()
}

/// Runs of `words` words of ASCII letters, with one space between them.
fn texts_in(body: &str, words: usize) -> Vec<String> {
    let is_word = |word: &&str| word.len() >= WORD_LETTERS_MIN && word.bytes().all(|byte| byte.is_ascii_alphabetic());
    let mut texts = Vec::new();
    for stretch in body.split(|c: char| !c.is_alphanumeric() && c != '_' && c != ' ') {
        let all: Vec<&str> = stretch.split(' ').collect();
        texts.extend(all.windows(words).filter(|run| run.iter().all(is_word)).map(|run| run.join(" ")));
    }
    texts
}

fn attribute_value<'a>(attributes: &'a [KeyValue], key: &str) -> &'a str {
    value_text(attributes.iter().find(|attribute| attribute.key == key).and_then(|attribute| attribute.value.as_ref()))
}

fn value_text(value: Option<&AnyValue>) -> &str {
    match value.and_then(|value| value.value.as_ref()) {
        Some(any_value::Value::StringValue(text)) => text,
        _ => "",
    }
}

#[cfg(test)]
mod tests;
