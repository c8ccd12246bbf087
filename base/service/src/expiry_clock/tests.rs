use super::*;
use testkit::faulty_disk::FaultyDisk;

const HOUR: Duration = Duration::from_secs(3_600);
const DAY: Duration = Duration::from_secs(86_400);
const START: Timestamp = Timestamp(1_800_000_000_000_000_000);

/// A machine whose clocks are moved by hand.
struct Machine {
    disk: Arc<FaultyDisk>,
    times: Mutex<(Timestamp, Duration)>,
}

impl Clock for Machine {
    fn now(&self) -> Timestamp {
        self.times.lock().0
    }

    fn monotonic(&self) -> Duration {
        self.times.lock().1
    }
}

impl Machine {
    fn new() -> Arc<Machine> {
        let disk = Arc::new(FaultyDisk::new(1));
        disk.create_dir_all(Path::new("/data")).unwrap();
        Arc::new(Machine { disk, times: Mutex::new((START, Duration::ZERO)) })
    }

    fn start(self: &Arc<Self>, retention: Duration, newest: Option<Timestamp>) -> ExpiryClock {
        self.times.lock().1 = Duration::ZERO;
        let data = StoredData { shortest_retention: retention, newest };
        let clock = ExpiryClock::open(self.disk.clone(), Path::new("/data"), self.clone(), data);
        clock.maintain(&|| retention);
        clock
    }

    fn run_for(&self, time: Duration) {
        let mut times = self.times.lock();
        *times = (times.0.saturating_add(time), times.1 + time);
    }

    fn set_clock(&self, time: Timestamp) {
        self.times.lock().0 = time;
    }
}

fn after(time: Duration) -> Timestamp {
    START.saturating_add(time)
}

#[test]
fn after_a_start_with_the_clock_a_year_ahead_only_running_time_counts_across_restarts() {
    let machine = Machine::new();
    drop(machine.start(30 * DAY, None));
    machine.set_clock(after(365 * DAY));
    let clock = machine.start(30 * DAY, None);
    assert_eq!((clock.now(), clock.behind()), (START, Some(365 * DAY)));
    machine.run_for(2 * DAY);
    clock.maintain(&|| 30 * DAY);
    assert_eq!(clock.now(), after(2 * DAY));

    // Data that was written under the wrong clock proves nothing.
    let clock = machine.start(30 * DAY, Some(machine.now()));
    assert_eq!(clock.now(), after(2 * DAY));
    clock.confirm();
    clock.maintain(&|| 30 * DAY);
    assert_eq!(machine.start(30 * DAY, None).now(), after(367 * DAY));
}

#[test]
fn a_jump_of_a_running_clock_is_held_back_until_the_clock_is_corrected() {
    let machine = Machine::new();
    let clock = machine.start(30 * DAY, None);
    machine.set_clock(after(40 * DAY));
    assert_eq!(clock.now(), START);
    machine.set_clock(after(HOUR));
    assert_eq!((clock.now(), clock.behind()), (after(HOUR), None));
    machine.set_clock(Timestamp(0));
    assert_eq!(clock.now(), Timestamp(0), "it is never ahead of the wall clock");
}

#[test]
fn a_night_of_downtime_is_no_jump_unless_the_retention_is_short() {
    for (retention, behind) in [(30 * DAY, None), (3 * DAY, Some(9 * HOUR))] {
        let machine = Machine::new();
        drop(machine.start(retention, None));
        machine.set_clock(after(9 * HOUR));
        assert_eq!(machine.start(retention, None).behind(), behind);
    }
}

#[test]
fn without_a_saved_time_the_newest_data_tells_when_the_last_run_ended() {
    let machine = Machine::new();
    machine.set_clock(after(365 * DAY));
    assert_eq!(machine.start(30 * DAY, Some(START)).now(), START);
}

#[test]
fn a_jump_ends_when_all_data_from_before_it_has_expired() {
    let machine = Machine::new();
    let clock = machine.start(30 * DAY, None);
    machine.set_clock(after(365 * DAY));
    assert_eq!(clock.now(), START);
    for (days, behind) in [(30, Some(365 * DAY)), (1, None)] {
        machine.run_for(days * DAY);
        clock.maintain(&|| 30 * DAY);
        assert_eq!(clock.behind(), behind);
    }
}

#[test]
fn the_sample_file_opens() {
    let machine = Machine::new();
    let sample = include_bytes!("../../../../tests/formats/expiry-clock-1/expiry-clock");
    let file = machine.disk.open(Path::new("/data/expiry-clock"), basics::OpenMode::CreateNew).unwrap();
    file.write_all_at(&mut [std::io::IoSlice::new(sample)], 0).unwrap();
    machine.set_clock(after(365 * DAY));
    assert_eq!(machine.start(30 * DAY, None).now(), START);
}
