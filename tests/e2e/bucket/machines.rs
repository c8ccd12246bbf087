//! A collector on a machine of a private network, which reaches the bucket over a link that can be cut.
//!
//! Exporters keep sending log records, spans and samples, and repeat a failed request. In each round one thing fails and is repaired.
//! Then the collector must show each record of that round once, and at the end those of all rounds.
//!
//! A soak draws its faults at random, and prints the seed; `OUTRIGGER_SOAK_SEED` repeats them, and `OUTRIGGER_SOAK_FAULTS` sets
//! their number. Start at [`Fault`].

mod witness;

use super::owner::adopt_into;
use super::{Fleet, start};
use rustix::process::Signal;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::{Duration, Instant};
use std::{env, thread};
use testkit::DEADLINE;
use testkit::faulty_disk::Chance;
use testkit::http_client::HttpConnection;
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan};
use testkit::s3::{Lie, Requests};
use tests::environment::is_soak;
use tests::network::{Cut, Network};
use tests::object_store::{ObjectStore, StoreKind};
use tests::senders::exporters::Balancer;
use tests::senders::start_time;
use witness::{Load, Witness};

const NAME: &str = "a";
/// The machine has its own loopback, so this port is free.
const OTLP: SocketAddr = SocketAddr::new(std::net::IpAddr::V4(Ipv4Addr::LOCALHOST), 4318);
/// An exporter waits this long for a response. A collector that cannot reach the bucket refuses only later.
const EXPORT_TIMEOUT: Duration = Duration::from_millis(1_500);
const POLL_INTERVAL: Duration = Duration::from_millis(100);
const SOAK_FAULTS: u64 = 40;
/// In a soak, one fault in four lasts this long: the connections have timed out by then.
const LONG_FAULT: Duration = Duration::from_secs(20);
const LIES: [Lie; 5] = [Lie::LoseReply, Lie::HalfBody, Lie::Twice, Lie::Late, Lie::Refuse(503, "SlowDown")];

/// What happens to the machine.
#[derive(Debug, Clone, Copy)]
enum Fault {
    /// Its link is cut and mended.
    Link(Cut),
    /// Its collector gets SIGKILL, and is started again.
    Kill,
    /// Its collector gets SIGSTOP, and later SIGCONT.
    Freeze,
    /// It dies with requests that are not in the bucket, and is restored on an empty disk.
    LostDisk,
}

impl Fault {
    /// The suite `network` runs the first five, in this order.
    const ALL: [Fault; 6] = [
        Fault::Link(Cut::Down),
        Fault::Kill,
        Fault::Link(Cut::Blackhole),
        Fault::Freeze,
        Fault::LostDisk,
        Fault::Link(Cut::OneWay),
    ];
}

/// The fields are dropped in this order.
struct Machine {
    collector: Option<OutriggerProcess>,
    fleet: Fleet<ObjectStore>,
    network: Arc<Network>,
}

impl Machine {
    fn start(kind: StoreKind) -> Machine {
        let network = Arc::new(Network::enter(1));
        let fleet = Fleet::on(ObjectStore::start(kind, &network));
        let mut machine = Machine { collector: None, fleet, network };
        machine.start_collector();
        machine
    }

    /// The collector seals, merges, evicts and cleans up within seconds.
    fn start_collector(&mut self) {
        // Each clean-up lists all log objects, and thousands of them keep a real store busy.
        let delete_after = if is_soak() { "30s" } else { "5s" };
        let settings = format!("wait: true, delete_after: {delete_after}, local_size: 1MiB");
        let plan = self.fleet.plan(NAME, &settings);
        let mut plan = ProcessPlan { otlp_http: Some(OTLP), ..plan };
        plan.collector_yaml.push_str("  logs: { head_age: 2s }\n  traces: { head_age: 3s }\n");
        self.collector = Some(self.network.on(0, || start(&plan)));
    }

    fn collector(&self) -> &OutriggerProcess {
        self.collector.as_ref().unwrap()
    }

    fn kill(&mut self) {
        self.collector.take().unwrap().kill().unwrap();
    }

    fn balancer(&self) -> Balancer {
        let network = self.network.clone();
        Arc::new(move |_| network.on(0, || HttpConnection::connect(OTLP, EXPORT_TIMEOUT)))
    }

    /// Causes a fault, and repairs it when exporters of every signal have met it, but no sooner than after `lasts`.
    fn suffer(&mut self, fault: Fault, lasts: Duration, load: &Load) {
        let network = self.network.clone();
        let repeats = load.repeats();
        let endure = |this: &Machine| {
            this.wait_for("requests to be repeated", || has_grown(repeats, load.repeats(), 1));
            thread::sleep(lasts);
        };
        match fault {
            Fault::Link(cut) => {
                network.cut(0, cut);
                endure(self);
                network.repair(0);
            }
            Fault::Kill => {
                self.kill();
                endure(self);
                self.start_collector();
            }
            Fault::Freeze => {
                self.collector().signal(Signal::STOP).unwrap();
                endure(self);
                self.collector().signal(Signal::CONT).unwrap();
            }
            Fault::LostDisk => {
                network.cut(0, Cut::Blackhole);
                endure(self);
                self.kill();
                self.fleet.lose_disk(NAME);
                network.repair(0);
                // Without the command, the start first watches its predecessor for a quarter of a minute.
                if lasts < LONG_FAULT {
                    network.on(0, || adopt_into(&self.fleet, NAME, NAME));
                }
                self.start_collector();
            }
        }
    }

    /// Makes the lying bucket misbehave for the next requests.
    fn tell_lies(&self, chance: &mut Chance) {
        let ObjectStore::Lying(bucket) = &self.fleet.bucket else { return };
        bucket.apply_late();
        for method in ["PUT", "GET"] {
            bucket.lie_to(Requests::from_client(NAME).method(method).next(2), LIES[chance.index(LIES.len())]);
        }
    }

    #[track_caller]
    fn wait_for_yeses(&self, load: &Load) {
        let yeses = load.yeses();
        self.wait_for("more requests to be acknowledged", || has_grown(yeses, load.yeses(), 3));
    }

    /// Waits until the collector satisfies the witness.
    #[track_caller]
    fn show(&self, witness: &Witness) {
        self.network.on(0, || self.wait_for("each record to be shown once", || witness.check(self.collector().web)));
    }

    /// A failure shows the last objection, and what the collector printed besides its seals.
    #[track_caller]
    fn wait_for<E: std::fmt::Display>(&self, awaited: &str, mut check: impl FnMut() -> Result<(), E>) {
        let begun = Instant::now();
        let mut is_last = false;
        while let Err(objection) = check() {
            // Unlike in `eventually`, the last look begins after the deadline: in a soak, one look can outlast it.
            if std::mem::replace(&mut is_last, begun.elapsed() > DEADLINE) {
                let printed = self.collector.as_ref().map(OutriggerProcess::printed).unwrap_or_default();
                for line in printed.lines().filter(|line| !line.contains("written to parts")) {
                    println!("{line}");
                }
                panic!("waited in vain for {awaited}: {objection}");
            }
            thread::sleep(POLL_INTERVAL);
        }
    }
}

fn has_grown(before: [usize; 3], now: [usize; 3], by: usize) -> Result<(), String> {
    let has_grown = before.iter().zip(now).all(|(before, now)| now >= before + by);
    has_grown.then_some(()).ok_or_else(|| format!("from {before:?} to {now:?}"))
}

fn number_in(variable: &str) -> Option<u64> {
    env::var(variable).ok().map(|text| text.parse().unwrap_or_else(|_| panic!("{variable} must be a whole number")))
}

/// Each fault with its least duration.
fn schedule(chance: &mut Chance) -> Vec<(Fault, Duration)> {
    if !is_soak() {
        return (0..5).map(|round| (Fault::ALL[round], Duration::ZERO)).collect();
    }
    // All kinds occur before any is repeated.
    let mut kinds = Vec::new();
    (0..number_in("OUTRIGGER_SOAK_FAULTS").unwrap_or(SOAK_FAULTS))
        .map(|_| {
            if kinds.is_empty() {
                kinds = Fault::ALL.to_vec();
            }
            let lasts = if chance.once_in(4) { LONG_FAULT } else { Duration::from_millis(chance.number() % 3_000) };
            (kinds.swap_remove(chance.index(kinds.len())), lasts)
        })
        .collect()
}

fn prove(kind: StoreKind, seed: u64) {
    let begun = Instant::now();
    let mut chance = Chance::new(seed);
    let mut machine = Machine::start(kind);
    let faults = schedule(&mut chance);
    let balancer = machine.balancer();
    let mut all = Witness::default();
    let mut load = Load::start(0, &balancer);
    for (round, (fault, lasts)) in (1..).zip(faults) {
        println!("{kind:?}, {:.0?}: {fault:?} for at least {lasts:?}", begun.elapsed());
        machine.tell_lies(&mut chance);
        // Each load begins before the last one ends, so the collector is never idle. That which ran during the checks of the
        // last round is checked only at the end: otherwise slow checks would make ever larger rounds.
        all.add(std::mem::replace(&mut load, Load::start(2 * round - 1, &balancer)).stop());
        machine.wait_for_yeses(&load);
        machine.suffer(fault, lasts, &load);
        let witness = std::mem::replace(&mut load, Load::start(2 * round, &balancer)).stop();
        machine.show(&witness);
        all.add(witness);
    }
    all.add(load.stop());
    machine.show(&all);
    let [logs, spans, samples] = all.record_counts();
    let repeats = all.repeat_count;
    let took = begun.elapsed();
    println!(
        "{kind:?}, {took:.0?}: {logs} log records, {spans} spans and {samples} samples found once; {repeats} retries"
    );
}

mod suite_network {
    use super::*;

    #[test]
    #[ignore = "suite network"]
    fn every_yes_is_found_once_on_a_machine_whose_link_process_and_disk_fail() {
        let drawn = if is_soak() { start_time().0.unsigned_abs() } else { 1 };
        let seed = number_in("OUTRIGGER_SOAK_SEED").unwrap_or(drawn);
        println!("OUTRIGGER_SOAK_SEED={seed}");
        for kind in StoreKind::wanted() {
            prove(kind, seed);
        }
    }
}
