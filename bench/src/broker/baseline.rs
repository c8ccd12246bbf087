//! `bench broker --baseline`: the CPU time of this build beside that of an earlier one, on the same broker.

use super::bridge::{Bridge, Format};
use super::{BATCH, CLIENTS, ROUNDS, Side, WARM_UP_ROUNDS, cpu_ms_with_keys, side_by_side};
use crate::process::{process_cpu, process_thread_count, with_cpu_ms};
use crate::report::Report;
use crate::stats::{median, millis};
use std::io;
use std::thread;
use std::time::Duration;

const IDLE_SUBSCRIPTIONS: usize = 50;
/// Subscriptions that are created at once.
const CREATED_AT_ONCE: usize = 10;
/// It spans two rounds of counting.
const IDLE_SAMPLE: Duration = Duration::from_secs(20);
/// The pause before each sample. Without pulls, a queue-bridge releases its consumers after a minute.
const IDLE_PHASES: [(&str, Duration); 2] =
    [("with consumers", Duration::from_secs(12)), ("without consumers", Duration::from_secs(45))];

pub(super) struct Builds {
    pub(super) earlier: Bridge,
    pub(super) current: Bridge,
}

impl Builds {
    /// Consumes `count` messages with each build in turn.
    pub(super) fn compare_consumption(&self, count: usize, report: &mut Report) -> io::Result<()> {
        let mut ratios = Vec::new();
        let mut binary_ratios = Vec::new();
        let mut unordered = Vec::new();
        for round in 0..WARM_UP_ROUNDS + ROUNDS {
            let earlier = consume_cpu_us(&self.earlier, Format::Plain, count)?;
            let current = consume_cpu_us(&self.current, Format::Plain, count)?;
            let binary = consume_cpu_us(&self.current, Format::Binary, count)?;
            if round >= WARM_UP_ROUNDS {
                report.line(&format!(
                    "CPU time per message: {earlier:.2} us earlier, {current:.2} us now, {binary:.2} us as binary"
                ));
                ratios.push(current / earlier);
                binary_ratios.push(binary / earlier);
                unordered.push(current);
            }
        }
        report.line(&format!("consume_cpu_ratio={:.2}", median(&ratios)));
        report.line(&format!("binary_cpu_ratio={:.2}", median(&binary_ratios)));
        let keyed = cpu_ms_with_keys(&self.current, count)? * 1e3 / count as f64;
        report.line(&format!("three_keys_ratio={:.2}", keyed / median(&unordered)));
        Ok(())
    }

    /// Pulls once from each of many empty subscriptions, and then leaves both builds alone.
    pub(super) fn compare_idle(&self, report: &mut Report) -> io::Result<()> {
        let numbers = Vec::from_iter(0..IDLE_SUBSCRIPTIONS);
        // The second pass is quick, so all subscriptions become idle together.
        for some in numbers.repeat(2).chunks(CREATED_AT_ONCE) {
            pull_at_once(&self.earlier, some)?;
            pull_at_once(&self.current, some)?;
        }
        let earlier = self.earlier.process_id();
        let current = self.current.process_id();
        for (phase, pause) in IDLE_PHASES {
            thread::sleep(pause);
            let earlier_before = process_cpu(earlier)?;
            let current_before = process_cpu(current)?;
            thread::sleep(IDLE_SAMPLE);
            let earlier_ms = millis(process_cpu(earlier)?.saturating_sub(earlier_before));
            let current_ms = millis(process_cpu(current)?.saturating_sub(current_before));
            report.line(&format!(
                "idle {phase}: {} threads and {earlier_ms:.0} ms earlier, {} threads and {current_ms:.0} ms now",
                process_thread_count(earlier)?,
                process_thread_count(current)?,
            ));
        }
        Ok(())
    }
}

fn consume_cpu_us(bridge: &Bridge, format: Format, count: usize) -> io::Result<f64> {
    side_by_side(|| bridge.publish(count / CLIENTS, BATCH))?;
    let ((), cpu_ms) = with_cpu_ms(bridge.process_id(), || bridge.consume_as(format, count))?;
    Ok(cpu_ms * 1e3 / count as f64)
}

fn pull_at_once(bridge: &Bridge, numbers: &[usize]) -> io::Result<()> {
    thread::scope(|scope| {
        let pulls = Vec::from_iter(numbers.iter().map(|number| scope.spawn(|| bridge.pull_empty(*number))));
        for pull in pulls {
            pull.join().map_err(|_| io::Error::other("a client panicked"))??;
        }
        Ok(())
    })
}
