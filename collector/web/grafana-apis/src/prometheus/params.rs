//! Parameters from the URL, from a form, or from both.

use super::error::PrometheusError;
use super::numbers::{duration_ms, time_ms};
use crate::limits::{FORM_BYTES_MAX, PARAMETERS_MAX};
use api_core::access::Access;
use api_core::state::QueryState;
use axum::extract::FromRef;
use axum::extract::{Form, FromRequest, FromRequestParts, Query, Request};
use axum::http::Method;
use basics::{ErrorClass, Timestamp};
use model::{LabelMatcher, QueryWatch, SeriesSelection};

/// Names and values in the order sent: `match[]` may come several times.
#[derive(Debug, Clone)]
pub(crate) struct Params(Vec<(String, String)>);

impl<S: Send + Sync> FromRequest<S> for Params
where
    QueryState: FromRef<S>,
{
    type Rejection = PrometheusError;

    async fn from_request(request: Request, state: &S) -> Result<Params, PrometheusError> {
        let (mut parts, body) = request.into_parts();
        let has_form = [Method::POST, Method::PUT].contains(&parts.method)
            && parts.headers.contains_key(axum::http::header::CONTENT_TYPE);
        let access = Access::from_request_parts(&mut parts, state).await?;
        let form = if has_form {
            Some(QueryState::from_ref(state).read_body(&access, body, FORM_BYTES_MAX).await?)
        } else {
            None
        };
        check_parameter_count(parts.uri.query().unwrap_or_default().as_bytes())?;
        let Query(mut pairs): Query<Vec<(String, String)>> =
            Query::try_from_uri(&parts.uri).map_err(|error| invalid_request(error.body_text()))?;
        if let Some(form) = form {
            check_parameter_count(&form)?;
            let form =
                Form::<Vec<(String, String)>>::from_request(Request::from_parts(parts, form.into()), state).await;
            let Form(more) = form.map_err(|error| invalid_request(error.body_text()))?;
            pairs.extend(more);
        }
        Ok(Params(pairs))
    }
}

/// Refuses a query string or form with too many parameters, before it is parsed.
fn check_parameter_count(text: &[u8]) -> Result<(), PrometheusError> {
    match text.split(|byte| *byte == b'&').nth(PARAMETERS_MAX) {
        Some(_) => Err(invalid_request(format!("a request can have at most {PARAMETERS_MAX} parameters"))),
        None => Ok(()),
    }
}

/// Reports parameters that cannot be read.
fn invalid_request(text: String) -> PrometheusError {
    PrometheusError::new(ErrorClass::Invalid, text)
}

impl Params {
    /// The value of a parameter. An empty one counts as absent.
    pub(crate) fn text(&self, name: &str) -> Option<&str> {
        self.0.iter().find(|(other, value)| other == name && !value.is_empty()).map(|(_, value)| &**value)
    }

    /// Adds a parameter before all others.
    pub(crate) fn with(mut self, name: &str, value: String) -> Params {
        self.0.insert(0, (name.to_owned(), value));
        self
    }

    pub(crate) fn query(&self) -> Result<&str, PrometheusError> {
        self.text("query")
            .ok_or_else(|| PrometheusError::parameter("query", "missing value; expected a query such as query=up"))
    }

    /// A moment in milliseconds.
    pub(crate) fn time(&self, name: &str, now: Timestamp) -> Result<Option<i64>, PrometheusError> {
        let Some(text) = self.text(name) else { return Ok(None) };
        time_ms(text, now).map(Some).ok_or_else(|| {
            let message = format!("\"{text}\" is not a time; allowed: seconds since 1970, or 2026-12-24T18:00:00Z");
            PrometheusError::parameter(name, message)
        })
    }

    pub(crate) fn needed_time(&self, name: &str, now: Timestamp) -> Result<i64, PrometheusError> {
        self.time(name, now)?.ok_or_else(|| PrometheusError::parameter(name, "it is missing"))
    }

    /// `start` and `end` in milliseconds, both included; all times when they are absent.
    pub(crate) fn range(&self, now: Timestamp) -> Result<(i64, i64), PrometheusError> {
        let range = (self.time("start", now)?.unwrap_or(i64::MIN / 2), self.time("end", now)?.unwrap_or(i64::MAX / 2));
        if range.1 < range.0 {
            Err(PrometheusError::parameter("end", "end must not be before start"))
        } else {
            Ok(range)
        }
    }

    /// The texts of `match[]`.
    pub(crate) fn selectors(&self) -> impl Iterator<Item = &str> {
        self.all("match[]")
    }

    /// The values of a parameter that may be repeated.
    pub(crate) fn all(&self, wanted: &'static str) -> impl Iterator<Item = &str> {
        self.0.iter().filter(move |(name, _)| name == wanted).map(|(_, text)| text.as_str())
    }

    /// A length of time in milliseconds.
    pub(crate) fn duration(&self, name: &str) -> Result<Option<i64>, PrometheusError> {
        let Some(text) = self.text(name) else { return Ok(None) };
        duration_ms(text).map(Some).ok_or_else(|| {
            let message = format!("\"{text}\" is not a duration above 0; allowed: seconds, or a duration such as 5m");
            PrometheusError::parameter(name, message)
        })
    }

    /// The maximum number of results; 0 means no limit.
    pub(crate) fn limit(&self) -> Result<usize, PrometheusError> {
        let Some(text) = self.text("limit") else { return Ok(usize::MAX) };
        let limit: usize = text
            .parse()
            .map_err(|_| PrometheusError::parameter("limit", "expected a whole number, or 0 for no limit"))?;
        Ok(if limit == 0 { usize::MAX } else { limit })
    }

    /// The selectors of `match[]`, each with the requested time range.
    pub(crate) fn selections(
        &self,
        now: Timestamp,
        watch: &dyn QueryWatch,
    ) -> Result<Vec<SeriesSelection>, PrometheusError> {
        let all = self.all_series(now)?;
        Ok(promql::matchers(self.selectors(), watch)?
            .into_iter()
            .map(|matchers: Vec<LabelMatcher>| SeriesSelection { matchers, ..all })
            .collect())
    }

    /// Like [`Params::selections`], but selects everything when there is no selector.
    pub(crate) fn selections_or_all(
        &self,
        now: Timestamp,
        watch: &dyn QueryWatch,
    ) -> Result<Vec<SeriesSelection>, PrometheusError> {
        let selections = self.selections(now, watch)?;
        if !selections.is_empty() {
            return Ok(selections);
        }
        Ok(vec![self.all_series(now)?])
    }

    /// Selects every series of the requested time range.
    fn all_series(&self, now: Timestamp) -> Result<SeriesSelection, PrometheusError> {
        let first_ms = self.time("start", now)?.unwrap_or(i64::MIN / 2);
        let past_end_ms = self.time("end", now)?.filter(|end_ms| *end_ms < now.as_millis() - RECENT_END_MS);
        Ok(SeriesSelection { matchers: Vec::new(), first_ms, last_ms: past_end_ms.unwrap_or(i64::MAX / 2) })
    }
}

/// A listing that ends at most this long ago has no end. Some clients send the last full hour, and would never see a service that
/// started since.
const RECENT_END_MS: i64 = 2 * 3_600_000;
