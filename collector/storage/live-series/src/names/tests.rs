use super::{Ending, label_name, metric_name};

#[track_caller]
fn check(name: &str, unit: &str, ending: Ending, want: &str, want_unit: &str) {
    let (found, word) = metric_name(name, unit, ending).unwrap_or_default();
    assert_eq!((&*found, &*word), (want, want_unit), "{name} in {unit}");
}

#[test]
fn units_become_words_at_the_end() {
    check("http.server.request.duration", "s", Ending::Unit, "http_server_request_duration_seconds", "seconds");
    check("queue.wait", "ms", Ending::Unit, "queue_wait_milliseconds", "milliseconds");
    check("process.memory.usage", "By", Ending::Unit, "process_memory_usage_bytes", "bytes");
    check("disk.speed", "By/s", Ending::Unit, "disk_speed_bytes_per_second", "");
    check("speed", "m/s", Ending::Unit, "speed_meters_per_second", "");
    check("cpu.load", "%", Ending::Unit, "cpu_load_percent", "percent");
    check("size", "widgets", Ending::Unit, "size_widgets", "widgets");
}

#[test]
fn a_unit_that_the_name_has_already_is_not_said_twice() {
    check("uptime_seconds", "s", Ending::Unit, "uptime_seconds", "seconds");
    check("seconds.waited", "s", Ending::Unit, "seconds_waited", "");
    check("rate.per.second", "{item}/s", Ending::Unit, "rate_per_second", "");
}

#[test]
fn remarks_in_braces_are_no_units() {
    check("http.server.active_requests", "{request}", Ending::Unit, "http_server_active_requests", "");
    check("jobs", "{job}/s", Ending::Unit, "jobs_per_second", "");
}

#[test]
fn counters_end_in_total_once() {
    check("requests", "{request}", Ending::Total, "requests_total", "");
    check("requests_total", "", Ending::Total, "requests_total", "");
    check("total.sent", "By", Ending::Total, "sent_bytes_total", "bytes");
}

#[test]
fn only_gauges_of_unit_one_are_ratios() {
    check("pool.usage", "1", Ending::Ratio, "pool_usage_ratio", "");
    check("hit.ratio", "1", Ending::Ratio, "hit_ratio", "");
    check("pool.usage", "1", Ending::Unit, "pool_usage", "");
    check("requests", "1", Ending::Total, "requests_total", "");
    check("pool.usage", "", Ending::Ratio, "pool_usage", "");
}

#[test]
fn what_prometheus_does_not_take_becomes_an_underscore() {
    check("a..b__c-d", "", Ending::Unit, "a_b_c_d", "");
    check("2xx.responses", "", Ending::Total, "_2xx_responses_total", "");
    check("größe", "", Ending::Unit, "gr_e", "");
    check("rule:sum", "", Ending::Unit, "rule:sum", "");
    assert_eq!(metric_name("...", "s", Ending::Unit), None);
}

#[test]
fn labels_keep_what_they_can() {
    let cases = [
        ("http.request.method", Some("http_request_method")),
        ("2nd", Some("key_2nd")),
        ("_private", Some("key_private")),
        ("__meta", Some("__meta")),
        ("__name__", None),
        ("--name--", None),
        ("a__b", Some("a__b")),
        ("größe", Some("gr__e")),
        ("..", None),
        ("", None),
    ];
    for (key, want) in cases {
        assert_eq!(label_name(key).as_deref(), want, "{key}");
    }
}
