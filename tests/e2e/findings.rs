//! Findings on applications and faults that others made (tests/real-input/incidents), and on Spring Boot and Go.

use crate::calls::{ask, send_logs};
use crate::endings::start_ready;
use crate::tokens::{new_token, write_tokens};
use std::process::Command;
use testkit::outrigger_process::ProcessPlan;
use tests::environment::repository;

/// Runs a script, and returns what it has printed.
fn run(script: &str, prepare: impl FnOnce(&mut Command) -> &mut Command) -> String {
    let mut command = Command::new("python3");
    let output = prepare(command.arg(repository().join("tests/real-input/incidents").join(script))).output().unwrap();
    let printed = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    println!("{printed}");
    assert!(output.status.success(), "{script} has failed");
    printed
}

/// Replays the labelled incidents into a process of this plan, with more options of replay.py. Returns what that has printed.
pub(crate) fn replay_incidents(plan: ProcessPlan, options: &[&str]) -> String {
    let token = new_token("replay", "ingest,query,admin", &["default", "*"]);
    let token_file = plan.work_dir.join("tokens.yaml");
    write_tokens(&token_file, &[&token]);
    let more_yaml = format!("security: {{ token_file: \"{}\" }}\n", token_file.display());
    let process = start_ready(&ProcessPlan { more_yaml, ..plan });
    let data = std::env::var("OUTRIGGER_LABELLED_INCIDENTS").expect("`cargo xtask test` names the data");
    let args = [data, format!("http://{}", process.otlp_http), format!("http://{}", process.web)];
    let printed = run("replay.py", |command| command.args(args).args(options).env("OUTRIGGER_TOKEN", &token.secret));
    // These real logs name tokens, passwords and cookies, and hold none.
    let bearer = format!("Bearer {}", token.secret);
    let mut connection = testkit::http_client::HttpConnection::connect(process.web, testkit::DEADLINE).unwrap();
    let metrics = connection.request("GET", "/metrics", &[("authorization", &bearer)], &[]).unwrap().text();
    assert!(metrics.contains("outrigger_") && !metrics.contains("outrigger_masked_values_total{"), "{metrics}");
    printed
}

#[test]
fn the_configured_packages_decide_where_an_exception_was_thrown() {
    let dir = tempfile::tempdir().unwrap();
    let collector_yaml = "  exceptions: { application_packages: [kr.shop] }\n".to_owned();
    let process = start_ready(&ProcessPlan { collector_yaml, ..ProcessPlan::in_dir(dir.path()) });
    let stack = "java.lang.IllegalStateException: empty\n\tat kr.platform.Checks.require(Checks.java:3)\n\tat kr.shop.Cart.pay(Cart.java:7)";
    send_logs(&process, &[stack]);
    testkit::eventually("the group is named after the application's frame", || {
        let response = ask(&process, "/api/v1/exceptions");
        if response["groups"][0]["frame"]["function"] == "kr.shop.Cart.pay" {
            Ok(())
        } else {
            Err(response.to_string())
        }
    });
}

mod suite_incidents {
    use super::*;

    #[test]
    #[ignore = "suite incidents"]
    fn the_injected_service_is_named_and_healthy_time_is_calm() {
        let dir = tempfile::tempdir().unwrap();
        let printed = replay_incidents(ProcessPlan::in_dir(dir.path()), &[]);
        let totals: serde_json::Value = serde_json::from_str(printed.lines().last().unwrap()).unwrap();
        let percent = |part: &str, all: &str| 100.0 * totals[part].as_f64().unwrap() / totals[all].as_f64().unwrap();
        assert!(percent("first", "cases") >= 85.0 && percent("among_three", "cases") >= 90.0, "{totals}");
        assert!(percent("noisy", "windows") <= 5.0, "{totals}");
    }
}

mod suite_outages {
    use testkit::outrigger_process::binary_path;

    #[test]
    #[ignore = "suite outages"]
    fn overlapping_faults_of_a_real_application_are_named_and_notified() {
        super::run("outages.py", |command| {
            command.arg(binary_path()).arg(testkit::real_input_dir().join("incidents")).arg("--browser")
        });
    }
}

mod suite_spring {
    use std::process::Command;
    use testkit::outrigger_process::binary_path;
    use tests::environment::{is_soak, repository, series_seed};

    #[test]
    #[ignore = "suite spring"]
    fn each_fault_of_a_spring_and_go_application_is_notified_once_with_its_cause() {
        let mut command = Command::new("python3");
        command.arg("-B").arg(repository().join("tests/real-input/spring/run.py"));
        command.arg(binary_path()).arg(testkit::real_input_dir().join("spring"));
        command.arg(format!("--seed={}", series_seed("OUTRIGGER_SPRING_SEED", 8)));
        if !is_soak() {
            command.arg("--short");
        }
        assert!(command.status().unwrap().success(), "the run has failed; its first line has the seed that repeats it");
    }
}
