//! One service in two environments, through the commands and the API.

use crate::demo::run;
use crate::endings::{balanced, stopped_cleanly};
use crate::ways_in::start;
use serde_json::Value;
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
    let get = |environment: &str, path: &str| -> Value {
        let mut connection = HttpConnection::connect(process.web, DEADLINE).unwrap();
        connection.request("GET", path, &[("x-outrigger-environment", environment)], &[]).unwrap().json().unwrap()
    };
    for (environment, records, level) in [("staging", 2, "error"), ("production", 1, "info")] {
        assert_eq!(get(environment, "/api/v1/logs/histogram?since=5m")["matched"], records);
        let counters = || get(environment, "/api/v1/series?match[]=log_records_total")["data"].clone();
        eventually("only the counter of this environment", || {
            counters()[0]["level"] == level && counters()[1].is_null()
        });
        let exceptions = run(&format!("outrigger exceptions {}", of(environment)));
        assert_eq!(exceptions.contains("KeyError"), environment == "staging", "{exceptions}");
    }
    let misspelt = run(&format!("outrigger findings {} 2>&1", of("prod")));
    assert!(misspelt.contains("prod has no recent logs or spans; these have: production, staging"), "{misspelt}");
    stopped_cleanly(process);
}
