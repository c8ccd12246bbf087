//! A compiled rule.

use crate::pattern::Pattern;
use crate::sampling::Sampler;
use basics::{TenantName, Timestamp};
use filter::{CompiledFilter, may_be_service_label};
use log_parser::time_format::TimeFormat;
use model::{Field, Filter, Present, Signal, Value, Zone};
use std::sync::Arc;
use wording::Wording;

/// The attribute that keeps a line whose body was replaced. Source: OpenTelemetry's semantic conventions for logs.
pub const ORIGINAL_KEY: &str = "log.record.original";

/// A rule for one signal. A rule of a file that names both signals becomes two.
#[derive(Debug)]
pub struct Rule {
    /// The name under which it is counted.
    pub name: Arc<str>,
    /// The signal that it applies to.
    pub signal: Signal,
    /// The tenants that it applies to; all when empty.
    pub tenants: Vec<TenantName>,
    /// The records that it applies to.
    pub filter: Filter,
    pub(crate) steps: Vec<Step>,
    /// The names of services, of which `filter` requires one.
    pub(crate) services: Option<NamedServices>,
}

/// A query that names its services, so that only their records need to be tested.
#[derive(Debug)]
pub(crate) struct NamedServices {
    pub(crate) names: Vec<Box<str>>,
    /// The rest of the query.
    pub(crate) conditions: Vec<Filter>,
}

#[derive(Debug)]
pub(crate) enum Step {
    Parse {
        syntax: Syntax,
        from: Field,
    },
    /// Gives a field a value.
    Assign {
        source: Source,
        target: Target,
    },
    /// Makes a number of an attribute, if it exists.
    Number(Box<str>),
    Remove(Box<str>),
    Keep(Sampler),
    Drop,
}

#[derive(Debug)]
pub(crate) enum Syntax {
    Regex(Box<Pattern>),
    Json,
    Logfmt,
}

#[derive(Debug)]
pub(crate) enum Source {
    Constant(Value),
    /// A field that must exist. It is used up if the same rule has made it.
    Required(Field),
    /// Like [`Source::Required`], but nothing happens without the field.
    Optional(Field),
    /// A field that is removed, if it exists.
    Renamed(Field),
}

#[derive(Debug)]
pub(crate) enum Target {
    Time {
        format: Option<TimeFormat>,
        zone: Option<Zone>,
    },
    /// With the user's names of levels, and their severity numbers.
    Level(Vec<(Box<str>, u8)>),
    Message,
    TraceId,
    SpanId,
    Attribute(Box<str>),
    Resource(Box<str>),
}

impl Rule {
    pub(crate) fn new(name: &str, signal: Signal, query: &str, steps: Vec<Step>) -> Result<Rule, Wording> {
        let filter = parse_query(query, signal, Timestamp::from_seconds(1_700_000_000))?;
        if filter != parse_query(query, signal, Timestamp::from_seconds(1_800_000_000))? {
            return Err(wording::ingestion::relative_time());
        }
        if constant_result(&filter) == Some(true) && matches!(steps.first(), Some(Step::Drop)) {
            return Err(wording::ingestion::drops_everything());
        }
        CompiledFilter::compile(&filter).map_err(|error| error.to_string())?;
        let services = NamedServices::find(&filter);
        Ok(Rule { name: name.into(), signal, tenants: Vec::new(), filter, steps, services })
    }

    /// Whether it applies to a tenant's records. The collector's own telemetry is changed only by a rule that names its tenant.
    pub fn applies_to(&self, tenant: &TenantName) -> bool {
        self.tenants.contains(tenant)
            || self.tenants.is_empty()
                && (*tenant != TenantName::self_tenant() || matches!(self.steps[..], [Step::Drop]))
    }
}

impl NamedServices {
    fn find(filter: &Filter) -> Option<NamedServices> {
        let mut conditions = conditions(filter).to_vec();
        let (index, names) = conditions.iter().enumerate().find_map(|(index, condition)| {
            let names = match condition {
                Filter::Equals { field: Field::Service, value } => std::slice::from_ref(value),
                Filter::OneOf { field: Field::Service, values } => values,
                _ => return None,
            };
            (!names.iter().any(|name| may_be_service_label(name))).then(|| (index, names.to_vec()))
        })?;
        conditions.remove(index);
        Some(NamedServices { names, conditions })
    }
}

/// The parts of a filter that must all hold.
pub(crate) fn conditions(filter: &Filter) -> &[Filter] {
    if let Filter::And(parts) = filter { parts } else { std::slice::from_ref(filter) }
}

impl Step {
    /// Whether it makes attributes whose keys come from the record.
    pub(crate) fn parses_keys(&self) -> bool {
        matches!(self, Step::Parse { syntax: Syntax::Json | Syntax::Logfmt, .. })
    }

    /// Whether it may copy a long text of the record into another field.
    pub(crate) fn copies_text(&self) -> bool {
        match self {
            Step::Parse { .. } => true,
            Step::Assign { target, .. } => matches!(target, Target::Message | Target::Attribute(_)),
            Step::Number(_) | Step::Remove(_) | Step::Keep(_) | Step::Drop => false,
        }
    }
}

impl Target {
    /// The field that a name stands for. Names that describe a sender belong to the resource.
    pub(crate) fn from_name(name: &str) -> Target {
        const OF_RESOURCES: [&str; 6] = ["service.", "deployment.", "host.", "k8s.", "container.", "cloud."];
        match name {
            "time" => Target::Time { format: None, zone: None },
            "level" => Target::Level(Vec::new()),
            "message" | "body" => Target::Message,
            "trace_id" => Target::TraceId,
            "span_id" => Target::SpanId,
            "service" => Target::Resource("service.name".into()),
            _ if OF_RESOURCES.iter().any(|start| name.starts_with(start)) => Target::Resource(name.into()),
            _ => Target::Attribute(name.into()),
        }
    }
}

/// Places an error in `text`, before which the parser was given `skipped_bytes`.
pub(crate) fn at_character(error: search_lang::SearchLangError, text: &str, skipped_bytes: usize) -> Wording {
    let before = text.get(..error.span.start.saturating_sub(skipped_bytes)).unwrap_or("");
    wording::search::at_character(before.chars().count() + 1, error.into_wording())
}

fn parse_query(query: &str, signal: Signal, now: Timestamp) -> Result<Filter, Wording> {
    search_lang::parse(query, Present { signal, ..now.into() }).map_err(|error| at_character(error, query, 0))
}

/// The result of a filter, if its operators alone make it the same for every record.
fn constant_result(filter: &Filter) -> Option<bool> {
    if let Filter::And(filters) = filter {
        combine_constants(filters, false)
    } else if let Filter::Or(filters) = filter {
        combine_constants(filters, true)
    } else if let Filter::Not(inner) = filter {
        constant_result(inner).map(|result| !result)
    } else {
        (*filter == Filter::All).then_some(true)
    }
}

/// Evaluates an AND or OR without a record. One operand that is always `decisive` decides it.
fn combine_constants(filters: &[Filter], decisive: bool) -> Option<bool> {
    let results: Vec<_> = filters.iter().map(constant_result).collect();
    if results.contains(&Some(decisive)) { Some(decisive) } else { (!results.contains(&None)).then_some(!decisive) }
}
