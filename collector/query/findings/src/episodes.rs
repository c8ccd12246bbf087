//! Tells an episode from chance: a stretch of time in which far more is bad than in all the rest.
//!
//! The time is cut into cells. The chosen stretch is the one whose counts would be least likely if bad events were
//! spread evenly: Kulldorff's spatial scan statistic, in one dimension. It needs no threshold for each service, finds
//! few failures among few requests as well as many among many, and does not depend on the request rate.

use std::ops::Range;

/// The log-likelihood ratio that an episode needs over chance. There are some 7,000 stretches to choose from; chance
/// alone reaches this about once in a thousand series.
pub(crate) const LIKELIER: f64 = 12.0;
/// The threshold for a stretch that another episode has already named. With only one stretch to test, less evidence is
/// as reliable.
pub(crate) const LIKELIER_CONFIRMING: f64 = 4.0;
/// Fewer bad events are not an episode, whatever their share.
/// Among otherwise flawless work, even one or two failures can have a high likelihood ratio.
pub(crate) const BAD_MIN: u64 = 3;
/// The share of bad events within an episode is at least this many times that outside.
/// In busy work even a slight change is statistically significant, so the likelihood ratio alone is not enough.
const TIMES_MORE: f64 = 3.0;
/// A cell next to an episode belongs to it when its share is this many times that outside: the first and the last
/// moments of an episode seldom fill a cell.
const TIMES_MORE_BESIDE: f64 = 10.0;
/// Most episodes that are taken out of one series, and most that are returned.
const TAKEN_MAX: usize = 12;
const EPISODES_MAX: usize = 4;
/// A rise has at least this many bad events, and this many times the share outside.
const RISE_BAD_MIN: u64 = 5;
/// A fault of one attribute value is missed if it raises the bad events of its operation by less (docs/design/findings.md#outliers).
const RISE_TIMES_MORE: f64 = 1.5;
/// More evidence than this does not make a rise more interesting: busy work is never quite even.
const RISE_LIKELIER_MAX: f64 = 24.0;
/// The log-likelihood ratio that sets one value's spans apart. The value was chosen among many, so it needs more.
const LIKELIER_APART: f64 = 14.0;

/// Fewer events are no baseline.
const CALM_EVENTS_MIN: u64 = 20;

/// The events in a cell, and how many of them were bad.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct Cell {
    pub(crate) all: u64,
    pub(crate) bad: u64,
}

/// A stretch of cells.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct Episode {
    pub(crate) from: usize,
    /// The first cell after it.
    pub(crate) until: usize,
    /// Its counts.
    pub(crate) within: Cell,
    /// How much likelier than chance, as a logarithm.
    pub(crate) likelier: f64,
}

impl Episode {
    pub(crate) fn meets(&self, other: &Episode) -> bool {
        self.from < other.until && other.from < self.until
    }

    /// Adds the adjacent cells that are far worse than the rest. Other episodes make the rest look bad, so a cell also
    /// belongs if it differs from the `calm` cells by more than a stray failure could.
    fn widen(&mut self, cells: &[Cell], calm: &[Cell]) {
        let total = sum(cells);
        let calm_total = sum(calm);
        let belongs = |at: usize, within: Cell| {
            let others = calm_total.without(calm[at]);
            stands_out(cells[at], total.without(within.and(cells[at])))
                || (stands_out(calm[at], others) && likelier(calm[at], others) >= LIKELIER_CONFIRMING)
        };
        if self.from > 0 && belongs(self.from - 1, self.within) {
            self.from -= 1;
            self.within = self.within.and(cells[self.from]);
        }
        if self.until < cells.len() && belongs(self.until, self.within) {
            self.within = self.within.and(cells[self.until]);
            self.until += 1;
        }
    }
}

/// Whether a cell beside an episode has a clearly higher bad share than the rest.
fn stands_out(cell: Cell, rest: Cell) -> bool {
    cell.bad > 0 && cell.share() >= TIMES_MORE_BESIDE * rest.share()
}

/// The episodes that reach into the range, which begins with cell `range_from`, the earliest first. One that was
/// already going on in the first cell is left out, because its start is unknown. `least` is the
/// log-likelihood ratio that each needs.
pub(crate) fn episodes(cells: &[Cell], range_from: usize, least: f64) -> Vec<Episode> {
    if cells.iter().all(|cell| cell.bad == 0) {
        return Vec::new();
    }
    let begins = cells.iter().position(|cell| cell.all > 0).unwrap_or(0);
    let (mut found, calm) = taken_out(cells, least);
    found.sort_by_key(|episode| episode.from);
    // One that got worse, or better, is still one.
    found.dedup_by(|next, known| {
        let is_one = next.from <= known.until;
        if is_one {
            known.until = known.until.max(next.until);
            known.within = known.within.and(next.within);
            known.likelier = known.likelier.max(next.likelier);
        }
        is_one
    });
    // Widening comes before the test of the start: an episode that then reaches the first cell with data has no
    // baseline.
    for episode in &mut found {
        episode.widen(cells, &calm);
    }
    found.retain(|episode| episode.from > begins && episode.until > range_from);
    // The latest one may have only just begun, and is kept beside the clearest ones.
    let latest = found.pop();
    found.sort_by(|left, right| right.likelier.total_cmp(&left.likelier));
    found.truncate(EPISODES_MAX - 1);
    found.extend(latest);
    found.sort_by_key(|episode| episode.from);
    found
}

/// The stretch outside the `known` episodes in which the share of bad events rose most, if its log-likelihood ratio is at
/// least `least`. Its `likelier` only ranks it among other rises. It is a reason to look closer, not a finding.
///
/// This runs several times for every operation, so it does not try every stretch. It finds the one with the greatest
/// excess over a share, and repeats that with the share that best separates this stretch from the rest.
pub(crate) fn rise(mut cells: Vec<Cell>, known: &[Episode], range_from: usize, least: f64) -> Option<Episode> {
    for episode in known {
        cells[episode.from..episode.until].fill(Cell::default());
    }
    let total = Some(sum(&cells)).filter(|total| total.bad >= RISE_BAD_MIN)?;
    let mut found = greatest_excess(&cells, total.share())?;
    // The next threshold is the logarithmic mean of the shares inside and outside. A cell above it is likelier under
    // the higher share than under the lower one.
    for _ in 0..3 {
        let times = Some(share_ratio(total, found.within)).filter(|times| *times > 1.0)?;
        found = greatest_excess(&cells, found.within.share() * (1.0 - 1.0 / times) / times.ln())?;
    }
    let likelier = log_ratio(found.within, total.without(found.within));
    let times = share_ratio(total, found.within);
    let begins = cells.iter().position(|cell| cell.all > 0)?;
    let is_rise = found.within.bad >= RISE_BAD_MIN && times >= RISE_TIMES_MORE && likelier >= least;
    (is_rise && found.from > begins && found.until > range_from)
        .then(|| Episode { likelier: likelier.min(RISE_LIKELIER_MAX) * times.ln(), ..found })
}

/// Divides the bad share of `within` by that of the rest of `total`.
///
/// Half an event stands in for none.
fn share_ratio(total: Cell, within: Cell) -> f64 {
    let without = total.without(within);
    within.share() * without.all as f64 / (without.bad as f64).max(0.5)
}

/// The clearest stretch of the range in which at least `share_min` is bad, with the counts of the calm cells before it.
///
/// This is for shares that are high already, where good events are evidence too. A stretch like several earlier ones is usual.
pub(crate) fn shift(mut cells: Vec<Cell>, range_from: usize, share_min: f64, least: f64) -> Option<(Episode, Cell)> {
    let begins = cells.iter().position(|cell| cell.all > 0)?;
    // Remove the clearest stretches one by one. Those that end before the range or have no baseline count as
    // precedents, and two precedents make the behaviour usual.
    let mut of_range: Option<Episode> = None;
    let mut earlier = 0;
    for _ in 0..EPISODES_MAX {
        let found = clearest_shift(&cells, share_min).filter(|found| found.likelier >= least);
        let Some(found) = found else { break };
        cells[found.from..found.until].fill(Cell::default());
        match &mut of_range {
            _ if found.until <= range_from || found.from <= begins => earlier += 1,
            // The latest one matters most.
            Some(known) if known.from > found.from => {}
            _ => of_range = Some(found),
        }
    }
    let found = of_range?;
    if earlier >= 2 {
        return None;
    }
    Some((found, sum(&cells[..found.from]))).filter(|(_, before)| before.all >= BAD_MIN)
}

/// Alternates between the best stretch for two shares, and the shares of that stretch.
fn clearest_shift(cells: &[Cell], share_min: f64) -> Option<Episode> {
    let total = Some(sum(cells)).filter(|total| total.bad >= BAD_MIN)?;
    let mut found = greatest_excess(cells, total.share().max(share_min * 0.9))?;
    for _ in 0..3 {
        let high = Cell::smoothed_share(found.within);
        let low = Cell::smoothed_share(total.without(found.within));
        // The border is the share at which a cell is equally likely under the high and the low share. It is kept near
        // the required minimum or above, so that slightly raised cells do not dilute the stretch.
        let of_bad = (high / low).ln();
        let of_good = ((1.0 - low) / (1.0 - high)).ln();
        let border = (high > low).then_some(of_good / (of_bad + of_good))?;
        found = greatest_excess(cells, border.max(share_min * 0.9))?;
    }
    let likelier = shifted(found.within, total.without(found.within));
    (found.within.bad >= BAD_MIN && found.within.share() >= share_min).then_some(Episode { likelier, ..found })
}

/// The binomial log-likelihood ratio of a higher share inside than outside; 0 if it is not higher.
pub(crate) fn shifted(within: Cell, without: Cell) -> f64 {
    if without.all == 0 || within.share() <= without.share() {
        return 0.0;
    }
    log_ratio(within, without) + log_ratio(within.inverted(), without.inverted())
}

/// The stretch with the most bad events beyond a share (Kadane's algorithm).
pub(crate) fn greatest_excess(cells: &[Cell], share: f64) -> Option<Episode> {
    let mut best = None;
    let mut from = 0;
    let mut excess = 0.0;
    for (at, cell) in cells.iter().enumerate() {
        if excess <= 0.0 {
            from = at;
            excess = 0.0;
        }
        excess += cell.bad as f64 - cell.all as f64 * share;
        if excess > best.as_ref().map_or(0.0, |(most, _)| *most) {
            best = Some((excess, from..at + 1));
        }
    }
    best.map(|(_, at)| Episode { from: at.start, until: at.end, within: sum(&cells[at]), likelier: 0.0 })
}

/// The longest run of cells before `until` without an episode, if there was an episode and the run has enough events.
pub(crate) fn calm_cells(cells: &[Cell], until: usize) -> Option<Range<usize>> {
    let (earlier, _) = taken_out(&cells[..until], LIKELIER);
    if earlier.is_empty() {
        return None;
    }
    // The cells next to an episode may hold its first or last moments.
    let is_calm = |cell: usize| earlier.iter().all(|episode| cell + 1 < episode.from || cell > episode.until);
    let longest = runs(0..until, is_calm).max_by_key(|run| sum(&cells[run.clone()]).all)?;
    (sum(&cells[longest.clone()]).all >= CALM_EVENTS_MIN).then_some(longest)
}

/// The counts outside all episodes.
pub(crate) fn calm_baseline(cells: &[Cell]) -> Cell {
    sum(&taken_out(cells, LIKELIER).1)
}

/// Whether the spans of one value went clearly worse than others. Most of them may be bad, so the good ones are evidence
/// too.
pub(crate) fn is_apart(own: Cell, others: Cell) -> bool {
    likelier(own, others) > 0.0 && shifted(own, others) >= LIKELIER_APART
}

/// All episodes in no order, and the cells without them: the calm times.
fn taken_out(cells: &[Cell], least: f64) -> (Vec<Episode>, Vec<Cell>) {
    let mut rest = cells.to_vec();
    let mut found = Vec::new();
    while let Some(mut episode) = strongest(&rest, least)
        && found.len() < TAKEN_MAX
    {
        // Two episodes with a calm time between them look like one when there is nothing bad outside.
        while let Some(part) = strongest(&rest[episode.from..episode.until], least.max(LIKELIER)) {
            episode = Episode { from: episode.from + part.from, until: episode.from + part.until, ..part };
        }
        // The rest is compared with calm times only.
        rest[episode.from..episode.until].fill(Cell::default());
        found.push(episode);
    }
    (found, rest)
}

fn strongest(cells: &[Cell], least: f64) -> Option<Episode> {
    let total = Some(sum(cells)).filter(|total| total.bad >= BAD_MIN)?;
    // Counts are far below 2^53.
    let all_bad = total.bad as f64;
    let share = total.share();
    let mut best: Option<Episode> = None;
    // Pearson's chi-squared is never below the likelihood ratio, and rules out most stretches without a logarithm.
    let is_chance =
        |excess: f64, expected: f64| excess * excess * all_bad < (least - 1.0) * expected * (all_bad - expected);
    // The greatest excess of any stretch that begins at `from`, and the bad events that are expected from there on.
    let mut excess_max: f64 = 0.0;
    let mut expected_max = 0.0;
    for (from, first) in cells.iter().enumerate().rev() {
        excess_max = excess_max.max(0.0) + first.bad as f64 - first.all as f64 * share;
        expected_max += first.all as f64 * share;
        // An episode begins and ends with something bad.
        if first.bad == 0 || excess_max <= 0.0 {
            continue;
        }
        let mut within = Cell::default();
        for (until, cell) in (from + 1..).zip(&cells[from..]) {
            within = within.and(*cell);
            if cell.bad == 0 || within.bad < BAD_MIN {
                continue;
            }
            let expected = within.all as f64 * share;
            // The required excess is concave in the length. If it is out of reach here and at the end, it is in between too.
            if is_chance(excess_max, expected) && is_chance(excess_max, expected_max) {
                break;
            }
            if is_chance(within.bad as f64 - expected, expected) {
                continue;
            }
            let likelier = likelier(within, total.without(within));
            // Of equally clear stretches, the earliest is taken.
            if likelier >= least && best.is_none_or(|best| (likelier, best.from) > (best.likelier, from)) {
                best = Some(Episode { from, until, within, likelier });
            }
        }
    }
    best
}

/// Whether the share of bad events is too much higher during a stretch than outside it to be chance.
pub(crate) fn is_clear(during: Cell, outside: Cell) -> bool {
    during.bad >= BAD_MIN && likelier(during, outside) >= LIKELIER
}

/// Like [`is_clear`], for work that the failed traces of a clear episode lead to. It often has fewer spans than its caller, because they
/// are exported later or a circuit breaker is open; the higher bar would then blame the caller.
pub(crate) fn is_confirmed(during: Cell, outside: Cell) -> bool {
    during.bad >= BAD_MIN && likelier(during, outside) >= LIKELIER_CONFIRMING
}

/// Like [`is_confirmed`], for work that the traces of a [`rise`] lead to.
pub(crate) fn is_higher(during: Cell, outside: Cell) -> bool {
    during.share() > outside.share() && log_ratio(during, outside) >= LIKELIER_CONFIRMING / 2.0
}

/// Whether far more is bad during another series' episode than in calm times. Other episodes do not count as calm:
/// several may hit the same work.
pub(crate) fn is_clear_in(episode: Episode, cells: &[Cell], is_enough: fn(Cell, Cell) -> bool) -> bool {
    let during = episode.from..episode.until;
    let within = sum(&cells[during.clone()]);
    let is_clear_of = |mut others: Vec<Cell>| {
        others[during.clone()].fill(Cell::default());
        is_enough(within, sum(&others))
    };
    is_clear_of(cells.to_vec()) || is_clear_of(taken_out(cells, LIKELIER).1)
}

/// The [`log_ratio`] if the share inside is far higher than outside, and else 0.
pub(crate) fn likelier(within: Cell, without: Cell) -> f64 {
    // Shares are compared without dividing, because this runs for every stretch of every operation.
    let is_rare = (within.bad as f64 * without.all as f64) < TIMES_MORE * without.bad as f64 * within.all as f64;
    if is_rare || without.all == 0 || (within.all == 0 && without.bad > 0) {
        return 0.0;
    }
    log_ratio(within, without)
}

/// The log-likelihood ratio of separate shares inside and outside over one share for all.
fn log_ratio(within: Cell, without: Cell) -> f64 {
    let all = within.and(without).share();
    // Counts are far below 2^53.
    let part = |cell: Cell| if cell.bad == 0 { 0.0 } else { cell.bad as f64 * (cell.share() / all).ln() };
    part(within) + part(without)
}

/// The longest runs of cells that have a property.
pub(crate) fn runs(cells: Range<usize>, has: impl Fn(usize) -> bool) -> impl Iterator<Item = Range<usize>> {
    let mut from = cells.start;
    std::iter::from_fn(move || {
        let start = (from..cells.end).find(|cell| has(*cell))?;
        from = (start..cells.end).find(|cell| !has(*cell)).unwrap_or(cells.end);
        Some(start..from)
    })
}

pub(crate) fn sum(cells: &[Cell]) -> Cell {
    cells.iter().fold(Cell::default(), |sum, cell| sum.and(*cell))
}

impl Cell {
    pub(crate) fn and(self, other: Cell) -> Cell {
        Cell { all: self.all.saturating_add(other.all), bad: self.bad.saturating_add(other.bad) }
    }

    pub(crate) fn without(self, part: Cell) -> Cell {
        Cell { all: self.all.saturating_sub(part.all), bad: self.bad.saturating_sub(part.bad) }
    }

    /// The same events, with the good ones as the bad ones.
    pub(crate) fn inverted(self) -> Cell {
        Cell { all: self.all, bad: self.all.saturating_sub(self.bad) }
    }

    /// The counts where every `events` events are one observation.
    pub(crate) fn divided_by(self, events: f64) -> Cell {
        Cell { all: whole(self.all as f64 / events), bad: whole(self.bad as f64 / events) }
    }

    /// A share that is never 0 or 1.
    pub(crate) fn smoothed_share(self) -> f64 {
        (self.bad as f64 + 0.5) / (self.all as f64 + 1.0)
    }

    pub(crate) fn share(self) -> f64 {
        if self.all == 0 { 0.0 } else { self.bad as f64 / self.all as f64 }
    }
}

/// The nearest whole number that is not negative.
#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "the cast saturates")]
pub(crate) fn whole(number: f64) -> u64 {
    number.round() as u64
}

#[cfg(test)]
mod tests;
