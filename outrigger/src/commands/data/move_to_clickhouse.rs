//! `outrigger data move-to-clickhouse`: moves the parts of a data directory into the configured ClickHouse.

use super::CheckDataArgs;
use crate::config;
use crate::failure::Failure;
use crate::plural::counted;
use basics::{Disk, OsDisk};
use collector::{MoveProgress, Telemetry};
use indicatif::{ProgressBar, ProgressStyle};
use std::cell::RefCell;
use std::sync::Arc;

/// Shows a bar on a terminal, and prints a line for each signal.
pub(crate) fn move_to_clickhouse(args: &CheckDataArgs) -> Result<(), Failure> {
    let config = config::load(&args.config)?.config.collector;
    let Some(clickhouse) = &config.clickhouse else {
        return Err(Failure::usage(
            "no ClickHouse is configured; set collector.clickhouse.url in the configuration".to_owned(),
        ));
    };
    let (dir, _lock) = args.locked()?;
    let disk: Arc<dyn Disk> = Arc::new(OsDisk);
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build();
    let runtime = runtime.map_err(|error| Failure::new(basics::ErrorClass::Unavailable, &error))?;
    let style = ProgressStyle::with_template("{msg:8} {wide_bar} {human_pos} of {human_len}, {eta} left");
    let bar = ProgressBar::new(0).with_style(style.expect("the template is valid"));
    let moved = RefCell::new(Vec::new());
    let outcome = collector::move_to_clickhouse(
        &config,
        clickhouse,
        &disk,
        &dir,
        runtime.handle(),
        &|MoveProgress { signal, done, all }| {
            bar.set_message(signal.name());
            bar.set_length(all);
            bar.set_position(done);
            if done == 0 && moved.borrow().last().is_none_or(|(last, _)| *last != signal) {
                bar.reset_eta();
                moved.borrow_mut().push((signal, all));
            }
        },
    );
    bar.finish_and_clear();
    outcome
        .inspect_err(|_| eprintln!("note: no data is lost; repeat the command to continue"))
        .map_err(|error| Failure::new(error.class(), &error))?;
    for (signal, count) in moved.into_inner() {
        let unit = if signal == Telemetry::Metrics { "sample" } else { "record" };
        crate::terminal::print(&format!("{}: {} moved\n", signal.name(), counted(count, unit)))?;
    }
    crate::terminal::print("start the collector now; it stores the rest from its write-ahead log\n")
}
