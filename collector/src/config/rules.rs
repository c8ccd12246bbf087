//! The section `collector.rules`: recording and alerting rules, and where alerts are sent.

use super::chats::{ChatConfig, is_webhook_address};
use super::slos::SloConfig;
use alerts::{Locale, ReceiverSettings, Route, RulesSettings, rule_files};
use basics::TenantName;
use model::{LabelSet, Zone};
use rules::External;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::auth::Auth;
use service::config::{Check, ConfigDuration};
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;
use wording::Language;

const KEY: &str = "collector.rules";

/// Recording and alerting rules over metrics, logs and spans, in the rule files of Prometheus or Loki.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RulesConfig {
    /// Rule files, or patterns such as `rules/*.yml`. Files are reloaded when they change. An invalid rule is reported
    /// and skipped.
    pub files: Vec<PathBuf>,
    /// The default evaluation interval of rule groups.
    #[schemars(extend("x-least" = "1s"))]
    pub interval: ConfigDuration,
    /// The tenant whose data the rules use.
    #[schemars(length(min = 1))]
    pub tenant: String,
    /// Alertmanagers to send alerts to: `http://alertmanager:9093`.
    pub alertmanagers: Vec<String>,
    /// URLs that receive alerts by POST, in the format of Alertmanager's webhooks.
    pub webhooks: Vec<String>,
    /// How alerts are grouped and repeated for `webhooks`.
    pub webhook_route: RouteConfig,
    /// Chats that receive alerts, and webhooks with a templated body.
    pub chats: Vec<ChatConfig>,
    /// Whether to send each incident that Outrigger detects to these receivers, as the alert `Incident`.
    pub notify_incidents: bool,
    /// The language of the texts that Outrigger writes into notifications. The annotations of rule files stay as they are.
    pub language: Language,
    /// The zone of the times in those texts, such as `Asia/Seoul`. With one, chat messages also say since when an alert fires.
    pub time_zone: Option<String>,
    /// Labels added to every outgoing alert that does not already have them; `$externalLabels` in templates.
    pub external_labels: BTreeMap<String, String>,
    /// The public URL of this collector, used for links in alerts and for agents; `$externalURL` in templates.
    pub external_url: String,
}

/// The keys of an Alertmanager route.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RouteConfig {
    /// Alerts with equal values of these labels share a message. `["..."]` sends each alert alone.
    pub group_by: Vec<String>,
    /// How long the first message of a group waits for more alerts.
    #[schemars(extend("x-most" = "1d"))]
    pub group_wait: ConfigDuration,
    /// The shortest time between two messages of a group.
    #[schemars(extend("x-most" = "1d"))]
    pub group_interval: ConfigDuration,
    /// How often to resend a group that is still firing.
    #[schemars(extend("x-least" = "1m"))]
    pub repeat_interval: ConfigDuration,
    /// Whether to send a notification when an alert resolves.
    pub send_resolved: bool,
}

impl Default for RouteConfig {
    fn default() -> Self {
        let Route { group_by, group_wait, group_interval, repeat_interval, send_resolved, .. } = Route::default();
        let group_wait = ConfigDuration(group_wait);
        let group_interval = ConfigDuration(group_interval);
        let repeat_interval = ConfigDuration(repeat_interval);
        RouteConfig { group_by, group_wait, group_interval, repeat_interval, send_resolved }
    }
}

impl RouteConfig {
    fn settings(&self) -> Route {
        Route {
            labels: LabelSet::default(),
            group_by: self.group_by.clone(),
            group_wait: self.group_wait.0,
            group_interval: self.group_interval.0,
            // Its minimum is a minute, so a test cannot shorten it by the key alone.
            repeat_interval: service::timers::scaled(self.repeat_interval.0),
            send_resolved: self.send_resolved,
        }
    }
}

impl Default for RulesConfig {
    fn default() -> Self {
        RulesConfig {
            files: Vec::new(),
            interval: ConfigDuration(Duration::from_secs(60)),
            tenant: "default".to_owned(),
            alertmanagers: Vec::new(),
            webhooks: Vec::new(),
            webhook_route: RouteConfig::default(),
            chats: Vec::new(),
            notify_incidents: true,
            language: Language::default(),
            time_zone: None,
            external_labels: BTreeMap::new(),
            external_url: String::new(),
        }
    }
}

impl RulesConfig {
    /// Rules may use the process's own metrics, although no caller can act as that tenant.
    fn tenant(&self) -> Option<TenantName> {
        let self_tenant = TenantName::self_tenant();
        if self.tenant == self_tenant.as_str() { Some(self_tenant) } else { self.tenant.parse().ok() }
    }

    fn locale(&self) -> Locale {
        Locale { language: self.language, zone: self.time_zone.as_deref().and_then(Zone::parse) }
    }

    /// Settings that are valid, but probably keep alerts from firing or from being sent. Each begins with its key.
    pub fn warnings(&self, auth: &Auth) -> Vec<String> {
        let unused = self.tenant().filter(|tenant| !self.files.is_empty() && !auth.has_sender_for(tenant));
        let tenant = unused.map(|tenant| {
            format!(
                "{KEY}.tenant: the rules read the tenant `{tenant}`, but no token or certificate may send to it, so they \
                 see no new data; set it to the tenant of your senders"
            )
        });
        let chats = self.chats.iter().enumerate();
        let chats =
            chats.filter_map(|(index, chat)| Some(format!("{KEY}.chats[{index}].template: {}", chat.warning()?)));
        tenant.into_iter().chain(chats).collect()
    }

    /// The checked settings.
    pub(crate) fn settings(&self, slos: &[SloConfig]) -> RulesSettings {
        let labels = self.external_labels.iter().map(|(name, value)| (name.as_str().into(), value.as_str().into()));
        let url = self.external_url.trim_end_matches('/').to_owned();
        RulesSettings {
            external: External { labels: LabelSet::new(labels.collect()), url, language: self.language },
            files: self.files.clone(),
            slos: slos.iter().filter_map(|slo| slo.settings().ok()).collect(),
            notifies_incidents: self.notify_incidents,
            locale: self.locale(),
            interval: self.interval.0,
            tenant: self.tenant().unwrap_or_else(TenantName::default_tenant),
            receivers: ReceiverSettings {
                alertmanagers: self.alertmanagers.clone(),
                webhooks: self.webhooks.clone(),
                webhook_route: self.webhook_route.settings(),
                chats: self.chats.iter().filter_map(|chat| chat.settings(self.locale()).ok()).collect(),
            },
        }
    }

    /// Reports missing rule files and invalid addresses. Errors inside of a rule file do not prevent a start.
    pub(super) fn check(&self, check: &mut Check<'_>) {
        for (index, file) in self.files.iter().enumerate().filter(|(_, file)| !rule_files::is_pattern(file)) {
            if let Err(error) = rule_files::open(file) {
                check.refuse(
                    &[&format!("{KEY}.files[{index}]")],
                    error.to_string(),
                    "a rule file in the Prometheus format",
                );
            }
        }
        let allowed = "http://host:port or https://host:port, without a user";
        for (index, url) in self.alertmanagers.iter().enumerate().filter(|(_, url)| !super::bridges::is_address(url)) {
            check.refuse(
                &[&format!("{KEY}.alertmanagers[{index}]")],
                format!("{url:?} is not a valid address"),
                allowed,
            );
        }
        // The address of a webhook is a secret, even with an error in it.
        for (index, _) in self.webhooks.iter().enumerate().filter(|(_, url)| !is_webhook_address(url)) {
            check.refuse(&[&format!("{KEY}.webhooks[{index}]")], "invalid URL", allowed);
        }
        for (index, chat) in self.chats.iter().enumerate() {
            for (name, message, allowed) in chat.settings(self.locale()).err().unwrap_or_default() {
                check.refuse(&[&format!("{KEY}.chats[{index}].{name}")], message, allowed);
            }
        }
        if !self.external_url.is_empty() && !super::bridges::is_address(&self.external_url) {
            let allowed = "an address that begins with http:// or https://, without a user or a query, such as https://outrigger.example";
            check.refuse(&[&format!("{KEY}.external_url")], "invalid base URL for links", allowed);
        }
        if let Some(name) = self.time_zone.as_ref().filter(|name| Zone::parse(name).is_none()) {
            let allowed = "a name such as Asia/Seoul, or an offset such as +09:00";
            check.refuse(&[&format!("{KEY}.time_zone")], format!("{name:?} is not a known time zone"), allowed);
        }
        if self.tenant().is_none() {
            let message = format!("{:?} is not a valid tenant name", self.tenant);
            check.refuse(&[&format!("{KEY}.tenant")], message, "1 to 64 of a-z, 0-9, _ and -");
        }
    }
}
