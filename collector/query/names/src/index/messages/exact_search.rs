//! Turns the best documents into messages, each with the search that finds its records.
//!
//! Start at [`describe`].

use super::catalog::WordingCatalog;
use super::ranking::{Candidate, Candidates};
use super::source::{CUT_MARK, Wording};
use basics::Timestamp;
use executor::scanning::has_spaced_variables;
use insights::query_text::{PatternSearches, Variables, for_service};
use model::{ServiceNames, Signal};
use std::collections::BTreeMap;
use text_index::{PLACEHOLDER, join_shapes};

/// A log pattern or an exception group that matches.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FoundMessage {
    /// The pattern, with `<_>` for what varies in it; or the title and a message of the group.
    pub text: String,
    /// The id of an exception group.
    pub exception_id: Option<u64>,
    /// The label of its service.
    pub service: Box<str>,
    /// How often it occurs in the indexed records.
    pub count: u64,
    /// At or shortly before its first record.
    pub first: Timestamp,
    /// The time of its last record.
    pub last: Timestamp,
    /// Which records `query` searches.
    pub signal: Signal,
    /// Finds its records.
    pub query: String,
    /// False when some word of the request matches nothing in it.
    pub has_all_words: bool,
}

/// Candidates that are shown as one message.
struct Group {
    text: String,
    service: Box<str>,
    /// Their positions among the candidates, ascending.
    ranks: Vec<usize>,
}

/// Describes up to `limit` messages, the best first.
pub(super) fn describe(
    candidates: &Candidates<'_>,
    catalog: &WordingCatalog,
    services: &ServiceNames,
    limit: usize,
) -> Vec<FoundMessage> {
    let groups = group_candidates(&candidates.best, catalog, services);
    let mut messages = Vec::new();
    for group in groups.iter().take(limit) {
        let members = group.ranks.iter().map(|rank| &candidates.best[*rank]);
        let wordings: Vec<usize> = members.flat_map(|member| &member.document.wordings).copied().collect();
        let occurrences = catalog.occurrences(&wordings);
        let exception = catalog.wording(wordings[0]).exception.as_deref();
        let query = match exception {
            Some(exception) => exception.query.clone(),
            None => {
                let shapes: Vec<&str> = wordings.iter().map(|number| &*catalog.wording(*number).text).collect();
                // A pattern with the same texts has the same words, so it is a candidate too unless it was cut off.
                pattern_query(group, &shapes, &groups, candidates)
            }
        };
        messages.push(FoundMessage {
            text: group.text.replace(PLACEHOLDER, "<_>"),
            exception_id: exception.map(|exception| exception.id),
            service: group.service.clone(),
            count: occurrences.count,
            first: occurrences.first,
            last: occurrences.last,
            signal: exception.map_or(Signal::Logs, |exception| exception.signal),
            query,
            has_all_words: candidates.best[group.ranks[0]].has_all_words,
        });
    }
    messages
}

/// Joins the patterns that are apart only because they are in different segments. Of an exception group that is both
/// logged and recorded on spans, the better candidate stays.
fn group_candidates(best: &[Candidate<'_>], catalog: &WordingCatalog, services: &ServiceNames) -> Vec<Group> {
    let mut exceptions: BTreeMap<u64, Group> = BTreeMap::new();
    let mut patterns: BTreeMap<Box<str>, BTreeMap<&str, Vec<usize>>> = BTreeMap::new();
    for (rank, candidate) in best.iter().enumerate() {
        let text = &*candidate.document.text;
        let Wording { service, exception, .. } = catalog.wording(candidate.document.wordings[0]);
        match exception {
            Some(exception) => {
                let group = Group { text: text.to_owned(), service: service.name.clone(), ranks: vec![rank] };
                exceptions.entry(exception.id).or_insert(group);
            }
            None => patterns.entry(services.label(service)).or_default().entry(text).or_default().push(rank),
        }
    }
    let mut groups: Vec<Group> = exceptions.into_values().collect();
    for (service, by_text) in patterns {
        let texts: Vec<&str> = by_text.keys().copied().collect();
        for joined in join_shapes(&texts) {
            let mut ranks: Vec<usize> =
                joined.shapes.iter().flat_map(|index| &by_text[texts[*index]]).copied().collect();
            ranks.sort_unstable();
            groups.push(Group { text: joined.pattern, service: service.clone(), ranks });
        }
    }
    groups.sort_unstable_by_key(|group| group.ranks[0]);
    groups
}

fn pattern_query(pattern: &Group, shapes: &[&str], groups: &[Group], candidates: &Candidates<'_>) -> String {
    let of_service = groups.iter().filter(|other| other.service == pattern.service);
    let mut searches = PatternSearches::new("message", of_service.map(|other| &*other.text));
    searches.has_more = candidates.has_more;
    let is_cut = shapes.iter().any(|shape| shape.ends_with(&String::from_iter(CUT_MARK)));
    let has_long_variables = is_cut || has_spaced_variables(&pattern.text, shapes.iter().copied());
    let variables = if has_long_variables { Variables::Texts } else { Variables::Words };
    format!("{} {}", for_service(&pattern.service), searches.query(&pattern.text, shapes, variables))
}
