//! Hides the secrets that the URL of a target may hold: user and password, and the values of parameters.
//!
//! Labels identify series, so they lose only user, password and parameters that are named like a secret. The list of targets and
//! errors show only the parameters and the parts of a path that are known to be harmless.

use crate::Labels;

/// What is shown in the place of a secret.
pub(crate) const HIDDEN: &str = "<secret>";

/// A name that contains one of these is that of a secret.
const SECRET_STEMS: [&str; 9] =
    ["token", "secret", "passw", "credential", "signature", "apikey", "accesskey", "authorization", "community"];
/// So is one that has one of these as a word.
const SECRET_WORDS: [&str; 9] = ["key", "pass", "pw", "pwd", "sig", "jwt", "auth", "bearer", "session"];

/// The parameters by which exporters are told what to probe. The list shows them if a label has the same value.
const PROBE_PARAMETERS: [&str; 12] = [
    "target",
    "module",
    "auth",
    "address",
    "host",
    "hostname",
    "instance",
    "server",
    "url",
    "node",
    "service",
    "namespace",
];
/// The words of the paths that exporters have.
const PATH_WORDS: [&str; 44] = [
    "actuator",
    "admin",
    "agent",
    "bucket",
    "cadvisor",
    "cluster",
    "debug",
    "detailed",
    "export",
    "federate",
    "fleet",
    "health",
    "internal",
    "ipmi",
    "json",
    "manage",
    "management",
    "metric",
    "metrics",
    "minio",
    "monitoring",
    "namespaces",
    "node",
    "nodes",
    "object",
    "observe",
    "openmetrics",
    "pods",
    "private",
    "probe",
    "probes",
    "prom",
    "prometheus",
    "proxy",
    "redis",
    "resource",
    "scrape",
    "services",
    "slis",
    "snmp",
    "stats",
    "status",
    "system",
    "vars",
];
/// A shorter word of a path, such as `api` or `v1`, is no secret.
const PATH_SECRET_BYTES_MIN: usize = 4;

/// Which values of a query are hidden.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Hide {
    All,
    NamedLikeSecrets,
}

/// Whether the name of a parameter suggests that its value is a secret.
pub(crate) fn is_secret_name(name: &str) -> bool {
    let name = name.to_ascii_lowercase();
    has_secret_stem(&name)
        || name.split(|letter: char| !letter.is_ascii_alphabetic()).any(|word| SECRET_WORDS.contains(&word))
}

/// Whether a parameter names what an exporter probes.
pub(crate) fn is_probe_parameter(name: &str) -> bool {
    PROBE_PARAMETERS.contains(&name)
}

/// The segments of a path that may be secrets: all but the usual words, and the names that the proxy of Kubernetes takes.
pub(crate) fn unknown_segments(path: &str) -> Vec<&str> {
    let path = path.split_once('?').map_or(path, |(path, _)| path);
    let mut unknown = Vec::new();
    let mut previous = "";
    for segment in path.split('/') {
        let is_object = path.starts_with("/api/v1/") && ["nodes", "namespaces", "pods", "services"].contains(&previous);
        let mut words = segment.split(['-', '_', '.']).filter(|word| !word.is_empty() && !PATH_WORDS.contains(word));
        let is_usual = words.next().is_none_or(|word| word.len() < PATH_SECRET_BYTES_MIN) && words.next().is_none();
        if !is_usual && !is_object {
            unknown.push(segment);
        }
        previous = segment;
    }
    unknown
}

/// Hides these segments in a text that is or holds a path.
pub(crate) fn hide_segments(text: &str, segments: &[&str]) -> String {
    let (path, query) = text.split_at(text.find('?').unwrap_or(text.len()));
    let shown = path.split('/').map(|segment| if segments.contains(&segment) { HIDDEN } else { segment });
    shown.collect::<Vec<_>>().join("/") + query
}

/// Whether a name leaves no doubt.
fn has_secret_stem(name: &str) -> bool {
    let letters = name.to_ascii_lowercase().replace(['_', '-'], "");
    SECRET_STEMS.iter().any(|stem| letters.contains(stem))
}

/// An address, a URL or a path without its user and password, and without values of its query.
pub(crate) fn hide_in_address(address: &str, hide: Hide) -> String {
    let address = &hide_in_settings(address);
    let start = address.find("://").filter(|at| !address[..*at].contains(['/', '?', '@'])).map_or(0, |at| at + 3);
    let (scheme, mut rest) = address.split_at(start);
    let mut shown = scheme.to_owned();
    if let Some(at) = end_of_user_info(rest) {
        shown.push_str(HIDDEN);
        rest = &rest[at..];
    }
    let Some((path, query)) = rest.split_once('?') else { return shown + rest };
    format!(
        "{shown}{path}?{}",
        query.split('&').map(|parameter| hide_parameter(hide, parameter)).collect::<Vec<_>>().join("&")
    )
}

/// Hides what is secret in one `name=value` of a query string.
fn hide_parameter(hide: Hide, parameter: &str) -> String {
    match parameter.split_once('=') {
        Some((name, _)) if hide == Hide::All || is_secret_name(name) => format!("{name}={HIDDEN}"),
        // A proxy or a prober may get a whole URL as a parameter.
        Some((name, value)) if value.contains("://") => format!("{name}={}", hide_in_user_info(value)),
        None if hide == Hide::All => HIDDEN.to_owned(),
        Some(_) | None => parameter.to_owned(),
    }
}

/// Hides the secrets of a connection string such as `host=db password=a` or `db:1433;password=a`.
fn hide_in_settings(address: &str) -> String {
    let mut shown = String::new();
    let mut rest = address;
    while let Some((before, after)) = rest.split_once('=') {
        // A query has its own rules.
        if before.contains('?') {
            break;
        }
        shown.push_str(before);
        shown.push('=');
        rest = after;
        if is_secret_name(before.rsplit([' ', ';']).next().unwrap_or(before)) {
            shown.push_str(HIDDEN);
            rest = match after.strip_prefix('\'') {
                Some(quoted) => quoted.split_once('\'').map_or("", |(_, rest)| rest),
                None => &after[after.find([' ', ';']).unwrap_or(after.len())..],
            };
        }
    }
    shown + rest
}

/// Whether a label was copied from a parameter that is a secret. A word such as `key` may also name a harmless one, so a label that
/// merely has the same value stays. In snmp_exporter, `auth` is the name of a profile.
fn is_secret_label(name: &str, value: &str, params: &[(String, String)]) -> bool {
    let is_named_like_secret = is_secret_name(name) && name != "auth";
    let mut equal = params.iter().filter(|(_, sent)| sent == value);
    name != "job" && equal.any(|(param, _)| has_secret_stem(param) || (is_secret_name(param) && is_named_like_secret))
}

/// Hides the secrets in the labels of a target's series, and returns whether there were any. `addresses` are the values that are
/// known to be addresses, and `params` the names and values of the target's parameters.
pub(crate) fn hide_in_labels(labels: &mut Labels, addresses: &[&str], params: &[(String, String)]) -> bool {
    let mut has_secret = false;
    for (name, value) in labels {
        let shown = if is_secret_label(name, value, params) {
            HIDDEN.to_owned()
        } else if name == "instance" || value.contains("://") || addresses.contains(&value.as_str()) {
            hide_in_address(value, Hide::NamedLikeSecrets)
        } else {
            continue;
        };
        has_secret |= shown != *value;
        *value = shown;
    }
    has_secret
}

fn hide_in_user_info(url: &str) -> String {
    match url.split_once("://").and_then(|(scheme, rest)| Some((scheme, &rest[end_of_user_info(rest)?..]))) {
        Some((scheme, host)) => format!("{scheme}://{HIDDEN}{host}"),
        None => url.to_owned(),
    }
}

/// The position of the `@` after user and password, in an address without a scheme.
fn end_of_user_info(address: &str) -> Option<usize> {
    let authority = &address[..address.find(['/', '?']).unwrap_or(address.len())];
    // What follows a colon and is no port is a password, which may have a slash that nobody has escaped.
    let after_colon = authority.rsplit_once(':').map_or("", |(_, after)| after);
    let is_cut_in_password = !after_colon.ends_with(']') && !after_colon.bytes().all(|byte| byte.is_ascii_digit());
    authority.rfind('@').or_else(|| if is_cut_in_password { address.rfind('@') } else { None })
}

#[cfg(test)]
mod tests;
