//! The state that the evaluating collector publishes for the others: the rules, their alerts and their health.
//! docs/formats/bucket-shared.md draws the bytes.

use basics::{ByteReader, TenantName};
use bytes::Bytes;
use rules::{GroupView, RuleSet};
use service::tenant_file::tenant_named;
use std::time::Duration;

/// The path of a rule file, and its text or why it cannot be read.
pub(super) type FileText = (String, Result<String, String>);

/// A decoded state.
#[derive(Default)]
pub(super) struct PublishedState {
    /// Of groups that set none.
    pub(super) interval: Duration,
    /// Empty for saved rules, which every collector knows.
    pub(super) files: Vec<FileText>,
    pub(super) tenants: Vec<(TenantName, RuleSet, Health)>,
}

/// The outcome of the last evaluation of each group.
#[derive(Default)]
pub(super) struct Health(Vec<GroupHealth>);

struct GroupHealth {
    name: String,
    evaluated_ms: i64,
    took: Duration,
    /// One for each rule; empty for none.
    errors: Vec<String>,
}

pub(super) fn encode(interval: Duration, files: &[FileText], tenants: &[(&TenantName, &RuleSet)]) -> Bytes {
    let mut out = Vec::new();
    put_duration(&mut out, interval);
    put_count(&mut out, files.len());
    for (name, text) in files {
        let (Ok(shown) | Err(shown)) = text;
        put_bytes(&mut out, name.as_bytes());
        out.push(u8::from(text.is_ok()));
        put_bytes(&mut out, shown.as_bytes());
    }
    put_count(&mut out, tenants.len());
    for (name, rules) in tenants {
        put_bytes(&mut out, name.as_str().as_bytes());
        put_bytes(&mut out, &rules.encode());
        let groups = rules.views();
        put_count(&mut out, groups.len());
        for group in groups {
            put_bytes(&mut out, group.name.as_bytes());
            out.extend(group.evaluated_ms.to_le_bytes());
            put_duration(&mut out, group.took);
            put_count(&mut out, group.rules.len());
            for rule in &group.rules {
                put_bytes(&mut out, rule.error.as_deref().unwrap_or("").as_bytes());
            }
        }
    }
    out.into()
}

impl PublishedState {
    /// No bytes are a state without rules. `None` for bytes that [`encode`] does not make, which is logged.
    pub(super) fn decode(bytes: &[u8]) -> Option<PublishedState> {
        let decoded = if bytes.is_empty() { Some(PublishedState::default()) } else { read(&mut ByteReader(bytes)) };
        if decoded.is_none() {
            tracing::error!(
                "cannot read the alert state in the bucket; check that all collectors run the same version"
            );
        }
        decoded
    }
}

impl Health {
    /// The views of rules that another collector has evaluated.
    pub(super) fn views(&self, rules: &RuleSet) -> Vec<GroupView> {
        let mut views = rules.views();
        for (view, health) in views.iter_mut().zip(&self.0).filter(|(view, health)| view.name == health.name) {
            view.evaluated_ms = health.evaluated_ms;
            view.took = health.took;
            for (rule, error) in view.rules.iter_mut().zip(&health.errors) {
                rule.error = (!error.is_empty()).then(|| error.clone());
            }
        }
        views
    }
}

fn read(input: &mut ByteReader<'_>) -> Option<PublishedState> {
    let interval = read_duration(input).filter(|interval| !interval.is_zero())?;
    let files = read_list(input, |input| {
        let name = read_text(input)?;
        let is_readable = input.u8()? != 0;
        let text = read_text(input)?;
        Some((name, if is_readable { Ok(text) } else { Err(text) }))
    })?;
    let tenants = read_list(input, |input| {
        let name = tenant_named(&read_text(input)?)?;
        let rules = RuleSet::decode(read_bytes(input)?)?;
        let groups = read_list(input, |input| {
            let name = read_text(input)?;
            let evaluated_ms = input.i64()?;
            let took = read_duration(input)?;
            Some(GroupHealth { name, evaluated_ms, took, errors: read_list(input, read_text)? })
        })?;
        Some((name, rules, Health(groups)))
    })?;
    input.0.is_empty().then_some(PublishedState { interval, files, tenants })
}

fn read_list<T>(input: &mut ByteReader<'_>, read: impl Fn(&mut ByteReader<'_>) -> Option<T>) -> Option<Vec<T>> {
    (0..input.u32()?).map(|_| read(input)).collect()
}

fn read_bytes<'a>(input: &mut ByteReader<'a>) -> Option<&'a [u8]> {
    let length = usize::try_from(input.u32()?).ok()?;
    input.take(length)
}

fn read_text(input: &mut ByteReader<'_>) -> Option<String> {
    String::from_utf8(read_bytes(input)?.to_vec()).ok()
}

fn read_duration(input: &mut ByteReader<'_>) -> Option<Duration> {
    input.u64().map(Duration::from_nanos)
}

fn put_count(out: &mut Vec<u8>, count: usize) {
    out.extend(u32::try_from(count).expect("rules and alerts are far below 4 GiB").to_le_bytes());
}

fn put_bytes(out: &mut Vec<u8>, bytes: &[u8]) {
    put_count(out, bytes.len());
    out.extend_from_slice(bytes);
}

fn put_duration(out: &mut Vec<u8>, duration: Duration) {
    out.extend(u64::try_from(duration.as_nanos()).unwrap_or(u64::MAX).to_le_bytes());
}

#[cfg(test)]
mod tests;
