//! YAML as rule files and their tests use it: several documents, anchors, aliases and merge keys.
//!
//! The reader of the configuration refuses all of these, substitutes variables, and checks a file as a whole. Here a
//! mistake belongs to one rule. Every scalar is a text, as Prometheus reads `severity: 1`.

use crate::limits::{DEPTH_MAX, YAML_BYTES_MAX};
use granit_parser::{Event, Marker, Parser, ScalarStyle};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::time::Duration;

/// What is wrong, and where.
#[derive(Debug)]
pub(crate) struct Mistake {
    pub(crate) line: usize,
    pub(crate) column: usize,
    pub(crate) message: String,
}

#[derive(Debug, Clone)]
pub(crate) struct Node {
    line: usize,
    column: usize,
    content: Rc<Content>,
    /// Its bytes and its levels, with aliases expanded.
    weight: usize,
    height: usize,
}

#[derive(Debug)]
enum Content {
    Null,
    Text(String),
    List(Vec<Node>),
    /// Keys and values in turn. Merged entries come last.
    Map(Vec<(Node, Node)>),
}

/// A list or mapping whose end has not been read.
struct Open {
    at: Marker,
    anchor: usize,
    is_map: bool,
    children: Vec<Node>,
}

/// Reads all documents of a text.
pub(crate) fn documents(text: &str) -> Result<Vec<Node>, Mistake> {
    let (mut documents, mut open, mut anchors) = (Vec::new(), Vec::<Open>::new(), BTreeMap::<usize, Node>::new());
    let mut bytes = 0;
    for next in Parser::new_from_str(text.trim_start_matches('\u{feff}')) {
        let (event, span) = next.map_err(|error| {
            mistake_at(
                error.marker(),
                format!("this is not YAML: {}{}", error.info(), quoting_tip(text, error.marker())),
            )
        })?;
        let (node, anchor) = match event {
            Event::SequenceStart(_, anchor, _) | Event::MappingStart(_, anchor, _) => {
                let is_map = matches!(event, Event::MappingStart(..));
                open.push(Open { at: span.start, anchor, is_map, children: Vec::new() });
                continue;
            }
            Event::SequenceEnd | Event::MappingEnd => {
                let Some(Open { at, anchor, is_map, children }) = open.pop() else { continue };
                let weight = 16 + children.iter().map(|child| child.weight).sum::<usize>();
                let height = 1 + children.iter().map(|child| child.height).max().unwrap_or(0);
                bytes += 16;
                (
                    node_at(&at, if is_map { merged(&children)? } else { Content::List(children) }, weight, height),
                    anchor,
                )
            }
            Event::Scalar(text, style, anchor, _) => {
                let is_null = style == ScalarStyle::Plain && matches!(&*text, "" | "~" | "null" | "Null" | "NULL");
                let weight = 16 + text.len();
                bytes += weight;
                (
                    node_at(&span.start, if is_null { Content::Null } else { Content::Text(text.into()) }, weight, 0),
                    anchor,
                )
            }
            Event::Alias(anchor) if anchors.contains_key(&anchor) => {
                bytes += anchors[&anchor].weight;
                (anchors[&anchor].clone(), 0)
            }
            Event::Alias(_) | Event::UnresolvedAlias(_) => {
                return Err(mistake_at(&span.start, "this alias has no complete anchor before it".to_owned()));
            }
            _ => continue,
        };
        if bytes > YAML_BYTES_MAX || node.height + open.len() > DEPTH_MAX {
            let message = format!("with its aliases, the file exceeds {YAML_BYTES_MAX} bytes or {DEPTH_MAX} levels");
            return Err(mistake_at(&span.start, message));
        }
        if anchor != 0 {
            anchors.insert(anchor, node.clone());
        }
        open.last_mut().map_or(&mut documents, |parent| &mut parent.children).push(node);
    }
    Ok(documents)
}

/// The usual cause of a syntax error in rules is a selector or a template at the start of a value.
fn quoting_tip(text: &str, at: &Marker) -> &'static str {
    let value = text.lines().nth(at.line().saturating_sub(1)).and_then(|line| line.split_once(": "));
    if value.is_some_and(|(_, value)| value.trim_start().starts_with('{')) {
        "; put a text in quotes if it begins with {"
    } else {
        ""
    }
}

fn mistake_at(at: &Marker, message: String) -> Mistake {
    Mistake { line: at.line(), column: at.col() + 1, message }
}

fn node_at(at: &Marker, content: Content, weight: usize, height: usize) -> Node {
    Node { line: at.line(), column: at.col() + 1, content: Rc::new(content), weight, height }
}

/// Pairs keys with values, and adds the entries under `<<` whose keys are not there yet.
fn merged(children: &[Node]) -> Result<Content, Mistake> {
    let (merges, own): (Vec<_>, Vec<_>) =
        children.as_chunks().0.iter().partition(|[key, _]| key.text().is_ok_and(|key| key == "<<"));
    // `{{ $value }}` without quotes has a mapping as its key. That is reported when its rule is read.
    let mut keys: BTreeSet<_> = own.iter().filter_map(|[key, _]| key.text().ok()).collect();
    let mut entries: Vec<_> = own.iter().map(|[key, value]| (key.clone(), value.clone())).collect();
    for source in merges.iter().flat_map(|[_, sources]| sources.list().unwrap_or(std::slice::from_ref(sources))) {
        for (key, value) in source.entries()? {
            if keys.insert(key.text()?) {
                entries.push((key.clone(), value.clone()));
            }
        }
    }
    Ok(Content::Map(entries))
}

impl Node {
    pub(crate) fn mistake(&self, message: impl Into<String>) -> Mistake {
        Mistake { line: self.line, column: self.column, message: message.into() }
    }

    /// Its bytes, with aliases expanded.
    pub(crate) fn weight(&self) -> usize {
        self.weight
    }

    pub(crate) fn text(&self) -> Result<&str, Mistake> {
        match &*self.content {
            Content::Null => Ok(""),
            Content::Text(text) => Ok(text),
            _ => Err(self.mistake("expected a text; put it in quotes if it begins with { or [")),
        }
    }

    pub(crate) fn list(&self) -> Result<&[Node], Mistake> {
        match &*self.content {
            Content::Null => Ok(&[]),
            Content::List(nodes) => Ok(nodes),
            _ => Err(self.mistake("expected a list")),
        }
    }

    pub(crate) fn entries(&self) -> Result<&[(Node, Node)], Mistake> {
        match &*self.content {
            Content::Null => Ok(&[]),
            Content::Map(entries) => Ok(entries),
            _ => Err(self.mistake("expected a mapping of keys to values")),
        }
    }

    /// The value of a key, unless it is missing or null.
    pub(crate) fn get(&self, key: &str) -> Option<&Node> {
        let found = self.entries().ok()?.iter().find(|(name, _)| name.text().is_ok_and(|name| name == key));
        found.map(|(_, value)| value).filter(|value| !matches!(*value.content, Content::Null))
    }

    /// The text under a key; empty if it is missing.
    pub(crate) fn text_of(&self, key: &str) -> Result<&str, Mistake> {
        self.get(key).map_or(Ok(""), Node::text)
    }

    /// The list under a key; empty if it is missing.
    pub(crate) fn list_of(&self, key: &str) -> Result<&[Node], Mistake> {
        self.get(key).map_or(Ok(&[]), Node::list)
    }

    /// The mapping under a key, by name; empty if it is missing.
    pub(crate) fn map_of(&self, key: &str) -> Result<BTreeMap<&str, &Node>, Mistake> {
        self.get(key).map_or(Ok(BTreeMap::new()), Node::by_name)
    }

    /// The duration under a key; zero if it is missing.
    pub(crate) fn duration_of(&self, key: &str) -> Result<Duration, Mistake> {
        let Some(node) = self.get(key) else { return Ok(Duration::ZERO) };
        let text = node.text()?;
        let millis = promql::notation::duration_ms(text)
            .ok_or_else(|| node.mistake(format!("{key}: {text:?} is not a duration such as 30s, 1h30m, 1w or 0")))?;
        Ok(Duration::from_millis(millis.unsigned_abs()))
    }

    fn by_name(&self) -> Result<BTreeMap<&str, &Node>, Mistake> {
        let mut map = BTreeMap::new();
        for (key, value) in self.entries()? {
            if map.insert(key.text()?, value).is_some() {
                return Err(key.mistake(format!("the key {:?} appears twice", key.text()?)));
            }
        }
        Ok(map)
    }

    /// Checks that it is a mapping with no other keys, and with each at most once.
    pub(crate) fn allow_keys(&self, allowed: &[&str]) -> Result<(), Mistake> {
        self.by_name()?;
        for (key, _) in self.entries()? {
            if !allowed.contains(&key.text()?) {
                return Err(key.mistake(format!("unknown key {:?}; allowed: {}", key.text()?, allowed.join(", "))));
            }
        }
        Ok(())
    }
}
