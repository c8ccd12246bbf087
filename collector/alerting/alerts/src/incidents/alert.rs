//! The alerts of an incident: their labels, their texts in English or Korean, and their link.

use super::history::IncidentEvent;
use crate::locale::Locale;
use basics::Timestamp;
use findings::{Finding, Notice, PatternSource, TrackedIncident};
use infrastructure::ObjectKind;
use model::{Environment, LabelSet};
use rules::{Alert, AlertState};
use std::collections::HashSet;
use wording::Language;

/// The `alertname` of every incident.
const ALERT_NAME: &str = "Incident";
/// The annotation of an incident that a person has taken on. It says who did, and when.
const ACKNOWLEDGED: &str = "acknowledged";

/// What the alert of an incident depends on, besides the incident.
#[derive(Debug, Clone, Copy)]
pub(crate) struct AlertContext<'a> {
    /// The address of the web UI; may be empty.
    pub(crate) base_url: &'a str,
    pub(crate) locale: Locale,
    pub(crate) acknowledgement: Option<&'a IncidentEvent>,
    pub(crate) now: Timestamp,
}

/// Whether an alert is that of an incident.
pub(crate) fn is_incident(alert: &Alert) -> bool {
    alert.labels.get("alertname") == ALERT_NAME
}

/// Whether an alert is that of an incident that a person has taken on. It causes no reminder.
pub(crate) fn is_acknowledged(alert: &Alert) -> bool {
    find_acknowledgement_text(alert).is_some()
}

/// Who has taken on the incident of an alert, and when.
pub(crate) fn find_acknowledgement_text(alert: &Alert) -> Option<&str> {
    if alert.labels.get("alertname") != ALERT_NAME {
        return None;
    }
    alert.annotations.iter().find(|(name, _)| name == ACKNOWLEDGED).map(|(_, text)| text.as_str())
}

/// The labels of an incident's alerts: one for each time that it was sent.
///
/// Receivers notify only of an alert with new labels. The earlier alerts keep firing, since their end would read as a recovery.
pub fn incident_labels(incident: &TrackedIncident) -> Vec<LabelSet> {
    incident.notices().enumerate().map(|(number, notice)| notice_labels(incident, &notice, number)).collect()
}

fn notice_labels(incident: &TrackedIncident, notice: &Notice, number: usize) -> LabelSet {
    let escalation = if number == 0 { String::new() } else { number.to_string() };
    let labels = [
        ("alertname", ALERT_NAME),
        ("environment", incident.environment.as_ref().map_or("", |environment| &environment.0)),
        ("escalation", &escalation),
        ("incident", &incident.id),
        ("service", &notice.service),
        ("severity", notice.severity.name()),
    ];
    LabelSet::new(
        labels
            .into_iter()
            .filter(|(_, value)| !value.is_empty())
            .map(|(name, value)| (name.into(), value.into()))
            .collect(),
    )
}

/// The alert of an incident as it is sent.
pub(crate) fn build_alert(incident: &TrackedIncident, labels: LabelSet, context: AlertContext<'_>) -> Alert {
    let AlertContext { base_url, locale, acknowledgement, now } = context;
    let mut alert = Alert::raised(labels, incident.opened.as_millis(), now.as_millis());
    if let Some(closed) = incident.closed {
        alert.state = AlertState::Resolved { at_ms: closed.as_millis() };
    }
    if let Some(event) = acknowledgement {
        let text = format!("{} {}", event.by, locale.format_time(event.time));
        alert.annotations.push((ACKNOWLEDGED.to_owned(), text.trim_start().to_owned()));
    }
    alert.annotations.push(("description".to_owned(), description(incident, locale)));
    alert.annotations.push(("summary".to_owned(), summary(incident, locale.language)));
    // The page has the headline of the summary, and lists the other findings.
    alert.link = match incident.leading_finding() {
        Some(finding) if !base_url.is_empty() => {
            Some(format!("{base_url}{}", finding_path(finding, incident.environment.as_ref())))
        }
        _ => None,
    };
    alert
}

fn headline(finding: &Finding, language: Language) -> String {
    finding.wording().text(language).to_owned()
}

/// One line: the environment, the headline of the leading finding, and how the incident ended.
fn summary(incident: &TrackedIncident, language: Language) -> String {
    let remark = match (incident.is_dismissed, incident.closed) {
        (true, _) => language.choose(" (closed without a recovery)", " (복구 확인 없이 종료됨)"),
        (false, Some(_)) => language.choose(" (ended)", " (해결됨)"),
        (false, None) => "",
    };
    let named = incident.environment.as_ref().filter(|environment| *environment.0 != *Environment::NONE);
    let location = named.map_or_else(String::new, |environment| format!("[{}] ", environment.0));
    let cause = incident.leading_finding().map(|cause| headline(cause, language)).unwrap_or_default();
    format!("{location}{cause}{remark}")
}

/// All findings with their times, one fact a line.
fn description(incident: &TrackedIncident, locale: Locale) -> String {
    let language = locale.language;
    // Log patterns that differ only in their requests have one headline.
    let mut headlines = HashSet::new();
    let distinct = incident.findings.iter().filter(|finding| headlines.insert(finding.headline()));
    let mut lines: Vec<String> = Vec::new();
    for finding in distinct {
        let since = if lines.is_empty() { incident.since() } else { finding.since() };
        lines.extend(describe(finding, since, locale));
    }
    let cause = incident.findings.first().and_then(Finding::fault);
    if let Some(release) = cause.and_then(|fault| fault.release.as_ref()) {
        let version = &release.version;
        lines.push(
            language.choose(
                format!("version {version} was deployed shortly before"),
                format!("직전에 버전 {version} 배포됨"),
            ),
        );
    }
    if let Some(fault) = cause.filter(|fault| !fault.passed_on_by.is_empty()) {
        let verb = if incident.closed.is_some() { "affected" } else { "affects" };
        let services = fault.passed_on_by.join(", ");
        lines.push(language.choose(format!("also {verb} {services}"), format!("{services}에도 영향")));
    }
    lines.join("\n")
}

/// The lines of a finding in a description: its headline with its times, and its remarks.
fn describe(finding: &Finding, since: Timestamp, locale: Locale) -> Vec<String> {
    let language = locale.language;
    let mut line = format!("{}, {}", headline(finding, language), locale.format_period(since, finding.until()));
    let Some(fault) = finding.fault() else { return vec![line] };
    if let Some(worsened) = fault.worsened {
        let time = locale.format_time(worsened);
        line += &language
            .choose(format!("; it got worse, and is counted from {time}"), format!(". 악화되어 {time}부터 집계"));
    }
    let remarks = fault.remarks().into_iter().map(|remark| remark.text(language).to_owned());
    [line].into_iter().chain(remarks).collect()
}

fn whole_second(time: Timestamp) -> Timestamp {
    Timestamp(time.0 / 1_000_000_000 * 1_000_000_000)
}

/// The page of a finding. Its range has a start and no end, so the link shows how the incident went on.
fn finding_path(finding: &Finding, environment: Option<&Environment>) -> String {
    let start = finding.since().saturating_sub(std::time::Duration::from_secs(15 * 60));
    let start = whole_second(start);
    let location =
        environment.map_or_else(String::new, |environment| format!("&env={}", percent_encode(&environment.0)));
    if let Some(object) = finding.infrastructure().map(|facts| &facts.object) {
        let name = percent_encode(&object.name);
        let cluster = if object.cluster.is_empty() {
            String::new()
        } else {
            format!("&cluster={}", percent_encode(&object.cluster))
        };
        let namespace = percent_encode(&object.namespace);
        match object.kind {
            ObjectKind::Host => return format!("/ui/infrastructure/host/{name}?start={start}{cluster}{location}"),
            ObjectKind::Volume => {}
            kind => {
                let kind = kind.name();
                return format!(
                    "/ui/infrastructure/workload/{name}?namespace={namespace}&kind={kind}&start={start}{cluster}{location}"
                );
            }
        }
    }
    match finding {
        Finding::Fault(fault) => format!(
            "/ui/incident/{}?id={}&at={}&start={start}{location}",
            percent_encode(&fault.service),
            percent_encode(&fault.id),
            fault.since
        ),
        Finding::Pattern(pattern) => {
            let page = if pattern.source == PatternSource::ReturnedInSpans { "traces" } else { "logs" };
            format!("/ui/{page}?q={}&start={start}{location}", percent_encode(&pattern.query))
        }
    }
}

/// Escapes a query parameter, with `%20` for a space.
fn percent_encode(text: &str) -> String {
    rules::url_query(text).unwrap_or_default().replace('+', "%20")
}
