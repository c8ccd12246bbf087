//! `outrigger queue requirements`: what a broker's administrators have to prepare.

use crate::commands::doctor;
use crate::config::{self, ConfigArgs};
use crate::failure::Failure;
use crate::output::response::JsonArgs;
use queue_bridge::requirements::{Requirements, parse_workload};

/// `outrigger queue requirements`.
#[derive(Debug, clap::Args)]
pub(crate) struct RequirementsArgs {
    #[command(flatten)]
    config: ConfigArgs,
    /// A topic that your services publish to, or TENANT:TOPIC; can be repeated
    #[arg(long, value_name = "TOPIC")]
    publish: Vec<String>,
    /// A subscription, followed by =NAME if it takes over a group or queue; can be repeated
    #[arg(long, value_name = "TOPIC/SUBSCRIPTION")]
    subscribe: Vec<String>,
    /// Verify the requirements at the broker instead of printing them
    #[arg(long)]
    check: bool,
}

pub(super) async fn run(args: RequirementsArgs) -> Result<(), Failure> {
    let workload = parse_workload(&args.publish, &args.subscribe).map_err(|error| Failure::usage(error.to_string()))?;
    let loaded = config::load(&args.config)?;
    let requirements = Requirements::new(&loaded.config.queue).map_err(|error| Failure::new(error.class(), &error))?;
    let Some(requirements) = requirements else {
        return Err(Failure::usage("the configuration names no broker; set queue.backend.url".to_owned()));
    };
    if !args.check {
        return crate::terminal::print(&requirements.commands(&workload)).map(drop);
    }
    if doctor::broker::report(requirements, Some(workload), JsonArgs::default()).await? {
        return Err(Failure::unavailable("some checks failed; see above".to_owned()));
    }
    Ok(())
}
