//! The headers of switches, routers and firewalls, which follow neither RFC.
//!
//! Makers order a counter, the host and the time as they like, but nearly all then write the code of the event, such as
//! `%LINK-3-UPDOWN` or `%%01IFNET/4/LINK_STATE`. So the header is whatever precedes that code. Others write only pairs.

use super::{Message, is_name};
use basics::Timestamp;
use log_parser::header_time::{self, HeaderTime};
use log_parser::limits::LINE_HEADER_BYTES_MAX;
use model::logfmt::{self, RawValue};
use model::{LineSyntax, Zone};
use std::time::Duration;

/// A device without a time server starts its clock in some past year. A time further off than this is not believed.
const UNSET_CLOCK_SKEW_MAX: Duration = Duration::from_secs(24 * 3600);

/// How the events begin that Junos sends without the name of a process. A program such as `ORDER_API` has the same form.
const JUNOS_EVENTS: [&str; 4] = ["RT_", "PFE_", "SNMP_TRAP_", "KERN_"];

/// Reads a message after its priority; `None` if it has another form.
pub(super) fn parse(text: &str, now: Timestamp) -> Option<Message<'_>> {
    if LineSyntax::new(text.as_bytes()) == LineSyntax::Logfmt {
        return from_pairs(text, now);
    }
    let (start, _) = text.split_at(text.floor_char_boundary(LINE_HEADER_BYTES_MAX));
    let code = start.split([' ', ':']).find(|word| is_coded_with_level(word))?;
    let (header, body) = text.split_at_checked(code.as_ptr().addr() - text.as_ptr().addr())?;
    let time = find_time(header, now);
    let (first, end) = time.map_or((0, 0), |time| time.bytes);
    let before = header.get(..first)?;
    let after = header.get(end..)?;
    // A zone that the operator has named follows the time, before the colon.
    let zone_name = after.split_once(':').filter(|(name, _)| time.is_some() && is_zone_name(name));
    let after = zone_name.map_or(after, |(_, rest)| rest);
    let words = before.split([' ', ':']).chain(after.split([' ', ':']));
    let mut names =
        words.filter(|word| word.contains(|next: char| next.is_alphabetic()) || word.matches('.').count() == 3);
    let host = names.clone().find(|word| is_host(word)).unwrap_or("");
    // Anything else in the header stays in the text, so that nothing is lost.
    let has_other_words = names.any(|word| word != host);
    let is_clock_unset = before.ends_with('*')
        && time.is_some_and(|time| Duration::from_nanos(time.shown.0.abs_diff(now.0)) > UNSET_CLOCK_SKEW_MAX);
    Some(Message {
        time: if is_clock_unset { None } else { time },
        time_text: header.get(first..end).unwrap_or(""),
        host,
        text: if has_other_words || is_clock_unset { text } else { body },
        ..Message::default()
    })
}

/// True for a word that names a kind of event, and so no program: one with a level, `RT_FLOW_SESSION_DENY`, `CEF:0|…` or a number.
pub(super) fn is_event_code(word: &str) -> bool {
    let is_of_junos = JUNOS_EVENTS.iter().any(|start| word.starts_with(start)) && !word.contains(char::is_lowercase);
    is_coded_with_level(word) || is_of_junos || word.contains('|') || !word.contains(char::is_alphabetic)
}

/// True for a facility, a level and a name, with dashes or slashes between them.
fn is_coded_with_level(word: &str) -> bool {
    let mut marks = word.as_bytes().array_windows();
    let Some(at) = marks.position(|three| matches!(three, [b'-', b'0'..=b'7', b'-'] | [b'/', b'0'..=b'7', b'/']))
    else {
        return false;
    };
    // Without a percent sign, `SW-1-A` is a host, and `RP/0/CPU0` a card.
    let (facility, rest) = word.split_at(at);
    let is_bare_code =
        at > 2 && facility.bytes().all(|byte| byte.is_ascii_uppercase()) && rest.matches('/').count() == 2;
    word.starts_with('%') || is_bare_code
}

fn is_zone_name(text: &str) -> bool {
    let name = text.trim_start();
    (2..=5).contains(&name.len()) && name.ends_with('T') && name.bytes().all(|byte| byte.is_ascii_uppercase())
}

/// False for a card, a process, and an uptime such as `3w2d`.
fn is_host(word: &str) -> bool {
    let is_uptime = word.starts_with(|first: char| first.is_ascii_digit())
        && word.bytes().all(|byte| byte.is_ascii_digit() || b"ywdh".contains(&byte));
    is_name(word) && !is_uptime && !word.contains(['/', '[', '*'])
}

/// The first time in a header, whatever precedes it.
fn find_time(header: &str, now: Timestamp) -> Option<HeaderTime> {
    let starts = header.match_indices([' ', ':', '*', '.']).map(|(at, _)| at + 1);
    std::iter::once(0).chain(starts).find_map(|start| {
        let text = header.get(start..)?;
        // A counter of four digits would pass for the year.
        if text.as_bytes().get(4) == Some(&b':') {
            return None;
        }
        let time = header_time::find(text, now).filter(|time| time.bytes.0 == 0)?;
        Some(HeaderTime { bytes: (start, start + time.bytes.1), ..time })
    })
}

/// Reads `date=2026-12-31 time=10:00:00 devname="fw-1" tz="+0900" …`, as Fortinet and Sophos write.
fn from_pairs(text: &str, now: Timestamp) -> Option<Message<'_>> {
    let mut date = "";
    let mut clock = "";
    let mut zone = "";
    let mut host = "";
    logfmt::walk(text, &mut |key, value| {
        let (RawValue::Plain(value) | RawValue::Quoted(value)) = value else { return };
        match key {
            _ if !is_name(value) => {}
            "date" => date = value,
            "time" => clock = value,
            "tz" => zone = value,
            "devname" | "device_name" => host = value,
            _ => {}
        }
    });
    let time = header_time::find(&format!("{date} {clock}"), now).filter(|time| time.bytes.0 == 0)?;
    Some(Message { time: Some(HeaderTime { zone: Zone::parse(zone), ..time }), host, text, ..Message::default() })
}
