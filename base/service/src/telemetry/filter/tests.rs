//! What passes, and what stays silent.

use std::sync::Mutex;
use std::time::Duration;

use basics::Timestamp;
use tracing_subscriber::layer::SubscriberExt;

use super::*;
use crate::limits::REPEATS_PER_WINDOW;
use crate::telemetry::quiet::{aloud, quietly};

struct StoppedClock;

impl Clock for StoppedClock {
    fn now(&self) -> Timestamp {
        Timestamp(0)
    }

    fn monotonic(&self) -> Duration {
        Duration::from_secs(1)
    }
}

/// Keeps the level and target of what passes.
#[derive(Clone, Default)]
struct PassedEvents(Arc<Mutex<Vec<String>>>);

impl<S: Subscriber> Layer<S> for PassedEvents {
    fn on_event(&self, event: &Event<'_>, _: Context<'_, S>) {
        self.0.lock().unwrap().push(format!("{} {}", event.metadata().level(), event.metadata().target()));
    }

    fn on_new_span(&self, attributes: &tracing::span::Attributes<'_>, _: &tracing::span::Id, _: Context<'_, S>) {
        self.0.lock().unwrap().push(format!("span {}", attributes.metadata().name()));
    }
}

fn passing(level: LogLevel, spans: SpansWanted, work: impl FnOnce()) -> Vec<String> {
    let passed = PassedEvents::default();
    let filter = TelemetryFilter::new(level, spans, Arc::default(), Arc::new(StoppedClock));
    let subscriber = tracing_subscriber::registry().with(passed.clone()).with(filter);
    tracing::subscriber::with_default(subscriber, work);
    std::mem::take(&mut *passed.0.lock().unwrap())
}

fn speak() {
    tracing::error!(target: "wal", "1");
    tracing::warn!(target: "hyper::proto", "2");
    tracing::info!(target: "collector", "3");
    tracing::info!(target: "h2::codec", "4");
    tracing::debug!(target: "receivers", "5");
    tracing::trace!(target: "tonic::transport", "6");
}

#[test]
fn the_level_decides_and_libraries_only_warn() {
    assert_eq!(passing(LogLevel::Error, SpansWanted::None, speak), ["ERROR wal"]);
    assert_eq!(passing(LogLevel::Info, SpansWanted::None, speak), ["ERROR wal", "WARN hyper::proto", "INFO collector"]);
    assert_eq!(
        passing(LogLevel::Debug, SpansWanted::None, speak),
        ["ERROR wal", "WARN hyper::proto", "INFO collector", "DEBUG receivers"]
    );
    assert_eq!(passing(LogLevel::Trace, SpansWanted::None, speak).len(), 6);
}

#[test]
fn what_somebody_did_is_said_whatever_the_level_and_however_often() {
    let passed = passing(LogLevel::Error, SpansWanted::None, || {
        for _ in 0..REPEATS_PER_WINDOW + 5 {
            tracing::warn!(target: AUDIT_TARGET, "records deleted");
        }
        tracing::warn!(target: "collector", "something else");
    });
    assert_eq!(passed, vec!["WARN audit"; usize::try_from(REPEATS_PER_WINDOW).unwrap() + 5]);
}

#[test]
fn our_crates_are_not_taken_for_libraries_whose_name_they_begin_with() {
    assert!(is_outside("opentelemetry_sdk::trace"));
    assert!(is_outside("tokio_rustls"));
    assert!(!is_outside("towers"));
    assert!(!is_outside("collector::tower"));
}

#[test]
fn silence_ends_with_its_work() {
    let passed = passing(LogLevel::Info, SpansWanted::All, || {
        quietly(|| {
            tracing::error!(target: "quiet", "not said");
            let _span = tracing::info_span!("quiet").entered();
            aloud(|| tracing::error!(target: "aloud", "said"));
            tracing::error!(target: "quiet", "not said");
        });
        tracing::error!(target: "after", "said");
    });
    assert_eq!(passed, ["ERROR aloud", "ERROR after"]);
}

#[test]
fn spans_are_made_only_when_they_go_somewhere_and_do_not_depend_on_the_console() {
    let work = || drop(tracing::info_span!("request"));
    assert!(passing(LogLevel::Info, SpansWanted::None, work).is_empty());
    assert_eq!(passing(LogLevel::Error, SpansWanted::All, work), ["span request"]);
    assert!(passing(LogLevel::Trace, SpansWanted::All, || drop(tracing::info_span!(target: "h2", "poll"))).is_empty());
    let untraced = || drop(tracing::info_span!(target: UNTRACED_TARGET, "request"));
    assert_eq!(passing(LogLevel::Info, SpansWanted::All, untraced), ["span request"]);
    assert_eq!(passing(LogLevel::Info, SpansWanted::OfTenants, work), ["span request"]);
    assert!(passing(LogLevel::Info, SpansWanted::OfTenants, untraced).is_empty());
}

#[test]
fn a_place_that_repeats_itself_is_held_back_but_not_at_debug() {
    let passed = passing(LogLevel::Debug, SpansWanted::None, || {
        for _ in 0..1_000 {
            tracing::warn!(target: "warn", "again");
            tracing::debug!(target: "debug", "again");
        }
    });
    let count = |what: &str| u32::try_from(passed.iter().filter(|line| line.contains(what)).count()).unwrap();
    assert_eq!(count("warn"), REPEATS_PER_WINDOW);
    assert_eq!(count("debug"), 1_000);
}

#[test]
fn a_check_for_a_missing_queue_of_rabbitmq_logs_no_error() {
    let closed = || tracing::error!(target: "lapin::channel", "Channel closed");
    assert!(passing(LogLevel::Info, SpansWanted::None, closed).is_empty());
    assert_eq!(passing(LogLevel::Trace, SpansWanted::None, closed).len(), 1);
}
