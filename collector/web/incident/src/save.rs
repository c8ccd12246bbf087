//! Saves a range of time as an incident file.

use crate::archive::{ArchiveWriter, Member};
use crate::limits::{INCIDENT_ABOUT_BYTES_MAX, INCIDENT_VIEW_BYTES_MAX, INCIDENT_WORK_BYTES};
use crate::masking::Masker;
use crate::output::{Output, too_large};
use crate::summary::{IncidentSummary, is_view};
use crate::{findings, records, series};
use api_core::params::{flag, parse_range};
use api_core::query::QueryContext;
use api_core::response::BufferedResponse;
use model::{Present, Signal, TimeRange};
use schemars::JsonSchema;
use serde::Deserialize;
use service::ApiError;
use std::time::Duration;

/// The media type of an incident file.
pub const MEDIA_TYPE: &str = "application/zstd";
const VIEW_DEFAULT: &str = "/ui/services";

/// The query parameters of [`save`].
#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(description = "")]
pub struct SaveParams {
    /// The start of the range: RFC 3339, `-1h`, or a time of day such as `12:00`. An hour before the end by default.
    start: Option<String>,
    /// The end of the range, exclusive; now by default.
    end: Option<String>,
    /// The time zone for times without an offset, such as `Asia/Seoul` or `+09:00`. Defaults to UTC.
    tz: Option<String>,
    /// A one-line description of the incident.
    #[serde(default)]
    about: String,
    /// Comma-separated fields whose values are masked.
    #[serde(default)]
    mask: String,
    /// Does not mask tokens, passwords, card numbers and resident numbers.
    #[schemars(with = "Option<bool>")]
    keep_secrets: Option<String>,
    /// The page to open: a path below `/ui/` with its query. The services of the range by default.
    view: Option<String>,
}

/// Writes the incident file of a range. `findings_of` returns the response of `/api/v1/findings` for that range.
///
/// # Errors
/// When a parameter is invalid, or the range does not fit the time and the memory of one query.
pub fn save(
    ctx: &QueryContext<'_>,
    params: SaveParams,
    findings_of: &dyn Fn(TimeRange) -> Result<BufferedResponse, ApiError>,
) -> Result<BufferedResponse, ApiError> {
    let range = range_from_params(&params, ctx.state.present(params.tz.as_deref())?)?;
    ctx.is_about(range);
    let start = range.start.to_string();
    let end = range.end.to_string();
    let view = params.view.unwrap_or_else(|| format!("{VIEW_DEFAULT}?start={start}&end={end}"));
    if !is_view(&view) {
        let message = format!("view must be a URL-encoded path under /ui/ of at most {INCIDENT_VIEW_BYTES_MAX} bytes");
        return Err(ApiError::parameter("view", message));
    }
    if params.about.len() > INCIDENT_ABOUT_BYTES_MAX {
        return Err(ApiError::parameter("about", format!("about must be at most {INCIDENT_ABOUT_BYTES_MAX} bytes")));
    }
    let _memory = ctx.guard.reserve(INCIDENT_WORK_BYTES).map_err(|_| too_large("memory"))?;
    let masker = Masker::new(&params.mask, flag("keep_secrets", params.keep_secrets.as_deref())?)?;
    let found = findings::parse(findings_of(range)?)?;
    let archive = ArchiveWriter::new(ctx.text()).map_err(|_| too_large("memory"))?;
    let mut out = Output { archive, masker, memory_bytes: 0, left_out: 0, alerts: Vec::new() };
    if out.masker.is_collecting() {
        records::write(ctx, Signal::Logs, range, &mut out)?;
        records::write(ctx, Signal::Spans, range, &mut out)?;
        series::write(ctx, range, &mut out)?;
        findings::collect_values(&found, &mut out.masker);
        out.masker.collect_text(&params.about);
        out.masker.follow_values()?;
        out.alerts.clear();
    }
    let found = findings::mask(found, &out.masker);
    let logs = records::write(ctx, Signal::Logs, range, &mut out)?;
    let spans = records::write(ctx, Signal::Spans, range, &mut out)?;
    let (series, samples) = series::write(ctx, range, &mut out)?;
    out.alerts.sort_by(|left, right| left.since.cmp(&right.since));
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
        lacks: out.lacks().into_iter().chain(ctx.lacks().phrases().map(String::from)).collect(),
    };
    out.add(Member::Findings, found.to_string().as_bytes())?;
    out.add(Member::Summary, api_core::json::value_text(&summary).as_bytes())?;
    let text = out.archive.finish().map_err(|_| too_large("memory"))?;
    Ok(text.finish(MEDIA_TYPE, String::new()))
}

fn range_from_params(params: &SaveParams, present: Present) -> Result<TimeRange, ApiError> {
    let start = params.start.as_deref();
    let range = parse_range(None, start, Some(params.end.as_deref().unwrap_or("now")), present)?;
    let end = range.end.min(present.now);
    let start = if start.is_some() { range.start } else { end.saturating_sub(Duration::from_secs(3_600)) };
    if start >= end || start.0 < 0 {
        return Err(ApiError::parameter("start", format!("start ({start}) must be between 1970 and now; check tz")));
    }
    Ok(TimeRange { start, end })
}
