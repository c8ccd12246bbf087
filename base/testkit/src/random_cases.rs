//! How many random cases a property test tries: few in the default tests, all in an optimised build, many in a soak.
//!
//! The test command draws the same cases in each run (`PROPTEST_RNG_SEED`), so that what passed once does not fail for
//! another change; the soak draws others each time, and more of them ([`ROUNDS`]). `PROPTEST_CASES` would give every
//! property the same number, however much one case costs.

use proptest::test_runner::Config;
use std::env;

/// How many times as many cases as in the test command.
const ROUNDS: &str = "OUTRIGGER_PROPERTY_ROUNDS";

/// The default tests, which are not optimised, try this fraction of the cases of a costly property.
const UNOPTIMISED_DIVISOR: u32 = 64;
/// The default tests try one in this many of a series of cases. It is a prime, so that cases which alternate are all met.
const UNOPTIMISED_STEP: usize = 7;

/// Scales the number of cases of a costly test: `count` in an optimised build, and a fraction of it in the default tests.
///
/// The suite `proofs` or `properties` runs the optimised tests of every crate that calls it.
pub fn scaled(count: u32) -> u32 {
    if cfg!(debug_assertions) { count.div_ceil(UNOPTIMISED_DIVISOR) } else { count }
}

/// Thins out a series of costly cases, such as the calls at which a disk fails: an optimised build tries all of them, and the
/// default tests the first and then every seventh. See [`scaled`].
pub fn sampled<T>(all: impl IntoIterator<Item = T>) -> impl Iterator<Item = T> {
    all.into_iter().step_by(if cfg!(debug_assertions) { UNOPTIMISED_STEP } else { 1 })
}

/// Like [`cases`], for a property whose cases take more than a few seconds without optimisation; see [`scaled`].
pub fn costly_cases(count: u32) -> Config {
    cases(scaled(count))
}

/// The configuration of a property for which the test command tries `in_tests` cases.
pub fn cases(in_tests: u32) -> Config {
    let rounds =
        env::var(ROUNDS).ok().map_or(1, |text| text.parse().unwrap_or_else(|_| panic!("{ROUNDS} is {text:?}")));
    let config = Config::default();
    Config {
        cases: in_tests.saturating_mul(rounds),
        // These count for the whole run, not for one case.
        max_global_rejects: config.max_global_rejects.saturating_mul(rounds),
        max_local_rejects: config.max_local_rejects.saturating_mul(rounds),
        ..config
    }
}
