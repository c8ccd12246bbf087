//! Three collectors on machines of a private network, which reach the bucket over links that can be cut.
//!
//! Exporters keep sending log records, spans and samples, and repeat a failed request at the next collector. In each round one
//! thing fails and is repaired. Then every collector must show each record of that round once, and at the end those of all rounds.
//!
//! A soak draws its faults at random, and prints the seed; `OUTRIGGER_SOAK_SEED` repeats them, and `OUTRIGGER_SOAK_FAULTS` sets
//! their number. Start at [`Fault`].

mod witness;

use super::owner::{adopt_into, printed};
use super::queries::missing;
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
use tests::object_store::{ObjectStore, READER, StoreKind};
use tests::senders::exporters::Balancer;
use tests::senders::start_time;
use witness::{Load, Witness};

const NAMES: [&str; 3] = ["a", "b", "c"];
/// Each machine has its own loopback, so this port is free on all.
const OTLP: SocketAddr = SocketAddr::new(std::net::IpAddr::V4(Ipv4Addr::LOCALHOST), 4318);
/// An exporter waits this long for a response. A collector that cannot reach the bucket refuses only later.
const EXPORT_TIMEOUT: Duration = Duration::from_millis(1_500);
const POLL_INTERVAL: Duration = Duration::from_millis(100);
const SOAK_FAULTS: u64 = 40;
/// In a soak, one fault in four lasts this long: its collector then counts as silent, and its connections have timed out.
const LONG_FAULT: Duration = Duration::from_secs(20);
const LIES: [Lie; 5] = [Lie::LoseReply, Lie::HalfBody, Lie::Twice, Lie::Late, Lie::Refuse(503, "SlowDown")];

/// What happens to a machine.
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
    /// It dies, and the next collector adopts it. Later a new machine takes the name back.
    Adoption,
    /// The links of all machines are cut.
    BucketAway,
}

impl Fault {
    /// The suite `network` runs the first six, in this order.
    const ALL: [Fault; 8] = [
        Fault::Link(Cut::Down),
        Fault::Kill,
        Fault::Link(Cut::Blackhole),
        Fault::Freeze,
        Fault::LostDisk,
        Fault::Adoption,
        Fault::Link(Cut::OneWay),
        Fault::BucketAway,
    ];
}

/// The fields are dropped in this order.
struct Machines {
    collectors: [Option<OutriggerProcess>; 3],
    fleet: Fleet<ObjectStore>,
    network: Arc<Network>,
}

impl Machines {
    fn start(kind: StoreKind) -> Machines {
        let network = Arc::new(Network::enter(NAMES.len()));
        let fleet = Fleet::on(ObjectStore::start(kind, &network));
        let mut machines = Machines { collectors: Default::default(), fleet, network };
        (0..NAMES.len()).for_each(|machine| machines.start_collector(machine));
        machines
    }

    /// The collector seals, merges, evicts and cleans up within seconds.
    fn start_collector(&mut self, machine: usize) {
        // Each clean-up lists all log objects, and thousands of them keep a real store busy.
        let delete_after = if is_soak() { "30s" } else { "5s" };
        let settings = format!("wait: true, delete_after: {delete_after}, local_size: 1MiB");
        let plan = self.fleet.plan(NAMES[machine], &settings);
        let mut plan = ProcessPlan { otlp_http: Some(OTLP), ..plan };
        plan.collector_yaml.push_str("  logs: { head_age: 2s }\n  traces: { head_age: 3s }\n");
        self.collectors[machine] = Some(self.network.on(machine, || start(&plan)));
    }

    fn collector(&self, machine: usize) -> &OutriggerProcess {
        self.collectors[machine].as_ref().unwrap()
    }

    fn kill(&mut self, machine: usize) {
        self.collectors[machine].take().unwrap().kill().unwrap();
    }

    fn balancer(&self) -> Balancer {
        let network = self.network.clone();
        Arc::new(move |turn| network.on(turn % NAMES.len(), || HttpConnection::connect(OTLP, EXPORT_TIMEOUT)))
    }

    /// Causes a fault, and repairs it when exporters of every signal have met it, but no sooner than after `lasts`.
    fn suffer(&mut self, fault: Fault, machine: usize, lasts: Duration, load: &Load) {
        let (name, network, repeats) = (NAMES[machine], self.network.clone(), load.repeats());
        let endure = |this: &Machines| {
            this.wait_for("requests to be repeated", || has_grown(repeats, load.repeats(), 1));
            thread::sleep(lasts);
        };
        match fault {
            Fault::Link(cut) => {
                network.cut(machine, cut);
                endure(self);
                self.wait_for_yeses(load);
                if cut == Cut::Down {
                    let names_others = || network.on(machine, || missing(self.collector(machine))).is_array();
                    self.wait_for("an answer that names what it lacks", || names_others().then_some(()).ok_or(""));
                }
                network.mend(machine);
            }
            Fault::Kill => {
                self.kill(machine);
                endure(self);
                self.start_collector(machine);
            }
            Fault::Freeze => {
                self.collector(machine).signal(Signal::STOP).unwrap();
                endure(self);
                self.wait_for_yeses(load);
                self.collector(machine).signal(Signal::CONT).unwrap();
            }
            Fault::LostDisk => {
                network.cut(machine, Cut::Blackhole);
                // Enough for every exporter to come by this collector.
                let yeses = load.yeses();
                self.wait_for("more requests", || has_grown(yeses, load.yeses(), 20));
                self.kill(machine);
                self.fleet.lose_disk(name);
                network.mend(machine);
                endure(self);
                // Without the command, the start first watches its predecessor for a quarter of a minute.
                if lasts < LONG_FAULT {
                    network.on(machine, || adopt_into(&self.fleet, name, name));
                }
                self.start_collector(machine);
            }
            Fault::Adoption => {
                self.kill(machine);
                self.fleet.lose_disk(name);
                let host = (machine + 1) % NAMES.len();
                let url = format!("http://{}", self.collector(host).web);
                printed(&network.on(host, || self.fleet.run(&["data", "adopt", name, "--force", "--url", &url])));
                endure(self);
            }
            Fault::BucketAway => {
                (0..NAMES.len()).for_each(|machine| network.cut(machine, Cut::Blackhole));
                endure(self);
                (0..NAMES.len()).for_each(|machine| network.mend(machine));
            }
        }
    }

    /// Makes the lying bucket misbehave for the next requests of a machine.
    fn tell_lies(&self, machine: usize, chance: &mut Chance) {
        let ObjectStore::Lying(bucket) = &self.fleet.bucket else { return };
        bucket.apply_late();
        for method in ["PUT", "GET"] {
            bucket.lie_to(Requests::of(NAMES[machine]).method(method).next(2), LIES[chance.index(LIES.len())]);
        }
    }

    #[track_caller]
    fn wait_for_yeses(&self, load: &Load) {
        let yeses = load.yeses();
        self.wait_for("more requests to be acknowledged", || has_grown(yeses, load.yeses(), 3));
    }

    /// Waits until every running collector satisfies the witness.
    #[track_caller]
    fn show(&self, witness: &Witness) {
        for (machine, collector) in self.collectors.iter().enumerate() {
            let Some(collector) = collector else { continue };
            let awaited = format!("{} to show each record once", NAMES[machine]);
            self.network.on(machine, || self.wait_for(&awaited, || witness.check(collector.web)));
        }
    }

    /// A failure shows the last objection, and what the collectors printed besides their seals.
    #[track_caller]
    fn wait_for<E: std::fmt::Display>(&self, awaited: &str, mut look: impl FnMut() -> Result<(), E>) {
        let (begun, mut is_last) = (Instant::now(), false);
        while let Err(objection) = look() {
            // Unlike in `eventually`, the last look begins after the deadline: in a soak, one look can outlast it.
            if std::mem::replace(&mut is_last, begun.elapsed() > DEADLINE) {
                for (name, collector) in NAMES.iter().zip(&self.collectors) {
                    let printed = collector.as_ref().map(OutriggerProcess::printed).unwrap_or_default();
                    let lines = printed.lines().filter(|line| !line.contains("written to parts"));
                    lines.for_each(|line| println!("{name}: {line}"));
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

/// Each fault with its machine and its least duration.
fn schedule(chance: &mut Chance) -> Vec<(Fault, usize, Duration)> {
    if !is_soak() {
        return (0..6).map(|round| (Fault::ALL[round], round % NAMES.len(), Duration::ZERO)).collect();
    }
    // All kinds occur before any is repeated.
    let mut kinds = Vec::new();
    let draw = |_| {
        if kinds.is_empty() {
            kinds = Fault::ALL.to_vec();
        }
        let lasts = if chance.once_in(4) { LONG_FAULT } else { Duration::from_millis(chance.number() % 3_000) };
        (kinds.swap_remove(chance.index(kinds.len())), chance.index(NAMES.len()), lasts)
    };
    (0..number_in("OUTRIGGER_SOAK_FAULTS").unwrap_or(SOAK_FAULTS)).map(draw).collect()
}

fn prove(kind: StoreKind, seed: u64) {
    let (begun, mut chance, mut machines) = (Instant::now(), Chance::new(seed), Machines::start(kind));
    let (faults, balancer, mut all) = (schedule(&mut chance), machines.balancer(), Witness::default());
    let mut load = Load::start(0, &balancer);
    for (round, (fault, machine, lasts)) in (1..).zip(faults) {
        println!("{kind:?}, {:.0?}: {fault:?} of {} for at least {lasts:?}", begun.elapsed(), NAMES[machine]);
        machines.tell_lies((machine + 1) % NAMES.len(), &mut chance);
        // Each load begins before the last one ends, so the collectors are never idle. That which ran during the checks of the
        // last round is checked only at the end: otherwise slow checks would make ever larger rounds.
        all.add(std::mem::replace(&mut load, Load::start(2 * round - 1, &balancer)).stop());
        machines.wait_for_yeses(&load);
        machines.suffer(fault, machine, lasts, &load);
        let witness = std::mem::replace(&mut load, Load::start(2 * round, &balancer)).stop();
        machines.show(&witness);
        if machines.collectors[machine].is_none() {
            machines.start_collector(machine);
            machines.show(&witness);
        }
        all.add(witness);
    }
    all.add(load.stop());
    machines.show(&all);
    let reader = machines.fleet.start_reader(READER);
    machines.wait_for("a read-only process to show each record once", || all.check(reader.web));
    let ([logs, spans, samples], repeats, took) = (all.record_counts(), all.repeat_count, begun.elapsed());
    println!(
        "{kind:?}, {took:.0?}: {logs} log records, {spans} spans and {samples} samples found once; {repeats} retries"
    );
}

mod suite_network {
    use super::*;

    #[test]
    fn every_yes_is_found_once_on_three_machines_whose_links_processes_and_disks_fail() {
        let drawn = if is_soak() { start_time().0.unsigned_abs() } else { 1 };
        let seed = number_in("OUTRIGGER_SOAK_SEED").unwrap_or(drawn);
        println!("OUTRIGGER_SOAK_SEED={seed}");
        StoreKind::wanted().into_iter().for_each(|kind| prove(kind, seed));
    }
}
