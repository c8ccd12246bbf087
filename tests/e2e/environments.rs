//! One service in two environments, through the commands and the API.

use crate::demo::run;
use crate::endings::{balanced, stopped_cleanly};
use crate::ways_in::start;
use serde_json::{Value, json};
use testkit::http_client::HttpConnection;
use testkit::{DEADLINE, eventually};

#[test]
fn the_errors_of_staging_do_not_show_in_production() {
    let dir = tempfile::tempdir().unwrap();
    let process = start(dir.path(), "");
    let of = |environment: &str| format!("--url {} --environment {environment}", process.web);
    let crash = r#"{"level":"error","message":"failed","exception.type":"KeyError"}\n"#;
    run(&format!("printf '{crash}{crash}' | outrigger send - --service shop {}", of("staging")));
    run(&format!(
        r#"echo '{{"level":"info","message":"served"}}' | outrigger send - --service shop {}"#,
        of("production")
    ));
    balanced(&process);
    let rules = dir.path().join("rules.yaml");
    let of_level = |level| {
        let series = format!("log_records_total{{level='{level}'}}");
        [
            json!({ "alert": format!("{level}_records"), "search": format!("level={level} | stats count() as n | where n > 0"), "window": "1m" }),
            json!({ "alert": format!("{level}_series"), "expr": series }),
        ]
    };
    let group = json!({ "name": "shop", "interval": "1s", "rules": (["error", "info"].map(of_level).concat()) });
    std::fs::write(&rules, json!({ "groups": [group] }).to_string()).unwrap();
    let request = |environment: &str, path: &str| {
        let mut connection = HttpConnection::connect(process.web, DEADLINE).unwrap();
        connection.request("GET", path, &[("x-outrigger-environment", environment)], &[]).unwrap()
    };
    let get = |environment: &str, path: &str| -> Value { request(environment, path).json().unwrap() };
    for (environment, records, level) in [("staging", 2, "error"), ("production", 1, "info")] {
        assert_eq!(get(environment, "/api/v1/logs/histogram?since=5m")["matched"], records);
        let counters = || get(environment, "/api/v1/series?match[]=log_records_total")["data"].clone();
        eventually("only the counter of this environment", || {
            counters()[0]["level"] == level && counters()[1].is_null()
        });
        let exceptions = run(&format!("outrigger exceptions {}", of(environment)));
        assert_eq!(exceptions.contains("KeyError"), environment == "staging", "{exceptions}");

        let side = get(environment, "/api/v1/diff/side?service=shop&since=5m");
        assert_eq!(side["observations"], records);
        assert_eq!(side["figures"]["q"], format!("service=shop deployment.environment.name={environment}"));
        let scraped = request(environment, "/metrics/fleet").text();
        let counters: Vec<&str> = scraped.lines().filter(|line| line.starts_with("log_records_total")).collect();
        assert!(matches!(counters[..], [only] if only.contains(environment)), "{scraped}");
        // A backtest evaluates at multiples of its interval.
        let backtest = || run(&format!("outrigger check {} --since 1m --json {}", rules.display(), of(environment)));
        eventually("a backtest of this environment", || {
            let text = backtest();
            let fired = text.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok());
            let fired = fired.filter(|rule| rule["fired"] != 0).map(|rule| rule["name"].clone());
            fired.eq([format!("{level}_records"), format!("{level}_series")])
        });
    }
    let misspelt = run(&format!("outrigger findings {} 2>&1", of("prod")));
    assert!(misspelt.contains("prod has no recent logs or spans; these have: production, staging"), "{misspelt}");
    stopped_cleanly(process);
}
