//! Sequences of faults that overlap or follow each other, drawn from a seed, and what the receivers hear of them.

mod shop;

use super::live::{Change, LiveTenant, Notification};
use shop::{EXCEPTIONS, Injection, Plan, ROUTES, Shop, Trouble, time};
use testkit::faulty_disk::Chance;

const CHECK_SECONDS: usize = 15;
/// An incident opens within this many seconds of its fault, and closes within this many of the recovery.
const OPENS_WITHIN: i64 = 150;
const CLOSES_WITHIN: i64 = 300;

fn draw_trouble(chance: &mut Chance) -> Trouble {
    let percent = 25 + chance.index(25);
    match chance.index(17) {
        0 => Trouble::PoolExhausted,
        1 => Trouble::StockHangs,
        2 => Trouble::StockDown,
        3 => Trouble::StockThrows { percent },
        4 => Trouble::SlowStatement { route: 2 + chance.index(2) },
        5 => Trouble::CacheEmptied,
        6 => Trouble::InstanceKilled,
        7 => Trouble::HeapLeaks,
        8 => Trouble::LeasesExpire,
        9 => Trouble::ConsumerStops,
        10 => Trouble::PoisonMessage,
        11 => Trouble::Rollout,
        12 => Trouble::ScaleDown,
        _ => Trouble::Throws {
            route: chance.index(ROUTES.len()),
            percent,
            exception: chance.index(EXCEPTIONS.len()),
            is_release: chance.once_in(4),
        },
    }
}

fn draw_plan(seed: u64, faults: usize) -> Plan {
    let mut chance = Chance::new(seed);
    let mut plan = Plan {
        requests_per_second: 4 + chance.index(5),
        has_exceptions: !chance.once_in(3),
        does_stock_cancel: chance.once_in(2),
        does_nginx_retry: chance.once_in(2),
        injections: Vec::new(),
    };
    // The cells are 5 seconds wide after the shortest calm, and a minute after the longest.
    let mut start = [300, 600, 1_500, 4_000][chance.index(4)];
    while plan.injections.len() < faults {
        let length = 120 + (chance.number() % 120).cast_signed();
        let next = Injection { trouble: draw_trouble(&mut chance), seconds: start..start + length };
        if plan.injections.iter().all(|earlier| can_be_told_apart(&plan, earlier, &next)) {
            plan.injections.push(next);
            start += 60 + (chance.number() % 240).cast_signed();
        }
    }
    plan
}

impl Trouble {
    fn suspect(self) -> Option<&'static str> {
        match self {
            Trouble::StockHangs | Trouble::StockDown | Trouble::StockThrows { .. } => Some("stock"),
            Trouble::LeasesExpire | Trouble::ConsumerStops | Trouble::PoisonMessage => Some("shipping"),
            Trouble::Rollout | Trouble::ScaleDown => None,
            _ => Some("orders"),
        }
    }

    fn is_of_instance(self) -> bool {
        matches!(self, Trouble::InstanceKilled | Trouble::HeapLeaks | Trouble::Rollout | Trouble::ScaleDown)
    }

    /// Whether no request gets as far as another fault.
    fn hides(self, other: Trouble) -> bool {
        match self {
            Trouble::PoolExhausted => !other.is_of_instance(),
            Trouble::StockHangs | Trouble::StockDown => matches!(other.suspect(), Some("stock" | "shipping")),
            Trouble::LeasesExpire | Trouble::ConsumerStops => other.suspect() == Some("shipping"),
            _ => false,
        }
    }

    /// One of these is in the first headline.
    fn words(self, plan: &Plan) -> Vec<&'static str> {
        match self {
            Trouble::Throws { exception, .. } if plan.has_exceptions => vec![EXCEPTIONS[exception]],
            Trouble::Throws { route, .. } => vec![ROUTES[route]],
            Trouble::PoolExhausted if plan.has_exceptions => vec!["SQLTransientConnectionException: no luck"],
            Trouble::PoolExhausted => vec!["errors in GET /members, GET /orders/{id}, GET /products/{id} and others"],
            Trouble::StockHangs if plan.does_stock_cancel => vec!["errors in calls to postgresql"],
            Trouble::StockHangs => vec!["not answer"],
            Trouble::StockDown => vec!["errors in calls from orders"],
            Trouble::StockThrows { .. } => vec!["errors in POST /reserve"],
            Trouble::SlowStatement { .. } => vec!["calls to postgresql slow"],
            Trouble::CacheEmptied => vec!["(SELECT products) runs more often", "(SELECT products) ran more often"],
            Trouble::InstanceKilled => vec!["1 of 2 instances stopped"],
            Trouble::HeapLeaks => vec!["heap at 99%"],
            Trouble::LeasesExpire => vec!["leases expire"],
            Trouble::ConsumerStops => vec!["no messages from", "waiting in orders"],
            Trouble::PoisonMessage => vec!["message m-1000000"],
            Trouble::Rollout | Trouble::ScaleDown => Vec::new(),
        }
    }

    /// The share of its work that is bad, in per cent.
    fn percent(self) -> Option<usize> {
        match self {
            Trouble::Throws { percent, .. } | Trouble::StockThrows { percent } => Some(percent),
            Trouble::PoolExhausted
            | Trouble::StockHangs
            | Trouble::StockDown
            | Trouble::LeasesExpire
            | Trouble::SlowStatement { .. } => Some(100),
            _ => None,
        }
    }
}

/// Whether the telemetry shows two faults at all. The same trouble within a few minutes is rightly one incident.
fn can_be_told_apart(plan: &Plan, earlier: &Injection, later: &Injection) -> bool {
    let pause = later.seconds.start - earlier.seconds.end;
    let is_same = match (earlier.trouble, later.trouble) {
        (
            Trouble::Throws { route, exception, .. },
            Trouble::Throws { route: next_route, exception: next_exception, .. },
        ) => route == next_route && (exception == next_exception || !plan.has_exceptions),
        (Trouble::StockThrows { .. }, Trouble::StockThrows { .. }) => true,
        (first, second) => first == second,
    };
    // Without exceptions, no query separates the own failures of a route from those that it passes on.
    let is_mixed = [(earlier, later), (later, earlier)].iter().any(|(own, passed_on)| {
        !plan.has_exceptions
            && matches!(own.trouble, Trouble::Throws { route: 0, .. })
            && passed_on.trouble.suspect() == Some("stock")
    });
    let is_hidden_early = later.trouble.hides(earlier.trouble) && later.seconds.start - earlier.seconds.start < 100;
    let are_of_one_consumer = [earlier, later].iter().all(|fault| fault.trouble.suspect() == Some("shipping"));
    if is_same {
        pause > 2 * CLOSES_WITHIN
    } else if earlier.trouble.is_of_instance() && later.trouble.is_of_instance() {
        pause > 60
    } else if earlier.trouble.hides(later.trouble) || is_mixed || is_hidden_early || are_of_one_consumer {
        pause > 40
    } else {
        true
    }
}

fn run(plan: &Plan, seed: u64) -> LiveTenant {
    let mut tenant = LiveTenant::new();
    let mut shop = Shop::new(plan, seed);
    let mut chance = Chance::new(seed);
    let start = plan.injections[0].seconds.start - 30;
    let end = plan.injections.iter().map(|injection| injection.seconds.end).max().unwrap() + CLOSES_WITHIN + 15;
    for second in (0..end).step_by(CHECK_SECONDS) {
        shop.run_until(second, &mut tenant);
        if chance.once_in(60) {
            tenant.seal();
        }
        if second >= start {
            tenant.check(time(second));
        }
    }
    tenant
}

/// Whether a notification has the suspect, the cause and the start of a fault.
fn is_about(plan: &Plan, injection: &Injection, notification: &Notification) -> bool {
    let cause = &notification.incident.findings[0];
    let seconds = &injection.seconds;
    // A dead letter comes at the end.
    let latest = if injection.trouble == Trouble::PoisonMessage { seconds.end + 30 } else { seconds.start + 40 };
    injection.trouble.suspect() == Some(&notification.incident.service)
        && injection.trouble.words(plan).iter().any(|words| cause.headline().contains(words))
        && (time(seconds.start - 30)..=time(latest)).contains(&cause.since())
}

/// Whether the share of bad spans is within four standard deviations of the injected one, and a few spans at its edges.
fn has_own_figures(injection: &Injection, notification: &Notification) -> bool {
    let Some((percent, fault)) = injection.trouble.percent().zip(notification.incident.findings[0].fault()) else {
        return true;
    };
    let share = percent as f64 / 100.0;
    let spans = fault.during.stats.requests as f64;
    (fault.during.affected as f64 - share * spans).abs()
        <= 4.0 * (spans * share * (1.0 - share)).sqrt() + 0.1 * spans * share
}

/// Checks the notifications about one fault, and takes them out.
fn check_fault(plan: &Plan, injection: &Injection, all: &mut Vec<&Notification>) -> Result<(), &'static str> {
    let opening = all.iter().find(|sent| sent.change == Change::Opened && is_about(plan, injection, sent));
    let opening = *opening.ok_or("no incident has its suspect, cause and start")?;
    let own: Vec<&Notification> = all
        .extract_if(.., |sent| (&sent.incident.id, sent.incident.opened) == (&opening.incident.id, opening.time))
        .collect();
    // A recovery cannot be seen while another fault keeps all requests away.
    let mut recovery = injection.seconds.end;
    for other in plan.injections.iter().filter(|other| other.trouble.hides(injection.trouble)) {
        if other.seconds.start < recovery + 60 {
            recovery = recovery.max(other.seconds.end);
        }
    }
    let closing = own.iter().find(|sent| sent.change == Change::Closed).ok_or("it is never resolved")?;
    // A full heap gets worse when its instance hangs, and a poison message when it becomes a dead letter.
    let sent_max = if matches!(injection.trouble, Trouble::HeapLeaks | Trouble::PoisonMessage) { 3 } else { 2 };
    let is_release = matches!(injection.trouble, Trouble::Throws { is_release: true, .. });
    let has_release =
        |sent: &&Notification| sent.incident.findings[0].fault().is_some_and(|fault| fault.release.is_some());
    let checks = [
        (opening.time <= time(injection.seconds.start + OPENS_WITHIN), "it is sent late"),
        (closing.time >= time(injection.seconds.end), "it is resolved too early"),
        (closing.time <= time(recovery + CLOSES_WITHIN), "it is resolved late"),
        (own.len() <= sent_max, "it is sent again"),
        (is_about(plan, injection, closing), "its resolution is about something else"),
        (own.iter().all(|sent| has_own_figures(injection, sent)), "its figures are not its own"),
        (!is_release || own.iter().all(has_release), "its version is not named"),
    ];
    checks.into_iter().try_for_each(|(is_right, miss)| if is_right { Ok(()) } else { Err(miss) })
}

/// Returns what is wrong with the notifications of a plan; nothing if each fault is one incident, and there is no other.
fn misses(plan: &Plan, seed: u64) -> Option<String> {
    let tenant = run(plan, seed);
    let mut all: Vec<&Notification> = tenant.notifications.iter().collect();
    let mut misses = Vec::new();
    for injection in plan.injections.iter().filter(|injection| injection.trouble.suspect().is_some()) {
        if let Err(miss) = check_fault(plan, injection, &mut all) {
            misses.push(format!("{:?} at {:?}: {miss}", injection.trouble, injection.seconds));
        }
    }
    for sent in all.iter().filter(|sent| sent.change == Change::Opened) {
        misses.push(format!("needless: {:.120}", sent.incident.findings[0].headline()));
    }
    (!misses.is_empty())
        .then(|| format!("seed {seed}: {}\n{plan:?}\n{}", misses.join("; "), tenant.transcript(time(0))))
}

mod suite_properties {
    use super::*;

    #[track_caller]
    fn check(plan: &Plan, seed: u64) {
        if let Some(misses) = misses(plan, seed) {
            panic!("{misses}");
        }
    }

    #[test]
    #[ignore = "suite properties"]
    fn each_fault_is_one_incident_with_its_suspect_cause_start_and_figures() {
        for seed in 1..=u64::from(testkit::random_cases::cases(6).cases) {
            check(&draw_plan(seed, 5), seed);
        }
    }

    #[test]
    #[ignore = "suite properties"]
    fn a_fault_that_follows_within_seconds_is_not_taken_for_an_effect() {
        for (first, second) in [
            (Trouble::HeapLeaks, Trouble::PoolExhausted),
            (Trouble::LeasesExpire, Trouble::PoisonMessage),
            (Trouble::StockHangs, Trouble::StockDown),
        ] {
            let injections =
                vec![Injection { trouble: first, seconds: 300..430 }, Injection { trouble: second, seconds: 435..550 }];
            check(
                &Plan {
                    requests_per_second: 6,
                    has_exceptions: true,
                    does_stock_cancel: false,
                    does_nginx_retry: true,
                    injections,
                },
                1,
            );
        }
    }

    #[test]
    #[ignore = "suite properties"]
    fn every_kind_of_fault_is_told_in_one_afternoon() {
        let troubles = [
            Trouble::Throws { route: 2, percent: 25, exception: 0, is_release: false },
            Trouble::Throws { route: 2, percent: 40, exception: 1, is_release: true },
            Trouble::PoisonMessage,
            Trouble::HeapLeaks,
            Trouble::StockHangs,
            Trouble::CacheEmptied,
            Trouble::LeasesExpire,
            Trouble::InstanceKilled,
            Trouble::StockThrows { percent: 30 },
            Trouble::StockDown,
            Trouble::SlowStatement { route: 3 },
            Trouble::ConsumerStops,
            Trouble::Rollout,
            Trouble::PoolExhausted,
            Trouble::ScaleDown,
        ];
        let starts = (300..).step_by(100);
        let injections = troubles
            .into_iter()
            .zip(starts)
            .map(|(trouble, start)| Injection { trouble, seconds: start..start + 140 })
            .collect();
        check(
            &Plan {
                requests_per_second: 4,
                has_exceptions: true,
                does_stock_cancel: false,
                does_nginx_retry: true,
                injections,
            },
            1,
        );
    }
}
