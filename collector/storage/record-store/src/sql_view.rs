//! Writes DuckDB SQL that shows one tenant's parts as a view, for `outrigger data sql`.
//!
//! A view has three steps. `stored` reads the files, `live` drops deleted records, and the last step collects each field from all
//! places where it may be stored. docs/reference/sql.md describes the result.
//!
//! Always true:
//! - attributes and fields of bodies are text, so no value is lost, and no sender can change the type of a column;
//! - columns of files are selected by position, because DuckDB ignores the case of their names;
//! - the expression of a field never renders the whole line, which would read all columns.
//!
//! Start at [`sql_view`].

mod fields;
mod quoting;

use crate::layout::layout;
use basics::{Disk, TenantId};
use engine::{StoreError, TenantFiles};
use fields::{Fields, StoredColumn};
use model::Signal;
use quoting::{file_pattern, identifier};
use std::collections::{BTreeMap, HashSet};
use std::path::Path;
use std::sync::Arc;

/// The statements that must run before those of [`sql_view`].
pub const SQL_MACROS: &str = include_str!("sql_view/macros.sql");

/// The names and expressions of the built-in fields of both signals.
const SHARED_FIELDS: &[(&str, &str)] = &[
    ("time", "time"),
    ("sequence", "sequence"),
    ("service", "service"),
    ("trace_id", "outrigger_id(trace_id)"),
    ("span_id", "outrigger_id(span_id)"),
    ("scope_name", "scope ->> 'name'"),
    ("scope_version", "scope ->> 'version'"),
    ("flags", "nullif(flags, 0)"),
    ("dropped_attributes_count", "nullif(dropped_attributes, 0)"),
];
const LOG_FIELDS: &[(&str, &str)] = &[
    (
        "level",
        "coalesce(['trace', 'debug', 'info', 'warn', 'error', 'fatal'][(least(severity, 24) + 3) // 4], nullif(severity_text, ''))",
    ),
    ("severity_number", "nullif(severity, 0)"),
    ("severity_text", "nullif(severity_text, '')"),
    ("observed_time", "(make_timestamp_ns(nullif(observed, 0)) || 'Z')::TIMESTAMPTZ_NS"),
    ("event_name", "nullif(event_name, '')"),
];
const SPAN_FIELDS: &[(&str, &str)] = &[
    ("name", "name"),
    ("kind", "['internal', 'server', 'client', 'producer', 'consumer'][kind]"),
    ("duration", "duration"),
    ("status", "['ok', 'error'][status]"),
    ("parent_span_id", "outrigger_id(parent_span_id)"),
];

/// Parts that have the same columns in the same order: the names of the columns, and the files as SQL.
type Schemas = BTreeMap<Vec<String>, Vec<String>>;

/// Returns the statement that creates the view of the store in `dir`, and comments on what it lacks. The store may be in use.
///
/// `requested` names fields that get a column even if no part lists them.
pub fn sql_view(
    signal: Signal,
    disk: &Arc<dyn Disk>,
    dir: &Path,
    tenant: TenantId,
    requested: &[String],
) -> Result<String, StoreError> {
    TenantFiles::read(disk, dir, layout(signal), tenant, &|files| {
        let mut fields = Fields::new(signal, requested);
        let mut schemas = Schemas::new();
        for (path, part) in &files.parts {
            let columns = part.part().column_names()?;
            fields.add(part, &columns)?;
            schemas.entry(columns).or_default().push(file_pattern(path));
        }
        let view = signal.name();
        let TenantFiles { parts, quarantined_count, missing_count, .. } = files;
        let summary = format!(
            "-- Parts of {view}: {} in the view, {quarantined_count} in quarantine, {missing_count} only in the bucket or missing.",
            parts.len()
        );
        if parts.is_empty() {
            return Ok(format!("{summary}\nDROP VIEW IF EXISTS {view};\n"));
        }
        let omitted =
            if fields.is_complete() { "" } else { "-- Some rare fields have no column; add them with --field.\n" };
        let stored = stored(&schemas, &fields);
        let live = live(files, &schemas, &fields);
        let columns = columns(signal, &schemas, &fields);
        Ok(format!(
            "{summary}\n{omitted}CREATE OR REPLACE VIEW {view} AS\nWITH stored AS (\n    {stored}\n), live AS (\n    {live}\n)\n\
             SELECT\n    {columns}\nFROM live;\n"
        ))
    })
}

fn stored(schemas: &Schemas, fields: &Fields) -> String {
    let mut selects = Vec::new();
    for (number, (names, files)) in schemas.iter().enumerate() {
        let mut columns = vec![format!("{number} AS schema_number")];
        for (position, name) in (1..).zip(names) {
            columns.push(
                fields.column(name).map_or(identifier(name), |column| format!("#{position} AS {}", column.alias)),
            );
        }
        if !names.iter().any(|name| name == "skeleton") {
            columns.push("'' AS skeleton".to_owned());
        }
        let columns = columns.join(", ");
        let files = files.join(", ");
        selects.push(format!("SELECT {columns}\n    FROM read_parquet([{files}], hive_partitioning = false)"));
    }
    selects.join("\n    UNION ALL BY NAME\n    ")
}

fn live(files: &TenantFiles, schemas: &Schemas, fields: &Fields) -> String {
    let written: String =
        fields.columns().filter_map(StoredColumn::written).map(|column| format!(",\n        {column}")).collect();
    let shared_line = shared_line(schemas, fields);
    let mut select = format!("SELECT *{written},\n        {shared_line} AS shared_line\n    FROM stored");
    if !files.hidden.is_empty() {
        // One string is parsed much faster than a million numbers.
        let deleted = files.hidden.within(0..u64::MAX);
        select += &format!(" ANTI JOIN unnest('{deleted:?}'::UBIGINT[]) AS deleted(sequence) USING (sequence)");
    }
    select
}

fn columns(signal: Signal, schemas: &Schemas, fields: &Fields) -> String {
    let (columns, body) = match signal {
        Signal::Logs => (LOG_FIELDS, Some(("body".to_owned(), body(schemas, fields)))),
        Signal::Spans => (SPAN_FIELDS, None),
    };
    let built_in = SHARED_FIELDS.iter().chain(columns).map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
    let mut columns = Vec::new();
    let mut taken = HashSet::from([String::new()]);
    for (mut name, value) in built_in.chain(body).chain(fields.values()) {
        name = name.replace(char::is_control, "_");
        while !taken.insert(name.to_ascii_lowercase()) {
            name.push('_');
        }
        columns.push(format!("{value} AS {}", identifier(&name)));
    }
    columns.join(",\n    ")
}

/// Renders shredded lines. The arguments of a skeleton are the `body:` and `shared:` columns of its own part.
fn body(schemas: &Schemas, fields: &Fields) -> String {
    let mut cases = "CASE WHEN coalesce(skeleton, '') = '' THEN if(body_kind = 0, NULL, body)".to_owned();
    for (number, names) in schemas.keys().enumerate() {
        let arguments: Vec<String> = names.iter().filter_map(|name| fields.column(name)?.format_argument()).collect();
        if !arguments.is_empty() {
            cases += &format_case(number, &arguments);
        }
    }
    cases + " END"
}

/// Renders shredded lines with only the values of shared columns. It is null in parts without such columns.
fn shared_line(schemas: &Schemas, fields: &Fields) -> String {
    let mut cases = "CASE WHEN coalesce(skeleton, '') = '' THEN NULL::VARCHAR".to_owned();
    for (number, names) in schemas.keys().enumerate() {
        let columns = names.iter().filter_map(|name| fields.column(name));
        if columns.clone().any(|column| column.is_shared) {
            let arguments: Vec<String> = columns.filter_map(StoredColumn::shared_format_argument).collect();
            cases += &format_case(number, &arguments);
        }
    }
    cases + " END"
}

/// The branch of a `CASE` that fills the skeletons of one schema.
fn format_case(schema_number: usize, arguments: &[String]) -> String {
    // A format string ends at a zero byte (tests/upstream/duckdb-format-stops-at-nul.sh).
    let skeleton = format!("replace(skeleton, chr(0), '{{{}}}')", arguments.len());
    format!("\n        WHEN schema_number = {schema_number} THEN format({skeleton}, {}, chr(0))", arguments.join(", "))
}
