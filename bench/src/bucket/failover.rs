//! The time from killing one of three collectors until the others do all its work. It had the sender, and evaluated the rules.
//!
//! The sender moves at once; a load balancer would add the time of its health checks.

use super::{Run, start, wait_count, wait_following, wait_until};
use crate::day::now;
use crate::load::{Bodies, OverHttp, Target};
use std::io;
use std::time::{Duration, Instant};
use testkit::DEADLINE;
use testkit::http_client;
use testkit::outrigger_process::OutriggerProcess;

const GOAL_SECONDS: f64 = 30.0;
const REQUESTS: usize = 20;
const RECORDS_PER_REQUEST: u64 = 100;
/// The rule records the time of its evaluation.
const RULES: &str = "groups: [{ name: beat, interval: 1s, rules: [{ record: beat, expr: 'vector(time())' }] }]";
const POLL_INTERVAL: Duration = Duration::from_millis(50);

pub(super) fn measure(run: &mut Run<'_>) -> io::Result<()> {
    let rules = run.dir.path().join("rules.yml");
    std::fs::write(&rules, RULES)?;
    let member = |name| {
        let mut plan = run.member("failover", name, "wait: true")?;
        plan.collector_yaml.push_str(&format!("  rules: {}\n", serde_json::json!({ "files": [rules] })));
        start(&plan)
    };
    let a = member("a")?;
    wait_evaluated(&a)?;
    let (b, c) = (member("b")?, member("c")?);
    [&b, &c].into_iter().try_for_each(|process| wait_following(process, 2))?;
    let (bodies, mut sender) = (Bodies::make(RECORDS_PER_REQUEST, now()), OverHttp::connect(a.otlp_http)?);
    (0..REQUESTS).try_for_each(|number| sender.send(&bodies.get(number)))?;

    let killed = Instant::now();
    a.kill().map_err(io::Error::other)?;
    OverHttp::connect(b.otlp_http)?.send_until_taken(&bodies.get(REQUESTS))?;
    let taken = Instant::now();
    let records = (REQUESTS as u64 + 1) * RECORDS_PER_REQUEST;
    let (answered, evaluated) = (wait_count(&c, records)?, wait_evaluated(&c)?);
    // By now the killed collector counts as gone. Its records must still be answered.
    wait_count(&b, records)?;
    let [taken, answered, evaluated] = [taken, answered, evaluated].map(|at| at.duration_since(killed).as_secs_f64());
    run.line(&format!(
        "failover: the second takes the sender after {taken:.1} s; the third finds all records after {answered:.1} s, \
         and new results of rules after {evaluated:.1} s"
    ));
    run.put("failover_seconds", evaluated, GOAL_SECONDS);
    run.count_syncs(&b)
}

/// Waits until the process shows an evaluation that began after this call.
fn wait_evaluated(process: &OutriggerProcess) -> io::Result<Instant> {
    let since = now().0 as f64 / 1e9;
    wait_until("the rules are evaluated", POLL_INTERVAL, || {
        let page = http_client::get(process.web, "/api/v1/query?query=max(beat)", DEADLINE)?.json()?;
        let newest = page["data"]["result"][0]["value"][1].as_str().and_then(|value| value.parse::<f64>().ok());
        Ok(newest.is_some_and(|newest| newest > since))
    })
}
