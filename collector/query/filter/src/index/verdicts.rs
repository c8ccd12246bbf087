//! The verdicts of one search term on the shapes of a part, computed once for all workers of a scan.

use super::MessageFacts;
use crate::bitmap::RowBitmap;
use crate::limits::OPEN_GROUPS_MAX;
use basics::Reservation;
use parking_lot::Mutex;
use std::collections::HashMap;
use std::sync::Arc;
use text_index::{EscapedWords, NEEDLES_MAX, NeedleSet, ShapeResult};

/// The verdicts that the workers of one scan share, term by term. It must not outlive the scan's row groups, whose
/// addresses identify their parts.
#[derive(Debug, Default)]
pub struct SharedVerdicts(Mutex<Vec<Arc<VerdictCache>>>);

/// The verdicts of one term, by part. Few parts are read at a time.
#[derive(Debug, Default)]
pub(super) struct VerdictCache(Mutex<HashMap<(usize, EscapedWords), Arc<Slot>>>);

/// Locked while a worker computes the verdicts.
type Slot = Mutex<Option<Arc<Verdicts>>>;

/// The verdicts on a part's shapes, and their memory.
#[derive(Debug)]
pub(super) struct Verdicts {
    by_shape: Vec<Verdict>,
    has_always: bool,
    /// Bit n is set when a shape has the verdict n, which is a set of needles.
    open_sets: u64,
    _memory: Option<Reservation>,
}

/// The verdict on a shape: a bit for each needle that can only occur with the help of variables, or one of the special
/// values.
type Verdict = u8;

const NEVER: Verdict = 1 << 7;
const ALWAYS: Verdict = 1 << 6;
const _: () = assert!(NEEDLES_MAX <= 6);

impl SharedVerdicts {
    pub(super) fn for_test(&self, number: usize) -> Arc<VerdictCache> {
        let mut caches = self.0.lock();
        let count = caches.len().max(number + 1);
        caches.resize_with(count, Arc::default);
        caches[number].clone()
    }
}

impl VerdictCache {
    /// The verdicts for a part, and how many shapes this call judged for them. Waits if another worker is judging them.
    pub(super) fn get(
        &self,
        part: usize,
        escaped: EscapedWords,
        evaluate: impl FnOnce() -> Option<Verdicts>,
    ) -> Option<(Arc<Verdicts>, usize)> {
        let slot = {
            let mut slots = self.0.lock();
            // Keep as many parts as can have open row groups; earlier ones are finished, or are judged again.
            if slots.len() >= 2 * OPEN_GROUPS_MAX && !slots.contains_key(&(part, escaped)) {
                slots.clear();
            }
            slots.entry((part, escaped)).or_default().clone()
        };
        let mut slot = slot.lock();
        if let Some(known) = &*slot {
            return Some((known.clone(), 0));
        }
        let verdicts = slot.insert(Arc::new(evaluate()?));
        Some((verdicts.clone(), verdicts.by_shape.len()))
    }
}

impl Verdicts {
    pub(super) fn new(shapes: u32, result: ShapeResult, memory: Reservation) -> Verdicts {
        let has_always = !result.always.is_empty();
        let open_sets = result.depends.iter().fold(0, |sets, (_, needles)| sets | 1 << needles);
        let mut by_shape = vec![NEVER; shapes as usize];
        for (number, verdict) in result.always.into_iter().map(|number| (number, ALWAYS)).chain(result.depends) {
            if let Some(index) = by_shape.get_mut(number as usize) {
                *index = verdict;
            }
        }
        Verdicts { by_shape, has_always, open_sets, _memory: Some(memory) }
    }

    /// For a part whose shapes cannot be read: the texts decide, whatever their variables.
    pub(super) fn all_open() -> Verdicts {
        Verdicts { by_shape: Vec::new(), has_always: false, open_sets: 1, _memory: None }
    }

    /// False when no message with a shape matches, where these needles are in no variable.
    pub(super) fn may_match(&self, absent: NeedleSet) -> bool {
        self.has_always || (0..ALWAYS).any(|needles| self.open_sets >> needles & 1 == 1 && needles & absent == 0)
    }

    /// Decides the candidates of a slice by the numbers of their shapes, where these needles are in no variable.
    pub(super) fn for_records(&self, numbers: &[u32], candidates: RowBitmap, absent: NeedleSet) -> MessageFacts {
        let mut known = MessageFacts { passed: RowBitmap::EMPTY, open: RowBitmap::EMPTY };
        for (word, numbers) in numbers.chunks(u64::BITS as usize).enumerate() {
            let wanted = candidates.word(word);
            if wanted == 0 {
                continue;
            }
            let mut verdicts = [NEVER; u64::BITS as usize];
            for (verdict, number) in verdicts.iter_mut().zip(numbers) {
                // Only damage leaves a number without a verdict; the text decides then.
                *verdict = self.by_shape.get(*number as usize).copied().unwrap_or_default();
            }
            if verdicts.iter().fold(NEVER, |all, verdict| all & verdict) == NEVER {
                continue;
            }
            known.passed.set_word(word, wanted & verdict_bits(&verdicts, |verdict| verdict == ALWAYS));
            known
                .open
                .set_word(word, wanted & verdict_bits(&verdicts, |verdict| verdict & (NEVER | ALWAYS | absent) == 0));
        }
        known
    }
}

/// One bit for each verdict that passes a test, lowest first. It has no branch, so that it becomes vector instructions.
#[inline]
fn verdict_bits(verdicts: &[Verdict; u64::BITS as usize], test: impl Fn(Verdict) -> bool) -> u64 {
    let mut flags = [0; u64::BITS as usize];
    for (flag, verdict) in flags.iter_mut().zip(verdicts) {
        *flag = u8::from(test(*verdict));
    }
    flags.as_chunks::<8>().0.iter().rev().fold(0, |bits, eight| bits << 8 | pack_flags(eight))
}

/// Packs eight bytes that are 0 or 1 into eight bits.
///
/// The product has the lowest bit of each of the eight bytes in its highest byte.
fn pack_flags(eight: &[u8; 8]) -> u64 {
    u64::from_le_bytes(*eight).wrapping_mul(0x0102_0408_1020_4080) >> 56
}
