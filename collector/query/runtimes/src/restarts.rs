//! Finds when an instance started and restarted. Each sign misses some restarts, so the one that shows most of them counts.

use crate::grid::{Grid, latest, seconds_to_ms};
use crate::limits::{LOOKBACK_MS, SECOND_MS, STEP_RESTARTS_MAX};
use crate::process::{Process, best_readings};
use measurements::Measurement;

/// How late a sample may be, beyond the time for which PromQL repeats it.
const DELAY_MS: i64 = 30 * SECOND_MS;

/// Two neighbouring values of a series.
struct Step {
    time_ms: i64,
    length_ms: i64,
    before: f64,
    after: f64,
}

/// The times of the restarts, in order. `replaced_ms` has the times at which one of the processes took the place of another.
pub(crate) fn find_restarts(processes: &[Process], replaced_ms: &[i64], grid: Grid) -> Vec<i64> {
    let mut by_uptime = Vec::new();
    for step in steps(processes, Measurement::Uptime, grid) {
        // With long steps, a new process may already be older than the last one was.
        let least_growth_ms = (step.length_ms - LOOKBACK_MS - DELAY_MS).max(0);
        if seconds_to_ms(step.after - step.before) < least_growth_ms {
            by_uptime.push(step.time_ms - seconds_to_ms(step.after));
        }
    }
    let new_starts = steps(processes, Measurement::StartTime, grid).filter(|step| step.after > step.before + 1.0);
    let by_start_time = new_starts.map(|step| seconds_to_ms(step.after)).collect();
    // A process that keeps its id counts its CPU time from zero again.
    let resets = steps(processes, Measurement::CpuTime, grid).filter(|step| step.after < step.before);
    let by_cpu_time = resets.map(|step| step.time_ms).collect();
    // The counter knows of restarts that came too fast for the other signs, but not when exactly.
    let mut by_counter = Vec::new();
    for step in steps(processes, Measurement::ProcessRestarts, grid) {
        let added = (1..=STEP_RESTARTS_MAX).take_while(|count| *count as f64 <= (step.after - step.before).round());
        by_counter.extend(added.map(|_| step.time_ms));
    }
    // Of equally long lists, the last is chosen. The most exact times are therefore at the end.
    let signs = [by_counter, by_cpu_time, replaced_ms.to_vec(), by_start_time, by_uptime];
    let mut times_ms = signs.into_iter().max_by_key(Vec::len).unwrap_or_default();
    times_ms.sort_unstable();
    times_ms
}

/// When the newest process says that it has started.
pub(crate) fn find_start(processes: &[Process], grid: Grid) -> Option<i64> {
    let start_times = best_readings(processes, Measurement::StartTime);
    let stated = start_times.iter().filter_map(|reading| latest(&reading.values)).map(seconds_to_ms).max();
    let uptimes = best_readings(processes, Measurement::Uptime);
    stated.or_else(|| uptimes.iter().filter_map(|reading| start_from_uptime(&grid.points(&reading.values))).max())
}

fn start_from_uptime(points: &[(i64, f64)]) -> Option<i64> {
    let (_, uptime) = *points.last()?;
    // A sample is repeated until the next one comes, so its first time is the nearest to when it was taken.
    let (time_ms, _) = points.iter().rev().take_while(|(_, value)| *value == uptime).last()?;
    Some(time_ms - seconds_to_ms(uptime))
}

fn steps(processes: &[Process], measurement: Measurement, grid: Grid) -> impl Iterator<Item = Step> {
    let mut steps = Vec::new();
    for reading in best_readings(processes, measurement) {
        for pair in grid.points(&reading.values).windows(2) {
            let (earlier_ms, before) = pair[0];
            let (time_ms, after) = pair[1];
            steps.push(Step { time_ms, length_ms: time_ms - earlier_ms, before, after });
        }
    }
    steps.into_iter()
}
