//! Whatever faults overlap, each number of a finding is what its search finds.

use super::scene::*;
use super::*;
use proptest::prelude::*;
use testkit::faulty_disk::Chance;

/// A fault that hits a share of the requests for some time.
#[derive(Debug, Clone)]
struct InjectedFault {
    what: u8,
    seconds: std::ops::Range<i64>,
    percent: u64,
}

fn injected() -> impl Strategy<Value = InjectedFault> {
    (0..9u8, 500..1_000i64, 120..600i64, prop::sample::select(vec![30, 60, 100]))
        .prop_map(|(what, from, length, percent)| InjectedFault { what, seconds: from..from + length, percent })
}

/// `shop` has two routes. It calls a cache, `stock` and `pricing`, and all these calls have one name.
fn shop(faults: &[InjectedFault], seed: u64) -> Scene {
    let mut chance = Chance::new(seed);
    Scene::new(1_200, |second| {
        let route = if chance.number().is_multiple_of(3) { "GET /cart" } else { "GET /" };
        let lot = chance.number() % 100;
        let has = |what: u8| {
            faults.iter().any(|fault| fault.what == what && fault.seconds.contains(&second) && lot < fault.percent)
        };
        let [cache, stock] = [0, 1].map(|what| 3 + (chance.number() % 4).cast_signed() + 400 * i64::from(has(what)));
        let cached = with(timed(SpanKind::Client, "shop", "HTTP GET", 2, 1, 0, cache), "db.system.name", "redis");
        let mut all = vec![failed_if(has(2), cached)];
        all.extend(exchange("shop", "stock", 3, cache, (stock + 1, stock)).map(|record| failed_if(has(3), record)));
        let [call, response] = exchange("shop", "pricing", 5, cache + stock + 1, (3, 2));
        all.extend(if has(4) { vec![failed(call)] } else { vec![call, response] });
        let has_bug = has(5) && route == "GET /cart";
        let status = if has(6) { "429" } else { "200" };
        let mut root = with(request("shop", route, cache + stock + 6), "http.response.status_code", status);
        root = if has_bug { with(root, "error.type", "KeyError") } else { root };
        all.push(failed_if(has_bug || has(2) || has(3) || has(4), root));
        all.extend(has(7).then(|| line("shop", 1, 17, &format!("order {second} failed"))));
        all.extend(has(8).then(|| line("shop", 1, 13, &format!("order {second} failed again, giving up"))));
        all
    })
}

proptest! {
    #![proptest_config(testkit::random_cases::costly_cases(32))]

    #[test]
    fn every_number_of_a_finding_equals_its_search(faults in prop::collection::vec(injected(), 1..5), seed in any::<u64>()) {
        // Looking checks the numbers.
        let result = shop(&faults, seed).detect();
        prop_assert!(!result.incidents.is_empty());
        for fault in result.faults.iter().filter(|fault| fault.kind == FaultKind::Failure) {
            let share = fault.during.affected as f64 / fault.during.stats.requests as f64 * 100.0;
            let text = if share < 10.0 { format!(" {share:.1}% errors") } else { format!(" {share:.0}% errors") };
            prop_assert!(fault.headline().contains(&text), "{fault:#?}");
        }
    }
}
