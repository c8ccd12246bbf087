//! Turns YAML into the tree of a configuration, and substitutes variables.
//!
//! Only the YAML that a configuration needs is supported: one document of mappings, lists and scalars. Anchors, aliases
//! and tags are refused, because they let a file say one thing and mean another.

use std::path::Path;

use yaml::{Settings, YamlError};

use super::environment::{substitute, variables_in};
use super::errors::{Location, ValidationErrors};
use super::{Lookup, schema};
use crate::limits::{CONFIG_DEPTH_MAX, CONFIG_NODES_MAX};
use crate::secret::{may_be_password, shown_file, shown_value};

/// How the keys end that name the file of a secret. People write the secret itself there by mistake.
const SECRET_FILE_KEYS: [&str; 5] = ["token_file", "password_file", "secret_file", "key_file", "url_file"];
/// A shorter value is not a secret, and hiding it would garble other words of a message.
const SECRET_BYTES_MIN: usize = 4;

/// A value and its location.
#[derive(Debug)]
pub(crate) struct Node {
    pub(crate) at: Location,
    pub(crate) content: Content,
}

#[derive(Debug)]
pub(crate) enum Content {
    /// A scalar; plain if it was written without quotes.
    Scalar {
        text: String,
        is_plain: bool,
    },
    List(Vec<Node>),
    Map(Vec<Entry>),
    /// An error that is already noted.
    Broken,
}

impl Node {
    /// True for a scalar that YAML reads as no value.
    pub(crate) fn is_null(&self) -> bool {
        matches!(&self.content, Content::Scalar { text, is_plain: true } if matches!(text.as_str(), "" | "~" | "null"))
    }
}

#[derive(Debug)]
pub(crate) struct Entry {
    pub(crate) key: String,
    pub(crate) key_at: Location,
    pub(crate) value: Node,
}

/// Reads a text; `None` if it is not YAML, which is then the only error that can be reported.
pub(crate) fn read(text: &str, env: Lookup<'_>, errors: &mut ValidationErrors) -> Option<Node> {
    // Without aliases, the size of the file already limits the bytes.
    let settings = Settings {
        expands_aliases: false,
        bytes_max: usize::MAX,
        values_max: CONFIG_NODES_MAX,
        depth_max: CONFIG_DEPTH_MAX,
    };
    match yaml::documents(text, settings) {
        Ok(documents) => Some(TreeReader { env, errors }.root(&documents)),
        Err(YamlError::Syntax(error) | YamlError::Expansion(error)) => {
            let location = Location { line: error.line, column: error.column };
            let line = text.lines().nth(location.line.saturating_sub(1)).unwrap_or_default();
            let has_tab = line.trim_start_matches(' ').starts_with('\t');
            let allowed = if has_tab { "spaces for indentation, never tabs" } else { "valid YAML 1.2" };
            errors.note(location, "", error.message, allowed);
            None
        }
        Err(YamlError::TooLarge(error)) => {
            let allowed = format!("{CONFIG_DEPTH_MAX} levels and {CONFIG_NODES_MAX} values");
            errors.note(Location { line: error.line, column: error.column }, "", error.message, allowed);
            None
        }
    }
}

struct TreeReader<'a> {
    env: Lookup<'a>,
    errors: &'a mut ValidationErrors,
}

impl TreeReader<'_> {
    fn root(&mut self, documents: &[yaml::Document]) -> Node {
        let root = documents.first().map(|first| self.node(&first.root, ""));
        if let Some(second) = documents.get(1) {
            let at = Location { line: second.line, column: 1 };
            self.errors.note(at, "", "a second document begins here", "one document per file");
        }
        root.unwrap_or(Node { at: Location { line: 1, column: 1 }, content: Content::Map(Vec::new()) })
    }

    /// `key` is the path of the node.
    fn node(&mut self, node: &yaml::Node, key: &str) -> Node {
        let at = node_location(node);
        if let Some(message) = unsupported(node) {
            self.errors.note(at, key, message, "scalars, lists and mappings");
        }
        let content = match node.content() {
            yaml::Content::Scalar { text, is_plain } => {
                self.scalar(text, at, key).map_or(Content::Broken, |text| Content::Scalar { text, is_plain: *is_plain })
            }
            yaml::Content::List(items) => {
                let nodes = items.iter().enumerate().map(|(index, item)| self.node(item, &format!("{key}[{index}]")));
                Content::List(nodes.collect())
            }
            yaml::Content::Map(pairs) => self.map(pairs, key),
            yaml::Content::Alias => Content::Broken,
        };
        Node { at, content }
    }

    fn scalar(&mut self, text: &str, at: Location, key: &str) -> Option<String> {
        match substitute(text, self.env) {
            Ok(value) => {
                self.hide_secrets(key, text, &value);
                Some(value)
            }
            Err((message, allowed)) => {
                self.errors.note(at, key, message, allowed);
                None
            }
        }
    }

    /// Makes messages show variables instead of their values, and of other values only what cannot be a secret.
    fn hide_secrets(&mut self, key: &str, written: &str, value: &str) {
        // A wrong port or size should be visible.
        let is_port_or_size = value.parse::<u32>().is_ok() && !key.ends_with("_file");
        if value.len() < SECRET_BYTES_MIN || is_port_or_size {
            return;
        }
        let shown = if written != value {
            variables_in(written)
        } else if SECRET_FILE_KEYS.iter().any(|end| key.ends_with(end)) {
            shown_file(Path::new(value))
        } else if key.contains(".patterns[") || key.contains(".except.values[") {
            // A masking rule may spell out the secret that it is about.
            "…".to_owned()
        } else {
            shown_value(value).into_owned()
        };
        // Errors about the content of a file name it, and its path may have spaces.
        if shown != value && (written != value || !Path::new(value).exists()) {
            self.errors.hide(value, &shown);
        } else if may_be_password(value) && value.starts_with(|sign: char| sign.is_ascii_digit()) {
            // The error about a size or a duration would quote the rest of it as a unit.
            self.errors.hide(value, "…");
        } else if may_be_password(value) {
            self.errors.hide_word(value);
        }
    }

    fn map(&mut self, pairs: &[(yaml::Node, yaml::Node)], key: &str) -> Content {
        let mut entries: Vec<Entry> = Vec::new();
        for (name, value) in pairs {
            let key_at = node_location(name);
            let name = match name.content() {
                yaml::Content::Scalar { text, .. } => text.clone(),
                yaml::Content::List(_) | yaml::Content::Map(_) | yaml::Content::Alias => {
                    self.errors.note(key_at, key, "a key must be a string", "a mapping of strings to values");
                    self.node(name, key);
                    String::new()
                }
            };
            let shown = yaml::shown_key(&name);
            if name.len() >= SECRET_BYTES_MIN {
                self.errors.hide(&name, &shown);
            }
            let path = schema::join(key, &shown);
            let value = self.node(value, &path);
            let first = entries.iter().find(|entry| entry.key == name);
            if let Some(first) = first {
                let message = format!("duplicate key, first defined on line {}", first.key_at.line);
                self.errors.note(key_at, &path, message, "unique keys");
            } else if !name.is_empty() {
                entries.push(Entry { key: name, key_at, value });
            }
        }
        Content::Map(entries)
    }
}

fn unsupported(node: &yaml::Node) -> Option<&'static str> {
    if matches!(node.content(), yaml::Content::Alias) {
        Some("aliases are not supported")
    } else if node.has_anchor {
        Some("anchors are not supported")
    } else {
        node.has_tag.then_some("tags are not supported")
    }
}

fn node_location(node: &yaml::Node) -> Location {
    Location { line: node.line, column: node.column }
}
