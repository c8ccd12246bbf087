//! Keeps one copy of each silence in an Alertmanager, and reads the silences that were made there. An Alertmanager has no
//! recurring silences, so it gets a copy of each of the next few occurrences.
//!
//! Nothing about the copies is saved here. Each round lists the Alertmanager's silences and repairs the difference, so
//! an outage, a restart of either side and lost storage are all the same case. A copy is known by the last line of its
//! comment.
//!
//! Start at [`plan`].

use super::{AlertReceivers, DEADLINE, REASON_BYTES_MAX, Receiver, ReceiverKind};
use crate::limits::{FOREIGN_SILENCES_BYTES_MAX, FOREIGN_SILENCES_MAX, SILENCE_KEPT, SILENCE_OCCURRENCES_COPIED};
use crate::silences::{Matcher, Matchers, Silence, SilenceSnapshot, Silences};
use basics::{TenantName, Timestamp, error_chain, millis};
use bytes::Bytes;
use http::{Method, Request};
use http_body_util::{BodyExt, Full, Limited};
use serde::Deserialize;
use serde_json::{Value, json};
use service::json::Time;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

/// From one round to the next, unless a silence changes.
const ROUND_INTERVAL: Duration = Duration::from_secs(10);
/// The shortest pause between rounds, however often silences change.
const ROUND_PAUSE: Duration = Duration::from_millis(250);
/// Before it creates copies, each Alertmanager waits this much longer than the one before. In a cluster they arrive
/// meanwhile.
const GOSSIP_WAIT: Duration = Duration::from_secs(2);
/// How far the clock of an Alertmanager may be ahead.
const CLOCK_SKEW_MS: i64 = 60_000;
/// What stands before and after the id in the comment of a copy.
const MARK: (&str, &str) = ("\n\nOutrigger silence ", "; end it there.");

/// A silence as an Alertmanager lists it.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct ListedSilence {
    id: String,
    status: ListedStatus,
    matchers: Vec<Matcher>,
    starts_at: String,
    ends_at: String,
    created_by: String,
    comment: String,
}

#[derive(Deserialize)]
struct ListedStatus {
    state: String,
}

/// The difference between an Alertmanager's silences and ours.
#[derive(Default)]
struct Plan {
    /// The ids of our silences, and the bodies that create their copies.
    create: Vec<(String, Value)>,
    /// The ids of copies that are doubled or edited, or whose silences have ended.
    expire: Vec<String>,
    /// The ids of our silences that have all their copies.
    copied: BTreeSet<String>,
    foreign: Vec<Silence>,
}

/// One of our silences, and those of its next periods for which no copy has been found.
struct Original<'a> {
    tenant: &'a TenantName,
    silence: &'a Silence,
    uncopied: Vec<Range<i64>>,
}

fn plan(mut listed: Vec<ListedSilence>, ours: &SilenceSnapshot) -> Plan {
    let mut originals = BTreeMap::new();
    for (tenant, silences) in ours.own.iter() {
        for silence in silences.iter() {
            let uncopied = silence.periods_after(ours.now_ms).take(SILENCE_OCCURRENCES_COPIED).collect();
            originals.insert(&*silence.id, Original { tenant, silence, uncopied });
        }
    }
    let mut plan = Plan::default();
    // Of doubled copies, every member of a cluster keeps the same one.
    listed.sort_by(|left, right| left.id.cmp(&right.id));
    let mut foreign = Vec::new();
    for single_silence in listed {
        let marked = single_silence.comment.strip_suffix(MARK.1).and_then(|text| text.rsplit_once(MARK.0));
        let Some(original) = marked.and_then(|(_, id)| originals.get_mut(id)) else {
            foreign.push(single_silence);
            continue;
        };
        if single_silence.status.state == "expired" {
            continue;
        }
        match original.uncopied.iter().position(|period| single_silence.covers(period, ours.now_ms)) {
            Some(index) if single_silence.has_matchers_of(original) => _ = original.uncopied.remove(index),
            Some(_) | None => plan.expire.push(single_silence.id),
        }
    }
    // Only those that are kept are compiled.
    foreign.retain(|silence| silence.ends_ms() > Some(ours.now_ms - millis(SILENCE_KEPT)));
    foreign.sort_by_cached_key(|silence| std::cmp::Reverse(silence.ends_ms()));
    plan.foreign = foreign.into_iter().take(FOREIGN_SILENCES_MAX).filter_map(ListedSilence::into_silence).collect();
    for Original { tenant, silence, uncopied } in originals.into_values() {
        if uncopied.is_empty() {
            plan.copied.insert(silence.id.clone());
        }
        for period in uncopied {
            let body = json!({
                "matchers": matchers_of_copy(tenant, silence),
                "startsAt": Time::from_unix_ms(period.start), "endsAt": Time::from_unix_ms(period.end),
                "createdBy": silence.by, "comment": format!("{}{}{}{}", silence.reason, MARK.0, silence.id, MARK.1),
            });
            plan.create.push((silence.id.clone(), body));
        }
    }
    plan
}

fn matchers_of_copy(tenant: &TenantName, silence: &Silence) -> Vec<Matcher> {
    [silence.matchers.written(), vec![Matcher::for_tenant(tenant)]].concat()
}

fn unix_ms(text: &str) -> Option<i64> {
    Timestamp::parse_rfc3339(text).map(|time| time.as_millis())
}

impl ListedSilence {
    fn ends_ms(&self) -> Option<i64> {
        // People silence "for ever" with a year that nanoseconds cannot hold.
        if self.ends_at.as_str() > "2262" { Some(i64::MAX) } else { unix_ms(&self.ends_at) }
    }

    /// Whether it mutes during this period. An Alertmanager replaces a start in the past with the time of creation.
    fn covers(&self, period_ms: &Range<i64>, now_ms: i64) -> bool {
        let have_both_started = self.status.state == "active" && period_ms.start <= now_ms + CLOCK_SKEW_MS;
        self.ends_ms() == Some(period_ms.end)
            && (have_both_started || unix_ms(&self.starts_at) == Some(period_ms.start))
    }

    /// A copy that is edited in the Alertmanager keeps its comment, but may silence other alerts.
    fn has_matchers_of(&self, original: &Original<'_>) -> bool {
        let wanted = matchers_of_copy(original.tenant, original.silence);
        self.matchers.iter().all(|matcher| wanted.contains(matcher))
            && wanted.iter().all(|matcher| self.matchers.contains(matcher))
    }

    /// `None` if a time or a regular expression cannot be read.
    fn into_silence(self) -> Option<Silence> {
        Some(Silence {
            starts_ms: unix_ms(&self.starts_at)?,
            ends_ms: self.ends_ms()?,
            recurrence: None,
            id: self.id,
            matchers: Matchers::compile(self.matchers).ok()?,
            by: self.created_by,
            reason: self.comment,
        })
    }
}

impl AlertReceivers {
    /// The Alertmanagers that are not known to have a copy of this silence.
    pub fn lacking(&self, id: &str) -> Vec<String> {
        let managers = self.0.iter().filter(|receiver| matches!(receiver.kind, ReceiverKind::Alertmanager));
        managers
            .filter(|manager| !manager.unsent().copied_silences.contains(id))
            .map(|manager| manager.name.clone())
            .collect()
    }
}

impl Receiver {
    /// Never ends. `index` is the Alertmanager's place in the configuration.
    pub(super) async fn copy_silences(self: Arc<Self>, silences: Arc<Silences>, index: u32) {
        let mut changes = silences.changes();
        let mut was_failing = false;
        loop {
            let outcome = self.copy_once(&silences, GOSSIP_WAIT * index).await;
            // All tenants see this, so it leaves out the refusal of one tenant's silence.
            self.unsent().silence_problem = outcome.clone().err();
            let problem = outcome.flatten().err();
            let is_first_failure = !was_failing;
            was_failing = problem.is_some();
            if is_first_failure && let Some(problem) = problem {
                let receiver = self.name.as_str();
                tracing::warn!(receiver, problem, "cannot sync silences with an Alertmanager; retrying");
            }
            tokio::time::sleep(ROUND_PAUSE).await;
            tokio::select! {
                _ = changes.changed() => {}
                () = tokio::time::sleep(service::timers::scaled(ROUND_INTERVAL)) => {}
            }
        }
    }

    /// The inner error is the first refusal of a single copy.
    async fn copy_once(&self, silences: &Arc<Silences>, wait: Duration) -> Result<Result<(), String>, String> {
        let mut plan = self.compare(silences).await?;
        if silences.is_copied_elsewhere.load(Ordering::Relaxed) {
            return Ok(Ok(()));
        }
        if !plan.create.is_empty() && !wait.is_zero() {
            tokio::time::sleep(wait).await;
            plan = self.compare(silences).await?;
        }
        // One that is refused must not hold up the others.
        let mut outcome = Ok(());
        for id in plan.expire {
            outcome = outcome.and(self.call(Method::DELETE, &format!("silence/{id}"), String::new()).await?.map(drop));
        }
        for copies in plan.create.chunk_by(|left, right| left.0 == right.0) {
            let mut created = Ok(());
            for (_, body) in copies {
                created = created.and(self.call(Method::POST, "silences", body.to_string()).await?.map(drop));
            }
            if created.is_ok() {
                self.unsent().copied_silences.insert(copies[0].0.clone());
            }
            outcome = outcome.and(created);
        }
        Ok(outcome)
    }

    /// Lists the Alertmanager's silences, and notes those that it has.
    async fn compare(&self, silences: &Arc<Silences>) -> Result<Plan, String> {
        let body = self.call(Method::GET, "silences", String::new()).await??;
        let ours = silences.in_effect();
        let planned =
            tokio::task::spawn_blocking(move || serde_json::from_slice(&body).map(|listed| plan(listed, &ours)))
                .await
                .map_err(|error| error_chain(&error))?;
        let mut plan = planned.map_err(|error| format!("the response is not a list of silences: {error}"))?;
        silences.set_foreign(&self.name, std::mem::take(&mut plan.foreign));
        self.unsent().copied_silences = std::mem::take(&mut plan.copied);
        Ok(plan)
    }

    /// The outer error means that there was no response; the inner one is a refusal.
    async fn call(&self, method: Method, path: &str, body: String) -> Result<Result<Bytes, String>, String> {
        let url = format!("{}{path}", self.url.strip_suffix("alerts").unwrap_or(&self.url));
        let request = Request::builder().method(method).uri(url).header("content-type", "application/json");
        let request = request.body(Full::new(Bytes::from(body))).map_err(|error| error_chain(&error))?;
        let exchange = async {
            let (head, body) = self.client.request(request).await.map_err(|error| error_chain(&error))?.into_parts();
            let body = Limited::new(body, FOREIGN_SILENCES_BYTES_MAX).collect().await;
            let body = body.map_err(|error| error_chain(&*error))?.to_bytes();
            if head.status.is_success() {
                return Ok(Ok(body));
            }
            let excerpt = String::from_utf8_lossy(&body[..body.len().min(REASON_BYTES_MAX)]);
            Ok(Err(super::without_secrets(format!("{} {}", head.status, excerpt.trim()), &self.url)))
        };
        tokio::time::timeout(DEADLINE, exchange)
            .await
            .unwrap_or_else(|_| Err(format!("no response within {} s", DEADLINE.as_secs())))
    }
}

#[cfg(test)]
mod tests;
