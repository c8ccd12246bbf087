//! `/api/v1/silences`: lists, adds and ends the silences of the caller's tenant.

use super::{InEffect, Matcher, Matchers, Silence, millis};
use crate::answer_text::Answer;
use crate::error::ApiError;
use crate::json::Time;
use crate::limits::{
    AUTHOR_CHARS_MAX, SILENCE_DURATION_MAX, SILENCE_MATCHERS_MAX, SILENCE_REASON_CHARS_MAX, SILENCE_REGEXES_MAX,
    SILENCE_TEXT_BYTES_MAX,
};
use crate::question::Question;
use crate::routes::{Access, ApiState, Routes};
use crate::rule_book::RuleBook;
use crate::tenant_file::one_line;
use axum::Json;
use axum::extract::{Request, State};
use basics::{TenantName, Timestamp};
use model::LabelSet;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::Scope;
use service::openapi::Operation;
use service::telemetry::AUDIT_TARGET;
use std::collections::BTreeSet;

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct NewSilence {
    /// An alert is silenced if all of them match. At least one must not match an empty value.
    matchers: Vec<Matcher>,
    /// How long it lasts, such as `4h`, up to 90 days. Give this or `until`.
    #[serde(rename = "for")]
    duration: Option<String>,
    /// When it ends, in RFC 3339.
    until: Option<String>,
    #[schemars(length(min = 1, max = SILENCE_REASON_CHARS_MAX))]
    reason: String,
    /// Needed where callers have no credentials. Otherwise the name of the credential is used.
    by: Option<String>,
}

#[derive(Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct SilenceId {
    id: String,
}

#[derive(Serialize, JsonSchema)]
struct AddedSilence {
    id: String,
    until: Time,
    /// How many pending and firing alerts it matches now.
    alerts: usize,
}

#[derive(Serialize, JsonSchema)]
struct SilenceList {
    silences: Vec<ShownSilence>,
}

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "Silence")]
pub(crate) struct ShownSilence {
    id: String,
    matchers: Vec<Matcher>,
    since: Time,
    until: Time,
    by: String,
    reason: String,
    /// How many pending and firing alerts it matches.
    alerts: usize,
    /// The Alertmanager in which it was made, and in which it can be ended; `null` if it was made here.
    made_in: Option<String>,
    /// The Alertmanagers that are not known to have it yet. They are tried again every ten seconds.
    missing_in: Vec<String>,
}

pub(crate) fn declare(routes: &mut Routes) {
    let operation = Operation::get("/api/v1/silences", "The silences of the caller's tenant that have not ended")
        .json::<SilenceList>(200, "Those made here and in the Alertmanagers, by their end.")
        .errors(&[404, 500, 503]);
    routes.add(operation, list);

    let operation = Operation::post("/api/v1/silences/add", "Silences alerts for a while")
        .description("It is durable before the answer is sent, and is then copied to each Alertmanager.")
        .body::<NewSilence>()
        .json::<AddedSilence>(200, "The silence is in effect.")
        .errors(&[400, 404, 413, 500, 503]);
    routes.add(operation.needs(Scope::Alerts), add);

    let operation = Operation::post("/api/v1/silences/end", "Ends a silence now")
        .body::<SilenceId>()
        .json::<SilenceId>(200, "It has ended.")
        .errors(&[400, 404, 413, 500, 503]);
    routes.add(operation.needs(Scope::Alerts), end);
}

async fn list(State(state): State<ApiState>, access: Access) -> Result<Answer, ApiError> {
    let work = |question: &Question<'_>, tenant: TenantName| {
        let book = question.state.rule_book()?;
        book.silences.damage().map_or(Ok(()), Err)?;
        let silences = shown(&question.state, &book, &book.silences.in_effect(), &tenant);
        question.json(&SilenceList { silences })
    };
    state.ask(&access, "silences", access.tenant().clone(), work).await
}

async fn add(State(state): State<ApiState>, access: Access, request: Request) -> Result<Json<AddedSilence>, ApiError> {
    let new: NewSilence = state.read_change((&access, Scope::Alerts), request, "a silence").await?;
    let (book, caller) = (state.rule_book()?, access.known_name().map(str::to_owned));
    let save = move |tenant: &TenantName| {
        let silence = new.checked(caller, book.silences.now_ms())?;
        book.silences.add(tenant, silence.clone())?;
        let alerts = book.alert_labels(tenant).iter().filter(|labels| silence.matchers.matches(labels)).count();
        Ok((silence, alerts))
    };
    let (Silence { id, ends_ms, reason, by, .. }, alerts) = state.change_on_disk(&access, save).await?;
    tracing::info!(target: AUDIT_TARGET, tenant = %access.tenant(), caller = access.name(), id, by, reason, "silence added");
    Ok(Json(AddedSilence { id, until: Time::of_unix_ms(ends_ms), alerts }))
}

async fn end(State(state): State<ApiState>, access: Access, request: Request) -> Result<Json<SilenceId>, ApiError> {
    let SilenceId { id } = state.read_change((&access, Scope::Alerts), request, "the id of a silence").await?;
    let book = state.rule_book()?;
    let id = state.change_on_disk(&access, move |tenant| book.silences.end(tenant, &id).map(|()| id)).await?;
    tracing::info!(target: AUDIT_TARGET, tenant = %access.tenant(), caller = access.name(), id, "silence ended");
    Ok(Json(SilenceId { id }))
}

impl NewSilence {
    pub(super) fn checked(self, caller: Option<String>, now_ms: i64) -> Result<Silence, ApiError> {
        let ends_ms = match (&self.duration, &self.until) {
            (Some(duration), None) => {
                basics::quantity::parse_duration_ms::<i64>(duration).ok().map(|ms| now_ms.saturating_add(ms))
            }
            (None, Some(until)) => Timestamp::parse_rfc3339(until).map(|time| time.0.div_euclid(1_000_000)),
            (None, None) | (Some(_), Some(_)) => None,
        };
        let ends_ms = ends_ms.filter(|ends_ms| (now_ms + 1..=now_ms + millis(SILENCE_DURATION_MAX)).contains(ends_ms));
        let ends_ms = ends_ms.ok_or_else(|| {
            let message =
                "a silence needs an end within the next 90 days: either `for`, such as 4h, or `until` in RFC 3339";
            ApiError::parameter("for", message)
        })?;
        let reason = one_line("reason", &self.reason, SILENCE_REASON_CHARS_MAX)?;
        let by = caller.map_or_else(|| one_line("by", &self.by.unwrap_or_default(), AUTHOR_CHARS_MAX), Ok)?;
        let matchers = checked_matchers(self.matchers).map_err(|message| ApiError::parameter("matchers", message))?;
        let mut id = [0; 8];
        service::fill_random(&mut id);
        Ok(Silence { id: format!("{:016x}", u64::from_le_bytes(id)), matchers, starts_ms: now_ms, ends_ms, by, reason })
    }
}

fn checked_matchers(matchers: Vec<Matcher>) -> Result<Matchers, String> {
    let bytes: usize = matchers.iter().map(|matcher| matcher.name.len() + matcher.value.len()).sum();
    let regexes = matchers.iter().filter(|matcher| matcher.is_regex).count();
    if matchers.len() > SILENCE_MATCHERS_MAX || bytes > SILENCE_TEXT_BYTES_MAX || regexes > SILENCE_REGEXES_MAX {
        return Err(format!(
            "a silence has at most {SILENCE_MATCHERS_MAX} matchers with {SILENCE_TEXT_BYTES_MAX} bytes together, and \
             {SILENCE_REGEXES_MAX} regular expressions"
        ));
    }
    if matchers.iter().any(|matcher| matcher.name.is_empty()) {
        return Err("a matcher needs the name of a label".to_owned());
    }
    let matchers = Matchers::compile(matchers)?;
    if matchers.matches(&LabelSet::default()) {
        return Err("at least one matcher must not match an empty value, such as alertname=DiskFull".to_owned());
    }
    Ok(matchers)
}

/// The silences that a tenant sees. Of those made in an Alertmanager it sees the ones that match one of its alerts or
/// name it, and the tenant of the rule files also sees all that could match one of its alerts.
pub(crate) fn shown(state: &ApiState, book: &RuleBook, all: &InEffect, tenant: &TenantName) -> Vec<ShownSilence> {
    let (labels, mut seen) = (book.alert_labels(tenant), BTreeSet::new());
    // The members of a cluster list the same silences.
    let mut open: Vec<_> = all.of(tenant).filter(|(one, _)| one.ends_ms > all.now_ms && seen.insert(&one.id)).collect();
    open.sort_by_key(|(silence, _)| silence.ends_ms);
    let show = |(silence, made_in): (&Silence, Option<&str>)| {
        let alerts = labels.iter().filter(|labels| silence.matchers.matches(labels)).count();
        let is_seen = made_in.is_none() || alerts > 0 || silence.matchers.is_meant_for(tenant, book.has_files(tenant));
        is_seen.then(|| ShownSilence {
            id: silence.id.clone(),
            matchers: silence.matchers.written(),
            since: Time::of_unix_ms(silence.starts_ms),
            until: Time::of_unix_ms(silence.ends_ms),
            by: silence.by.clone(),
            reason: silence.reason.clone(),
            alerts,
            made_in: made_in.map(str::to_owned),
            missing_in: if made_in.is_none() { state.alert_receivers.lacking(&silence.id) } else { Vec::new() },
        })
    };
    open.into_iter().filter_map(show).collect()
}
