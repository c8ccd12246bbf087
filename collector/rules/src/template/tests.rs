use super::{Context, Template};
use model::LabelSet;

fn expanded(text: &str, value: f64) -> String {
    let labels = [("job", "cart"), ("instance", "db-1.eu.example:5432"), ("path", "/a")];
    let labels = LabelSet::new(labels.into_iter().map(|(name, value)| (name.into(), value.into())).collect());
    Template::parse(text).unwrap().expand(&Context { labels: &labels, value }).unwrap()
}

#[test]
fn texts_of_known_rules_read_as_in_prometheus() {
    let cases = [
        ("{{ $labels.job }} is down", 0.0, "cart is down"),
        ("no label: [{{ $labels.nothing }}]", 0.0, "no label: []"),
        ("{{ .Labels.job }} {{ .Value }}", 0.5, "cart 0.5"),
        ("{{ $value | humanize }}B", 1_234_567.0, "1.235MB"),
        ("{{ humanize1024 $value }}B", 2_048.0, "2kiB"),
        ("{{ $value | humanizePercentage }}", 0.123_456, "12.35%"),
        ("{{ humanizeDuration $value }}", 93_784.0, "1d 2h 3m 4s"),
        ("{{ humanizeDuration $value }}", 0.25, "250ms"),
        ("{{ printf \"%.2f\" $value }}%", 2.34567, "2.35%"),
        ("{{ $value | printf \"%.1f%%\" }}", 2.34567, "2.3%"),
        ("{{ reReplaceAll \":(.*)\" \" port $1\" $labels.instance }}", 0.0, "db-1.eu.example port 5432"),
        ("{{ stripPort $labels.instance }} {{ stripDomain $labels.instance }}", 0.0, "db-1.eu.example db-1:5432"),
        ("{{ if gt $value 10.0 }}much{{ else }}little{{ end }}", 11.0, "much"),
        ("{{ if and (eq $labels.job \"cart\") (lt $value 1.0) -}}  yes {{- end }}", 0.0, "yes"),
        ("{{ $labels.job | toUpper | printf \"%q\" }}", 0.0, "\"CART\""),
        ("{{ $value }}", 1e21, "1e+21"),
    ];
    for (text, value, expected) in cases {
        assert_eq!(expanded(text, value), expected, "{text}");
    }
}

#[test]
fn what_is_not_understood_is_said_when_the_rule_is_read() {
    let cases = [
        ("{{ $labels.job", "without its }}"),
        ("{{ range query \"up\" }}{{ end }}", "\"range\" is not understood"),
        ("{{ humanise $value }}", "\"humanise\" is not known"),
        ("{{ if $value }}", "without its end"),
        ("{{ end }}", "without an if"),
        ("{{ humanize }}", "takes 1 to 1 values, not 0"),
        ("{{ $value $value }}", "side by side"),
        ("{{ (humanize $value }}", "not closed"),
    ];
    for (text, expected) in cases {
        let error = Template::parse(text).unwrap_err().to_string();
        assert!(error.contains(expected), "{text}: {error}");
    }
}

#[test]
fn a_text_that_replaces_itself_ends_before_it_is_long() {
    let longer = "reReplaceAll `.` `$0$0$0$0$0$0$0$0$0$0`";
    let text = format!("{{{{ $labels.job | {} }}}}", [longer; 9].join(" | "));
    let labels = LabelSet::new(vec![("job".into(), "api".into())]);
    let expanded = Template::parse(&text).unwrap().expand(&Context { labels: &labels, value: 1.0 });
    assert_eq!(expanded.unwrap_err(), "a text becomes longer than 65536 bytes");
}
