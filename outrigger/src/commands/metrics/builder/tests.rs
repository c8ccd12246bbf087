use super::*;

#[track_caller]
fn check(name: &str, kind: &str, want: &str) {
    assert_eq!(written(name, kind, &[matcher("mode!=idle").unwrap()], &["job".to_owned()]), want);
}

#[test]
fn each_type_gets_its_function() {
    check("cpu_seconds_total", "counter", r#"sum by (job) (rate(cpu_seconds_total{mode!="idle"}[5m + step()]))"#);
    check("sent_total", "", r#"sum by (job) (rate(sent_total{mode!="idle"}[5m + step()]))"#);
    check(
        "took",
        "histogram",
        r#"histogram_quantile(0.95, sum by (job, le) (rate(took_bucket{mode!="idle"}[5m + step()])))"#,
    );
    check("threads_count", "gauge", r#"sum by (job) (threads_count{mode!="idle"})"#);
    check("disk_ratio", "gauge", r#"avg by (job) (disk_ratio{mode!="idle"})"#);
}

#[test]
fn a_value_is_quoted_and_a_condition_without_one_is_refused() {
    assert_eq!(matcher(r#"path=/a="b""#).unwrap(), r#"path="/a=\"b\"""#);
    assert!(matcher("job").unwrap_err().contains("LABEL=VALUE"));
}
