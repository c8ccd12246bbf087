//! `| parse regex /user=(?P<user>\w+)/ from msg`, `| parse json`, `| parse logfmt`: extracts fields from a text.
//!
//! A regular expression yields a string for each named group that took part in its first match. JSON yields a field for
//! each value other than an object; nested ones are named by their path, with dots. Logfmt yields a field for each key.
//! If two would have the same name, the one that a table shows for `body.name` wins. A text that does not parse yields
//! nothing.
//!
//! [`columns`] does the same for many stored records at once.

mod columns;

use super::cell::Cell;
use super::view::View;
use crate::skeleton_cache::SkeletonCache;
use columns::FieldSources;
use filter::{CompiledFilter, QueryError, QueryGuard, SharedVerdicts, Stop, compile_regex, parse_json, parse_logfmt};
use model::{Field, InterruptibleRegex, ParseSyntax, Value};
use std::cell::{OnceCell, RefCell};
use std::sync::Arc;

/// A pipe that makes fields.
#[derive(Debug)]
pub(crate) struct Parse {
    from: Field,
    how: How,
    /// The expression as a filter on bodies, compiled on first use.
    prefilter: OnceCell<Option<Box<CompiledFilter>>>,
    /// What the parts' indexes say about that filter.
    verdicts: Arc<SharedVerdicts>,
    /// For each list of wanted fields, where the lines of recent skeletons have them.
    skeletons: RefCell<Vec<(Vec<Field>, SkeletonCache<FieldSources>)>>,
}

#[derive(Debug)]
enum How {
    /// An expression and its named groups by their numbers.
    Regex(InterruptibleRegex, Vec<(usize, Arc<Field>)>),
    Json,
    Logfmt,
}

impl Parse {
    pub(crate) fn new(syntax: &ParseSyntax, from: Option<&Field>) -> Result<Parse, QueryError> {
        let how = match syntax {
            ParseSyntax::Json => How::Json,
            ParseSyntax::Logfmt => How::Logfmt,
            ParseSyntax::Regex(text) => {
                let regex = compile_regex(text)?;
                let names = regex.capture_names().enumerate();
                let named = names.filter_map(|(number, name)| Some((number, named(name?)))).collect();
                How::Regex(InterruptibleRegex::new(regex), named)
            }
        };
        Ok(Parse {
            from: from.cloned().unwrap_or(Field::Body),
            how,
            prefilter: OnceCell::new(),
            verdicts: Arc::default(),
            skeletons: RefCell::default(),
        })
    }

    /// Uses the same verdicts as this pipe of the scan's other workers, so that each part's index is searched once.
    pub(crate) fn share_verdicts(&mut self, verdicts: Arc<SharedVerdicts>) {
        self.verdicts = verdicts;
    }

    /// The field that is read.
    pub(crate) fn from(&self) -> &Field {
        &self.from
    }

    /// Makes the fields of one row.
    pub(crate) fn run(&self, view: &mut View<'_>, guard: &QueryGuard) -> Result<(), Stop> {
        let value = match view.value(&self.from, guard)? {
            Cell::Value(value) => value,
            Cell::Missing | Cell::Time(_) | Cell::Duration(_) => return Ok(()),
        };
        let mut text = String::new();
        value.plain_text(&mut text);
        guard.spend(text.len())?;
        match &self.how {
            How::Regex(regex, named) => {
                let groups = regex.groups(&text, &|work| guard.spend(work))?;
                for (number, field) in named {
                    if let Some(&Some(piece)) = groups.get(*number) {
                        view.make(field.clone(), Cell::Value(Value::Str(piece.into())));
                    }
                }
            }
            How::Json => make_all(view, parse_json(value).unwrap_or_default()),
            How::Logfmt if matches!(value, Value::Str(_)) => make_all(view, parse_logfmt(&text).unwrap_or_default()),
            How::Logfmt => {}
        }
        Ok(())
    }
}

fn named(name: &str) -> Arc<Field> {
    Arc::new(Field::Attribute(name.into()))
}

fn make_all(view: &mut View<'_>, fields: Vec<(String, Value)>) {
    for (name, value) in fields {
        view.make(named(&name), Cell::Value(value));
    }
}
