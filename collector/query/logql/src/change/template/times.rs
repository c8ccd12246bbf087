//! The functions of templates on times. The local zone is UTC.

use super::{CallResult, value_text};
use basics::Timestamp;
use go_template::{RunError, Value};
use model::Zone;

const SECOND: i64 = 1_000_000_000;

pub(super) fn call(name: &str, arguments: &[Value], bytes_max: usize) -> CallResult {
    Ok(Some(match (name, arguments) {
        ("date", [layout, time]) => {
            Value::text(&go_template::format_time(to_nanos(time)?, layout.as_text()?, bytes_max)?)
        }
        ("toDate", [layout, text]) => parsed(layout, Zone::Utc, text)?,
        ("toDateInZone", [layout, zone, text]) => {
            let name = zone.as_text()?;
            let zone = if matches!(name, "" | "Local") { Some(Zone::Utc) } else { Zone::parse(name) };
            parsed(layout, zone.ok_or_else(|| RunError::Invalid(format!("unknown time zone {name:?}")))?, text)?
        }
        ("unixEpoch", [time]) => format_epoch(time, SECOND)?,
        ("unixEpochMillis", [time]) => format_epoch(time, 1_000_000)?,
        ("unixEpochNanos", [time]) => format_epoch(time, 1)?,
        ("unixToTime", [text]) => {
            let text = value_text(text)?;
            // The number of digits tells the unit.
            let units = [(5, 86_400 * SECOND), (10, SECOND), (13, 1_000_000), (16, 1_000), (19, 1)];
            let unit = units.into_iter().find(|(digits, _)| *digits == text.len());
            let nanos = unit.and_then(|(_, unit)| text.parse::<i64>().ok()?.checked_mul(unit));
            Value::Time(nanos.ok_or_else(|| RunError::Invalid(format!("cannot read {text:?} as a Unix time")))?)
        }
        _ => return Ok(None),
    }))
}

/// Writes a time as the number of whole units since 1970. `unit` is in nanoseconds.
fn format_epoch(time: &Value, unit: i64) -> Result<Value, RunError> {
    Ok(Value::text(&to_nanos(time)?.div_euclid(unit).to_string()))
}

/// An integer is seconds since 1970.
fn to_nanos(time: &Value) -> Result<i64, RunError> {
    match time {
        Value::Time(nanos) => Ok(*nanos),
        Value::Int(seconds) => Ok(seconds.saturating_mul(SECOND)),
        _ => Err(time.wrong_type("time.Time")),
    }
}

fn parsed(layout: &Value, zone: Zone, text: &Value) -> Result<Value, RunError> {
    let layout = layout.as_text()?;
    let text = value_text(text)?;
    let time = go_template::parse_time(layout, &text)
        .ok_or_else(|| RunError::Invalid(format!("cannot read {text:?} as {layout:?}")))?;
    Ok(Value::Time(time.offset_seconds.map_or(zone, Zone::Fixed).moment(Timestamp(time.shown_nanos)).0))
}
