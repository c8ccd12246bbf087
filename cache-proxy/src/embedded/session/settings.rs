//! `CONFIG`: the settings that clients and their tests read, by the names of Redis.
//!
//! Settings from the configuration file are read-only.

use crate::cache::Cache;
use crate::limits::SLOWLOG_ENTRIES_MAX;
use crate::tenants::Turn;
use cache_engine::{check_pattern, matches_pattern};
use resp::{Reply, Request};
use std::time::Duration;

const BAD_EVENT_CLASS: &str = "Invalid event class character. Use 'Ag$lshzxeKEtmdn'.";

/// Names of Redis whose values do not change here.
const FIXED: &[(&str, &str)] = &[
    ("appendonly", "no"),
    ("databases", "16"),
    ("hash-max-listpack-entries", "128"),
    ("hash-max-listpack-value", "64"),
    ("hash-max-ziplist-entries", "128"),
    ("hash-max-ziplist-value", "64"),
    ("list-compress-depth", "0"),
    ("list-max-listpack-size", "-2"),
    ("list-max-ziplist-size", "-2"),
    ("proto-max-bulk-len", "536870912"),
    ("save", ""),
    ("set-max-intset-entries", "512"),
    ("timeout", "0"),
    ("zset-max-listpack-entries", "128"),
    ("zset-max-listpack-value", "64"),
    ("zset-max-ziplist-entries", "128"),
    ("zset-max-ziplist-value", "64"),
];

pub(super) fn respond(
    cache: &Cache,
    turn: &mut Turn<'_>,
    database: usize,
    request: &Request<'_>,
    reply: &mut Reply<'_>,
) -> Result<(), String> {
    match (request.arg(1).to_ascii_lowercase().as_slice(), request.len()) {
        (b"get", 3..) => {
            request.from(2).try_for_each(check_pattern).map_err(|refusal| refusal.to_string())?;
            let patterns: Vec<String> =
                request.from(2).map(|pattern| String::from_utf8_lossy(pattern).to_lowercase()).collect();
            let all = values(cache, turn, database);
            let found: Vec<_> = all.iter().filter(|(name, _)| matches_any(&patterns, name)).collect();
            reply.map(found.len());
            for (name, value) in found {
                reply.bulk(name.as_bytes());
                reply.bulk(value.as_bytes());
            }
            Ok(())
        }
        (b"set", 4..) if request.len().is_multiple_of(2) => {
            for index in (2..request.len()).step_by(2) {
                let name = String::from_utf8_lossy(request.arg(index)).to_lowercase();
                set(cache, turn, database, &name, &String::from_utf8_lossy(request.arg(index + 1)))?;
            }
            reply.ok();
            Ok(())
        }
        (b"resetstat", 2) => {
            turn.tally = Default::default();
            turn.statistics.reset_counts();
            reply.ok();
            Ok(())
        }
        (word, _) => {
            let word = String::from_utf8_lossy(word).into_owned();
            Err(format!("ERR unknown subcommand or wrong number of arguments for '{word}'. Try CONFIG HELP."))
        }
    }
}

/// Turns kinds of keyspace notifications on, and leaves those on that other clients need.
pub(super) fn add_notifications(turn: &mut Turn<'_>, letters: &str) -> Result<(), String> {
    let joined = format!("{}{letters}", turn.engine.notices());
    if turn.engine.set_notices(&joined) { Ok(()) } else { Err(refusal("notify-keyspace-events", BAD_EVENT_CLASS)) }
}

/// Whether one of the glob patterns selects a setting.
fn matches_any(patterns: &[String], name: &str) -> bool {
    patterns.iter().any(|pattern| matches_pattern(pattern.as_bytes(), name.as_bytes()))
}

fn values(cache: &Cache, turn: &Turn<'_>, database: usize) -> Vec<(&'static str, String)> {
    let memory = &cache.tenants.shared().settings.memory;
    let policy = super::info::policy(turn, database);
    let mut all: Vec<(&str, String)> = FIXED.iter().map(|(name, value)| (*name, (*value).to_owned())).collect();
    all.push(("maxclients", cache.slots.total_max().to_string()));
    all.push(("maxmemory", memory.bytes_max().to_string()));
    all.push(("maxmemory-policy", policy.to_owned()));
    all.push(("notify-keyspace-events", turn.engine.notices().to_owned()));
    all.push(("slowlog-log-slower-than", turn.statistics.slow_micros.to_string()));
    all.push(("slowlog-max-len", turn.statistics.slow_entries_max.to_string()));
    let busy_after = turn.tenant().scripts.busy_after().as_millis().to_string();
    all.extend(["busy-reply-threshold", "lua-time-limit"].map(|name| (name, busy_after.clone())));
    all.sort_unstable();
    all
}

fn set(cache: &Cache, turn: &mut Turn<'_>, database: usize, name: &str, value: &str) -> Result<(), String> {
    match name {
        "notify-keyspace-events" if turn.engine.set_notices(value) => {}
        "notify-keyspace-events" => return Err(refusal(name, BAD_EVENT_CLASS)),
        "slowlog-log-slower-than" => {
            let micros = value.parse().ok().filter(|micros| *micros >= -1);
            turn.statistics.slow_micros =
                micros.ok_or_else(|| refusal(name, "argument must be microseconds, or -1"))?;
        }
        "busy-reply-threshold" | "lua-time-limit" => {
            let millis = value.parse().map_err(|_| refusal(name, "argument couldn't be parsed into an integer"))?;
            turn.tenant().scripts.set_busy_after(Duration::from_millis(millis));
        }
        "slowlog-max-len" => {
            let count = value.parse().ok().filter(|count| *count <= SLOWLOG_ENTRIES_MAX);
            let why = format!("argument must be between 0 and {SLOWLOG_ENTRIES_MAX} inclusive");
            turn.statistics.slow_entries_max = count.ok_or_else(|| refusal(name, &why))?;
        }
        _ => return check_unchanged(cache, turn, database, name, value),
    }
    Ok(())
}

/// Accepts the value that a fixed setting has.
fn check_unchanged(cache: &Cache, turn: &Turn<'_>, database: usize, name: &str, value: &str) -> Result<(), String> {
    match values(cache, turn, database).iter().find(|(known, _)| *known == name) {
        None => Err(format!("ERR Unknown option or number of arguments for CONFIG SET - '{name}'")),
        Some((_, current)) if current == value => Ok(()),
        Some(_) if name.starts_with("maxmemory") => {
            Err(refusal(name, "it is set in the configuration file: cache.memory and cache.when_full"))
        }
        Some(_) if matches!(name, "appendonly" | "save") => Err(refusal(
            name,
            "persistence is set in the configuration file: cache.save_on_stop and cache.durable_databases",
        )),
        Some(_) => Err(refusal(name, "the embedded cache does not support changing this setting")),
    }
}

fn refusal(name: &str, why: &str) -> String {
    format!("ERR CONFIG SET failed (possibly related to argument '{name}') - {why}")
}
