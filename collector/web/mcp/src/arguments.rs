//! The arguments of a call, checked, and the addresses that are made of them.
//!
//! Models send numbers as text, and `null` or `""` for arguments that they do not need. All of these are accepted.

use crate::parameter::{Kind, Parameter};
use api_core::limits::SINCE_DEFAULT;
use api_core::params::parse_range;
use basics::{ErrorClass, TenantName, Timestamp};
use model::Present;
use model::TimeRange;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, PercentEncode, utf8_percent_encode};
use serde_json::{Map, Value};
use service::ApiError;
use std::collections::BTreeMap;

const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b':');
const SECOND: i64 = 1_000_000_000;

/// The time and the caller of a call.
pub(crate) struct CallContext<'a> {
    pub(crate) present: Present,
    /// The end of a range that names none.
    pub(crate) now: Timestamp,
    pub(crate) tenant: &'a TenantName,
    /// The address of the web UI.
    pub(crate) origin: &'a str,
}

/// One call of a tool.
#[derive(Debug, Clone)]
pub(crate) struct Call {
    parameters: Vec<&'static Parameter>,
    /// Without the time range.
    given: BTreeMap<&'static str, String>,
    /// Closed, so that links and later calls mean the same time tomorrow.
    pub(crate) range: TimeRange,
    origin: String,
    /// Empty for the default tenant.
    tenant: String,
}

impl Call {
    pub(crate) fn read(
        parameters: Vec<&'static Parameter>,
        arguments: Map<String, Value>,
        ctx: &CallContext<'_>,
    ) -> Result<Call, ApiError> {
        let mut given = BTreeMap::new();
        for (name, value) in arguments.into_iter().filter(|(_, value)| !value.is_null() && value != "") {
            let Some(parameter) = parameters.iter().find(|parameter| parameter.name == name) else {
                let names: Vec<&str> = parameters.iter().map(|parameter| parameter.name).collect();
                let message = format!("unknown argument {name:?}: expected one of {}", names.join(", "));
                return Err(ApiError::new(ErrorClass::Invalid, message));
            };
            given.insert(parameter.name, checked(parameter, value)?);
        }
        if let Some(missing) =
            parameters.iter().find(|parameter| parameter.is_required && !given.contains_key(parameter.name))
        {
            return Err(ApiError::parameter(missing.name, format!("{} is required", missing.name)));
        }
        let since = given.remove("since");
        let start = given.remove("start");
        let end = given.remove("end");
        let CallContext { present, now, tenant, origin } = *ctx;
        let mut range = parse_range(since.as_deref(), start.as_deref(), end.as_deref(), present)?;
        if end.is_none() {
            // A relative start moves with the present, which is the end of an incident file.
            if start.is_none() {
                let start = now.saturating_sub(present.now.since(range.start));
                range.start = Timestamp(start.0.saturating_sub(start.0.rem_euclid(SECOND)));
            }
            range.end = Timestamp(now.0.max(range.start.0).saturating_add(SECOND) / SECOND * SECOND);
        } else if start.is_none() {
            range.start = range.end.saturating_sub(SINCE_DEFAULT);
        }
        let tenant = Some(tenant).filter(|tenant| **tenant != TenantName::default_tenant());
        let tenant = tenant.map(TenantName::to_string).unwrap_or_default();
        Ok(Call { parameters, given, range, origin: origin.to_owned(), tenant })
    }

    /// An argument, or empty.
    pub(crate) fn text(&self, name: &str) -> &str {
        self.or(name, "")
    }

    pub(crate) fn or<'a>(&'a self, name: &str, default: &'a str) -> &'a str {
        self.given.get(name).map_or(default, String::as_str)
    }

    pub(crate) fn flag(&self, name: &str) -> bool {
        self.text(name) == "true"
    }

    /// `logs` or `spans`.
    pub(crate) fn signal(&self) -> &str {
        self.or("signal", "logs")
    }

    /// The address of a route for the call's time range.
    pub(crate) fn target(&self, route: &str, parameters: &[(&str, &str)]) -> String {
        during(&format!("/api/v1/{route}"), parameters, self.range)
    }

    /// The address of a page for the call's time range.
    pub(crate) fn link(&self, page: &str, parameters: &[(&str, &str)]) -> String {
        let parameters = [parameters, &[("tenant", &self.tenant)]].concat();
        during(&format!("{}/ui/{page}", self.origin), &parameters, self.range)
    }

    /// The address of a page that has no time range.
    pub(crate) fn timeless_link(&self, page: &str, parameters: &[(&str, &str)]) -> String {
        address(&format!("{}/ui/{page}", self.origin), &[parameters, &[("tenant", &self.tenant)]].concat())
    }

    /// The arguments that repeat the call, with one changed.
    pub(crate) fn again_with(&self, name: &str, value: &Value) -> Value {
        let mut arguments: Map<String, Value> = Map::new();
        for parameter in &self.parameters {
            let Some(text) = self.given.get(parameter.name) else { continue };
            let is_text = matches!(parameter.kind, Kind::Text | Kind::OneOf(_));
            let typed = if is_text { None } else { serde_json::from_str(text).ok() };
            arguments.insert(parameter.name.to_owned(), typed.unwrap_or_else(|| text.as_str().into()));
        }
        arguments.insert(name.to_owned(), value.clone());
        within(self.range, arguments.into())
    }
}

fn checked(parameter: &Parameter, value: Value) -> Result<String, ApiError> {
    let is_scalar = !value.is_array() && !value.is_object();
    let text = if let Value::String(text) = value { text } else { value.to_string() };
    let allowed = match parameter.kind {
        Kind::Text if !is_scalar => "a string".to_owned(),
        Kind::Flag if text != "true" && text != "false" => "true or false".to_owned(),
        Kind::Count(most) if !text.parse().is_ok_and(|count| (1..=most).contains(&count)) => format!("1 to {most}"),
        Kind::OneOf(words) if !words.contains(&text.as_str()) => words.join(", "),
        Kind::Text | Kind::Flag | Kind::Count(_) | Kind::OneOf(_) => return Ok(text),
    };
    Err(ApiError::parameter(parameter.name, format!("invalid {} {text:?}: expected {allowed}", parameter.name)))
}

/// Adds a time range to the arguments of a suggested call.
pub(crate) fn within(range: TimeRange, mut arguments: Value) -> Value {
    arguments["start"] = range.start.to_string().into();
    arguments["end"] = range.end.to_string().into();
    arguments
}

pub(crate) fn encoded(text: &str) -> PercentEncode<'_> {
    utf8_percent_encode(text, RESERVED)
}

/// A path with those parameters that are not empty.
pub(crate) fn address(path: &str, parameters: &[(&str, &str)]) -> String {
    let given = parameters.iter().filter(|(_, value)| !value.is_empty());
    let pairs: Vec<String> = given.map(|(name, value)| format!("{name}={}", encoded(value))).collect();
    if pairs.is_empty() { path.to_owned() } else { format!("{path}?{}", pairs.join("&")) }
}

fn during(path: &str, parameters: &[(&str, &str)], range: TimeRange) -> String {
    let start = range.start.to_string();
    let end = range.end.to_string();
    address(path, &[parameters, &[("start", &start), ("end", &end)]].concat())
}
