//! Tells a difference between two sides from chance.
//!
//! If both sides are alike, each bad case falls on the new side with the probability of that side's share of the work. The
//! evidence is the log of a likelihood ratio against this, less the price of having fitted the alternative to the data: the regret
//! bound of the Krichevsky-Trofimov mixture. The ratio of a mixture is a martingale, so by Ville's inequality the chance that it
//! *ever* exceeds `x` is at most `1 / x`, however often it is looked at.

/// The chance that a comparison of two equal sides finds any clear difference.
const FALSE_ALARM: f64 = 0.01;

/// Some observations.
#[derive(Debug, Clone, Copy, PartialEq, Default)]
pub struct Count {
    /// How many were stored. Only these are evidence.
    pub seen: u64,
    /// How many they stand for, which is more if they were sampled.
    pub weight: f64,
}

impl Count {
    pub(super) fn add(&mut self, other: Count) {
        self.seen = self.seen.saturating_add(other.seen);
        self.weight += other.weight;
    }

    pub(super) fn sum(counts: impl Iterator<Item = Count>) -> Count {
        let mut sum = Count::default();
        for count in counts {
            sum.add(count);
        }
        sum
    }

    fn mean_weight(self) -> Option<f64> {
        (self.seen > 0).then(|| self.weight / self.seen as f64)
    }
}

/// The bad cases among some work.
#[derive(Debug, Clone, Copy, PartialEq, Default)]
pub(super) struct Share {
    pub(super) bad: Count,
    pub(super) all: Count,
}

/// The same work on the new side and on the old one.
pub(super) type Pair = [Share; 2];

/// What some pairs show together.
#[derive(Debug, Clone, Copy, PartialEq, Default)]
pub(super) struct Contrast {
    /// The share of bad cases on the new side.
    pub(super) new: f64,
    /// The share on the old side, had it had the new side's mix of work.
    pub(super) old: f64,
    /// The evidence that the new side has more; 0 if it has not.
    pub(super) evidence: f64,
}

impl Contrast {
    /// Compares within each pair and adds up, so that a changed mix of work is no difference.
    pub(super) fn from_pairs(pairs: impl IntoIterator<Item = Pair>) -> Contrast {
        let mut work = 0.0;
        let mut bad = 0.0;
        let mut usual = 0.0;
        let mut cases = 0.0;
        let mut on_new = 0.0;
        let mut expected = 0.0;
        for [new, old] in pairs {
            let is_comparable = new.all.weight > 0.0 && old.all.weight > 0.0;
            if !is_comparable {
                continue;
            }
            work += new.all.weight;
            bad += new.bad.weight;
            usual += new.all.weight * old.bad.weight / old.all.weight;
            let unit = case_weight(new).max(case_weight(old));
            let both = (new.bad.weight + old.bad.weight) / unit;
            cases += both;
            on_new += new.bad.weight / unit;
            expected += both * new.all.weight / (new.all.weight + old.all.weight);
        }
        if work == 0.0 {
            return Contrast::default();
        }
        let ratio = likelihood_term(on_new, expected) + likelihood_term(cases - on_new, cases - expected);
        let evidence = if on_new > expected { ratio - 0.5 * f64::max(cases, 1.0).ln() - 2f64.ln() } else { 0.0 };
        Contrast { new: bad / work, old: usual / work, evidence: evidence.max(0.0) }
    }

    /// Whether the new share is at least `times` the old one, and at least `more` above it.
    pub(super) fn is_above(self, times: f64, more: f64) -> bool {
        // A share that is high already cannot multiply, but what is left of the good cases can shrink.
        (self.new >= self.old * times || (self.new <= 1.0 && (1.0 - self.new) * times <= 1.0 - self.old))
            && self.new - self.old >= more
    }
}

/// Computes one term of a log-likelihood ratio.
fn likelihood_term(found: f64, expected: f64) -> f64 {
    if found > 0.0 { found * (found / expected).ln() } else { 0.0 }
}

/// Returns the mean weight of a bad case, or else of any case.
///
/// Cases are counted in units of the more thinly sampled side, so a weight never adds evidence.
fn case_weight(side: Share) -> f64 {
    side.bad.mean_weight().or(side.all.mean_weight()).unwrap_or(1.0)
}

/// The evidence from which a difference is clear, when this many are tested.
pub(super) fn clear_from(tests: usize) -> f64 {
    (tests.max(1) as f64 / FALSE_ALARM).ln()
}
