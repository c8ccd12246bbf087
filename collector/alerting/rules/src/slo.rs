//! Service level objectives over the metrics that are counted from spans.
//!
//! An [`Slo`] is only a definition. [`Slo::rule_file`] turns it into ordinary recording and alerting rules, and a
//! [`RequestHistory`] counts its requests for the error budget. Both use the queries of its [`Indicator`].
//!
//! Always true:
//! - an objective or a threshold is used as it was given, or refused. It is never rounded;
//! - no text of a definition can change the structure of a query, a template or the rule file.
//!
//! docs/design/alerting-and-web-ui.md#slos says why the budget is not read from a recording rule. Start at [`Slo::new`].

mod history;
mod indicator;
mod rule_text;

pub use history::{Counts, ErrorBudget, RequestHistory};
pub use indicator::Indicator;
pub use rule_text::{FAST_BURN_ALERT, SLOW_BURN_ALERT};

use crate::limits::{SLO_LATENCY_MAX, SLO_NAME_CHARS_MAX, SLO_TEXT_CHARS_MAX};
use std::time::Duration;
use wording::Wording;

/// The period of every SLO.
pub const SLO_PERIOD: Duration = Duration::from_secs(30 * 86_400);

const MILLION: u32 = 1_000_000;
/// A lower objective is most likely a ratio that was meant as a percentage.
const OBJECTIVE_PERCENT_MIN: f64 = 50.0;

/// An SLO as a user wrote it. Empty texts are unset.
#[derive(Debug, Clone, Default)]
pub struct SloConfig {
    /// Derived from the indicator if it is empty.
    pub name: String,
    /// Which requests count, and which of them are bad.
    pub indicator: Indicator,
    /// The share of good requests, in percent.
    pub objective: f64,
}

/// A valid SLO.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Slo {
    name: String,
    indicator: Indicator,
    /// Good requests in a million.
    objective_ppm: u32,
}

/// Why an SLO is not valid.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{}", self.wording())]
pub enum SloError {
    /// The text of this field is missing, too long or not one line.
    Text {
        /// Its key in the configuration and in the API.
        field: &'static str,
        /// Its limit.
        chars_max: usize,
    },
    /// The objective is out of range, or too precise.
    Objective,
    /// The latency threshold is out of range, or too precise.
    Latency,
}

impl SloError {
    /// The message in each language.
    pub fn wording(&self) -> Wording {
        match self {
            SloError::Text { field, chars_max } => wording::storage::invalid_line(field, chars_max),
            SloError::Objective => wording::alerting::invalid_objective(),
            SloError::Latency => wording::alerting::invalid_latency(),
        }
    }

    /// The key of the invalid field, in the configuration and in the API.
    pub fn field(&self) -> &'static str {
        match self {
            SloError::Text { field, .. } => field,
            SloError::Objective => "objective",
            SloError::Latency => "latency",
        }
    }
}

impl Slo {
    /// Validates a definition.
    ///
    /// # Errors
    /// The first invalid field.
    pub fn new(config: SloConfig) -> Result<Slo, SloError> {
        let SloConfig { name, indicator, objective } = config;
        let indicator = Indicator {
            service: checked_text("service", &indicator.service, SLO_TEXT_CHARS_MAX)?,
            route: checked_text("route", &indicator.route, SLO_TEXT_CHARS_MAX)?,
            environment: checked_text("environment", &indicator.environment, SLO_TEXT_CHARS_MAX)?,
            latency: indicator.latency.map(checked_latency).transpose()?,
        };
        if indicator.service.is_empty() {
            return Err(SloError::Text { field: "service", chars_max: SLO_TEXT_CHARS_MAX });
        }
        let name = checked_text("name", &name, SLO_NAME_CHARS_MAX)?;
        let name = if name.is_empty() { default_name(&indicator) } else { name };
        Ok(Slo { name, indicator, objective_ppm: checked_objective(objective)? })
    }

    /// Unique within its tenant; the label `slo` of its series and alerts.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Whether its name is the one that is derived from its indicator.
    pub fn has_default_name(&self) -> bool {
        self.name == default_name(&self.indicator)
    }

    /// Which requests count, and which of them are bad.
    pub fn indicator(&self) -> &Indicator {
        &self.indicator
    }

    /// The share of good requests that it aims for, in percent.
    pub fn objective(&self) -> f64 {
        f64::from(self.objective_ppm) / f64::from(MILLION / 100)
    }

    /// The share of requests that may be bad.
    pub fn error_budget(&self) -> f64 {
        f64::from(MILLION - self.objective_ppm) / f64::from(MILLION)
    }
}

/// Trims a text, which may be empty. YAML has no literal form of the characters that are refused.
fn checked_text(field: &'static str, text: &str, chars_max: usize) -> Result<String, SloError> {
    let text = text.trim();
    let has_separator = text.contains(['\u{2028}', '\u{2029}', '\u{feff}', '\u{fffe}', '\u{ffff}']);
    if text.chars().count() > chars_max || text.contains(char::is_control) || has_separator {
        return Err(SloError::Text { field, chars_max });
    }
    Ok(text.to_owned())
}

fn checked_latency(latency: Duration) -> Result<Duration, SloError> {
    if latency.is_zero() || latency > SLO_LATENCY_MAX || !latency.subsec_nanos().is_multiple_of(1_000) {
        return Err(SloError::Latency);
    }
    Ok(latency)
}

fn checked_objective(percent: f64) -> Result<u32, SloError> {
    let ppm = percent * f64::from(MILLION / 100);
    let is_whole = (ppm - ppm.round()).abs() < 1e-6;
    if !is_whole || percent < OBJECTIVE_PERCENT_MIN || ppm.round() >= f64::from(MILLION) {
        return Err(SloError::Objective);
    }
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "the range was checked above")]
    Ok(ppm.round() as u32)
}

/// Joins the words of an indicator: `checkout-post-orders-latency-300ms-production`.
fn default_name(indicator: &Indicator) -> String {
    let kind = indicator.latency_text().map_or("availability".to_owned(), |latency| format!("latency {latency}"));
    let subject = slug(&format!("{} {}", indicator.service, indicator.route));
    let suffix = slug(&format!("{kind} {}", indicator.environment));
    // Long names are cut in the route, so that the SLOs of one route keep different names.
    let subject: String = subject.chars().take(SLO_NAME_CHARS_MAX * 2 / 3).collect();
    slug(&format!("{subject} {suffix}")).chars().take(SLO_NAME_CHARS_MAX).collect()
}

fn slug(text: &str) -> String {
    let words = text.split(|letter: char| !letter.is_alphanumeric() && letter != '.').filter(|word| !word.is_empty());
    words.collect::<Vec<_>>().join("-").to_lowercase()
}

#[cfg(test)]
mod tests;
