use super::*;
use serde_json::{Value, json};

fn errors(config: Value) -> Vec<ChatError> {
    serde_json::from_value::<ChatConfig>(config).unwrap().settings(Locale::default()).err().unwrap_or_default()
}

#[test]
fn each_error_of_a_chat_names_its_key_and_not_its_address() {
    let url = "https://chat.example/hooks/SECRET?key=SECRET";
    for (config, keys) in [
        (json!({ "url": url, "format": "google_chat" }), vec![]),
        (json!({ "url": url, "template": "{{ .Status }}", "content_type": "text/plain" }), vec![]),
        (json!({}), vec!["url", "format"]),
        (json!({ "url": "chat.example/SECRET", "format": "slack" }), vec!["url"]),
        (json!({ "url_file": "/no/such/file", "format": "telegram" }), vec!["url_file", "chat_id"]),
        (json!({ "url": url, "format": "slack", "template": "x" }), vec!["format"]),
        (json!({ "url": url, "template": "{{ nothing }}" }), vec!["template"]),
    ] {
        let found = errors(config.clone());
        assert_eq!(found.iter().map(|(key, ..)| *key).collect::<Vec<_>>(), keys, "{config}");
        assert!(!format!("{found:?}").contains("SECRET"), "{found:?}");
    }
}

#[test]
fn a_template_is_tried_on_a_sample_alert() {
    let config = |template| json!({ "url": "https://chat.example", "template": template });
    for (template, expected) in [
        ("Alert {{ .Status }}", "is not JSON"),
        (r#"{"text": "{{ $labels.service }}"}"#, "prints <no value>"),
        (r#"{"text": "{{ range .Alerts }}{{ .Summary }}{{ end }}"}"#, "prints <no value>"),
    ] {
        let found = errors(config(template));
        assert!(
            matches!(&found[..], [("template", message, _)] if message.contains(expected)),
            "{template}: {found:?}"
        );
    }
    for (template, has_warning) in [
        (r#"{"text": "{{ range .Alerts.Firing }}{{ .Labels.pod }} {{ .Value }} {{ .GeneratorURL }}{{ end }}"}"#, false),
        (r#"{"n": {{ printf "%s" (index .CommonLabels "a.b") }}, "m": "{{ humanize .CommonAnnotations.n }}"}"#, false),
        (r#"{{ if eq .CommonLabels.severity "page" }}{{ toJson .CommonLabels }}{{ end }}"#, false),
        (r#"{"text": "{{ query "up" }}"}"#, true),
    ] {
        assert_eq!(errors(config(template)), [], "{template}");
        let warning = serde_json::from_value::<ChatConfig>(config(template)).unwrap().warning();
        assert_eq!(warning.is_some(), has_warning, "{template}: {warning:?}");
    }
}
