//! Silences: which alerts are not announced, until when, by whom and why. docs/formats/silences.md describes the file.
//!
//! Always true:
//! - a silence has an end and a reason, and matches as it does in Alertmanager;
//! - it applies from its start to its end, or with a [`Recurrence`] during the occurrences between the two;
//! - a tenant's silence applies only to that tenant's alerts. One that was made in an Alertmanager applies as it does
//!   there;
//! - an alert that ends while it is silenced is not announced as resolved, even after the silence has ended. The notifier
//!   makes an exception for an incident that the receiver has been told of.
//!
//! Start at [`Silences::add`] and [`SilenceSnapshot::is_muted`].

mod recurrence;
mod validation;

pub use recurrence::Recurrence;
pub use validation::NewSilence;

use crate::limits::{
    SILENCE_BYTES_PER_TENANT_MAX, SILENCE_KEPT, SILENCE_REGEX_BYTES, SILENCES_ACTIVE_MAX, SILENCES_BYTES_MAX,
    SILENCES_KEPT_MAX,
};
use crate::tenant_label::{TENANT_LABEL, tenant_from_labels};
use basics::{ByteReader, Clock, Disk, ErrorClass, StateFormat, StateLayout, TenantName, millis};
use model::limits::REGEX_COST_MAX;
use model::{LabelMatcher, LabelSet, LabelTest, regex_cost};
use parking_lot::Mutex;
use regex::RegexBuilder;
use rules::{Alert, AlertState};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::ApiError;
use service::tenant_file::{Entries, Entry, TenantFile, put_text};
use std::collections::BTreeMap;
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use tokio::sync::watch;

/// The bit in the stored number of matchers that says that a recurrence follows them.
const HAS_RECURRENCE: u8 = 0x80;

/// A label matcher, as in Alertmanager's API. A missing label has an empty value.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(rename = "SilenceMatcher")]
#[expect(missing_docs, reason = "comments on the fields would change the schema")]
pub struct Matcher {
    pub name: String,
    pub value: String,
    /// Whether the value is a regular expression (RE2), which must match the whole label.
    #[serde(default)]
    pub is_regex: bool,
    /// `false` negates the matcher.
    #[serde(default = "yes")]
    pub is_equal: bool,
}

fn yes() -> bool {
    true
}

impl Matcher {
    /// The matcher that keeps a tenant's silence from the alerts of other tenants in an Alertmanager.
    pub(crate) fn for_tenant(tenant: &TenantName) -> Matcher {
        let value = crate::tenant_label::tenant_label(tenant).to_owned();
        Matcher { name: TENANT_LABEL.to_owned(), value, is_regex: false, is_equal: true }
    }

    fn compile(&self) -> Result<LabelMatcher, String> {
        let test = if self.is_regex {
            let pattern = promql::from_re2(&self.value).map_err(|error| error.to_string())?;
            // The size limit applies only after the classes are built, which can take many seconds.
            if regex_cost(&pattern) > REGEX_COST_MAX {
                return Err("it has too many large character classes".to_owned());
            }
            // It is checked alone first, since `a)|(b` would escape the anchors.
            LabelTest::Pattern(build_regex(&pattern).and_then(|_| build_regex(&format!("^(?:{pattern})$")))?.into())
        } else {
            LabelTest::Equal(self.value.as_str().into())
        };
        Ok(LabelMatcher { name: self.name.as_str().into(), test, is_negated: !self.is_equal })
    }
}

/// Compiles a pattern within a matcher's memory limit.
fn build_regex(pattern: &str) -> Result<regex::Regex, String> {
    let mut builder = RegexBuilder::new(pattern);
    let built = builder.size_limit(SILENCE_REGEX_BYTES / 2).dfa_size_limit(SILENCE_REGEX_BYTES / 2).build();
    built.map_err(|error| match error {
        regex::Error::CompiledTooBig(_) => {
            "it is too large; use `.+` instead of a long repetition or a Unicode class".to_owned()
        }
        other => other.to_string(),
    })
}

/// Matchers that must all match, with their compiled form.
#[derive(Debug, Clone)]
pub struct Matchers(Arc<[(Matcher, LabelMatcher)]>);

impl Matchers {
    pub(crate) fn compile(matchers: Vec<Matcher>) -> Result<Matchers, String> {
        matchers
            .into_iter()
            .map(|matcher| match matcher.compile() {
                Ok(compiled) => Ok((matcher, compiled)),
                Err(reason) => Err(format!("the regular expression for {:?} is not valid: {reason}", matcher.name)),
            })
            .collect::<Result<_, _>>()
            .map(Matchers)
    }

    /// Returns the matchers as they were given.
    pub fn written(&self) -> Vec<Matcher> {
        self.0.iter().map(|(matcher, _)| matcher.clone()).collect()
    }

    /// Whether all matchers match these labels.
    pub fn matches(&self, labels: &LabelSet) -> bool {
        self.0.iter().all(|(_, matcher)| matcher.matches(labels.get(&matcher.name)))
    }

    /// A label that no value can satisfy, as in `job="a", job="b"` or `job="a", job!~"a.*"`.
    pub(crate) fn find_contradiction(&self) -> Option<&str> {
        for (exact, _) in self.0.iter().filter(|(matcher, _)| matcher.is_equal && !matcher.is_regex) {
            if self.0.iter().any(|(other, test)| other.name == exact.name && !test.matches(&exact.value)) {
                return Some(&exact.name);
            }
        }
        None
    }

    /// Whether a silence that was made in an Alertmanager is meant for a tenant. A test such as `!="bank"` allows all
    /// other tenants but names none, so only the tenant of the rule files counts as meant.
    pub fn is_meant_for(&self, tenant: &TenantName, has_files: bool) -> bool {
        let label = crate::tenant_label::tenant_label(tenant);
        let tests = || self.0.iter().filter(|(matcher, _)| matcher.name == TENANT_LABEL);
        let is_named = tests().any(|(matcher, _)| {
            matcher.is_equal && matcher.value.trim_matches(['(', ')']).split('|').any(|name| name == label)
        });
        tests().all(|(_, test)| test.matches(label)) && (is_named || has_files)
    }
}

/// Mutes the alerts that match, for a time.
#[derive(Debug, Clone)]
pub struct Silence {
    /// 16 hexadecimal digits, or the id that an Alertmanager gave it.
    pub id: String,
    /// Select the alerts.
    pub matchers: Matchers,
    /// Its start, in milliseconds since 1970.
    pub starts_ms: i64,
    /// Exclusive. Ending a silence sets it to that moment.
    pub ends_ms: i64,
    /// Limits it to some hours of each week.
    pub recurrence: Option<Recurrence>,
    /// Its author.
    pub by: String,
    /// The author's comment.
    pub reason: String,
}

impl Silence {
    pub(crate) fn is_active(&self, time_ms: i64) -> bool {
        self.periods_within(time_ms..time_ms + 1).next().is_some()
    }

    /// The periods in which it applies and that end after a time, in order. Only a recurring silence has more than one.
    pub fn periods_after(&self, time_ms: i64) -> impl Iterator<Item = Range<i64>> {
        self.periods_within(time_ms..self.ends_ms)
    }

    /// The periods that overlap a range.
    fn periods_within(&self, range_ms: Range<i64>) -> impl Iterator<Item = Range<i64>> {
        let overlap_ms = range_ms.start.max(self.starts_ms)..range_ms.end.min(self.ends_ms);
        let periods: Box<dyn Iterator<Item = Range<i64>>> = match self.recurrence {
            _ if overlap_ms.is_empty() => Box::new(std::iter::empty()),
            Some(recurrence) => Box::new(recurrence.occurrences(overlap_ms)),
            None => Box::new(std::iter::once(self.starts_ms..self.ends_ms)),
        };
        periods.map(|period| period.start.max(self.starts_ms)..period.end.min(self.ends_ms))
    }
}

impl Entry for Silence {
    const FILE: &str = "silences";
    const FORMAT: StateFormat =
        StateFormat { magic: *b"OTRSILEN", version: 1, bytes_max: SILENCES_BYTES_MAX, layout: StateLayout::Single };

    fn name(&self) -> &str {
        &self.id
    }

    fn write(&self, out: &mut Vec<u8>) {
        for text in [&self.id, &self.by, &self.reason] {
            put_text(out, text);
        }
        out.extend([self.starts_ms.to_le_bytes(), self.ends_ms.to_le_bytes()].as_flattened());
        let count = u8::try_from(self.matchers.0.len()).expect("a silence has at most SILENCE_MATCHERS_MAX matchers");
        out.push(if self.recurrence.is_some() { count | HAS_RECURRENCE } else { count });
        for (matcher, _) in self.matchers.0.iter() {
            put_text(out, &matcher.name);
            put_text(out, &matcher.value);
            out.push(u8::from(matcher.is_regex) | u8::from(!matcher.is_equal) << 1);
        }
        if let Some(recurrence) = &self.recurrence {
            recurrence.write(out);
        }
    }

    fn read(input: &mut ByteReader<'_>) -> Option<Silence> {
        let id = input.text()?.to_owned();
        let by = input.text()?.to_owned();
        let reason = input.text()?.to_owned();
        let starts_ms = input.i64()?;
        let ends_ms = input.i64()?;
        let count = input.u8()?;
        let matchers = (0..count & !HAS_RECURRENCE).map(|_| {
            let name = input.text()?.to_owned();
            let value = input.text()?.to_owned();
            let kind = input.u8()?;
            (kind < 4).then_some(Matcher { name, value, is_regex: kind & 1 != 0, is_equal: kind & 2 == 0 })
        });
        let matchers = Matchers::compile(matchers.collect::<Option<_>>()?).ok()?;
        let recurrence = if count & HAS_RECURRENCE == 0 { None } else { Some(Recurrence::read(input)?) };
        Some(Silence { id, matchers, starts_ms, ends_ms, recurrence, by, reason })
    }

    /// Texts count eight times, for their copies here and in the lists of Alertmanagers.
    fn bytes(&self) -> usize {
        let mut bytes = 2_048 + 8 * (self.by.len() + self.reason.len());
        for (matcher, _) in self.matchers.0.iter() {
            bytes += 512 + 8 * (matcher.name.len() + matcher.value.len());
            if matcher.is_regex {
                bytes += SILENCE_REGEX_BYTES;
            }
        }
        bytes
    }
}

/// The silences of all tenants, and those that were made in the Alertmanagers.
pub struct Silences {
    pub(crate) file: Arc<TenantFile<Silence>>,
    /// By the name of the Alertmanager that was queried. They stay while it does not answer, unless another one ends them.
    foreign: Mutex<BTreeMap<String, Arc<Vec<Silence>>>>,
    clock: Arc<dyn Clock>,
    /// Another collector sends the alerts, and copies the silences to Alertmanagers.
    pub(crate) is_copied_elsewhere: AtomicBool,
}

impl Silences {
    /// Reads the file in a data directory. If it is damaged, nothing is silenced.
    pub fn open(disk: Arc<dyn Disk>, dir: &Path, clock: Arc<dyn Clock>) -> Silences {
        Silences {
            file: Arc::new(TenantFile::open(disk, dir)),
            foreign: Mutex::default(),
            clock,
            is_copied_elsewhere: AtomicBool::new(false),
        }
    }

    pub fn now_ms(&self) -> i64 {
        self.clock.now().as_millis()
    }

    /// Saves a silence. Blocks for the disk.
    pub fn add(&self, tenant: &TenantName, silence: Silence) -> Result<(), ApiError> {
        let now_ms = self.now_ms();
        self.file.change(tenant, |silences| {
            silences.retain(|old| old.ends_ms > now_ms - millis(SILENCE_KEPT) && old.id != silence.id);
            silences.push(silence.clone());
            let bytes: usize = silences.iter().map(Silence::bytes).sum();
            let message = if silences.iter().filter(|silence| silence.ends_ms > now_ms).count() > SILENCES_ACTIVE_MAX {
                wording::alerting::too_many_silences()
            } else if silences.len() > SILENCES_KEPT_MAX || bytes > SILENCE_BYTES_PER_TENANT_MAX {
                wording::alerting::silences_too_large()
            } else {
                return Ok(());
            };
            Err(ApiError::new(ErrorClass::TooLarge, message))
        })
    }

    /// Ends a silence now, unless it has ended. One that has not started never will. Blocks for the disk.
    pub fn end(&self, tenant: &TenantName, id: &str) -> Result<(), ApiError> {
        let now_ms = self.now_ms();
        self.file.change(tenant, |silences| {
            let silence = silences.iter_mut().find(|silence| silence.id == id).ok_or_else(|| {
                let message = "silence not found; a silence that was created in Alertmanager must be ended there";
                ApiError::new(ErrorClass::NotFound, message)
            })?;
            silence.ends_ms = silence.ends_ms.min(now_ms);
            Ok(())
        })
    }

    /// Signals each change of the tenants' silences.
    pub(crate) fn changes(&self) -> watch::Receiver<()> {
        self.file.changes()
    }

    pub(crate) fn set_foreign(&self, alertmanager: &str, silences: Vec<Silence>) {
        let ends: BTreeMap<&str, i64> = silences.iter().map(|silence| (&*silence.id, silence.ends_ms)).collect();
        let end_of = |old: &Silence| ends.get(&*old.id).map_or(old.ends_ms, |ends_ms| old.ends_ms.min(*ends_ms));
        let mut foreign = self.foreign.lock();
        // The last list of a cluster's member that is down must not keep a silence that was ended on another.
        for list in foreign.values_mut() {
            let has_earlier_end = list.iter().any(|old| end_of(old) < old.ends_ms);
            if !has_earlier_end {
                continue;
            }
            for old in Arc::make_mut(list).iter_mut() {
                old.ends_ms = end_of(old);
            }
        }
        foreign.insert(alertmanager.to_owned(), Arc::new(silences));
    }

    /// Why the silences of tenants are not in effect.
    pub fn damage(&self) -> Option<ApiError> {
        self.file.all().err()
    }

    pub fn in_effect(&self) -> SilenceSnapshot {
        let foreign = self.foreign.lock().clone();
        SilenceSnapshot { own: self.file.all().unwrap_or_default(), foreign, now_ms: self.now_ms() }
    }
}

/// All silences at one moment, including those that ended lately.
pub struct SilenceSnapshot {
    pub(crate) own: Arc<Entries<Silence>>,
    foreign: BTreeMap<String, Arc<Vec<Silence>>>,
    /// The time of this snapshot, in milliseconds since 1970.
    pub now_ms: i64,
}

impl SilenceSnapshot {
    /// The silences that may apply to a tenant's alerts, each with the Alertmanager that it was made in, if any.
    pub fn for_tenant<'a>(&'a self, tenant: &TenantName) -> impl Iterator<Item = (&'a Silence, Option<&'a str>)> {
        let local =
            self.own.get(tenant).into_iter().flat_map(|silences| silences.iter()).map(|silence| (silence, None));
        local.chain(self.foreign.iter().flat_map(|(name, all)| all.iter().map(move |silence| (silence, Some(&**name)))))
    }

    /// The ids of the active and scheduled silences that match these labels.
    pub fn ids_matching(&self, tenant: &TenantName, labels: &LabelSet) -> Vec<String> {
        let matching =
            self.for_tenant(tenant).map(|(silence, _)| silence).filter(|silence| silence.matchers.matches(labels));
        let ahead = matching.filter(|silence| silence.periods_after(self.now_ms).next().is_some());
        ahead.map(|silence| silence.id.clone()).collect()
    }

    /// The active silence of these labels that lasts longest.
    pub fn silencing(&self, tenant: &TenantName, labels: &LabelSet) -> Option<&Silence> {
        let all = self.for_tenant(tenant).map(|(silence, _)| silence);
        all.filter(|silence| silence.matchers.matches(labels) && silence.is_active(self.now_ms))
            .max_by_key(|silence| silence.periods_after(self.now_ms).next().map(|period| period.end))
    }

    /// Whether this state of an alert is kept from webhooks and chats. Its labels are those that are sent.
    pub(crate) fn is_muted(&self, alert: &Alert) -> bool {
        let ended_ms = if let AlertState::Resolved { at_ms } = alert.state { at_ms } else { self.now_ms };
        tenant_from_labels(&alert.labels).is_some_and(|tenant| {
            self.for_tenant(&tenant).any(|(silence, _)| {
                silence.matchers.matches(&alert.labels)
                    && (silence.is_active(self.now_ms) || silence.is_active(ended_ms))
            })
        })
    }
}

#[cfg(test)]
pub(crate) mod tests;
