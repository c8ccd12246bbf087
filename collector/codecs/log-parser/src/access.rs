//! The fields of an access log: the common and combined formats of nginx and Apache, and HAProxy's `option httplog`.

use crate::level;
use crate::limits::LINE_FIELDS_MAX;
use crate::names::id_key;

/// The fields of a line, under the names that nginx has for most of them.
#[derive(Debug)]
pub struct AccessLine<'t> {
    /// The attributes whose values are texts.
    pub texts: Vec<(&'t str, &'t str)>,
    /// The attributes whose values are numbers.
    pub numbers: Vec<(&'static str, i64)>,
    /// The severity number that its status implies.
    pub severity: u8,
}

/// Reads a line; `None` if it has another format.
pub fn parse(line: &str) -> Option<AccessLine<'_>> {
    let (client, rest) = line.split_once(" [")?;
    let (_, rest) = rest.split_once("] ").filter(|(time, _)| time.as_bytes().get(2) == Some(&b'/'))?;
    let mut found = if rest.starts_with('"') { combined(client, rest) } else { haproxy(client, rest) }?;
    found.texts.retain(|(_, value)| !matches!(*value, "" | "-"));
    Some(found)
}

/// Reads `10.0.0.7 - anna` and `"GET / HTTP/1.1" 200 5 "referer" "agent"`. Apache may write a virtual host first.
fn combined<'t>(client: &'t str, rest: &'t str) -> Option<AccessLine<'t>> {
    let mut names = client.rsplit(' ');
    let user = names.next()?;
    let _identity = names.next()?;
    let address = names.next()?;
    let host = names.next().unwrap_or("");
    let (request, rest) = quoted(rest)?;
    let mut words = rest.splitn(3, ' ');
    let mut found = with_status(request, level::status(words.next()?)?, words.next()?);
    found.texts.extend([("remote_addr", address), ("remote_user", user), ("vhost", host)]);
    if let Some((referer, rest)) = words.next().and_then(quoted) {
        let (agent, rest) = quoted(rest).unwrap_or_default();
        found.texts.extend([("referer", referer), ("user_agent", agent)]);
        appended_fields(rest, &mut found.texts);
    }
    Some(found)
}

/// Reads what operators append to the combined format: pairs, and seconds with three decimals, which nginx's `$request_time` is.
fn appended_fields<'t>(mut rest: &'t str, texts: &mut Vec<(&'t str, &'t str)>) {
    for _ in 0..LINE_FIELDS_MAX {
        let name = rest
            .split_once('=')
            .filter(|(key, _)| key.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_'));
        let (key, written) = name.unwrap_or(("", rest));
        let value;
        (value, rest) = quoted(written).or_else(|| written.split_once(' ')).unwrap_or((written, ""));
        let is_seconds =
            matches!(value.as_bytes(), [.., b'.', _, _, _]) && value.len() < 10 && value.parse::<f64>().is_ok();
        let key = if key.is_empty() && is_seconds { "request_time" } else { key };
        // The ids of a trace become fields of the record itself.
        if !key.is_empty() && id_key(key).is_none() && texts.iter().all(|(known, _)| *known != key) {
            texts.push((key, value));
        }
        if rest.is_empty() {
            return;
        }
    }
}

/// Reads `10.0.0.7:5000` and `front back/web1 0/0/1/2/3 200 5 - - ---- 1/1/0/0/0 0/0 "GET / HTTP/1.1"`.
fn haproxy<'t>(client: &'t str, rest: &'t str) -> Option<AccessLine<'t>> {
    let (counts, request) = rest.split_once(" \"")?;
    let mut words = counts.split(' ');
    let frontend = words.next()?;
    let (backend, server) = words.next()?.split_once('/')?;
    let duration_ms = words.next()?.splitn(5, '/').nth(4)?.parse().ok()?;
    // The status is -1 when there was no response.
    let status = words.next().and_then(|status| level::status(if status == "-1" { "0" } else { status }))?;
    let mut found = with_status(request.trim_end().trim_end_matches('"'), status, words.next()?);
    found.numbers.push(("duration_ms", duration_ms));
    found.texts.extend([("remote_addr", client.rsplit_once(':')?.0), ("frontend", frontend), ("backend", backend)]);
    found.texts.extend([("server", server), ("termination_state", words.nth(2).unwrap_or(""))]);
    Some(found)
}

fn with_status<'t>(request: &'t str, status: u16, bytes: &str) -> AccessLine<'t> {
    let mut parts = request.splitn(3, ' ');
    let method = parts.next().unwrap_or("");
    let target = parts.next();
    let protocol = parts.next().unwrap_or("");
    let (path, query) = target.map(|target| target.split_once('?').unwrap_or((target, ""))).unwrap_or_default();
    // Anything may have been sent in place of a request.
    let method = if target.is_some() { method } else { "" };
    let bytes = bytes.parse().ok().map(|bytes| ("bytes", bytes));
    AccessLine {
        texts: vec![("method", method), ("path", path), ("query", query), ("protocol", protocol)],
        numbers: [("status", i64::from(status))].into_iter().chain(bytes).collect(),
        severity: level::from_status(status, false).lowest().0,
    }
}

/// The text between the quotes that `text` begins with, and what follows them after a space.
fn quoted(text: &str) -> Option<(&str, &str)> {
    let inner = text.strip_prefix('"')?;
    let mut ends = inner.match_indices('"').filter_map(|(at, _)| inner.split_at_checked(at));
    let (value, rest) = ends.find(|(value, _)| !value.ends_with('\\'))?;
    Some((value, rest.get(1..)?.trim_start_matches(' ')))
}
