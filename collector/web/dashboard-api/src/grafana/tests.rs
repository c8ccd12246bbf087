use super::*;
use crate::file::tests::checkout;

fn exported(dashboard: &Dashboard) -> (Value, Vec<PanelNote>) {
    let DashboardExport { text, notes } = export(dashboard);
    (serde_json::from_str(&text).unwrap(), notes)
}

/// `want` is the translated query, or the reason why there is none. Our own parsers must accept the query.
#[track_caller]
fn check(language: &str, kind: &str, query: &str, want: &str) {
    let panel = json!({ "title": "a", "language": language, "kind": kind, "query": query });
    let dashboard = Dashboard::from_yaml("a", &json!({ "name": "a", "panels": [panel] }).to_string()).unwrap();
    let (model, notes) = exported(&dashboard);
    let panel = &model["panels"][0];
    if panel["type"] == "text" {
        let [PanelNote { panel, is_translated: false, message, .. }] = &notes[..] else { panic!("{notes:?}") };
        assert_eq!([panel, message], ["a", want]);
        return;
    }
    let target = &panel["targets"][0];
    let translated = target["expr"].as_str().or(target["query"].as_str()).unwrap();
    assert_eq!(translated, want);
    if language == "spans" {
        search_lang::traceql::parse(translated).unwrap();
    } else {
        logql::parse(&translated.replace("$__auto", "1m").replace("$__range", "1h"), promql::from_re2).unwrap();
    }
}

#[test]
fn searches_of_logs_become_logql() {
    check(
        "logs",
        "volume",
        "service=cart level>=error",
        r#"sum by (detected_level) (count_over_time({service_name="cart"} | detected_level=~"error|fatal" [$__auto]))"#,
    );
    check(
        "logs",
        "records",
        "*time* NOT (order.id:* OR code=5)",
        r#"{service_name=~".+"} |~ "(?i:time)" | (order_id="" and code!="5")"#,
    );
    check(
        "logs",
        "chart",
        "* | where body.size>5 | stats p95(took) by host, 1m",
        r#"quantile_over_time(0.95, {service_name=~".+"} | json | size > 5 | unwrap took | __error__="" [60000ms]) by (host)"#,
    );
    check(
        "logs",
        "table",
        "* | stats count() as n by service | sort by n desc | limit 3",
        r#"topk(3, sum by (service_name) (count_over_time({service_name=~".+"} [$__range])))"#,
    );
}

#[test]
fn searches_of_spans_become_traceql() {
    check(
        "spans",
        "traces",
        "service=cart status:error duration>1.5s NOT http.status=404",
        r#"{ resource.service.name = "cart" && status = error && duration > 1500ms && !(.http.status = 404) }"#,
    );
    check(
        "spans",
        "heatmap",
        "kind in (server, consumer)",
        "{ (kind = server || kind = consumer) } | histogram_over_time(duration)",
    );
    check("spans", "chart", "* | stats p95(duration) by name, 1m", "{} | quantile_over_time(duration, 0.95) by (name)");
    check("spans", "traces", "parent_span_id:*", "{ !(nestedSetParent < 0) }");
    check(
        "spans",
        "table",
        "* | top 5 db.system",
        "{ .db.system != nil } | count_over_time() by (.db.system) | topk(5)",
    );
}

#[test]
fn what_cannot_be_translated_is_named() {
    check("logs", "patterns", "", "Grafana has no panel for the patterns of logs");
    check("logs", "records", "timeout OR level=error", "LogQL cannot express the condition `timeout OR level=error`");
    check("logs", "table", "* | stats count_distinct(user)", "LogQL cannot express `count_distinct(user)`");
    check("spans", "traces", "timeout", "TraceQL cannot express the condition `timeout`");
    check(
        "spans",
        "table",
        "* | stats count() as n by name | where n > 5",
        "only `where`, then one `stats` or `top`, and then `sort` and `limit` can be translated to TraceQL",
    );
}

#[test]
fn differences_have_notes_and_long_ranges_get_wider_buckets() {
    let panels = [
        json!({ "title": "a", "language": "logs", "kind": "chart", "query": "* | stats p50(took), p99(took) by 1m" }),
        json!({ "title": "b", "language": "promql", "kind": "table", "query": "up" }),
    ];
    let yaml = json!({ "name": "a", "since": "2w", "panels": panels }).to_string();
    let (model, notes) = exported(&Dashboard::from_yaml("a", &yaml).unwrap());
    assert_eq!(model["panels"][0]["targets"][0]["step"], format!("{}ms", 56 * 60_000));
    let messages: Vec<&str> = notes.iter().map(|note| note.message.as_str()).collect();
    let want = [
        "of the functions, only `p50(took)` is shown",
        "values with a unit, such as 12ms, are left out",
        &wording::grafana::last_values_only(),
    ];
    assert_eq!(messages, want);
}

#[test]
fn the_export_keeps_the_layout_the_range_and_the_environment() {
    let (model, notes) = exported(&checkout());
    let panels = model["panels"].as_array().unwrap();
    let positions: Vec<&Value> = panels.iter().map(|panel| &panel["gridPos"]).collect();
    let want =
        [[0, 0, 24, 16], [0, 16, 12, 8], [12, 16, 12, 8]].map(|[x, y, w, h]| json!({ "x": x, "y": y, "w": w, "h": h }));
    assert_eq!(json!(positions), json!(want));
    assert_eq!(model["time"]["from"], "now-6h");
    for target in panels.iter().flat_map(|panel| panel["targets"].as_array().unwrap()) {
        assert!(target.to_string().contains("production"), "{target}");
    }
    assert_eq!(notes.len(), 1, "{notes:?}");
    assert!(notes[0].is_translated && notes[0].message.contains("cannot sort by duration"), "{notes:?}");
}
