//! Reads YAML into a tree with locations, for the configuration and for rule files.
//!
//! Always true:
//! - every scalar stays a text, so the caller decides what `severity: 1` means;
//! - size and depth are limited, also after aliases are expanded;
//! - this crate does no I/O.
//!
//! Start at [`documents`].

use granit_parser::{Event, Marker, Parser, ScalarStyle};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use wording::Wording;

/// How a text is read. A text that exceeds a limit is refused.
#[derive(Debug, Clone, Copy)]
pub struct Settings {
    /// Whether aliases and merge keys are expanded. Otherwise an alias is [`Content::Alias`], and `<<` is an ordinary key.
    pub expands_aliases: bool,
    /// The size with aliases expanded. Each node counts its text and 16 bytes.
    pub bytes_max: usize,
    /// Nodes as they are written, not counting keys.
    pub values_max: usize,
    /// Levels of lists and mappings.
    pub depth_max: usize,
}

/// What is wrong, and where.
#[derive(Debug)]
pub struct LocatedError {
    /// Counted from 1.
    pub line: usize,
    /// Counted from 1, in characters.
    pub column: usize,
    /// What is wrong.
    pub message: Wording,
}

/// Why a text cannot be read.
#[derive(Debug)]
pub enum YamlError {
    /// The text is not YAML.
    Syntax(LocatedError),
    /// An alias or a merge key cannot be expanded.
    Expansion(LocatedError),
    /// The text exceeds a limit of its [`Settings`].
    TooLarge(LocatedError),
}

/// One document of a text.
#[derive(Debug)]
pub struct Document {
    /// The line where it starts, which is that of its `---` if it has one.
    pub line: usize,
    /// Its value.
    pub root: Node,
}

/// A value and its location. Cloning it is cheap.
#[derive(Debug, Clone)]
pub struct Node {
    /// Counted from 1.
    pub line: usize,
    /// Counted from 1, in characters.
    pub column: usize,
    /// Whether it is written with `&name`.
    pub has_anchor: bool,
    /// Whether it is written with `!name`. Tags have no effect.
    pub has_tag: bool,
    content: Rc<Content>,
    /// Its bytes and its levels, with aliases expanded.
    weight: usize,
    height: usize,
}

/// What a node holds.
#[derive(Debug)]
pub enum Content {
    /// A text, a number, a boolean or null.
    Scalar {
        /// Its text, with escapes resolved.
        text: String,
        /// Whether it is neither quoted nor a block.
        is_plain: bool,
    },
    /// A sequence.
    List(Vec<Node>),
    /// Keys and values, including repeated keys. Merged entries come last.
    Map(Vec<(Node, Node)>),
    /// An alias that was not expanded.
    Alias,
}

/// A list or mapping whose end has not been read.
struct Open {
    at: Marker,
    anchor: usize,
    has_tag: bool,
    is_map: bool,
    children: Vec<Node>,
}

/// Reads all documents of a text.
pub fn documents(text: &str, settings: Settings) -> Result<Vec<Document>, YamlError> {
    let Settings { expands_aliases, bytes_max, values_max, depth_max } = settings;
    let mut documents = Vec::new();
    let mut open = Vec::<Open>::new();
    let mut anchors = BTreeMap::<usize, Node>::new();
    let mut bytes = 0;
    let mut values = 0;
    let mut document_line = 1;
    for next in Parser::new_from_str(text.trim_start_matches('\u{feff}')) {
        let (event, span) = next.map_err(|error| syntax_error(text, error.marker(), &error.info()))?;
        let (node, anchor) = match event {
            Event::DocumentStart { .. } => {
                document_line = span.start.line();
                continue;
            }
            Event::SequenceStart { .. } | Event::MappingStart { .. } if open.len() > depth_max => {
                return Err(too_large(&span.start));
            }
            Event::SequenceStart { anchor_id: anchor, ref tag, .. }
            | Event::MappingStart { anchor_id: anchor, ref tag, .. } => {
                let is_map = matches!(event, Event::MappingStart { .. });
                open.push(Open { at: span.start, anchor, has_tag: tag.is_some(), is_map, children: Vec::new() });
                continue;
            }
            Event::SequenceEnd { .. } | Event::MappingEnd { .. } => {
                let Some(Open { at, anchor, has_tag, is_map, children }) = open.pop() else { continue };
                let weight = 16 + children.iter().map(|child| child.weight).sum::<usize>();
                let height = 1 + children.iter().map(|child| child.height).max().unwrap_or(0);
                bytes += 16;
                let content = if is_map {
                    merged(&children, settings).map_err(YamlError::Expansion)?
                } else {
                    Content::List(children)
                };
                (Node { has_tag, ..node_at(&at, content, weight, height) }, anchor)
            }
            Event::Scalar { value: text, style, anchor_id: anchor, tag, .. } => {
                let weight = 16 + text.len();
                bytes += weight;
                let content =
                    Content::Scalar { text: text.into(), is_plain: matches!(style, ScalarStyle::Plain { .. }) };
                (Node { has_tag: tag.is_some(), ..node_at(&span.start, content, weight, 0) }, anchor)
            }
            Event::Alias { .. } | Event::UnresolvedAlias { .. } if !expands_aliases => {
                (node_at(&span.start, Content::Alias, 0, 0), 0)
            }
            Event::Alias { anchor_id: anchor, .. } if anchors.contains_key(&anchor) => {
                bytes += anchors[&anchor].weight;
                (anchors[&anchor].clone(), 0)
            }
            Event::Alias { .. } | Event::UnresolvedAlias { .. } => {
                let message = wording::file::undefined_alias();
                return Err(YamlError::Expansion(error_at(&span.start, message)));
            }
            _ => continue,
        };
        let is_key = open.last().is_some_and(|parent| parent.is_map && parent.children.len().is_multiple_of(2));
        values += usize::from(!is_key);
        if bytes > bytes_max || values > values_max || node.height + open.len() > depth_max {
            return Err(too_large(&span.start));
        }
        let node = Node { has_anchor: anchor != 0, ..node };
        if node.has_anchor {
            anchors.insert(anchor, node.clone());
        }
        match open.last_mut() {
            Some(parent) => parent.children.push(node),
            None => documents.push(Document { line: document_line, root: node }),
        }
    }
    Ok(documents)
}

/// Reports that a limit on depth or size was exceeded.
fn too_large(at: &Marker) -> YamlError {
    YamlError::TooLarge(error_at(at, wording::file::too_deep()))
}

/// A key as an error may show it. After a typing error a key can include its value, as in `password:secret`, so it is cut there.
pub fn shown_key(key: &str) -> String {
    let Some(end) = key.find(|sign: char| sign.is_whitespace() || ":=@/?&#%'\"".contains(sign)) else {
        return key.to_owned();
    };
    let (name, rest) = key.split_at(end);
    // Before any other sign there may be a piece of a password or of a URL.
    if rest.starts_with([':', '=', ' ']) { format!("{name}…") } else { "…".to_owned() }
}

/// Editors and web pages put spaces into a text that YAML takes for letters. The parser then fails on that line or the next.
fn syntax_error(text: &str, at: &Marker, cause: &str) -> YamlError {
    let error = error_at(at, wording::file::invalid_yaml(cause));
    let near = text.lines().enumerate().take(error.line).skip(error.line.saturating_sub(2));
    for (index, line) in near {
        let is_other_space = |sign: &char| sign.is_whitespace() && !sign.is_ascii();
        if let Some((column, sign)) = line.chars().enumerate().find(|(_, sign)| is_other_space(sign)) {
            let name = if sign == '\u{a0}' { "a no-break space" } else { "a special space" };
            let code_point = format!("{:04X}", u32::from(sign));
            let message = wording::file::with_unusual_character(name, code_point, error.message);
            return YamlError::Syntax(LocatedError { line: index + 1, column: column + 1, message });
        }
    }
    YamlError::Syntax(error)
}

/// Reads a boolean as YAML 1.2 spells it.
pub fn parse_boolean(text: &str) -> Option<bool> {
    match text {
        "true" | "True" | "TRUE" => Some(true),
        "false" | "False" | "FALSE" => Some(false),
        _ => None,
    }
}

fn error_at(at: &Marker, message: Wording) -> LocatedError {
    LocatedError { line: at.line(), column: at.col() + 1, message }
}

fn node_at(at: &Marker, content: Content, weight: usize, height: usize) -> Node {
    Node {
        line: at.line(),
        column: at.col() + 1,
        has_anchor: false,
        has_tag: false,
        content: Rc::new(content),
        weight,
        height,
    }
}

/// Pairs keys with values, and adds the entries under `<<` whose keys are not there yet.
fn merged(children: &[Node], settings: Settings) -> Result<Content, LocatedError> {
    let (merges, others): (Vec<_>, Vec<_>) = children
        .as_chunks()
        .0
        .iter()
        .partition(|[key, _]| settings.expands_aliases && key.text().is_ok_and(|key| key == "<<"));
    // `{{ $value }}` without quotes has a mapping as its key. The caller reports that.
    let mut keys: BTreeSet<_> = others.iter().filter_map(|[key, _]| key.text().ok()).collect();
    let mut entries: Vec<_> = others.iter().map(|[key, value]| (key.clone(), value.clone())).collect();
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
    /// Returns what it holds.
    pub fn content(&self) -> &Content {
        &self.content
    }

    /// Creates an error at its location.
    pub fn error(&self, message: impl Into<Wording>) -> LocatedError {
        LocatedError { line: self.line, column: self.column, message: message.into() }
    }

    /// Its bytes, with aliases expanded.
    pub fn weight(&self) -> usize {
        self.weight
    }

    /// Returns a scalar. Null is an empty text.
    pub fn text(&self) -> Result<&str, LocatedError> {
        match &*self.content {
            _ if self.is_null() => Ok(""),
            Content::Scalar { text, .. } => Ok(text),
            _ => Err(self.error(wording::file::expected_string())),
        }
    }

    /// Returns the items of a list. Null is an empty list.
    pub fn list(&self) -> Result<&[Node], LocatedError> {
        match &*self.content {
            _ if self.is_null() => Ok(&[]),
            Content::List(nodes) => Ok(nodes),
            _ => Err(self.error(wording::file::expected_list())),
        }
    }

    /// Returns the keys and values of a mapping. Null is an empty mapping.
    pub fn entries(&self) -> Result<&[(Node, Node)], LocatedError> {
        match &*self.content {
            _ if self.is_null() => Ok(&[]),
            Content::Map(entries) => Ok(entries),
            _ => Err(self.error(wording::file::expected_mapping())),
        }
    }

    /// The value of a key, unless it is missing or null.
    pub fn get(&self, key: &str) -> Option<&Node> {
        let found = self.entries().ok()?.iter().find(|(name, _)| name.text().is_ok_and(|name| name == key));
        found.map(|(_, value)| value).filter(|value| !value.is_null())
    }

    /// The text under a key; empty if it is missing.
    pub fn text_for(&self, key: &str) -> Result<&str, LocatedError> {
        self.get(key).map_or(Ok(""), Node::text)
    }

    /// The list under a key; empty if it is missing.
    pub fn list_for(&self, key: &str) -> Result<&[Node], LocatedError> {
        self.get(key).map_or(Ok(&[]), Node::list)
    }

    /// The mapping under a key, by name; empty if it is missing.
    pub fn map_for(&self, key: &str) -> Result<BTreeMap<&str, &Node>, LocatedError> {
        self.get(key).map_or(Ok(BTreeMap::new()), Node::by_name)
    }

    fn is_null(&self) -> bool {
        let Content::Scalar { text, is_plain: true } = self.content() else { return false };
        matches!(&**text, "" | "~" | "null" | "Null" | "NULL")
    }

    fn by_name(&self) -> Result<BTreeMap<&str, &Node>, LocatedError> {
        let mut map = BTreeMap::new();
        for (key, value) in self.entries()? {
            if map.insert(key.text()?, value).is_some() {
                return Err(key.error(wording::file::repeated_key(shown_key(key.text()?))));
            }
        }
        Ok(map)
    }

    /// Like [`shown_key`], for an unknown key. One without a value may be the rest of a value with a comma, as in `{password: a,b}`.
    pub fn shown_as_key_of(&self, value: &Node) -> Result<String, LocatedError> {
        let key = self.text()?;
        Ok(if value.is_null() { "…".to_owned() } else { shown_key(key) })
    }

    /// Checks that it is a mapping with no other keys, and with each at most once.
    pub fn allow_keys(&self, allowed: &[&str]) -> Result<(), LocatedError> {
        self.by_name()?;
        for (key, value) in self.entries()? {
            if !allowed.contains(&key.text()?) {
                let name = key.shown_as_key_of(value)?;
                return Err(key.error(wording::file::unknown_key(name, allowed.join(", "))));
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests;
