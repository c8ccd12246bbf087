//! The web UI, in a real Chromium against the real server. The tests are in `collector/web/ui/web/tests`.

mod bridges;
mod pictures;

use crate::endings::{start_ready, stopped_cleanly};
use crate::tokens::{new_token, write_tokens};
use std::path::Path;
use std::process::{Command, Stdio};
use testkit::DEADLINE;
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan, binary_path};

/// Names the folder in which the tests keep the pictures of the documents.
const KEPT_PICTURES: &str = "OUTRIGGER_PICTURES";

/// Runs the browser tests of one file against a server, with more variables for them.
#[track_caller]
fn run_browser(process: &OutriggerProcess, file: &str, variables: &[(&str, &str)]) {
    let sources = Path::new(env!("CARGO_MANIFEST_DIR")).join("../collector/web/ui/web");
    let is_ready = sources.join("node_modules/vitest").is_dir();
    assert!(is_ready, "the page's packages are not installed; run `cargo xtask test browser`");
    // A browser takes all cores that it gets; the server and the tests beside this one need some too.
    let output = Command::new("nice")
        .args(["-n", "10", "npm", "run", "browser", "--", file])
        .current_dir(sources)
        .env("OUTRIGGER_WEB", format!("http://{}", process.web))
        .env("OUTRIGGER_OTLP", format!("http://{}", process.otlp_http))
        .envs(std::env::var_os(KEPT_PICTURES).map(|folder| ("PICTURES", folder)))
        .envs(variables.iter().copied())
        .stdin(Stdio::null())
        .output()
        .unwrap();
    let told = String::from_utf8_lossy(&output.stdout);
    let complained = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{told}\n{complained}\n{}", process.printed());
}

/// Sends the demo's last hour, the same each time.
#[track_caller]
fn demo(process: &OutriggerProcess, more: &[&str]) {
    let [otlp, web] = [process.otlp_http, process.web].map(|address| format!("http://{address}"));
    let sent = Command::new(binary_path())
        .args(["demo", "--once", "--seed", "7", "--otlp", &otlp, "--url", &web])
        .args(more)
        .stdin(Stdio::null())
        .output()
        .unwrap();
    assert!(sent.status.success(), "{}", String::from_utf8_lossy(&sent.stderr));
}

#[track_caller]
fn check(file: &str) {
    let dir = tempfile::tempdir().unwrap();
    let process = OutriggerProcess::start_accepting(&ProcessPlan::in_dir(dir.path()), DEADLINE).unwrap();
    run_browser(&process, file, &[]);
    stopped_cleanly(process);
}

/// Runs the tests of the live tail. They restart their server, so they start one of their own.
#[track_caller]
pub(crate) fn check_live_tail(clickhouse_url: Option<&str>) {
    let dir = tempfile::tempdir().unwrap();
    let process = OutriggerProcess::start_accepting(&ProcessPlan::in_dir(dir.path()), DEADLINE).unwrap();
    let binary = binary_path();
    let variables =
        [("OUTRIGGER_BIN", binary.to_str().unwrap()), ("OUTRIGGER_CLICKHOUSE", clickhouse_url.unwrap_or(""))];
    run_browser(&process, "tests/tail", &variables);
    stopped_cleanly(process);
}

mod suite_browser {
    use super::*;

    #[test]
    #[ignore = "suite browser"]
    fn the_live_tail_shows_every_line_once() {
        check_live_tail(None);
    }

    #[test]
    #[ignore = "suite browser"]
    fn what_is_shown_is_what_was_sent() {
        check("faithful");
    }

    #[test]
    #[ignore = "suite browser"]
    fn an_operator_finds_the_causes_of_three_incidents_by_clicks() {
        let dirs = [(); 3].map(|()| tempfile::tempdir().unwrap());
        let servers = dirs
            .each_ref()
            .map(|dir| OutriggerProcess::start_accepting(&ProcessPlan::in_dir(dir.path()), DEADLINE).unwrap());
        for (server, incident) in servers.iter().zip(["slow-tenant", "memory-leak", "poison-message"]) {
            demo(server, &["--rate", "2", "--incident", incident]);
        }
        let [_, leak, poison] = servers.each_ref().map(|server| format!("http://{}", server.web));
        run_browser(&servers[0], "tasks", &[("OUTRIGGER_MEMORY_LEAK", &leak), ("OUTRIGGER_POISON_MESSAGE", &poison)]);
        for server in servers {
            stopped_cleanly(server);
        }
    }

    #[test]
    #[ignore = "suite browser"]
    fn an_operator_finds_the_way_on_every_page() {
        check("pages");
    }

    #[test]
    #[ignore = "suite browser"]
    fn an_operator_keeps_views_and_is_helped_over_errors() {
        check("operator");
    }

    #[test]
    #[ignore = "suite browser"]
    fn a_team_works_on_five_incidents_and_on_its_exceptions() {
        let dir = tempfile::tempdir().unwrap();
        let plan = ProcessPlan::in_dir(dir.path()).with_fast_timers();
        let process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
        run_browser(&process, "tests/incidents", &[]);
        stopped_cleanly(process);
    }

    #[test]
    #[ignore = "suite browser"]
    fn staging_never_colours_production() {
        check("environments");
    }

    #[test]
    #[ignore = "suite browser"]
    fn a_histogram_is_a_heatmap_whose_cells_lead_to_traces() {
        check("heatmap");
    }

    #[test]
    #[ignore = "suite browser"]
    fn charts_are_pinned_to_a_dashboard_and_become_alerts() {
        check("dashboards");
    }

    #[test]
    #[ignore = "suite browser"]
    fn an_incident_is_saved_on_its_page_and_opens_at_the_same_page() {
        let dir = tempfile::tempdir().unwrap();
        let process = OutriggerProcess::start_accepting(&ProcessPlan::in_dir(dir.path()), DEADLINE).unwrap();
        demo(&process, &["--rate", "2"]);
        run_browser(&process, "tests/file", &[("OUTRIGGER_BIN", &binary_path().to_string_lossy())]);
        stopped_cleanly(process);
    }

    #[test]
    #[ignore = "suite browser"]
    fn a_selection_leads_to_what_its_records_have_in_common() {
        check("compare");
    }

    #[test]
    #[ignore = "suite browser"]
    fn an_operator_opens_and_silences_an_alert_and_makes_one_from_a_search() {
        let dir = tempfile::tempdir().unwrap();
        let rules = Path::new(env!("CARGO_MANIFEST_DIR")).join("../collector/web/ui/web/tests/alerts.yml");
        // The web UI shows the path, and docs/findings.md has pictures of it.
        std::fs::copy(rules, dir.path().join("alerts.yml")).unwrap();
        // Nothing listens on the port of the webhook.
        let rules = r#"{ files: [alerts.yml], interval: 1s, webhooks: ["http://127.0.0.1:1/hook"] }"#;
        let plan = ProcessPlan { collector_yaml: format!("  rules: {rules}\n"), ..ProcessPlan::in_dir(dir.path()) };
        let process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
        run_browser(&process, "tests/alerts", &[]);
        stopped_cleanly(process);
    }

    #[test]
    #[ignore = "suite browser"]
    fn an_operator_tries_and_activates_an_offered_ingestion_rule() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("rules.yaml");
        std::fs::write(&file, "rules: []\n").unwrap();
        let collector_yaml = "  ingestion_rules: rules.yaml\n".to_owned();
        let plan = ProcessPlan { collector_yaml, ..ProcessPlan::in_dir(dir.path()) };
        let process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
        run_browser(&process, "ingestion-rules", &[("OUTRIGGER_RULES_FILE", file.to_str().unwrap())]);
        stopped_cleanly(process);
    }

    #[test]
    #[ignore = "suite browser"]
    fn nothing_that_is_stored_does_anything_on_a_page() {
        check("hostile");
    }

    #[test]
    #[ignore = "suite browser"]
    fn a_token_is_typed_once_and_its_session_ends_with_it() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("tokens.yaml");
        let reader = new_token("reader", "ingest,query,edit", &["shop", "bank"]);
        write_tokens(&file, &[&reader]);
        let mut plan = ProcessPlan::in_dir(dir.path());
        plan.more_yaml = format!("security: {{ token_file: \"{}\" }}\n", file.display());
        let process = start_ready(&plan);
        run_browser(
            &process,
            "token",
            &[("OUTRIGGER_TOKEN", &reader.secret), ("OUTRIGGER_TOKEN_FILE", file.to_str().unwrap())],
        );
        assert_eq!(process.terminate(DEADLINE).unwrap().code(), Some(0));
    }
}
