use super::*;

#[test]
fn steps_are_four_between_a_number_and_its_double() {
    for step in 8..252 {
        assert_eq!(duration_step(nanos_of_step(step)), step);
    }
    assert_eq!(duration_step(-5), duration_step(0));
    assert!(duration_step(1_000_000) < duration_step(1_300_000));
    assert_eq!(duration_step(i64::MAX), 251);
}

#[test]
fn slow_is_what_a_person_feels_and_would_write() {
    assert_eq!([rounded_up(53_687_091), rounded_up(99_100_000), rounded_up(7)], [54_000_000, 100_000_000, 7]);
}

/// A cell in which all spans took so long.
fn cell(all: u64, nanos: i64) -> Spans {
    Spans {
        succeeded: Slot { spans: all, steps: vec![(duration_step(nanos), all)], example: None },
        ..Spans::default()
    }
}

#[test]
fn an_episode_does_not_count_itself_as_usual() {
    let slow = |from: usize| {
        let cells = (0..100).map(|number| (number, cell(50, if number < from { 5_000_000 } else { 900_000_000 })));
        TimeSeries { cells: cells.collect(), ..TimeSeries::default() }.slow_nanos().unwrap()
    };
    assert_eq!([slow(40), slow(2)], [slow(100); 2]);
    assert!((50_000_000..60_000_000).contains(&slow(40)), "{}", slow(40));
    assert_eq!(TimeSeries { cells: vec![(1, cell(1, 5))], ..TimeSeries::default() }.slow_nanos(), None);
}

#[test]
fn examples_are_spread_over_the_time_and_stay_while_it_grows() {
    let cells =
        (0..100u8).map(|number| (usize::from(number), Spans { failed_in: Some((0, [number; 16])), ..cell(1, 1) }));
    let series = TimeSeries { cells: cells.collect(), ..TimeSeries::default() };
    for until in [57, 60, 64] {
        let found: Vec<u8> = series.examples(20..until, None, 5).iter().map(|example| example.trace[0]).collect();
        assert_eq!(found, [24, 32, 40, 48, 56]);
    }
}
