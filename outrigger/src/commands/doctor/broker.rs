//! Checks the permissions and settings that the queue-bridge needs at its broker.

use super::{Finding, section};
use crate::failure::Failure;
use crate::output::response::JsonArgs;
use crate::terminal::text::escaped;
use queue_bridge::requirements::{Check, Requirements, Severity, Workload};

/// Verifies a planned workload or the current one, and prints the findings; true when something does not work.
pub(crate) async fn report(
    requirements: Requirements,
    planned: Option<Workload>,
    output: JsonArgs,
) -> Result<bool, Failure> {
    let checks = requirements.verify(planned).await.map_err(|error| Failure::new(error.class(), &error))?;
    section("queue broker", &Vec::from_iter(checks.into_iter().map(finding)), output)
}

fn finding(check: Check) -> Finding {
    let subject = escaped(&check.subject);
    match check.problem {
        None => Finding::ok(subject),
        Some((Severity::Warning, reason)) => Finding::warn(subject, escaped(&reason)),
        Some((Severity::Failure, reason)) => Finding::fail(
            format!("{subject}: {}", escaped(&reason)),
            "`outrigger queue requirements` prints what the broker's administrators have to set up",
        ),
    }
}
