//! Defaults that depend on the machine.

use super::{ConfigSize, QueryConfig};
use basics::{GIB, MIB};

#[test]
fn query_memory_and_concurrency_follow_the_machine_unless_they_are_set() {
    let check = |config: &QueryConfig, budget_bytes, processors| {
        let settings = config.settings(budget_bytes, processors);
        (settings.query_memory_bytes, settings.query_threads)
    };
    let default = QueryConfig::default();
    assert_eq!(check(&default, GIB, 1), (256 * MIB, 2));
    assert_eq!(check(&default, GIB, 96), (256 * MIB, 2));
    assert_eq!(check(&default, 16 * GIB, 8), (2 * GIB, 8));
    let chosen = QueryConfig { memory: Some(ConfigSize(64 * MIB)), concurrency: Some(5), ..default };
    assert_eq!(check(&chosen, 16 * GIB, 8), (64 * MIB, 5));
}
