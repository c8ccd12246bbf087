use super::*;
use basics::Timestamp;
use insights::grid::{CELLS, Grid};
use model::TimeRange;

/// Cells of 100 each; `bad` gives the number of bad ones in a cell.
fn series(bad: impl Fn(usize) -> u64) -> Vec<Cell> {
    (0..CELLS).map(|cell| Cell { all: 100, bad: bad(cell) }).collect()
}

#[track_caller]
fn check(cells: &[Cell], wanted: &[(usize, usize)]) {
    let found: Vec<(usize, usize)> =
        episodes(cells, CELLS / 2, LIKELIER).iter().map(|episode| (episode.from, episode.until)).collect();
    assert_eq!(found, wanted);
}

#[test]
fn an_episode_begins_and_ends_where_the_share_of_bad_ones_changes() {
    check(&series(|cell| if (90..98).contains(&cell) { 80 } else { 0 }), &[(90, 98)]);
    check(&series(|cell| if cell >= 110 { 5 } else { u64::from(cell % 10 == 0) }), &[(110, 120)]);
}

#[test]
fn one_that_comes_again_is_found_each_time() {
    let twice = |cell| if (70..75).contains(&cell) || (100..105).contains(&cell) { 60 } else { 0 };
    check(&series(twice), &[(70, 75), (100, 105)]);
}

#[test]
fn an_earlier_episode_does_not_hide_the_first_moments_of_a_later_one() {
    let twice = |cell| match cell {
        20..26 | 115.. => 100,
        114 => 2,
        _ => 0,
    };
    check(&series(twice), &[(114, 120)]);
}

#[test]
fn one_that_gets_worse_is_one() {
    let grows = |cell| match cell {
        80..85 => 15,
        85..95 => 95,
        95..99 => 12,
        _ => 0,
    };
    check(&series(grows), &[(80, 99)]);
}

#[test]
fn work_that_is_hit_again_and_again_is_held_against_calm_times() {
    let often = series(|cell| if (20..60).contains(&cell) || (80..85).contains(&cell) { 40 } else { 0 });
    let during = |from, until| Episode { from, until, within: Cell::default(), likelier: 0.0 };
    assert!(is_clear_in(during(80, 85), &often, is_clear));
    assert!(!is_clear_in(during(90, 95), &often, is_clear));
    assert!(!is_clear_in(during(80, 85), &series(|_| 40), is_clear), "it is always so");
}

#[test]
fn its_first_and_last_moments_belong_to_it() {
    let ramp = |cell| match cell {
        80 | 90 => 1,
        81..90 => 90,
        _ => 0,
    };
    check(&series(ramp), &[(80, 91)]);
}

#[test]
fn a_few_more_than_always_are_chance() {
    assert!(!is_clear(Cell { all: 217, bad: 2 }, Cell { all: 2_337, bad: 6 }));
    assert!(is_clear(Cell { all: 217, bad: 40 }, Cell { all: 2_337, bad: 6 }));
    assert!(!is_clear(Cell { all: 10, bad: 10 }, Cell::default()), "there is nothing to compare with");
}

#[test]
fn what_was_there_all_along_or_ended_before_the_range_is_none() {
    check(&series(|_| 0), &[]);
    check(&series(|cell| 3 + (cell as u64 * 7) % 5), &[]);
    check(&series(|cell| if (20..30).contains(&cell) { 90 } else { 0 }), &[]);
    // It may have begun at any time before.
    check(&series(|cell| if cell < 80 { 90 } else { 0 }), &[]);
}

#[test]
fn one_that_began_before_the_range_and_goes_on_in_it_is_found() {
    check(&series(|cell| if (50..70).contains(&cell) { 90 } else { 1 }), &[(50, 70)]);
}

#[test]
fn few_among_few_are_an_episode_when_they_come_together() {
    let quiet = |together: bool| -> Vec<Cell> {
        let bad = |cell: usize| if together { (100..104).contains(&cell) } else { cell % 30 == 5 };
        (0..CELLS).map(|cell| Cell { all: 1, bad: u64::from(bad(cell)) }).collect()
    };
    check(&quiet(true), &[(100, 104)]);
    check(&quiet(false), &[]);
}

#[test]
fn time_before_the_first_record_is_no_calm_time() {
    let young = |from: usize| -> Vec<Cell> {
        (0..CELLS)
            .map(|cell| if cell < 60 { Cell::default() } else { Cell { all: 1, bad: u64::from(cell >= from) } })
            .collect()
    };
    check(&young(60), &[]);
    check(&young(90), &[(90, 120)]);
}

#[test]
fn cells_begin_at_whole_minutes_wherever_the_time_begins() {
    let hour = 3_600_000_000_000i64;
    let second = 1_000_000_000i64;
    let examined = 500_000 * hour + 17 * 60 * second;
    for passed in (1..1_800).step_by(7) {
        let now = examined + passed * second;
        let grid = Grid::over(TimeRange { start: Timestamp(now - 2 * hour), end: Timestamp(now + 1) });
        let cell = grid.cell(examined).unwrap();
        assert_eq!((grid.time(cell), grid.time(cell + 1)), (Timestamp(examined), Timestamp(examined + 60 * second)));
        assert!(grid.cell(now).is_some() && grid.cell(now - 2 * hour - 60 * second).is_none());
    }
}

#[test]
fn a_cell_weighs_as_much_as_it_has_had_time() {
    let minute = 60_000_000_000i64;
    let grid = Grid::over(TimeRange { start: Timestamp(0), end: Timestamp(100 * minute + minute / 4) });
    assert_eq!([0, 99, 100].map(|cell| grid.weight(cell)), [1_000, 1_000, 250]);
}

#[test]
fn all_of_time_has_its_cells() {
    let all = Grid::over(TimeRange { start: Timestamp::MIN, end: Timestamp::MAX });
    assert!(all.cell(0).is_some());
}

#[test]
fn no_stretch_is_clearer_than_the_strongest() {
    for seed in 0..300 {
        let mut chance = testkit::faulty_disk::Chance::new(seed);
        let raised = chance.index(30)..chance.index(50);
        let noise = 1 + chance.number() % 6;
        let rise = 1 + chance.number() % 30;
        let mut cells = Vec::new();
        for cell in 0..30 {
            let bad = chance.number() % if raised.contains(&cell) { rise } else { noise };
            cells.push(Cell { all: bad + chance.number() % 200, bad });
        }
        let total = sum(&cells);
        let stretches = (1..=cells.len()).flat_map(|length| cells.windows(length));
        let counts = stretches.filter(|stretch| stretch[0].bad > 0 && stretch[stretch.len() - 1].bad > 0).map(sum);
        let ratios =
            counts.filter(|within| within.bad >= BAD_MIN).map(|within| likelier(within, total.without(within)));
        let clearest = ratios.filter(|ratio| *ratio >= LIKELIER).max_by(f64::total_cmp);
        assert_eq!(strongest(&cells, LIKELIER).map(|episode| episode.likelier), clearest, "seed {seed}");
    }
}
