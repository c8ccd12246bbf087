use super::*;
use basics::Timestamp;
use serde_json::{Value, json};
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;
use testkit::faulty_disk::{Fault, FaultyDisk, UnsyncedFate};

pub(crate) const DIR: &str = "/data";
pub(crate) const HOUR_MS: i64 = 3_600_000;

#[derive(Debug, Default)]
pub(crate) struct SetClock(AtomicI64);

impl Clock for SetClock {
    fn now(&self) -> Timestamp {
        Timestamp::from_millis(self.0.load(Ordering::Relaxed))
    }

    fn monotonic(&self) -> Duration {
        Duration::ZERO
    }
}

pub(crate) fn clock() -> Arc<SetClock> {
    Arc::default()
}

pub(crate) fn disk() -> FaultyDisk {
    let disk = FaultyDisk::new(3);
    disk.create_dir_all(Path::new(DIR)).unwrap();
    disk.sync_dir(Path::new("/")).unwrap();
    disk
}

/// From `a=1 b=2`.
pub(crate) fn labels(text: &str) -> LabelSet {
    let pairs = text.split(' ').filter_map(|pair| pair.split_once('='));
    LabelSet::new(pairs.map(|(name, value)| (name.into(), value.into())).collect())
}

fn open(disk: &FaultyDisk, clock: Arc<SetClock>) -> Silences {
    Silences::open(Arc::new(disk.clone()), Path::new(DIR), clock)
}

pub(crate) fn empty() -> Silences {
    open(&disk(), clock())
}

fn tenant(name: &str) -> TenantName {
    name.parse().unwrap()
}

pub(crate) fn checked(body: Value) -> Result<Silence, String> {
    serde_json::from_value::<NewSilence>(body).unwrap().checked(None, 0).map_err(|error| error.into_parts().1)
}

/// For the first hour of the clock.
pub(crate) fn silence_for_job(job: &str) -> Silence {
    checked(json!({ "matchers": [{ "name": "job", "value": job }], "for": "1h", "reason": "이전 중", "by": "mina" }))
        .unwrap()
}

fn is_muted(silences: &Silences, text: &str, state: AlertState) -> bool {
    let mut alert = Alert::sample(labels(text));
    alert.state = state;
    silences.in_effect().is_muted(&alert)
}

#[test]
fn matchers_mean_what_they_mean_in_alertmanager() {
    for (value, is_regex, is_equal, matched) in [
        ("cart", false, true, [true, false, false]),
        ("cart", false, false, [false, true, true]),
        ("", false, true, [false, false, true]),
        ("car|cart", true, true, [true, false, false]),
        ("cart.*", true, true, [true, true, false]),
        (r"\w+", true, false, [false, true, true]),
    ] {
        let matcher = Matcher { name: "job".to_owned(), value: value.to_owned(), is_regex, is_equal };
        let matchers = Matchers::compile(vec![matcher.clone()]).unwrap();
        assert_eq!(
            ["job=cart", "job=cart한", "a=b"].map(|text| matchers.matches(&labels(text))),
            matched,
            "{matcher:?}"
        );
    }
}

#[test]
fn a_silence_needs_an_end_a_reason_an_author_and_a_matcher_that_selects() {
    let regex = |value: &str| json!([{ "name": "job", "value": value, "isRegex": true }]);
    for (key, value, said) in [
        ("for", Value::Null, "must end within"),
        ("for", json!("91d"), "must end within"),
        ("for", json!("0s"), "must end within"),
        ("until", json!("1970-01-02T00:00:00Z"), "either `for`"),
        ("start", json!("tomorrow"), "must start within a year"),
        ("start", json!("1971-02-01T00:00:00Z"), "must start within a year"),
        ("start", json!("1969-12-31T22:00:00Z"), "would already have ended"),
        ("repeat", json!({ "days": ["mon"], "from": "01:00", "to": "02:00", "time_zone": "UTC" }), "first occurrence"),
        ("reason", json!("  "), "reason must be"),
        ("by", Value::Null, "by must be"),
        ("matchers", json!([]), "must not match an empty value"),
        ("matchers", regex(".*"), "must not match an empty value"),
        ("matchers", regex("a)|(b"), "is not valid"),
        ("matchers", regex("(x{999}){999}"), "it is too large"),
        ("matchers", regex(&format!("(?i){}", r"\p{Any}".repeat(50))), "too many large character classes"),
    ] {
        let mut body = json!({ "matchers": regex(".+"), "for": "1h", "reason": "why", "by": "mina" });
        assert!(checked(body.clone()).is_ok());
        body[key] = value;
        assert!(checked(body.clone()).is_err_and(|message| message.contains(said)), "{body}");
    }
}

#[test]
fn a_tenant_silences_and_ends_only_what_is_its_own() {
    let silences = empty();
    let silence = silence_for_job("cart");
    silences.add(&tenant("shop"), silence.clone()).unwrap();
    assert_eq!(silences.end(&tenant("bank"), &silence.id).unwrap_err().class(), ErrorClass::NotFound);
    let alerts = ["job=cart outrigger_tenant=shop", "job=cart outrigger_tenant=bank", "job=cart"];
    assert_eq!(alerts.map(|text| is_muted(&silences, text, AlertState::Firing)), [true, false, false]);
}

#[test]
fn after_a_silence_a_firing_alert_is_announced_and_an_end_within_it_is_not() {
    let clock = clock();
    let silences = open(&disk(), clock.clone());
    silences.add(&tenant("default"), silence_for_job("cart")).unwrap();
    clock.0.store(HOUR_MS, Ordering::Relaxed);
    let states =
        [AlertState::Firing, AlertState::Resolved { at_ms: HOUR_MS - 1 }, AlertState::Resolved { at_ms: HOUR_MS }];
    assert_eq!(states.map(|state| is_muted(&silences, "job=cart", state)), [false, true, false]);
}

/// The hours of the first three days in which an alert is muted, before and after a restart.
fn muted_hours(mut body: Value) -> Vec<i64> {
    body["matchers"] = json!([{ "name": "job", "value": "cart" }]);
    body["reason"] = json!("backup");
    body["by"] = json!("mina");
    let disk = disk();
    let clock = clock();
    open(&disk, clock.clone()).add(&TenantName::default_tenant(), checked(body).unwrap()).unwrap();
    let restarted = open(&disk, clock.clone());
    let mut hours = Vec::new();
    for hour in 0..72 {
        clock.0.store(hour * HOUR_MS, Ordering::Relaxed);
        if is_muted(&restarted, "job=cart", AlertState::Firing) {
            hours.push(hour);
        }
    }
    hours
}

#[test]
fn a_silence_mutes_only_from_its_start_and_during_its_occurrences() {
    assert_eq!(muted_hours(json!({ "start": "1970-01-01T05:00:00Z", "for": "2h" })), [5, 6]);
    assert_eq!(muted_hours(json!({ "start": "1969-12-31T23:00:00Z", "for": "2h" })), [0]);
    let repeat = json!({ "days": ["thu-fri"], "from": "23:00", "to": "02:00", "time_zone": "Asia/Seoul" });
    assert_eq!(muted_hours(json!({ "repeat": repeat })), [14, 15, 16, 38, 39, 40]);
    assert_eq!(muted_hours(json!({ "repeat": repeat, "start": "1970-01-01T16:00:00Z", "for": "23h" })), [16, 38]);
}

#[test]
fn a_silence_that_is_ended_before_its_start_never_mutes() {
    let clock = clock();
    let silences = open(&disk(), clock.clone());
    let silence = Silence { starts_ms: HOUR_MS, ends_ms: 2 * HOUR_MS, ..silence_for_job("cart") };
    silences.add(&TenantName::default_tenant(), silence.clone()).unwrap();
    silences.end(&TenantName::default_tenant(), &silence.id).unwrap();
    clock.0.store(HOUR_MS, Ordering::Relaxed);
    assert!(!is_muted(&silences, "job=cart", AlertState::Firing));
}

#[test]
fn a_full_tenant_must_end_a_silence_and_holds_up_no_other() {
    let silences = empty();
    let first = silence_for_job("first");
    silences.add(&tenant("shop"), first.clone()).unwrap();
    for _ in 1..SILENCES_ACTIVE_MAX {
        silences.add(&tenant("shop"), silence_for_job("cart")).unwrap();
    }
    assert_eq!(silences.add(&tenant("shop"), silence_for_job("cart")).unwrap_err().class(), ErrorClass::TooLarge);
    silences.add(&tenant("bank"), silence_for_job("cart")).unwrap();
    silences.end(&tenant("shop"), &first.id).unwrap();
    silences.add(&tenant("shop"), silence_for_job("cart")).unwrap();
}

#[test]
fn large_silences_that_have_ended_count_for_two_days() {
    let clock = clock();
    let silences = open(&disk(), clock.clone());
    let job = "x".repeat(16_000);
    let add_and_end = || {
        let silence = silence_for_job(&job);
        silences.add(&tenant("shop"), silence.clone()).and_then(|()| silences.end(&tenant("shop"), &silence.id))
    };
    assert!((0..100).any(|_| add_and_end().is_err()));
    clock.0.store(48 * HOUR_MS, Ordering::Relaxed);
    add_and_end().unwrap();
}

#[test]
fn an_acknowledged_silence_survives_a_power_cut_at_any_call() {
    for fault in [Fault::StopBefore, Fault::StopAfter, Fault::Eio, Fault::Enospc, Fault::TornWrite, Fault::LostSync] {
        let mut acknowledged = 0;
        for call in 0..30 {
            let disk = disk();
            let silences = open(&disk, clock());
            silences.add(&tenant("default"), silence_for_job("old")).unwrap();
            disk.fail_at(disk.call_count() + call, fault);
            let is_saved = silences.add(&tenant("default"), silence_for_job("new")).is_ok();
            assert_eq!(is_muted(&silences, "job=new", AlertState::Firing), is_saved);
            disk.fail_no_more();
            disk.cut_power(UnsyncedFate::Lost);
            let found = ["job=old", "job=new"].map(|text| is_muted(&open(&disk, clock()), text, AlertState::Firing));
            assert!(found[0] && (found[1] || !is_saved), "{fault:?} at call {call}: {found:?}");
            acknowledged += usize::from(is_saved);
        }
        assert!(acknowledged > 0, "{fault:?}");
    }
}

#[test]
fn a_damaged_file_silences_nothing_and_is_left_as_it_is() {
    let disk = disk();
    let path = Path::new("/data/silences");
    open(&disk, clock()).add(&tenant("default"), silence_for_job("cart")).unwrap();
    let (file, entries) = crate::registry::RuleRegistry::check(&disk, Path::new(DIR)).remove(0);
    assert_eq!((file, entries.map_err(|error| error.to_string())), ("silences", Ok(1)));
    disk.flip(path, 40, 1);
    let damaged = disk.bytes(path);
    let silences = open(&disk, clock());
    assert!(!is_muted(&silences, "job=cart", AlertState::Firing));
    assert_eq!(silences.add(&tenant("default"), silence_for_job("cart")).unwrap_err().class(), ErrorClass::Corrupt);
    assert!(crate::registry::RuleRegistry::check(&disk, Path::new(DIR))[0].1.is_err());
    assert_eq!(disk.bytes(path), damaged);
}

#[test]
fn a_silence_that_is_ended_in_a_cluster_ends_although_a_member_is_down() {
    let silences = empty();
    let silence = silence_for_job("cart");
    silences.set_foreign("down", vec![silence.clone(), silence_for_job("stock")]);
    assert!(is_muted(&silences, "job=cart", AlertState::Firing));
    silences.set_foreign("up", vec![Silence { ends_ms: 0, ..silence }]);
    assert_eq!(["job=cart", "job=stock"].map(|text| is_muted(&silences, text, AlertState::Firing)), [false, true]);
}

#[test]
fn a_silence_of_an_alertmanager_is_not_shown_to_every_tenant_that_it_allows() {
    // The rule files are those of `ops`.
    for (value, is_regex, is_equal, meant) in [
        ("shop", false, true, [true, false, false]),
        ("(shop|bank)", true, true, [true, true, false]),
        ("bank", false, false, [false, false, true]),
        (".+", true, true, [false, false, true]),
    ] {
        let matcher = Matcher { name: TENANT_LABEL.to_owned(), value: value.to_owned(), is_regex, is_equal };
        let matchers = Matchers::compile(vec![matcher]).unwrap();
        assert_eq!(
            ["shop", "bank", "ops"].map(|name| matchers.is_meant_for(&tenant(name), name == "ops")),
            meant,
            "{value}"
        );
    }
}

#[test]
fn the_sample_with_recurring_silences_opens() {
    let disk = disk();
    disk.put(&Path::new(DIR).join(Silence::FILE), include_bytes!("../../../../../tests/formats/silences-1/silences"));
    let all = open(&disk, clock()).file.for_tenant(&TenantName::default_tenant()).unwrap();
    let weekly = all[0].recurrence.unwrap();
    assert_eq!(weekly.days(), ["sat", "sun"]);
    assert_eq!([weekly.start_time(), weekly.end_time(), weekly.zone().to_string()], ["23:00", "01:00", "Asia/Seoul"]);
    assert_eq!((all[1].recurrence, all[1].ends_ms - all[1].starts_ms), (None, 2 * HOUR_MS));
}

#[test]
fn matchers_that_contradict_each_other_are_refused() {
    let beside = |other: Value| {
        let matchers = json!([{ "name": "alertname", "value": "Backlog" }, other]);
        checked(json!({ "matchers": matchers, "for": "1h", "reason": "moving", "by": "mina" }))
    };
    let refused = [
        json!({ "name": "alertname", "value": "high" }),
        json!({ "name": "alertname", "value": "Back.*", "isRegex": true, "isEqual": false }),
    ];
    for other in refused {
        assert!(beside(other).unwrap_err().starts_with("no alert can meet all matchers for the label \"alertname\""));
    }
    beside(json!({ "name": "alertname", "value": "Back.*", "isRegex": true })).unwrap();
    beside(json!({ "name": "level", "value": "high" })).unwrap();
}
