//! The filter of a subscription in JSON: an object with one condition, such as `{"exact": {"region": "eu"}}`.

use queue_engine::Filter;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The texts that attributes are compared with, by their names.
type Attributes = BTreeMap<String, String>;

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "lowercase", try_from = "Conditions")]
pub(crate) enum FilterBody {
    Exact(Attributes),
    Prefix(Attributes),
    Suffix(Attributes),
    All(Vec<FilterBody>),
    Any(Vec<FilterBody>),
    Not(Box<FilterBody>),
}

/// A condition of the CloudEvents Subscriptions API. Exactly one field is set. `exact`, `prefix` and `suffix` map attributes to
/// strings.
// It is not described as an enum, since openapi-python-client cannot read a recursive `oneOf`.
#[derive(Debug, Default, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
#[schemars(rename = "Filter")]
pub(crate) struct Conditions {
    #[schemars(with = "Attributes", skip_serializing_if = "Option::is_none")]
    exact: Option<Attributes>,
    #[schemars(with = "Attributes", skip_serializing_if = "Option::is_none")]
    prefix: Option<Attributes>,
    #[schemars(with = "Attributes", skip_serializing_if = "Option::is_none")]
    suffix: Option<Attributes>,
    #[schemars(with = "Vec<Conditions>", skip_serializing_if = "Option::is_none")]
    all: Option<Vec<FilterBody>>,
    #[schemars(with = "Vec<Conditions>", skip_serializing_if = "Option::is_none")]
    any: Option<Vec<FilterBody>>,
    #[schemars(with = "Box<Conditions>", skip_serializing_if = "Option::is_none")]
    not: Option<Box<FilterBody>>,
}

impl TryFrom<Conditions> for FilterBody {
    type Error = &'static str;

    fn try_from(conditions: Conditions) -> Result<FilterBody, Self::Error> {
        let fields = [
            conditions.exact.map(FilterBody::Exact),
            conditions.prefix.map(FilterBody::Prefix),
            conditions.suffix.map(FilterBody::Suffix),
            conditions.all.map(FilterBody::All),
            conditions.any.map(FilterBody::Any),
            conditions.not.map(FilterBody::Not),
        ];
        let mut given: Vec<FilterBody> = fields.into_iter().flatten().collect();
        // Generated Java clients send an empty list or map for each field that was not set.
        if given.len() > 1 {
            given.retain(|filter| !filter.is_empty());
        }
        match <[FilterBody; 1]>::try_from(given) {
            Ok([filter]) => Ok(filter),
            Err(_) => Err("a filter needs exactly one of `exact`, `prefix`, `suffix`, `all`, `any` and `not`"),
        }
    }
}

impl From<&Filter> for FilterBody {
    fn from(filter: &Filter) -> FilterBody {
        match filter {
            Filter::Exact(name, text) => FilterBody::Exact(single_attribute(name, text)),
            Filter::Prefix(name, text) => FilterBody::Prefix(single_attribute(name, text)),
            Filter::Suffix(name, text) => FilterBody::Suffix(single_attribute(name, text)),
            Filter::All(filters) => FilterBody::All(filters.iter().map(FilterBody::from).collect()),
            Filter::Any(filters) => FilterBody::Any(filters.iter().map(FilterBody::from).collect()),
            Filter::Not(filter) => FilterBody::Not(Box::new(FilterBody::from(&**filter))),
        }
    }
}

impl FilterBody {
    /// All attributes of one condition must match.
    pub(crate) fn read(self) -> Filter {
        match self {
            FilterBody::Exact(attributes) => match_all(attributes, Filter::Exact),
            FilterBody::Prefix(attributes) => match_all(attributes, Filter::Prefix),
            FilterBody::Suffix(attributes) => match_all(attributes, Filter::Suffix),
            FilterBody::All(filters) => Filter::All(filters.into_iter().map(FilterBody::read).collect()),
            FilterBody::Any(filters) => Filter::Any(filters.into_iter().map(FilterBody::read).collect()),
            FilterBody::Not(filter) => Filter::Not(Box::new(filter.read())),
        }
    }

    fn is_empty(&self) -> bool {
        match self {
            FilterBody::Exact(attributes) | FilterBody::Prefix(attributes) | FilterBody::Suffix(attributes) => {
                attributes.is_empty()
            }
            FilterBody::All(filters) | FilterBody::Any(filters) => filters.is_empty(),
            FilterBody::Not(_) => false,
        }
    }
}

/// Builds the operand of a filter on one attribute.
fn single_attribute(name: &str, text: &str) -> Attributes {
    BTreeMap::from([(name.to_owned(), text.to_owned())])
}

/// Builds a filter that requires every attribute to match.
fn match_all(attributes: Attributes, make: fn(String, String) -> Filter) -> Filter {
    let mut filters: Vec<Filter> = attributes.into_iter().map(|(name, text)| make(name, text)).collect();
    match filters.len() {
        1 => filters.remove(0),
        _ => Filter::All(filters),
    }
}
