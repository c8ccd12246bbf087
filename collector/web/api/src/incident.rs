//! Incident files: the telemetry of one tenant and time range in one file (docs/formats/incident.md).
//!
//! `GET /api/v1/incident/file` writes one, as a single query. [`read_incident`] reads one, and an API that serves its data
//! describes it at `GET /api/v1/incident`.
//!
//! Always true:
//! - the data is read as a search reads it, so deleted records are not in the file;
//! - everything passes the masker, and the file holds no index: indexes are built from the masked data when it is opened;
//! - a file is complete or refused, and what is written is within the limits of the reader.
//!
//! Start at [`save`].

mod archive;
mod findings;
mod masking;
mod read;
mod records;
mod series;

pub use archive::IncidentError;
pub use read::{IncidentData, IncidentFile, read_incident};

use crate::answer_text::{Answer, AnswerText};
use crate::error::ApiError;
use crate::limits::{
    FINDINGS_MAX, INCIDENT_ABOUT_BYTES_MAX, INCIDENT_ALERTS_MAX, INCIDENT_JSON_BYTES_MAX, INCIDENT_MEMORY_BYTES_MAX,
    INCIDENT_VIEW_BYTES_MAX, INCIDENT_WORK_BYTES,
};
use crate::params::{flag, parse_range};
use crate::question::{Question, add_question};
use crate::routes::{Access, ApiState, Routes};
use archive::{ArchiveWriter, Member};
use axum::Json;
use axum::extract::State;
use basics::{ErrorClass, Timestamp};
use masking::Masker;
use model::{Present, Signal, TimeRange};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::Scope;
use service::openapi::Operation;
use std::collections::BTreeMap;
use std::time::Duration;

const MEDIA_TYPE: &str = "application/zstd";
const VIEW_DEFAULT: &str = "/ui/services";

/// What an incident file says about itself.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct IncidentSummary {
    /// What happened, in the words of the person who saved it.
    pub about: String,
    /// The start of the range, in RFC 3339.
    pub start: String,
    /// The end of the range, exclusive.
    pub end: String,
    /// The path and query of the page to open.
    pub view: String,
    /// The version of Outrigger that wrote it.
    pub written_by: String,
    /// Log records, including marks.
    pub logs: u64,
    /// Spans, including those that complete the traces at both ends.
    pub spans: u64,
    /// Series of metrics.
    pub series: u64,
    /// Their samples.
    pub samples: u64,
    /// The alerts that fired in the range, earliest first.
    pub alerts: Vec<FiredAlert>,
    /// The masking rules that were applied.
    pub masked: Vec<MaskedCount>,
    /// What the file does not hold, one phrase each.
    pub lacks: Vec<String>,
}

/// A time during which an alert fired.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct FiredAlert {
    /// Its labels; `alertname` is the name of its rule.
    pub labels: BTreeMap<String, String>,
    /// The first evaluation in the file at which it fired.
    pub since: String,
    /// When it was resolved; null if the file does not say.
    pub until: Option<String>,
}

/// How often a masking rule matched.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct MaskedCount {
    /// `preset`, `field`, or `values` for the values of those fields in other places.
    pub kind: String,
    /// The name of the preset or field; empty for `values`.
    pub name: String,
    /// The places that it masked in logs, spans and metrics.
    pub count: u64,
}

#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct SaveParams {
    /// The start of the range: RFC 3339, `-1h`, or a time of day such as `12:00`. An hour before the end when absent.
    start: Option<String>,
    /// The end of the range, exclusive; now when absent.
    end: Option<String>,
    /// The time zone of times that name none: `Asia/Seoul`, `+09:00`. UTC when absent.
    tz: Option<String>,
    /// What happened, in a line.
    #[serde(default)]
    about: String,
    /// Comma-separated fields whose values are masked.
    #[serde(default)]
    mask: String,
    /// Does not mask tokens, passwords, card numbers and resident numbers.
    #[schemars(with = "Option<bool>")]
    keep_secrets: Option<String>,
    /// The page to open: a path below `/ui/` with its query. The services of the range when absent.
    view: Option<String>,
}

pub(crate) fn declare(routes: &mut Routes) {
    let operation = Operation::get("/api/v1/incident/file", "Saves a range of time as an incident file")
        .description(
            "The file holds the caller's logs, spans, metrics and findings, masked. `outrigger incident open` shows the page on \
             it. A range that does not fit the time or memory of one query is refused.",
        )
        .text(200, MEDIA_TYPE, "The file: a tar archive, compressed with zstd.");
    add_question(routes, operation, "incident file", save);
    let operation = Operation::get("/api/v1/incident", "The incident file that this server shows")
        .json::<IncidentSummary>(200, "The server was started by `outrigger incident open`.")
        .errors(&[404]);
    routes.add(operation, describe);
}

async fn describe(State(state): State<ApiState>, access: Access) -> Result<Json<IncidentSummary>, ApiError> {
    access.require(Scope::Query)?;
    let absent = || ApiError::new(ErrorClass::NotFound, "this collector shows live data, not an incident file");
    state.incident.as_ref().map(|file| Json(file.summary.clone())).ok_or_else(absent)
}

fn save(question: &Question<'_>, params: SaveParams) -> Result<Answer, ApiError> {
    let range = range_of(&params, question.state.present(params.tz.as_deref())?)?;
    question.is_about(range);
    let (start, end) = (range.start.to_string(), range.end.to_string());
    let view = params.view.unwrap_or_else(|| format!("{VIEW_DEFAULT}?start={start}&end={end}"));
    if !is_view(&view) {
        let message = format!("view is a path below /ui/, of at most {INCIDENT_VIEW_BYTES_MAX} bytes and URL-encoded");
        return Err(ApiError::parameter("view", message));
    }
    if params.about.len() > INCIDENT_ABOUT_BYTES_MAX {
        return Err(ApiError::parameter("about", format!("about has at most {INCIDENT_ABOUT_BYTES_MAX} bytes")));
    }
    let _memory = question.guard.reserve(INCIDENT_WORK_BYTES).map_err(|_| too_large("memory"))?;
    let masker = Masker::new(&params.mask, flag("keep_secrets", params.keep_secrets.as_deref())?)?;
    let mut found = findings::of_range(question, range, FINDINGS_MAX)?;
    let archive = ArchiveWriter::new(question.text()).map_err(|_| too_large("memory"))?;
    let mut out = Output { archive, masker, memory_bytes: 0, left_out: 0, alerts: Vec::new() };
    if out.masker.is_collecting() {
        records::write(question, Signal::Logs, range, &mut out)?;
        records::write(question, Signal::Spans, range, &mut out)?;
        series::write(question, range, &mut out)?;
        findings::collect_values(&found, &mut out.masker);
        out.masker.collect_text(&params.about);
        out.masker.follow_values()?;
        out.alerts.clear();
    }
    findings::mask(&mut found, &out.masker);
    let logs = records::write(question, Signal::Logs, range, &mut out)?;
    let spans = records::write(question, Signal::Spans, range, &mut out)?;
    let (series, samples) = series::write(question, range, &mut out)?;
    out.alerts.sort_by(|one, other| one.since.cmp(&other.since));
    let summary = IncidentSummary {
        about: out.masker.text(&params.about),
        start,
        end,
        view: Some(out.masker.view(&view)).filter(|view| is_view(view)).unwrap_or_else(|| VIEW_DEFAULT.to_owned()),
        written_by: env!("CARGO_PKG_VERSION").to_owned(),
        logs,
        spans,
        series,
        samples,
        alerts: out.alerts.clone(),
        masked: out.masker.counts(),
        lacks: out.lacks().into_iter().chain(question.lacks().phrases()).collect(),
    };
    out.add(Member::Findings, found.to_string().as_bytes())?;
    out.add(Member::Summary, crate::json::text_of(&summary).as_bytes())?;
    let text = out.archive.finish().map_err(|_| too_large("memory"))?;
    Ok(text.into_answer(MEDIA_TYPE, String::new()))
}

fn range_of(params: &SaveParams, present: Present) -> Result<TimeRange, ApiError> {
    let [start, end] = [&params.start, &params.end].map(|text| {
        let text = text.as_deref()?;
        Some(time_of_day(text, present).map_or_else(|| text.to_owned(), |time| time.to_string()))
    });
    let range = parse_range(None, start.as_deref(), Some(end.as_deref().unwrap_or("now")), present)?;
    let end = range.end.min(present.now);
    let start = if start.is_some() { range.start } else { end.saturating_sub(Duration::from_secs(3_600)) };
    if start >= end || start.0 < 0 {
        return Err(ApiError::parameter(
            "start",
            format!("start ({start}) must be between 1970 and now; is tz right?"),
        ));
    }
    Ok(TimeRange { start, end })
}

/// Reads `12:30` as that time of today.
fn time_of_day(text: &str, present: Present) -> Option<Timestamp> {
    let (hour, minute) = text.split_once(':')?;
    let (hour, minute) = (hour.parse::<u64>().ok()?, minute.parse::<u64>().ok()?);
    let midnight = search_lang::parse_time("today", present).filter(|_| hour < 24 && minute < 60)?;
    Some(midnight.saturating_add(Duration::from_secs(hour * 3_600 + minute * 60)))
}

/// Whether a text is an address within the page, and safe to print.
fn is_view(view: &str) -> bool {
    // A browser resolves `..`, also as `%2e%2e` or after a backslash.
    let path = view.split(['?', '#']).next().unwrap_or_default().to_ascii_lowercase().replace("%2e", ".");
    view.starts_with("/ui/")
        && !path.split(['/', '\\']).any(|segment| segment == "..")
        && view.len() <= INCIDENT_VIEW_BYTES_MAX
        && view.bytes().all(|byte| byte.is_ascii_graphic())
}

/// The refusal for a query that stopped early; `reason` is as in `cut_short`.
fn too_large(reason: &str) -> ApiError {
    let (class, advice) = match reason {
        "replaying" => (ErrorClass::Overloaded, "the collector is still replaying its log; try again soon"),
        "damaged" => (ErrorClass::Unavailable, "stored data of this range is damaged; run `outrigger data check`"),
        "unreachable" => {
            (ErrorClass::Unavailable, "parts of this range could not be fetched from the bucket; try again")
        }
        "deadline" => {
            (ErrorClass::Invalid, "it takes too long; choose a shorter range, or raise collector.query.timeout")
        }
        "size" => (ErrorClass::Invalid, "it would be too large to open; choose a shorter range"),
        _ => (ErrorClass::Invalid, "it needs too much memory; choose a shorter range, or raise collector.query.memory"),
    };
    ApiError::new(class, format!("the incident cannot be saved: {advice}"))
}

/// The file that is being written.
struct Output<'g> {
    archive: ArchiveWriter<AnswerText<'g>>,
    masker: Masker,
    /// What a reader will charge for the members so far.
    memory_bytes: u64,
    /// Records and samples that break the limits of a request.
    left_out: usize,
    alerts: Vec<FiredAlert>,
}

impl Output<'_> {
    /// Masks a request and adds it. The first pass only collects values from it.
    fn add_request(&mut self, member: Member, request: &[u8]) -> Result<(), ApiError> {
        let bug = |error: String| ApiError::new(ErrorClass::Internal, format!("the incident cannot be saved: {error}"));
        let rejected = read::survey(member, request).map_err(|error| bug(error.to_string()))?.rejected();
        if self.masker.is_collecting() {
            return self.masker.collect(member.form(), request, &rejected).map_err(|error| bug(error.to_string()));
        }
        let masked = self.masker.request(member.form(), request, &rejected).map_err(|error| bug(error.to_string()))?;
        let surveyed = read::survey(member, &masked).map_err(|error| bug(error.to_string()))?;
        self.left_out += rejected.len() + surveyed.rejected().len();
        self.memory_bytes += surveyed.memory_bytes();
        self.add(member, &masked)
    }

    fn add(&mut self, member: Member, bytes: &[u8]) -> Result<(), ApiError> {
        self.memory_bytes += archive::charge(bytes.len());
        let is_json = matches!(member, Member::Findings | Member::Summary);
        if self.memory_bytes > INCIDENT_MEMORY_BYTES_MAX || (is_json && bytes.len() > INCIDENT_JSON_BYTES_MAX) {
            return Err(too_large("size"));
        }
        self.archive.add(member, bytes).map_err(|_| too_large("memory"))
    }

    fn lacks(&self) -> Vec<String> {
        let mut lacks = vec![
            "data of other times, including the time that the findings were compared with".to_owned(),
            "the rules, annotations and silences of alerts".to_owned(),
            "saved views, caches, queues and ingest counters".to_owned(),
        ];
        if self.alerts.len() >= INCIDENT_ALERTS_MAX {
            lacks.push(format!("a list of more than {INCIDENT_ALERTS_MAX} alerts; the series ALERTS has all"));
        }
        if self.left_out > 0 {
            lacks.push(format!("{} records or samples that are too large or invalid", self.left_out));
        }
        if self.masker.has_missed_values() {
            lacks.push("masking in free text for some values of the chosen fields: too short, long or many".to_owned());
        }
        lacks
    }
}

#[cfg(test)]
mod tests;
