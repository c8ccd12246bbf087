//! The deployment environment of a sender, such as `production`. A query may be limited to one.
//!
//! Start at [`Environment`].

use crate::LabelSet;
use crate::filter::{AttributeScope, Field, Filter};
use crate::series::{FoundSeries, QueryWatch, Samples, SeriesError, SeriesSelection, SeriesSource, StepWindows};
use crate::stream::Stream;

/// The resource attributes that name an environment: OpenTelemetry's current one, and its former one.
pub const ENVIRONMENT_KEYS: [&str; 2] = ["deployment.environment.name", "deployment.environment"];
/// The same as labels of series.
pub const ENVIRONMENT_LABELS: [&str; 2] = ["deployment_environment_name", "deployment_environment"];

/// The name of an environment. Senders that state none are in [`Environment::NONE`].
#[derive(Debug, Clone, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Environment(pub Box<str>);

impl Stream {
    /// The name of its environment, or [`Environment::NONE`].
    pub fn environment(&self) -> &str {
        ENVIRONMENT_KEYS.into_iter().find_map(|key| self.resource_text(key)).unwrap_or(Environment::NONE)
    }
}

impl Environment {
    /// The name that stands for senders without an environment.
    pub const NONE: &str = "none";

    /// Whether a stream belongs to it.
    pub fn has(&self, stream: &Stream) -> bool {
        *stream.environment() == *self.0
    }

    /// Whether a series belongs to it; `None` if the series names no environment.
    pub fn has_series(&self, labels: &LabelSet) -> Option<bool> {
        let mut names = ENVIRONMENT_LABELS.into_iter().map(|label| labels.get(label));
        names.find(|name| !name.is_empty()).map(|name| *name == *self.0)
    }

    /// Whether a name says that an environment serves users, as `production` and `prod-eu` do.
    pub fn is_production(name: &str) -> bool {
        ["prod", "prd", "live"]
            .iter()
            .any(|start| name.get(..start.len()).is_some_and(|prefix| prefix.eq_ignore_ascii_case(start)))
    }

    /// Matches the records of its streams.
    pub fn filter(&self) -> Filter {
        let [current, former] = &ENVIRONMENT_KEYS.map(|key| Field::Scoped(AttributeScope::Resource, key.into()));
        let by_former = match &*self.0 {
            Environment::NONE => Filter::Or(vec![equals(former, &self.0), lacks(former)]),
            name => equals(former, name),
        };
        Filter::Or(vec![equals(current, &self.0), Filter::And(vec![lacks(current), by_former])])
    }
}

/// Builds a filter for records whose field is missing or empty.
fn lacks(field: &Field) -> Filter {
    Filter::Or(vec![Filter::Not(Box::new(Filter::Exists(field.clone()))), equals(field, "")])
}

/// Builds a filter for the exact value of a field.
fn equals(field: &Field, value: &str) -> Filter {
    Filter::Equals { field: field.clone(), value: value.into() }
}

/// Hides the series of other environments.
#[derive(Clone, Copy)]
pub struct SeriesOfEnvironment<'a> {
    /// All series.
    pub source: &'a dyn SeriesSource,
    /// `None` hides nothing.
    pub environment: Option<&'a Environment>,
    /// Whether series without an environment are shown. Those of machines and queues usually have none.
    pub has_unlabelled: bool,
}

impl std::fmt::Debug for SeriesOfEnvironment<'_> {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.debug_struct("SeriesOfEnvironment").field("environment", &self.environment).finish_non_exhaustive()
    }
}

impl SeriesSource for SeriesOfEnvironment<'_> {
    fn find(&self, selection: &SeriesSelection, watch: &dyn QueryWatch) -> Result<Vec<FoundSeries>, SeriesError> {
        let mut found = self.source.find(selection, watch)?;
        if let Some(wanted) = self.environment {
            found.retain(|series| wanted.has_series(&series.labels).unwrap_or(self.has_unlabelled));
        }
        Ok(found)
    }

    fn read(
        &self,
        selection: &SeriesSelection,
        series: &[FoundSeries],
        watch: &dyn QueryWatch,
        each: &mut dyn FnMut(usize, &Samples) -> Result<(), SeriesError>,
    ) -> Result<(), SeriesError> {
        self.source.read(selection, series, watch, each)
    }

    fn read_steps(
        &self,
        selection: &SeriesSelection,
        windows: StepWindows,
        series: &[FoundSeries],
        watch: &dyn QueryWatch,
        each: &mut dyn FnMut(usize, &Samples) -> Result<(), SeriesError>,
    ) -> Result<(), SeriesError> {
        self.source.read_steps(selection, windows, series, watch, each)
    }
}
