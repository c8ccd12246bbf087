//! Writes SLOs as a rule file in the format of Prometheus.
//!
//! The alerts are the multi-window, multi-burn-rate alerts of Google's Site Reliability Workbook, chapter 5. A burn rate of 1
//! uses up the budget in exactly the period. Each SLO has three groups, so that its long windows are read less often.

use super::Slo;
use super::indicator::equals;
use wording::Language;

/// The alert that should page: the budget would be gone within days.
pub const FAST_BURN_ALERT: &str = "ErrorBudgetFastBurn";
/// The alert that should open a ticket: the budget would be gone before the period ends.
pub const SLOW_BURN_ALERT: &str = "ErrorBudgetSlowBurn";

/// The interval of the rules that read the most samples. Their series stay within the lookback of five minutes.
const LONG_INTERVAL: &str = "4m";

/// Holds while the burn rate exceeds `burn_rate` in both windows. The short one ends an alert soon after the errors stop.
struct Condition {
    long_window: &'static str,
    short_window: &'static str,
    burn_rate: f64,
}

/// An alert that fires on either of two conditions.
struct BurnAlert {
    name: &'static str,
    severity: &'static str,
    conditions: [Condition; 2],
    /// How long a whole budget lasts at the lower of the two burn rates.
    days_max: u32,
}

/// 2% of the budget in an hour, or 5% in six hours.
const FAST_BURN: BurnAlert = BurnAlert {
    name: FAST_BURN_ALERT,
    severity: "critical",
    conditions: [
        Condition { long_window: "1h", short_window: "5m", burn_rate: 14.4 },
        Condition { long_window: "6h", short_window: "30m", burn_rate: 6.0 },
    ],
    days_max: 5,
};

/// 10% of the budget in a day, or in three days.
const SLOW_BURN: BurnAlert = BurnAlert {
    name: SLOW_BURN_ALERT,
    severity: "warning",
    conditions: [
        Condition { long_window: "1d", short_window: "2h", burn_rate: 3.0 },
        Condition { long_window: "3d", short_window: "6h", burn_rate: 1.0 },
    ],
    days_max: 30,
};

impl Slo {
    /// Writes the recording and alerting rules of SLOs as a rule file.
    pub fn rule_file<'a>(slos: impl IntoIterator<Item = &'a Slo>, language: Language) -> String {
        let groups: String = slos.into_iter().map(|slo| slo.groups(language)).collect();
        if groups.is_empty() { "groups: []\n".to_owned() } else { format!("groups:\n{groups}") }
    }

    /// Whether a group of that file is one of this SLO's.
    pub fn has_group(&self, group_name: &str) -> bool {
        group_name.rsplit_once(" (").is_some_and(|(name, _)| name == self.name)
    }

    fn groups(&self, language: Language) -> String {
        let mut text = self.group_header("fast burn", None);
        for window in ["5m", "30m", "1h", "6h"] {
            text += &self.ratio_rule(window);
        }
        text += &self.recording_rule("slo:requests:rate5m", &self.indicator.request_rate("5m"));
        let error_rate = format!("{} * {}", self.latest("slo:error_ratio:rate5m"), self.latest("slo:requests:rate5m"));
        text += &self.recording_rule("slo:errors:rate5m", &error_rate);
        text += &self.alerting_rule(&FAST_BURN, language);

        // A sample of a histogram costs as much as hundreds of a counter.
        let interval = if self.indicator.latency.is_some() { LONG_INTERVAL } else { "1m" };
        text += &self.group_header("slow burn", Some(interval));
        for window in ["2h", "1d", "3d"] {
            text += &self.ratio_rule(window);
        }
        text += &self.alerting_rule(&SLOW_BURN, language);

        text += &self.group_header("budget", Some(LONG_INTERVAL));
        let budget = self.error_budget();
        text += &self.recording_rule("slo:error_budget:ratio", &format!("vector({budget})"));
        let errors = self.period_sum("slo:errors:rate5m");
        let requests = self.period_sum("slo:requests:rate5m");
        let remaining = format!("1 - {errors} / ({requests} > 0) / {budget}");
        text + &self.recording_rule("slo:error_budget_remaining:ratio", &remaining)
    }

    fn group_header(&self, purpose: &str, interval: Option<&str>) -> String {
        let name = quoted(&format!("{} ({purpose})", self.name));
        let interval = interval.map(|interval| format!("    interval: {interval}\n")).unwrap_or_default();
        format!("  - name: {name}\n{interval}    rules:\n")
    }

    fn ratio_rule(&self, window: &str) -> String {
        self.recording_rule(&format!("slo:error_ratio:rate{window}"), &self.indicator.error_ratio(window))
    }

    fn recording_rule(&self, metric: &str, query: &str) -> String {
        let labels = self.label_map(str::to_owned);
        format!("      - record: {metric}\n        expr: {}\n        labels: {{ {labels} }}\n", quoted(query))
    }

    fn alerting_rule(&self, alert: &BurnAlert, language: Language) -> String {
        let conditions: Vec<String> = alert.conditions.iter().map(|condition| self.condition(condition)).collect();
        let lines = [
            format!("      - alert: {}", alert.name),
            format!("        expr: {}", quoted(&conditions.join(" or "))),
            format!("        labels: {{ {}, severity: {} }}", self.label_map(literal_template), alert.severity),
            format!("        annotations: {{ summary: {} }}", quoted(&self.summary(alert, language))),
        ];
        lines.join("\n") + "\n"
    }

    /// The long window comes first, so that its ratio is the value of the alert.
    fn condition(&self, condition: &Condition) -> String {
        let threshold = format!("{} * {}", condition.burn_rate, self.error_budget());
        let long = self.latest(&format!("slo:error_ratio:rate{}", condition.long_window));
        let short = self.latest(&format!("slo:error_ratio:rate{}", condition.short_window));
        format!("({long} > {threshold} and {short} > {threshold})")
    }

    fn summary(&self, alert: &BurnAlert, language: Language) -> String {
        let subject = literal_template(format!("{} {}", self.indicator.service, self.indicator.route).trim_end());
        let share = "{{ humanizePercentage $value }}";
        let latency = self.indicator.latency_text();
        let objective = self.objective();
        let days = alert.days_max;
        match language {
            Language::English => {
                let fault = latency.map_or("failed".to_owned(), |latency| format!("took over {latency}"));
                format!(
                    "{subject}: {share} of recent requests {fault}. At this rate, a whole error budget of the {objective}% \
                     objective lasts less than {days} days."
                )
            }
            Language::Korean => {
                let fault =
                    latency.map_or("실패했습니다".to_owned(), |latency| format!("{latency}보다 오래 걸렸습니다"));
                format!(
                    "{subject}: 최근 요청의 {share}가 {fault}. 이 속도라면 목표 {objective}%의 오류 예산 전체가 {days}일 안에 \
                     소진됩니다."
                )
            }
        }
    }

    /// The current value of a recorded series. `max` drops its labels, and merges it with that of an earlier definition.
    fn latest(&self, metric: &str) -> String {
        format!("max({metric}{{{}}})", equals("slo", &self.name))
    }

    /// The sum of a recorded rate over the period. It leaves out earlier SLOs of the same name that counted other requests.
    fn period_sum(&self, metric: &str) -> String {
        let matchers: Vec<String> = self.labels().iter().map(|(name, value)| equals(name, value)).collect();
        format!("sum(sum_over_time({metric}{{{}}}[30d]))", matchers.join(", "))
    }

    /// The labels of its series and alerts. Some may be empty.
    fn labels(&self) -> [(&'static str, String); 5] {
        [
            ("slo", self.name.clone()),
            ("service", self.indicator.service.clone()),
            ("route", self.indicator.route.clone()),
            ("environment", self.indicator.environment.clone()),
            ("latency", self.indicator.latency_text().unwrap_or_default()),
        ]
    }

    /// The entries of a rule's `labels`, with each value passed through `escape`.
    fn label_map(&self, escape: fn(&str) -> String) -> String {
        let labels = self.labels().into_iter().filter(|(_, value)| !value.is_empty());
        labels.map(|(name, value)| format!("{name}: {}", quoted(&escape(&value)))).collect::<Vec<_>>().join(", ")
    }
}

/// A template that prints this text. The labels and annotations of an alert are templates.
fn literal_template(text: &str) -> String {
    text.replace("{{", r#"{{ "{{" }}"#)
}

/// Writes one line of text as a YAML scalar.
fn quoted(text: &str) -> String {
    format!("'{}'", text.replace('\'', "''"))
}
