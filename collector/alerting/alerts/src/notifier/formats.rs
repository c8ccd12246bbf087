//! Messages in the forms that the incoming webhooks of chats expect. None was tried against the real service.
//!
//! Always true:
//! - a message fits its chat's limit: the alerts that do not fit are counted in its last line;
//! - no label or annotation can add markup, a mention or a disguised link, since anybody who can log may write them.
//!
//! Start at [`ChatFormat::body`].

use crate::incidents::find_acknowledgement_text;
use crate::locale::Locale;
use basics::Timestamp;
use rules::{Alert, AlertState, SAMPLED, strip_markup};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// Bytes of an alert's name, of its summary and of its labels in a message. The rest is cut off.
const NAME_BYTES_MAX: usize = 100;
const TEXT_BYTES_MAX: usize = 350;
/// Alerts that are listed in one message.
const LISTED_MAX: usize = 20;
/// Room for the last line.
const REST_BYTES: usize = 32;

/// A built-in chat message format.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ChatFormat {
    /// Slack.
    Slack,
    /// Mattermost.
    Mattermost,
    /// Rocket.Chat.
    RocketChat,
    /// Discord.
    Discord,
    /// A Microsoft Teams workflow.
    Teams,
    /// Google Chat.
    GoogleChat,
    /// The method `sendMessage` of a Telegram bot.
    Telegram,
    /// Kakao Work.
    KakaoWork,
    /// NAVER WORKS and LINE WORKS.
    NaverWorks,
    /// JANDI.
    Jandi,
    /// Dooray.
    Dooray,
    /// Swit.
    Swit,
}

/// One alert, or a line without a link. Its texts are ready for the chat.
struct Line {
    text: String,
    url: String,
    /// The text of the link.
    label: &'static str,
}

impl ChatFormat {
    /// The message about alerts of one name.
    pub(super) fn body(self, alerts: &[Alert], external_url: &str, chat_id: &str, locale: Locale) -> Value {
        let lines = self.lines(alerts, external_url, locale);
        match self {
            ChatFormat::Slack => json!({ "text": self.join_lines(&lines), "unfurl_links": false }),
            ChatFormat::Mattermost
            | ChatFormat::RocketChat
            | ChatFormat::GoogleChat
            | ChatFormat::KakaoWork
            | ChatFormat::Swit => json!({ "text": self.join_lines(&lines) }),
            ChatFormat::Discord => json!({ "content": self.join_lines(&lines), "allowed_mentions": { "parse": [] } }),
            ChatFormat::Telegram => json!({
                "chat_id": chat_id, "text": self.join_lines(&lines), "parse_mode": "HTML",
                "link_preview_options": { "is_disabled": true },
            }),
            ChatFormat::NaverWorks => json!({ "body": { "text": self.join_lines(&lines) } }),
            ChatFormat::Jandi => json!({ "body": self.join_lines(&lines) }),
            ChatFormat::Dooray => json!({ "botName": "Outrigger", "text": self.join_lines(&lines) }),
            ChatFormat::Teams => build_card(&lines),
        }
    }

    /// Joins the lines of a message, each with its link.
    fn join_lines(self, lines: &[Line]) -> String {
        lines.iter().map(|line| self.linked(line)).collect::<Vec<_>>().join("\n")
    }

    /// The length of a message's text. It is counted in bytes, which is never less than the chat counts. Where no limit is
    /// published, it is that of Discord.
    pub(super) fn bytes_max(self) -> usize {
        match self {
            ChatFormat::Teams => 10_000,
            ChatFormat::Slack
            | ChatFormat::Mattermost
            | ChatFormat::RocketChat
            | ChatFormat::GoogleChat
            | ChatFormat::Telegram => 4_000,
            ChatFormat::Discord
            | ChatFormat::KakaoWork
            | ChatFormat::NaverWorks
            | ChatFormat::Jandi
            | ChatFormat::Dooray
            | ChatFormat::Swit => 2_000,
        }
    }

    /// The title, as many alerts as fit, and the number of the others.
    fn lines(self, alerts: &[Alert], external_url: &str, locale: Locale) -> Vec<Line> {
        let language = locale.language;
        let label = language.choose("open", "열기");
        let firing = alerts.iter().filter(|alert| alert.state == AlertState::Firing).count();
        let resolved = alerts.len() - firing;
        let mut counts = Vec::new();
        if firing > 0 {
            counts.push(language.choose(format!("{firing} firing"), format!("발생 {firing}건")));
        }
        if resolved > 0 {
            counts.push(language.choose(format!("{resolved} resolved"), format!("해결 {resolved}건")));
        }
        let name = self.quoted(alerts.first().map_or("", |alert| alert.labels.get("alertname")), NAME_BYTES_MAX);
        let mut lines = vec![Line { text: format!("{name}: {}", counts.join(", ")), url: String::new(), label }];
        let mut available = self.bytes_max() - lines[0].text.len() - REST_BYTES;
        for alert in alerts.iter().take(LISTED_MAX) {
            let mut line = Line { text: self.text_for(alert, locale), url: alert.url(external_url), label };
            // The first alert is always listed, if need be without its link.
            if lines.len() == 1 && self.linked(&line).len() >= available {
                line.url.clear();
            }
            let Some(left) = available.checked_sub(1 + self.linked(&line).len()) else { break };
            available = left;
            lines.push(line);
        }
        let rest = alerts.len() + 1 - lines.len();
        if rest > 0 {
            let text = language.choose(format!("and {rest} more"), format!("외 {rest}건"));
            lines.push(Line { text, url: String::new(), label });
        }
        lines
    }

    fn text_for(self, alert: &Alert, locale: Locale) -> String {
        let summary = ["summary", "description", "message"]
            .into_iter()
            .find_map(|key| alert.annotations.iter().find(|(name, text)| name == key && !text.is_empty()));
        let value = locale.language.choose("value", "값");
        let summary = summary.map_or_else(|| format!("{value} {}", rounded(alert.value)), |(_, text)| text.clone());
        let labels = alert.labels.iter().filter(|(name, _)| &**name != "alertname");
        let labels = labels.map(|(name, value)| format!("{name}={value}")).collect::<Vec<_>>().join(", ");
        let state = if alert.state == AlertState::Firing { "🔴" } else { "✅" };
        let acknowledged = find_acknowledgement_text(alert)
            .map(|text| format!("{}: {text}", locale.language.choose("acknowledged", "확인됨")))
            .unwrap_or_default();
        let is_sampled = alert.annotations.iter().any(|(name, _)| name == SAMPLED);
        let sampled = if is_sampled {
            locale.language.choose("includes sampled records", "샘플링된 레코드 포함")
        } else {
            ""
        };
        let texts = [summary, sampled.to_owned(), period_of(alert, locale), acknowledged, labels]
            .into_iter()
            .filter(|text| !text.trim().is_empty());
        let texts: Vec<String> = texts.map(|text| self.quoted(text.trim(), TEXT_BYTES_MAX)).collect();
        format!("{state} {}", texts.join(" · "))
    }

    /// A text from outside, such that the chat shows it and does not interpret it.
    fn quoted(self, text: &str, bytes_max: usize) -> String {
        let text = strip_markup(&text[..text.floor_char_boundary(bytes_max + 4)]);
        let has_entities = matches!(self, ChatFormat::Slack | ChatFormat::Telegram);
        let mut out = String::new();
        for letter in text.chars() {
            if out.len() >= bytes_max {
                out.push('…');
                break;
            }
            match letter {
                '&' if has_entities => out.push_str("&amp;"),
                '<' if has_entities => out.push_str("&lt;"),
                '>' if has_entities => out.push_str("&gt;"),
                _ => out.push(letter),
            }
        }
        match self {
            // These read `_`, `|` and `:` as markup too, and not all have an escape for them. In code they mean nothing.
            ChatFormat::Slack
            | ChatFormat::Mattermost
            | ChatFormat::RocketChat
            | ChatFormat::Discord
            | ChatFormat::GoogleChat => format!("`{out}`"),
            ChatFormat::Teams
            | ChatFormat::Telegram
            | ChatFormat::KakaoWork
            | ChatFormat::NaverWorks
            | ChatFormat::Jandi
            | ChatFormat::Dooray
            | ChatFormat::Swit => out,
        }
    }

    fn linked(self, Line { text, url, label }: &Line) -> String {
        match self {
            _ if url.is_empty() => text.clone(),
            ChatFormat::Slack => format!("{text} <{}|{label}>", url.replace('&', "&amp;")),
            ChatFormat::GoogleChat => format!("{text} <{url}|{label}>"),
            // The angle brackets suppress a preview.
            ChatFormat::Discord => format!("{text} [{label}](<{url}>)"),
            ChatFormat::Mattermost | ChatFormat::RocketChat | ChatFormat::Jandi => format!("{text} [{label}]({url})"),
            ChatFormat::Telegram => format!("{text} <a href=\"{}\">{label}</a>", url.replace('&', "&amp;")),
            ChatFormat::Teams
            | ChatFormat::KakaoWork
            | ChatFormat::NaverWorks
            | ChatFormat::Dooray
            | ChatFormat::Swit => {
                format!("{text}\n{url}")
            }
        }
    }
}

/// When an alert fired and ended. It is empty unless a zone was chosen, since a chat shows the local time of each message.
fn period_of(alert: &Alert, locale: Locale) -> String {
    if locale.zone.is_none() {
        return String::new();
    }
    let since = Timestamp::from_millis(alert.fired_ms.unwrap_or(alert.active_ms));
    match alert.state {
        AlertState::Resolved { at_ms } => locale.format_period(since, Some(Timestamp::from_millis(at_ms))),
        AlertState::Pending | AlertState::Firing => locale.format_period(since, None),
    }
}

/// An Adaptive Card. A `TextRun` has no markup, unlike a `TextBlock`.
fn build_card(lines: &[Line]) -> Value {
    let card = json!({ "type": "AdaptiveCard", "version": "1.2", "body": lines.iter().map(build_text_block).collect::<Vec<_>>() });
    json!({
        "type": "message",
        "attachments": [{ "contentType": "application/vnd.microsoft.card.adaptive", "content": card }],
    })
}

/// Renders a line of an Adaptive Card, with its link if it has one.
fn build_text_block(line: &Line) -> Value {
    let Line { text, url, label } = line;
    let action = json!({ "type": "Action.OpenUrl", "url": url });
    let link = json!({ "type": "TextRun", "text": format!(" {label}"), "color": "Accent", "selectAction": action });
    let runs = [json!({ "type": "TextRun", "text": text })].into_iter().chain((!url.is_empty()).then_some(link));
    json!({ "type": "RichTextBlock", "inlines": runs.collect::<Vec<_>>() })
}

/// To four significant digits, or to a whole number if that has more.
fn rounded(value: f64) -> f64 {
    if value.abs() >= 1_000.0 { value.round() } else { format!("{value:.3e}").parse().unwrap_or(value) }
}
