//! Entries of `journalctl -o json` (systemd's "Journal JSON Format").
//!
//! A field is a string. It is a list of bytes if it has control characters, a list of strings if it is repeated, and `null` if it
//! is too long to be printed without `--all`.

use super::entry::{Entry, Wrapper};
use crate::syslog::SEVERITIES;
use crate::translation::Attributes;
use basics::Timestamp;
use log_parser::id_key;
use model::json;

const TIME: &str = "__REALTIME_TIMESTAMP";
const OMITTED: &str = "(journalctl omitted this message; run it with --all)";

/// The fields that become the record's own, or its service, host and process.
const TAKEN: [&str; 6] = ["MESSAGE", "PRIORITY", "SYSLOG_IDENTIFIER", "SYSLOG_PID", "_PID", "_HOSTNAME"];
/// The fields that are the same for all entries of a program.
const OF_RESOURCE: [&str; 12] = [
    "_SYSTEMD_UNIT",
    "_SYSTEMD_SLICE",
    "_COMM",
    "_EXE",
    "_UID",
    "_GID",
    "_CAP_EFFECTIVE",
    "_SELINUX_CONTEXT",
    "_TRANSPORT",
    "_RUNTIME_SCOPE",
    "_MACHINE_ID",
    "_BOOT_ID",
];

/// Reads a line; `None` if it is not an entry of the journal.
pub(super) fn entry(object: &str) -> Option<Entry> {
    object.contains(TIME).then_some(())?;
    let mut entry = Entry::default();
    let mut is_omitted = false;
    let mut programs = <[String; 3]>::default();
    let [identifier, unit, command] = &mut programs;
    json::members(object, &mut |key, value| match key {
        TIME => entry.time = text(value).parse::<i64>().ok().map(|micros| Timestamp(micros.saturating_mul(1_000))),
        "MESSAGE" if value == "null" => {
            entry.text = OMITTED.to_owned();
            is_omitted = true;
        }
        "MESSAGE" => entry.text = text(value),
        "PRIORITY" => {
            entry.priority = text(value).parse().ok().and_then(|number: usize| SEVERITIES.get(number)).unwrap_or(&"")
        }
        "SYSLOG_IDENTIFIER" => *identifier = text(value),
        "_SYSTEMD_UNIT" => *unit = text(value).trim_end_matches(".service").to_owned(),
        "_COMM" => *command = text(value),
        "_PID" => entry.process = text(value),
        "SYSLOG_PID" if entry.process.is_empty() => entry.process = text(value),
        "_HOSTNAME" => entry.host = text(value),
        _ => {}
    })?;
    entry.time?;
    let program = programs.into_iter().find(|name| !name.is_empty()).unwrap_or_default();
    Some(Entry { program, wrapper: Wrapper::Journal { object: object.to_owned(), is_omitted }, ..entry })
}

/// Writes the fields of the resource, in one order: `journalctl` changes it from entry to entry.
pub(super) fn describe(object: &str, resource: &mut Attributes<'_, '_>) {
    let mut values = [""; OF_RESOURCE.len()];
    json::members(object, &mut |key, value| {
        for (_, index) in OF_RESOURCE.iter().zip(&mut values).filter(|(name, _)| **name == key) {
            *index = value;
        }
    });
    for (name, value) in OF_RESOURCE.iter().zip(values) {
        resource.text(name, &text(value));
    }
}

/// Writes the other fields, except the entry's address in the journal.
pub(super) fn write_fields(object: &str, attributes: &mut Attributes<'_, '_>) {
    json::members(object, &mut |key, value| {
        if !key.starts_with("__") && !TAKEN.contains(&key) && !OF_RESOURCE.contains(&key) {
            attributes.text(id_key(&key.to_ascii_lowercase()).unwrap_or(key), &text(value));
        }
    });
}

/// The values of a repeated field are joined with line breaks.
fn text(value: &str) -> String {
    if let Some(text) = json::string(value) {
        return json::unescaped(text).into_owned();
    }
    let mut bytes = Vec::new();
    json::elements(value, &mut |element| match element.parse() {
        Ok(byte) => bytes.push(byte),
        Err(_) => {
            if !bytes.is_empty() {
                bytes.push(b'\n');
            }
            bytes.extend(text(element).bytes());
        }
    });
    crate::protobuf::text::escaped(&bytes).into_owned()
}
