use super::*;

fn minute(number: i64) -> Timestamp {
    Timestamp::from_millis(number * 60_000)
}

fn state(shortfall: &Shortfall, at: i64) -> Option<AlertState> {
    shortfall.alert(Language::English, minute(at)).map(|alert| alert.state)
}

#[test]
fn checks_that_cannot_examine_everything_examine_less_and_raise_an_alert() {
    let mut shortfall = Shortfall::default();
    assert_eq!(shortfall.candidates_max(minute(0)), usize::MAX);
    let cut_short = FindingsResult { cut_short: Some(CutShort::Deadline), ..FindingsResult::default() };
    let reduced = FindingsResult { has_more: true, ..FindingsResult::default() };
    assert!(!shortfall.note_check(&cut_short, 0, minute(0)));
    assert_eq!(shortfall.candidates_max(minute(1)), REDUCED_CANDIDATES_MAX);
    assert!(!shortfall.note_check(&reduced, 0, minute(1)));
    assert!(shortfall.note_check(&reduced, 0, minute(2)));
    assert_eq!(state(&shortfall, 2), Some(AlertState::Firing));

    assert_eq!(shortfall.candidates_max(minute(10)), usize::MAX);
    assert!(shortfall.note_check(&FindingsResult::default(), 0, minute(10)));
    assert_eq!(state(&shortfall, 11), Some(AlertState::Resolved { at_ms: minute(10).as_millis() }));
    assert_eq!(state(&shortfall, 30), None);
}

#[test]
fn the_limit_of_open_incidents_raises_an_alert() {
    let mut shortfall = Shortfall::default();
    for (open_count, want) in [(OPEN_INCIDENTS_MAX - 1, None), (OPEN_INCIDENTS_MAX, Some(AlertState::Firing))] {
        for _ in 0..SHORT_CHECKS_MIN {
            shortfall.note_check(&FindingsResult::default(), open_count, minute(0));
        }
        assert_eq!(state(&shortfall, 0), want);
    }
}

#[test]
fn metrics_that_cannot_be_read_raise_an_alert() {
    let mut shortfall = Shortfall::default();
    for _ in 0..SHORT_CHECKS_MIN {
        shortfall.note_check(&FindingsResult { lacks_metrics: true, ..FindingsResult::default() }, 0, minute(0));
    }
    assert_eq!((state(&shortfall, 0), shortfall.candidates_max(minute(0))), (Some(AlertState::Firing), usize::MAX));
}
