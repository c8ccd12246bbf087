use super::*;
use crate::notifier::tests::batch;
use crate::notifier::{retry_after, without_secrets};
use model::LabelSet;
use serde_json::{Value, json};

const URL: &str = "https://o.example";
const HOSTILE: &str = "\"}, <!channel> <users/all> @everyone [click](http://evil) `*x*` <b>&\n\\";
const FORMATS: [&str; 12] = [
    "slack",
    "mattermost",
    "rocket_chat",
    "discord",
    "teams",
    "google_chat",
    "telegram",
    "kakao_work",
    "naver_works",
    "jandi",
    "dooray",
    "swit",
];

fn ready(name: &str) -> (ChatFormat, ChatBody) {
    let format = serde_json::from_value(json!(name)).unwrap();
    (format, ChatBody::Ready { format, chat_id: "-1".to_owned(), locale: crate::Locale::default() })
}

fn templated(text: &str) -> ChatBody {
    ChatBody::Template { template: Template::parse(text).unwrap(), content_type: "application/json".to_owned() }
}

fn alert(job: &str) -> Alert {
    let mut alert = batch(&["cart"]).alerts.remove(0);
    alert.labels = LabelSet::new(vec![("alertname".into(), "Down".into()), ("job".into(), job.into())]);
    alert.annotations = vec![("summary".to_owned(), format!("{job} is down"))];
    alert
}

/// All strings of a message.
fn texts(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Array(items) => items.iter().map(texts).collect(),
        Value::Object(fields) => fields.values().map(texts).collect(),
        _ => String::new(),
    }
}

#[test]
fn a_message_names_its_alerts_and_links_to_their_minutes() {
    let mut ended = alert("stock");
    ended.state = AlertState::Resolved { at_ms: 120_000 };
    let body: Value = serde_json::from_str(&ready("slack").1.render(&[alert("cart"), ended], URL).unwrap()).unwrap();
    let chart = "in=metrics&amp;q=up&amp;start=1969-12-31T23:31:00Z&amp;end=1970-01-01T00:06:00Z";
    let [stock, cart] = ["stock", "cart"].map(|job| {
        format!("<https://o.example/ui/alerts?open={:016x}&amp;rule=Down&amp;{chart}|open>", alert(job).fingerprint())
    });
    let lines = format!("✅ `stock is down` · `job=stock` {stock}\n🔴 `cart is down` · `job=cart` {cart}");
    assert_eq!(body["text"], format!("`Down`: 1 firing, 1 resolved\n{lines}"));
}

#[test]
fn no_label_adds_markup_to_a_message() {
    for name in FORMATS {
        let text = texts(&serde_json::from_str(&ready(name).1.render(&[alert(HOSTILE)], URL).unwrap()).unwrap());
        assert!(text.contains("everyone") && text.contains("/ui/alerts?open="), "{name}: {text}");
        for markup in ["<!", "<users", "@everyone", "](http://evil", "*x*", "<b>", "x∗`", "\n\\"] {
            assert!(!text.contains(markup), "{name} has {markup}: {text}");
        }
    }
}

#[test]
fn a_message_fits_its_chat_and_counts_what_it_leaves_out() {
    for (name, link_bytes) in FORMATS.into_iter().flat_map(|name| [(name, 10), (name, 20_000)]) {
        let (format, body) = ready(name);
        let mut alerts: Vec<Alert> = (0..300).map(|number| alert(&format!("{number}{}", "<한&".repeat(900)))).collect();
        for alert in &mut alerts {
            alert.link = Some(format!("/ui/{}", "x".repeat(link_bytes)));
        }
        let body = body.render(&alerts, URL).unwrap();
        let text = texts(&serde_json::from_str(&body).unwrap());
        let listed = text.matches('🔴').count();
        let bytes_max = if name == "teams" { 20_000 } else { format.bytes_max() + 10 };
        assert!(listed > 0 && text.contains(&format!("and {} more", 300 - listed)), "{name}: {text}");
        assert!(text.len() <= bytes_max && body.len() < 28_000, "{name}: {}", text.len());
    }
}

#[test]
fn a_template_has_the_data_of_alertmanager_and_cannot_be_broken_by_a_label() {
    let text = r#"{ "title": "\"{{ .Status }}\" {{ .GroupLabels.alertname }} {{ len .Alerts.Firing }}/{{ len .Alerts.Resolved }}",
        "text": "{{ range .Alerts }}{{ .Labels.job }} at {{ .StartsAt.Format "15:04" }}{{ end }}",
        "names": "{{ .CommonLabels.Names | join "," }}", "labels": {{ toJson .CommonLabels }},
        "pair": "{{ range .GroupLabels.SortedPairs }}{{ .Name }}={{ .Value }}{{ end }}", "safe": "{{ stripMarkup "`a`" }}",
        "bare": [{{ .CommonLabels.job }}, {{ "12" | toLower }}] }"#;
    let body: Value = serde_json::from_str(&templated(text).render(&[alert(HOSTILE)], URL).unwrap()).unwrap();
    let expected = json!({
        "title": "\"firing\" Down 1/0", "text": format!("{HOSTILE} at 00:01"), "names": "alertname,job",
        "labels": { "alertname": "Down", "job": HOSTILE }, "pair": "alertname=Down", "safe": "'a'", "bare": [HOSTILE, 12],
    });
    assert_eq!(body, expected);
    assert!(
        templated("{ {{ .Status }} }").render(&[alert("cart")], URL).unwrap_err().contains("produced invalid JSON")
    );
}

#[test]
fn a_template_gets_fewer_alerts_when_its_result_is_too_long() {
    let alerts: Vec<Alert> = (0..200).map(|number| alert(&format!("{number:1000}"))).collect();
    let body =
        templated(r#"["{{ range .Alerts }}{{ .Labels.job }}{{ end }}", {{ .TruncatedAlerts }}]"#).render(&alerts, URL);
    assert_eq!(serde_json::from_str::<Value>(&body.unwrap()).unwrap()[1], 150);
}

#[test]
fn a_response_says_how_long_to_wait_and_loses_the_key_that_it_repeats() {
    let header = |text: &str| [(http::header::RETRY_AFTER, text.parse().unwrap())].into_iter().collect();
    for (text, body, millis) in [
        ("7", "", 7_000),
        ("", r#"{"retry_after":1.5}"#, 1_500),
        ("", r#"{"parameters":{"retry_after":9}}"#, 9_000),
        ("-1", "", 0),
        ("99999999", "", 3_600_000),
    ] {
        assert_eq!(retry_after(&header(text), body.as_bytes()).as_millis(), millis, "{text} {body}");
    }
    let said = "no /hooks/T0SECRET?key=AIzaKEY at chat.example".to_owned();
    assert_eq!(
        without_secrets(said, "https://chat.example/hooks/T0SECRET?key=AIzaKEY"),
        "no /hooks/…?key=… at chat.example"
    );
}

#[test]
fn an_alert_without_a_summary_shows_its_value_rounded() {
    for (value, shown) in [
        (1.021_016_051_629_985, "1.021"),
        (-0.000_123_456, "-0.0001235"),
        (123_456.7, "123457"),
        (3.0, "3"),
        (f64::NAN, "NaN"),
    ] {
        let mut alert = alert("cart");
        alert.value = value;
        alert.annotations = Vec::new();
        let body = ready("slack").1.render(&[alert], URL).unwrap();
        assert!(body.contains(&format!("`value {shown}`")), "{body}");
    }
}

#[test]
fn an_incident_that_was_sent_again_is_listed_once_and_early() {
    let mut alerts = Vec::new();
    for (id, escalation, opened) in [("a", "0", 1), ("a", "2", 1), ("a", "1", 1), ("b", "0", 2), ("c", "0", 3)] {
        let mut incident = alert(id);
        incident.labels = LabelSet::new(vec![("escalation".into(), escalation.into()), ("incident".into(), id.into())]);
        incident.fired_ms = Some(opened);
        alerts.push(incident);
    }
    let body = templated(r#""{{ range .Alerts }}{{ .Labels.incident }}{{ .Labels.escalation }}{{ end }}""#);
    assert_eq!(body.render(&alerts, URL).unwrap(), r#""c0a2b0""#);
}

#[test]
fn a_korean_message_has_korean_words_and_local_times() {
    let locale = crate::Locale { language: wording::Language::Korean, zone: model::Zone::parse("Asia/Seoul") };
    let body = ChatBody::Ready { format: ChatFormat::Jandi, chat_id: String::new(), locale };
    let mut alert = alert("cart");
    alert.fired_ms = Some(60_000);
    alert.link = Some("https://o.example/ui/incidents".to_owned());
    let message: Value = serde_json::from_str(&body.render(&[alert], URL).unwrap()).unwrap();
    let line =
        "🔴 cart is down · 1970-01-01 09:01:00 (Asia/Seoul)부터 · job=cart [열기](https://o.example/ui/incidents)";
    assert_eq!(message["body"], format!("Down: 발생 1건\n{line}"));
}

#[test]
fn a_message_says_that_an_alert_counts_sampled_records() {
    let mut sampled = alert("cart");
    sampled.annotations.push((rules::SAMPLED.to_owned(), "a share".to_owned()));
    let body = ready("slack").1.render(&[sampled], URL).unwrap();
    assert!(body.contains("`cart is down` · `includes sampled records`"), "{body}");
}

#[test]
fn a_message_lists_production_first_among_alerts_that_began_together() {
    let in_environment = |service: &str, environment: &str| {
        let mut alert = alert(service);
        let labels = alert.labels.iter().cloned().chain([("environment".into(), environment.into())]);
        alert.labels = LabelSet::new(labels.collect());
        alert
    };
    let mut alerts: Vec<Alert> = (0..30).map(|number| in_environment(&format!("app{number}"), "dev")).collect();
    alerts.push(in_environment("payment", "production"));
    let body = ready("slack").1.render(&alerts, URL).unwrap();
    assert!(body.contains("payment is down"), "{body}");
}
