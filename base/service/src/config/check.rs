//! Validates a tree against a schema: reports invalid values and keeps the valid ones.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;

use serde_json::{Map, Value};

use super::errors::{Location, ValidationErrors};
use super::schema::{describe, has_type, join, nearest, resolve, words};
use super::tree::{Content, Entry, Node};
use super::types;

/// The location of each key in the file.
pub(crate) type Locations = BTreeMap<String, Location>;

/// Collects errors that a schema cannot express; passed to [`Config::check`](super::Config::check).
pub struct Check<'a> {
    locations: &'a Locations,
    errors: &'a mut ValidationErrors,
}

impl<'a> Check<'a> {
    pub(crate) fn new(locations: &'a Locations, errors: &'a mut ValidationErrors) -> Check<'a> {
        Check { locations, errors }
    }

    /// Reports an error about `keys`, at the first of them that is in the file.
    ///
    /// Reports nothing if one of them already has an error: its value is then not what was written.
    pub fn refuse(&mut self, keys: &[&str], message: impl Into<String>, allowed: impl Into<String>) {
        let is_known = keys.iter().any(|key| self.errors.is_invalid(key));
        if is_known {
            return;
        }
        let written: Vec<(&str, Location)> =
            keys.iter().filter_map(|key| self.locations.get(*key).map(|location| (*key, *location))).collect();
        let (key, location) = match written.last() {
            Some((key, location)) => (*key, *location),
            None => (keys.first().copied().unwrap_or_default(), self.nearest_position(keys)),
        };
        let mut message = message.into();
        for (other, other_position) in written.iter().filter(|(other, _)| *other != key) {
            message.push_str(&format!(" (with {other} on line {})", other_position.line));
        }
        self.errors.note(location, key, message, allowed);
    }

    /// Reports an error about `key` if this process cannot open the file.
    pub fn require_readable(&mut self, key: &str, file: &Path) {
        if let Err(error) = std::fs::File::open(file) {
            let message = format!("cannot read {}: {}", file.display(), explained(&error));
            self.refuse(&[key], message, "a readable file");
        }
    }

    /// Tells whether a key, or one below it, has an error, so that its value is not what was written.
    pub fn is_invalid(&self, key: &str) -> bool {
        self.errors.is_invalid(key)
    }

    /// Tells whether a key is in the file.
    pub fn is_written(&self, key: &str) -> bool {
        self.locations.contains_key(key)
    }

    /// The location of the closest parent that is in the file.
    fn nearest_position(&self, keys: &[&str]) -> Location {
        let mut key = keys.first().copied().unwrap_or_default();
        while let Some((parent, _)) = key.rsplit_once('.') {
            if let Some(location) = self.locations.get(parent) {
                return *location;
            }
            key = parent;
        }
        Location { line: 1, column: 1 }
    }
}

/// Says why a file cannot be read. In a container the process seldom runs as the user who made the file.
pub(super) fn explained(error: &io::Error) -> String {
    if error.kind() != io::ErrorKind::PermissionDenied {
        return error.to_string();
    }
    let user = rustix::process::geteuid().as_raw();
    format!(
        "{error} for user {user} (give a file that is mounted into a container mode 0644, and protect it with mode \
         0700 on a parent directory on the host)"
    )
}

/// Walks a tree and a schema side by side.
pub(crate) struct Walker<'a> {
    root: &'a Value,
    errors: &'a mut ValidationErrors,
    locations: Locations,
}

impl<'a> Walker<'a> {
    pub(crate) fn new(root: &'a Value, errors: &'a mut ValidationErrors) -> Walker<'a> {
        Walker { root, errors, locations: Locations::new() }
    }

    pub(crate) fn into_places(self) -> Locations {
        self.locations
    }

    /// The tree as JSON, without invalid values.
    pub(crate) fn walk(&mut self, tree: &Node) -> Value {
        self.value(tree, self.root, "").unwrap_or_else(|| Value::Object(Map::new()))
    }

    fn value(&mut self, node: &Node, schema: &'a Value, key: &str) -> Option<Value> {
        let resolved = resolve(self.root, schema);
        let schema = resolved.schema;
        match &node.content {
            Content::Broken => None,
            Content::Scalar { .. } if node.is_null() => self.nothing(node, schema, key, resolved.is_nullable),
            Content::Scalar { text, is_plain } => self.scalar(node.at, text, *is_plain, schema, key),
            Content::List(nodes) => self.list(node.at, nodes, schema, key),
            Content::Map(entries) => self.map(node.at, entries, schema, key),
        }
    }

    /// A key without a value: fine if it is optional or has keys of its own.
    fn nothing(&mut self, node: &Node, schema: &Value, key: &str, is_nullable: bool) -> Option<Value> {
        if is_nullable {
            return Some(Value::Null);
        }
        if has_type(schema, "object") {
            return Some(Value::Object(Map::new()));
        }
        self.errors.note(node.at, key, "the key has no value", describe(schema));
        None
    }

    fn scalar(&mut self, at: Location, text: &str, is_plain: bool, schema: &Value, key: &str) -> Option<Value> {
        match scalar_value(text, is_plain, schema) {
            Ok(value) => Some(value),
            Err(mut message) => {
                // The parsers of formats quote pieces of a text, such as its unit, which hiding the whole would miss.
                if let Some(shown) = self.errors.shown_for(text)
                    && schema["format"].is_string()
                {
                    message = format!("{shown:?} is not valid");
                }
                self.errors.note(at, key, message, describe(schema));
                None
            }
        }
    }

    fn list(&mut self, at: Location, nodes: &[Node], schema: &'a Value, key: &str) -> Option<Value> {
        if !has_type(schema, "array") {
            self.errors.note(at, key, "a list is not allowed here", describe(schema));
            return None;
        }
        let count = u64::try_from(nodes.len()).unwrap_or(u64::MAX);
        if schema["minItems"].as_u64().is_some_and(|least| count < least) {
            self.errors.note(at, key, "the list is too short", describe(schema));
            return None;
        }
        if schema["maxItems"].as_u64().is_some_and(|most| count > most) {
            let allowed = format!("at most {} entries", schema["maxItems"]);
            self.errors.note(at, key, "the list is too long", allowed);
            return None;
        }
        let items = schema.get("items").unwrap_or(&Value::Null);
        let mut values = Vec::new();
        let mut is_whole = true;
        for (index, node) in nodes.iter().enumerate() {
            let item_key = format!("{key}[{index}]");
            self.locations.insert(item_key.clone(), node.at);
            match self.value(node, items, &item_key) {
                Some(value) => values.push(value),
                None => is_whole = false,
            }
        }
        is_whole.then_some(Value::Array(values))
    }

    fn map(&mut self, at: Location, entries: &[Entry], schema: &'a Value, key: &str) -> Option<Value> {
        if !has_type(schema, "object") {
            self.errors.note(at, key, "a mapping is not allowed here", describe(schema));
            return None;
        }
        let mut values = Map::new();
        for entry in entries {
            self.locations.insert(join(key, &entry.key), entry.key_at);
            let path = join(key, &shown_key(entry, schema));
            let Some(known) = self.entry_schema(entry, schema, &path) else { continue };
            if let Some(value) = self.value(&entry.value, known, &path) {
                values.insert(entry.key.clone(), value);
            }
        }
        let required = schema["required"].as_array().map(Vec::as_slice).unwrap_or_default();
        let mut is_whole = true;
        for name in required.iter().filter_map(Value::as_str) {
            is_whole &= values.contains_key(name);
            if !entries.iter().any(|entry| entry.key == name) {
                let missing = schema["properties"].get(name).unwrap_or(&Value::Null);
                let allowed = describe(resolve(self.root, missing).schema);
                self.errors.note(at, &join(key, name), "the key is missing", allowed);
            }
        }
        // An incomplete mapping would prevent the rest from being deserialized, and its errors from being reported.
        is_whole.then_some(Value::Object(values))
    }

    /// The schema of a key, or `None` and an error.
    fn entry_schema(&mut self, entry: &Entry, schema: &'a Value, path: &str) -> Option<&'a Value> {
        let properties = schema["properties"].as_object();
        if let Some(known) = properties.and_then(|properties| properties.get(&entry.key)) {
            return Some(known);
        }
        if let Some(others) = schema.get("additionalProperties").filter(|others| others.is_object()) {
            return Some(others);
        }
        let names = || properties.into_iter().flatten().map(|(name, _)| name.as_str());
        let mut message = "unknown key".to_owned();
        // Commands and rules take either word.
        let key = if entry.key == "spans" { "traces" } else { &entry.key };
        if let Some(meant) = nearest(key, names()) {
            message.push_str(&format!(" (did you mean `{meant}`?)"));
        }
        let allowed: Vec<&str> = names().collect();
        self.errors.note(entry.key_at, path, message, allowed.join(", "));
        None
    }
}

/// The key of an entry as errors show it. An unknown one without a value may be the rest of a value with a comma, as in
/// `{ password: a,b }`.
fn shown_key(entry: &Entry, schema: &Value) -> String {
    let shown = yaml::shown_key(&entry.key);
    let names = schema["properties"].as_object().into_iter().flatten().map(|(name, _)| name.as_str());
    if entry.value.is_null() && nearest(&entry.key, names).is_none() { "…".to_owned() } else { shown }
}

/// A scalar as JSON, or what is wrong with it.
fn scalar_value(text: &str, is_plain: bool, schema: &Value) -> Result<Value, String> {
    if let Some(words) = words(schema) {
        if words.contains(&text) {
            return Ok(Value::from(text));
        }
        let meant = nearest(text, words.into_iter()).map(|word| format!(" (did you mean `{word}`?)"));
        return Err(format!("{text:?} is not one of the allowed values{}", meant.unwrap_or_default()));
    }
    let mut choices = schema["anyOf"].as_array().into_iter().flatten().chain([schema]);
    if let Some(schema) = choices.find(|choice| has_type(choice, "string")) {
        return string_value(text, schema);
    }
    // These do not quote the text. It may be a whole file of secrets, or `password:secret` that was meant to be a key.
    if has_type(schema, "array") {
        return Err("a single value is not a list".to_owned());
    }
    if has_type(schema, "object") {
        let advice = if text.contains(':') { " (a colon needs a space after it)" } else { "" };
        return Err(format!("a single value is not a mapping{advice}"));
    }
    if !is_plain {
        return Err(format!("{text:?} is quoted, so it is a string"));
    }
    if has_type(schema, "boolean") {
        return yaml::parse_boolean(text).map(Value::from).ok_or_else(|| format!("{text:?} is not a boolean"));
    }
    if has_type(schema, "integer") {
        let number = text.parse::<u64>().map(Value::from).or_else(|_| text.parse::<i64>().map(Value::from));
        let number = number.map_err(|_| format!("{text:?} is not a whole number"))?;
        return in_range(number, schema);
    }
    if has_type(schema, "number") {
        let number = text.parse::<f64>().ok().filter(|number| number.is_finite());
        let number = number.ok_or_else(|| format!("{text:?} is not a number"))?;
        return in_range(Value::from(number), schema);
    }
    Err(format!("{text:?} is a scalar, which is not allowed here"))
}

fn in_range(number: Value, schema: &Value) -> Result<Value, String> {
    let found = number.as_f64().unwrap_or(f64::NAN);
    let is_below = schema["minimum"].as_f64().is_some_and(|least| found < least);
    let is_above = schema["maximum"].as_f64().is_some_and(|most| found > most);
    if is_below || is_above { Err(format!("{number} is out of range")) } else { Ok(number) }
}

fn string_value(text: &str, schema: &Value) -> Result<Value, String> {
    let length = u64::try_from(text.chars().count()).unwrap_or(u64::MAX);
    if schema["minLength"].as_u64().is_some_and(|least| length < least) {
        return Err("the value is empty".to_owned());
    }
    if schema["maxLength"].as_u64().is_some_and(|most| length > most) {
        return Err("the value is too long".to_owned());
    }
    types::check_format(text, schema).map(|()| Value::from(text))
}
