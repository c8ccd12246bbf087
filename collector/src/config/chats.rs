//! The list `collector.rules.chats`: chats, and webhooks whose body is a template.

use alerts::{Chat, ChatBody, ChatFormat, Locale, Route};
use model::LabelSet;
use rules::{Alert, Notification, Template, TemplateError};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::config::ConfigDuration;
use service::secret::Secret;
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

/// A chat that receives alerts, or a webhook with a templated body.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ChatConfig {
    /// The incoming webhook URL. It is treated as a secret and never shown.
    #[serde(default, skip_serializing)]
    pub url: Option<Secret<String>>,
    /// A file that contains the URL, instead of `url`. Read at start-up.
    #[serde(default)]
    pub url_file: Option<PathBuf>,
    /// The message format of the chat service.
    #[serde(default)]
    pub format: Option<ChatFormat>,
    /// For `telegram`: the chat that the bot writes to.
    #[serde(default)]
    pub chat_id: Option<String>,
    /// A Go template for the body, instead of `format`. The template receives the same data as in Alertmanager.
    #[serde(default)]
    pub template: Option<String>,
    /// For `template`: the content type of the body; `application/json` by default.
    #[serde(default)]
    pub content_type: Option<String>,
    /// Send only alerts that have these labels; all alerts by default.
    #[serde(default, rename = "match")]
    pub labels: BTreeMap<String, String>,
    /// How often to resend an alert that is still firing.
    #[serde(default = "four_hours")]
    #[schemars(extend("x-least" = "1m"))]
    pub repeat_interval: ConfigDuration,
    /// Whether to send a notification when an alert resolves.
    #[serde(default = "yes")]
    pub send_resolved: bool,
}

fn four_hours() -> ConfigDuration {
    ConfigDuration(Route::default().repeat_interval)
}

fn yes() -> bool {
    true
}

/// The key with an error, what is wrong, and what is allowed.
pub(super) type ChatError = (&'static str, String, &'static str);

impl ChatConfig {
    /// The checked settings, or the errors in its address and in its body. No error shows the address.
    pub(super) fn settings(&self, locale: Locale) -> Result<Chat, Vec<ChatError>> {
        let labels = LabelSet::new(self.label_pairs().collect());
        let repeat_interval = self.repeat_interval.0;
        let route = Route { labels, repeat_interval, send_resolved: self.send_resolved, ..Route::default() };
        match (self.url(), self.body(locale)) {
            (Ok(url), Ok(body)) => Ok(Chat { url, body, route }),
            (url, body) => Err(url.err().into_iter().chain(body.err()).collect()),
        }
    }

    /// Why its template fails for a sample alert. That is not an error, because it may work with the labels of real ones.
    pub(super) fn warning(&self) -> Option<String> {
        let reason = self.sample_body(&Template::parse(self.template.as_ref()?).ok()?).err()?;
        Some(format!("the template fails for a sample alert: {reason}"))
    }

    fn label_pairs(&self) -> impl Iterator<Item = (Arc<str>, Arc<str>)> {
        self.labels.iter().map(|(name, value)| (name.as_str().into(), value.as_str().into()))
    }

    fn is_json(&self) -> bool {
        self.content_type.as_ref().is_none_or(|content_type| content_type.contains("json"))
    }

    /// The body for an alert that has the labels of `match`, and a `1` for every other label that the template may name.
    fn sample_body(&self, template: &Template) -> Result<String, TemplateError> {
        let words = template.text().split(|letter: char| !letter.is_alphanumeric() && letter != '_');
        let names = words.chain(template.text().split('"')).filter(|word| word.starts_with(char::is_lowercase));
        let labels = names.chain(["alertname"]).map(|name| (name.into(), "1".into())).chain(self.label_pairs());
        let alerts = [Alert::sample(LabelSet::new(labels.collect()))];
        let external_url = "https://outrigger.example";
        Notification { alerts: &alerts, shown: 1, external_url, is_json: self.is_json() }.expand(template)
    }

    /// Refuses a template whose body for a sample alert cannot be what was meant.
    fn try_out(&self, template: &Template) -> Result<(), ChatError> {
        const NO_VALUE: &str = "<no value>";
        let body = self.sample_body(template).unwrap_or_default();
        if body.contains(NO_VALUE) && !template.text().contains(NO_VALUE) {
            let message = format!(
                "the template prints {NO_VALUE} for a sample alert, so it refers to a field that does not exist"
            );
            let allowed = "fields such as .CommonLabels.service, or .Labels.service and .Value inside `range \
                .Alerts`; $labels and $value are only available in rule templates";
            return Err(("template", message, allowed));
        }
        // An empty body is the result of a condition that real alerts may meet.
        if self.is_json()
            && !body.trim().is_empty()
            && let Err(error) = serde_json::from_str::<serde::de::IgnoredAny>(&body)
        {
            let allowed = r#"JSON such as {"text": "{{ .Status }}"}, or any text with `content_type: text/plain`"#;
            return Err(("template", format!("the output for a sample alert is not JSON: {error}"), allowed));
        }
        Ok(())
    }

    fn url(&self) -> Result<Secret<String>, ChatError> {
        const ALLOWED: &str = "one address that begins with http:// or https://, without a user";
        let (key, url) = match (&self.url, &self.url_file) {
            (Some(url), None) => ("url", url.clone()),
            (None, Some(path)) => (
                "url_file",
                Secret::read(path)
                    .map_err(|error| ("url_file", format!("cannot read {}: {error}", path.display()), ALLOWED))?,
            ),
            _ => return Err(("url", "a chat needs exactly one URL".to_owned(), "either `url` or `url_file`")),
        };
        if is_webhook_address(url.expose()) {
            Ok(url)
        } else {
            Err((key, "the address is not valid".to_owned(), ALLOWED))
        }
    }

    fn body(&self, locale: Locale) -> Result<ChatBody, ChatError> {
        if self.chat_id.is_some() != (self.format == Some(ChatFormat::Telegram)) {
            let allowed = "with `format: telegram`, an id such as \"-1001234567890\"";
            return invalid("chat_id", "`chat_id` is required for Telegram and not allowed for other formats", allowed);
        }
        match (self.format, &self.template, self.content_type.as_deref()) {
            (Some(format), None, None) => {
                Ok(ChatBody::Ready { format, chat_id: self.chat_id.clone().unwrap_or_default(), locale })
            }
            (Some(_), None, Some(_)) => {
                invalid("content_type", "`format` already determines the content type", "only with `template`")
            }
            (None, Some(_), Some(text)) if http::HeaderValue::from_str(text).is_err() => {
                invalid("content_type", "invalid header value", "a type such as text/plain")
            }
            (None, Some(text), content_type) => {
                let template =
                    Template::parse(text).map_err(|error| ("template", error.to_string(), "a Go template"))?;
                self.try_out(&template)?;
                Ok(ChatBody::Template { template, content_type: content_type.unwrap_or("application/json").to_owned() })
            }
            _ => invalid("format", "a chat needs exactly one message format", "either `format` or `template`"),
        }
    }
}

/// Refuses the value of a key and says what is allowed.
fn invalid<T>(key: &'static str, message: &str, allowed: &'static str) -> Result<T, ChatError> {
    Err((key, message.to_owned(), allowed))
}

/// Unlike other addresses, that of a webhook may have its key in a query.
pub(super) fn is_webhook_address(url: &str) -> bool {
    url.parse::<http::Uri>().is_ok() && super::bridges::is_address(url.split('?').next().unwrap_or(url))
}

#[cfg(test)]
mod tests;
