//! The state of alerts as bytes. docs/formats/alerts.md draws them.

use super::RuleSet;
use crate::alert::{Alert, AlertState};
use crate::group::{Group, History};
use crate::limits::STATE_BYTES_MAX;
use crate::rule::{AlertRule, InvalidRule, Rule, RuleKind};
use crate::search::Sequences;
use crate::template::Template;
use basics::{ByteReader, StateFormat, StateLayout, millis};
use model::{CollectorId, LabelSet};
use std::collections::BTreeSet;
use std::time::Duration;

/// The file of alerts. Its spare bytes let the alert about a full disk be saved.
pub const ALERT_STATE_FORMAT: StateFormat = StateFormat {
    magic: *b"OTRALERT",
    version: 3,
    bytes_max: STATE_BYTES_MAX,
    layout: StateLayout::Mirrored { spare_bytes: 16 << 10 },
};

/// Stands for a time that has not come.
const NEVER: i64 = i64::MIN;

impl RuleSet {
    /// The rules that have alerts or arrivals, with those. Quiet rules of the same names are included, so that their
    /// successors do not take over another rule's alerts.
    pub fn encode(&self) -> Vec<u8> {
        let all = self.groups.iter().flat_map(|group| &group.rules);
        let names: BTreeSet<&str> =
            all.filter(|state| state.history.has_state()).map(|state| state.rule.name()).collect();
        let mut out = Vec::new();
        for group in &self.groups {
            for state in group.rules.iter().filter(|state| names.contains(state.rule.name())) {
                for text in [&group.file, &group.name, state.rule.name(), state.rule.query_text()] {
                    put_text(&mut out, text);
                }
                out.push(u8::from(matches!(state.rule.kind, RuleKind::Record(_))));
                out.extend(millis(group.interval).to_le_bytes());
                put_pairs(&mut out, state.rule.labels.iter().map(|(name, template)| (&**name, template.text())));
                put_count(&mut out, state.history.evaluated.iter().len());
                if let Some(sequences) = &state.history.evaluated {
                    out.extend(NEVER.to_le_bytes());
                    put_count(&mut out, sequences.len());
                    for (collector, sequence) in sequences {
                        out.extend(collector.0.to_le_bytes());
                        out.extend(sequence.to_le_bytes());
                    }
                }
                put_count(&mut out, state.history.alerts.len());
                for alert in state.history.alerts.values() {
                    put_alert(&mut out, alert);
                }
            }
        }
        out
    }

    /// Reads what [`RuleSet::encode`] wrote; `None` for other bytes. Call [`RuleSet::replace`] next.
    pub fn decode(bytes: &[u8]) -> Option<RuleSet> {
        let mut reader = ByteReader(bytes);
        let mut groups = Vec::<Group>::new();
        while !reader.0.is_empty() {
            let group = group(&mut reader)?;
            match groups.last_mut().filter(|last| (&last.file, &last.name) == (&group.file, &group.name)) {
                Some(last) => last.rules.extend(group.rules),
                None => groups.push(group),
            }
        }
        Some(RuleSet { groups })
    }
}

fn put_count(out: &mut Vec<u8>, count: usize) {
    out.extend(u32::try_from(count).expect("texts and lists of rules are far below 4 GiB").to_le_bytes());
}

fn put_text(out: &mut Vec<u8>, text: &str) {
    put_count(out, text.len());
    out.extend(text.bytes());
}

fn put_pairs<'a>(out: &mut Vec<u8>, pairs: impl ExactSizeIterator<Item = (&'a str, &'a str)>) {
    put_count(out, pairs.len());
    for text in pairs.flat_map(<[&str; 2]>::from) {
        put_text(out, text);
    }
}

fn put_alert(out: &mut Vec<u8>, alert: &Alert) {
    put_pairs(out, alert.labels.iter().map(|(name, value)| (&**name, &**value)));
    put_pairs(out, alert.annotations.iter().map(|(name, text)| (&**name, &**text)));
    out.extend(alert.value.to_le_bytes());
    let resolved_ms = if let AlertState::Resolved { at_ms } = alert.state { Some(at_ms) } else { None };
    for time in [Some(alert.active_ms), Some(alert.earliest_ms), alert.fired_ms, alert.missing_ms, resolved_ms] {
        out.extend(time.unwrap_or(NEVER).to_le_bytes());
    }
}

fn text(reader: &mut ByteReader<'_>) -> Option<String> {
    let length = usize::try_from(reader.u32()?).ok()?;
    String::from_utf8(reader.take(length)?.to_vec()).ok()
}

fn pairs(reader: &mut ByteReader<'_>) -> Option<Vec<(String, String)>> {
    (0..reader.u32()?).map(|_| Some((text(reader)?, text(reader)?))).collect()
}

fn sequences(reader: &mut ByteReader<'_>) -> Option<Sequences> {
    (0..reader.u32()?).map(|_| reader.u32().map(CollectorId).zip(reader.u64())).collect()
}

/// One saved rule, in a group of its own.
fn group(reader: &mut ByteReader<'_>) -> Option<Group> {
    let file = text(reader)?;
    let group = text(reader)?;
    let name = text(reader)?;
    let query = text(reader)?;
    let kind = match reader.take(1)? {
        [0] => {
            let hold = Duration::ZERO;
            let keep_firing = Duration::ZERO;
            RuleKind::Alert(AlertRule { name, hold, keep_firing, annotations: vec![] })
        }
        [1] => RuleKind::Record(name),
        _ => return None,
    };
    let interval = Duration::from_millis(reader.u64().filter(|millis| *millis > 0)?);
    let rule = Rule {
        query: Err(InvalidRule {
            query,
            reason: format!("{file} cannot be read in full; the saved alerts of this rule are kept"),
        }),
        labels: pairs(reader)?.into_iter().map(|(name, text)| (name, Template::literal(&text))).collect(),
        kind,
    };
    let mut arrivals: Vec<_> =
        (0..reader.u32()?).map(|_| reader.i64().and(sequences(reader))).collect::<Option<_>>()?;
    let alerts = (0..reader.u32()?).map(|_| alert(reader).map(|alert| (alert.labels.clone(), alert)));
    let mut group = Group::new(group, file, interval, vec![rule]);
    group.rules[0].history = History::restored(alerts.collect::<Option<_>>()?, arrivals.pop());
    Some(group)
}

fn alert(reader: &mut ByteReader<'_>) -> Option<Alert> {
    let labels = LabelSet::new(pairs(reader)?.into_iter().map(|(name, value)| (name.into(), value.into())).collect());
    let annotations = pairs(reader)?;
    let value = f64::from_bits(reader.u64()?);
    let active_ms = reader.i64()?;
    let earliest_ms = reader.i64()?;
    let mut time = || reader.i64().map(|time| (time != NEVER).then_some(time));
    let fired_ms = time()?;
    let missing_ms = time()?;
    let state = match (fired_ms, time()?) {
        (_, Some(at_ms)) => AlertState::Resolved { at_ms },
        (Some(_), None) => AlertState::Firing,
        (None, None) => AlertState::Pending,
    };
    Some(Alert {
        labels,
        annotations,
        value,
        state,
        active_ms,
        fired_ms,
        link: None,
        earliest_ms,
        missing_ms,
        sent_ms: None,
    })
}
