//! Finds the fields of some parts and the places where each is stored, and writes the expression that reads a field.
//!
//! Start at [`Fields::add`], then [`Fields::values`].

use super::quoting::{pointers, string};
use engine::{BodyKey, BodyKind, BodyName, LivePart, PartError};
use model::{Signal, path};
use std::cmp::Reverse;
use std::collections::BTreeMap;

/// Most fields of a view. DuckDB binds all of them for each query.
const VIEW_FIELDS_MAX: usize = 500;
/// A field with a longer name gets a column only on request. Its expression repeats the name many times.
const NAME_BYTES_MAX: usize = 256;
/// Most keys that are remembered. Beyond it, only keys with a typed column are added.
const KEYS_MAX: usize = 100_000;

/// The fields of the parts that were added.
#[derive(Default)]
pub(super) struct Fields {
    locations: BTreeMap<Key, FieldLocations>,
    /// The typed columns, by their names in files.
    columns: BTreeMap<String, StoredColumn>,
    /// Whether some keys are unknown, so that any attribute may be anywhere.
    has_unlisted_keys: bool,
}

/// A typed column of one or more files.
#[derive(Clone)]
pub(super) struct StoredColumn {
    pub(super) alias: String,
    /// The start of its name, such as `int` or `body:str`.
    kind: String,
    /// It holds the values of any fields of bodies. Its `kind` is that of a named column.
    pub(super) is_shared: bool,
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Key {
    Body(String),
    Attribute(String),
}

#[derive(Default)]
struct FieldLocations {
    is_requested: bool,
    columns: Vec<StoredColumn>,
    /// The records of the parts in which it has a column.
    record_count: u64,
    is_in_rest: bool,
    is_in_scope: bool,
    is_in_resource: bool,
}

impl Fields {
    pub(super) fn new(signal: Signal, requested: &[String]) -> Fields {
        let locations = requested.iter().map(|name| {
            let path = if signal == Signal::Logs { name.strip_prefix("body.") } else { None };
            let key = path.map_or(Key::Attribute(name.clone()), |path| Key::Body(path.to_owned()));
            (key, FieldLocations { is_requested: true, ..FieldLocations::default() })
        });
        Fields { locations: locations.collect(), ..Fields::default() }
    }

    pub(super) fn add(&mut self, part: &LivePart, column_names: &[String]) -> Result<(), PartError> {
        for name in column_names {
            if let Some((kind, _)) = name.strip_prefix("shared:").and_then(|rest| rest.split_once(':')) {
                let alias = format!("c{}", self.columns.len());
                let column = StoredColumn { alias, kind: format!("body:{kind}"), is_shared: true };
                self.columns.entry(name.clone()).or_insert(column);
                continue;
            }
            let Some((kind, key)) = parse_column_name(name) else { continue };
            let locations = self.locations.entry(key).or_default();
            locations.record_count += part.entry().records;
            if !self.columns.contains_key(name) {
                let column = StoredColumn { alias: format!("c{}", self.columns.len()), kind, is_shared: false };
                locations.columns.push(column.clone());
                self.columns.insert(name.clone(), column);
            }
        }
        for stream in part.part().streams()?.iter() {
            for (key, _) in &stream.scope {
                self.note(key, |locations| locations.is_in_scope = true);
            }
            for (key, _) in &stream.resource {
                self.note(key, |locations| locations.is_in_resource = true);
            }
        }
        let are_listed =
            part.part().for_each_rest_key(&mut |key| self.note(key, |locations| locations.is_in_rest = true))?;
        self.has_unlisted_keys |= !are_listed;
        Ok(())
    }

    /// True when every attribute, and every field with a typed column, is among [`Fields::values`].
    pub(super) fn is_complete(&self) -> bool {
        !self.has_unlisted_keys
            && !self.columns().any(|column| column.is_shared)
            && self.locations.len() <= VIEW_FIELDS_MAX
            && self.locations.keys().all(|key| key.name().len() <= NAME_BYTES_MAX)
    }

    pub(super) fn column(&self, name: &str) -> Option<&StoredColumn> {
        self.columns.get(name)
    }

    pub(super) fn columns(&self) -> impl Iterator<Item = &StoredColumn> {
        self.columns.values()
    }

    /// The name and expression of each field. Of names that DuckDB cannot tell apart, fields of bodies come first, then lower case.
    pub(super) fn values(&self) -> impl Iterator<Item = (String, String)> {
        let mut fields: Vec<(&Key, &FieldLocations)> = self.locations.iter().collect();
        fields.retain(|(key, locations)| locations.is_requested || key.name().len() <= NAME_BYTES_MAX);
        fields.sort_by_key(|(_, locations)| {
            Reverse((locations.is_requested, locations.record_count, locations.is_in_resource))
        });
        fields.truncate(VIEW_FIELDS_MAX);
        fields.sort_by_cached_key(|(key, _)| (key.name().to_ascii_lowercase(), Reverse(key.name()), *key));
        fields.into_iter().map(|(key, locations)| {
            let mut sources: Vec<String> = locations.columns.iter().map(StoredColumn::text).collect();
            match key {
                Key::Body(path) => sources.extend(self.unshredded_sources(path)),
                Key::Attribute(key) => sources.extend(self.untyped_sources(key)),
            }
            sources.push("NULL::VARCHAR".to_owned());
            (key.name(), format!("coalesce({})", sources.join(", ")))
        })
    }

    /// Reads a field of a body from the text that was not shredded, and from the lists that its path leads into.
    fn unshredded_sources(&self, path: &str) -> Vec<String> {
        let mut text =
            format!("outrigger_unshredded(body, skeleton, shared_line, {}, {})", string(path), pointers(path));
        if let Some(alias) = self.json_alias(path) {
            // Where the column holds JSON's null, the skeleton has only a placeholder.
            text = format!("if({alias} IS NULL, {text}, NULL)");
        }
        let mut sources = vec![text];
        for (list, rest) in path::halves(path) {
            if let Some(alias) = self.json_alias(list) {
                sources.push(format!("outrigger_json({alias}, {}, false)", pointers(rest)));
            }
        }
        sources
    }

    /// Returns the alias of the column that holds a path of the body as JSON.
    fn json_alias(&self, path: &str) -> Option<&str> {
        Some(&self.column(&BodyKey { name: BodyName::Path(path.into()), kind: BodyKind::Json }.column_name())?.alias)
    }

    /// Reads an attribute from the record, the scope and the resource, in the order of a search. A dotted key may lead into a map.
    fn untyped_sources(&self, key: &str) -> Vec<String> {
        let mut sources = Vec::new();
        if self.may_be_located(key, |locations| locations.is_in_rest) {
            sources.push(format!("outrigger_rest(rest, {})", string(key)));
        }
        for (map, path) in path::halves(key) {
            if !self.may_be_located(map, |locations| locations.is_in_rest) {
                continue;
            }
            // Kinds 6 and 7 are lists and maps. A path does not lead into a string.
            sources.push(json_source(
                &format!("outrigger_rest(list_filter(rest, lambda entry: entry.kind >= 6), {})", string(map)),
                path,
            ));
        }
        let keys = || path::halves(key).map(|(map, _)| map).chain([key]);
        if keys().any(|key| self.may_be_located(key, |locations| locations.is_in_scope)) {
            sources.push(json_source("json_extract(scope, '/attributes')", key));
        }
        if keys().any(|key| self.may_be_located(key, |locations| locations.is_in_resource)) {
            sources.push(json_source("resource", key));
        }
        sources
    }

    /// Whether an attribute may be in a location. Any may if the list of keys is incomplete.
    fn may_be_located(&self, key: &str, is_there: fn(&FieldLocations) -> bool) -> bool {
        self.has_unlisted_keys || self.locations.get(&Key::Attribute(key.to_owned())).is_some_and(is_there)
    }

    fn note(&mut self, key: &str, mark: fn(&mut FieldLocations)) {
        if self.locations.len() < KEYS_MAX {
            mark(self.locations.entry(Key::Attribute(key.to_owned())).or_default());
        } else {
            self.has_unlisted_keys = true;
        }
    }
}

/// Builds the SQL that reads a dotted path from attributes in JSON.
fn json_source(text: &str, path: &str) -> String {
    format!("outrigger_json({text}, {}, true)", pointers(path))
}

impl StoredColumn {
    /// For strings of lines, defines the further column in which references are resolved.
    pub(super) fn written(&self) -> Option<String> {
        let StoredColumn { alias, kind, .. } = self;
        (kind == "body:str").then(|| format!("outrigger_written({alias}, time, trace_id, span_id) AS {alias}_written"))
    }

    /// For a column of lines, its argument to `format`. One null argument would make the whole line null.
    pub(super) fn format_argument(&self) -> Option<String> {
        let suffix = if self.kind.strip_prefix("body:")? == "str" { "_written" } else { "" };
        Some(format!("coalesce({}{suffix}, '0')", self.alias))
    }

    /// Like [`StoredColumn::format_argument`], with a constant for a named column, so that it is not read.
    pub(super) fn shared_format_argument(&self) -> Option<String> {
        let argument = self.format_argument()?;
        Some(if self.is_shared { argument } else { "0::DOUBLE".to_owned() })
    }

    fn text(&self) -> String {
        let StoredColumn { alias, kind, .. } = self;
        match kind.as_str() {
            "body:str" => format!("outrigger_unescaped({alias}_written)"),
            "body:json" => format!("outrigger_json({alias}, ['$'], false)"),
            _ => format!("{alias}::VARCHAR"),
        }
    }
}

impl Key {
    fn name(&self) -> String {
        match self {
            Key::Body(path) => format!("body.{path}"),
            Key::Attribute(key) => key.clone(),
        }
    }
}

/// The kind and key of a typed column.
fn parse_column_name(name: &str) -> Option<(String, Key)> {
    match name.split_once(':')? {
        ("body", rest) => {
            Some((format!("body:{}", rest.split_once(':')?.0), Key::Body(BodyKey::from_column(name)?.path()?.into())))
        }
        (kind, key) => Some((kind.to_owned(), Key::Attribute(key.to_owned()))),
    }
}
