//! Writes a frozen head as parts: one for each tenant and day, with the series sorted by their labels.

use crate::head::Slot;
use crate::open_samples::SampleRanges;
use basics::{Disk, TenantId};
use engine::series::{
    LabelTexts, RowKinds, SeriesColumns, SeriesSettings, SeriesWriter, WrittenSeries, compare_labels,
};
use engine::{PartError, SealWriter, StoreError};
use model::{Exemplar, LabelSet, Samples};
use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::hash::{BuildHasherDefault, Hasher};
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;

const MILLIS_PER_DAY: i64 = 86_400_000;

/// A series of the head: its slot, and its birth, which tells whether the slot was reused.
pub(crate) struct SortedSeries {
    index: u32,
    birth: u32,
}

/// Writes the samples of all slots, which came from `positions` of the write-ahead log. Updates `order`, the sorted series of the
/// previous seal.
pub(crate) fn write_slots(
    slots: &[Slot],
    order: &mut Vec<SortedSeries>,
    positions: &Range<u64>,
    settings: SeriesSettings,
    out: &mut SealWriter<'_>,
) -> Result<(), StoreError> {
    *order = in_order(slots, std::mem::take(order));
    let mut tenants: BTreeMap<TenantId, Vec<&Slot>> = BTreeMap::new();
    for ordered in order.iter() {
        let slot = &slots[ordered.index as usize];
        if slot.open.is_some() {
            tenants.entry(slot.tenant).or_default().push(slot);
        }
    }
    for (tenant, series) in tenants {
        let mut long = long_series(&series);
        for day in days(&series) {
            out.write_part(tenant, day, &mut |disk, dir| {
                let written = write_day(disk, dir, &series, &mut long, day, settings)?;
                Ok(written.map(|written| written.into_part(positions.clone())))
            })?;
        }
    }
    Ok(())
}

fn write_day<'a>(
    disk: &dyn Disk,
    dir: &Path,
    series: &[&'a Slot],
    long: &mut BTreeMap<usize, SampleRanges<'a>>,
    day: i32,
    settings: SeriesSettings,
) -> Result<Option<WrittenSeries>, PartError> {
    let start = i64::from(day) * MILLIS_PER_DAY;
    let range = (start, start + MILLIS_PER_DAY - 1);
    let of_day =
        series.iter().enumerate().filter_map(|(index, slot)| Some((index, &slot.labels, slot.open.as_deref()?)));
    let of_day = of_day.filter(|(_, _, open)| open.meets(RowKinds::ALL, range));
    let columns = of_day.clone().map(|(_, _, open)| open.columns()).max().unwrap_or(SeriesColumns::Basic);
    let mut writer = SeriesWriter::create(disk, dir, settings, columns)?;
    let mut texts = TextNumbers::default();
    let mut labels = Vec::new();
    let mut slice = Samples::default();
    for (index, label_set, open) in of_day {
        labels.clear();
        texts.number(writer.texts(), label_set, &mut labels);
        long.get_mut(&index).unwrap_or(&mut open.ranges()).unpack(range.0, range.1, &mut slice, &mut |samples| {
            writer.push(&labels, samples, 0..samples.times_ms.len())
        })?;
        writer.push_exemplars(&labels, &open.exemplars(range).cloned().collect::<Vec<Exemplar>>())?;
    }
    writer.finish(disk)
}

/// Sorts the series as a part stores them. Only new series are sorted into `order`, the result of the previous seal: comparing all
/// labels again would cost as much as packing the samples.
fn in_order(slots: &[Slot], order: Vec<SortedSeries>) -> Vec<SortedSeries> {
    let mut is_known = vec![false; slots.len()];
    let mut known = order;
    known.retain(|ordered| {
        let is_same =
            slots.get(ordered.index as usize).is_some_and(|slot| slot.birth == ordered.birth && !slot.is_free);
        if is_same {
            is_known[ordered.index as usize] = true;
        }
        is_same
    });
    let mut new: Vec<SortedSeries> = Vec::new();
    for (index, slot) in (0u32..).zip(slots) {
        if !is_known[index as usize] && slot.open.is_some() {
            new.push(SortedSeries { index, birth: slot.birth });
        }
    }
    if new.is_empty() {
        return known;
    }
    new.sort_unstable_by(|left, right| compare_series(slots, left, right));
    let mut all = Vec::with_capacity(known.len() + new.len());
    let mut known = known.into_iter().peekable();
    for new in new {
        while let Some(earlier) = known.next_if(|known| compare_series(slots, known, &new) == Ordering::Less) {
            all.push(earlier);
        }
        all.push(new);
    }
    all.extend(known);
    all
}

/// Orders series by tenant, then by labels.
fn compare_series(slots: &[Slot], left: &SortedSeries, right: &SortedSeries) -> Ordering {
    let left = &slots[left.index as usize];
    let right = &slots[right.index as usize];
    left.tenant.cmp(&right.tenant).then_with(|| compare_labels(&left.labels, &right.labels))
}

/// The series with samples of many days, by their index. Each day would otherwise read all their samples.
fn long_series<'a>(series: &[&'a Slot]) -> BTreeMap<usize, SampleRanges<'a>> {
    let mut long = BTreeMap::new();
    for (index, slot) in series.iter().enumerate() {
        let Some(open) = slot.open.as_deref() else { continue };
        if open.times_ms.1.saturating_sub(open.times_ms.0) > 2 * MILLIS_PER_DAY {
            let mut ranges = open.ranges();
            ranges.measure_lateness();
            long.insert(index, ranges);
        }
    }
    long
}

/// The days that the series have samples or exemplars of.
fn days(series: &[&Slot]) -> BTreeSet<i32> {
    let mut days = BTreeSet::new();
    for open in series.iter().filter_map(|slot| slot.open.as_deref()) {
        let first = day_from_ms(open.times_ms.0);
        let last = day_from_ms(open.times_ms.1);
        match last.saturating_sub(first) {
            0 | 1 => days.extend([first, last]),
            // The days between two distant samples may have none.
            _ => days.extend(open.each_time().map(day_from_ms)),
        }
        days.extend(open.exemplars((i64::MIN, i64::MAX)).map(|exemplar| day_from_ms(exemplar.time_ms)));
    }
    days
}

fn day_from_ms(time_ms: i64) -> i32 {
    let day = time_ms.div_euclid(MILLIS_PER_DAY);
    i32::try_from(day).unwrap_or(if day < 0 { i32::MIN } else { i32::MAX })
}

/// The numbers of label texts, by address. The head interns them, so equal texts have one address.
#[derive(Default)]
struct TextNumbers(HashMap<usize, u32, BuildHasherDefault<AddressHasher>>);

impl TextNumbers {
    fn number(&mut self, texts: &mut LabelTexts, labels: &LabelSet, numbers: &mut Vec<(u32, u32)>) {
        let mut number = |text: &Arc<str>| *self.0.entry(text.as_ptr().addr()).or_insert_with(|| texts.number(text));
        numbers.extend(labels.iter().map(|(name, value)| (number(name), number(value))));
    }
}

/// One multiplication spreads addresses well.
#[derive(Default)]
struct AddressHasher(u64);

impl Hasher for AddressHasher {
    fn write(&mut self, bytes: &[u8]) {
        for byte in bytes {
            self.write_u64(u64::from(*byte));
        }
    }

    fn write_usize(&mut self, address: usize) {
        self.write_u64(address as u64);
    }

    fn write_u64(&mut self, number: u64) {
        self.0 = (self.0 ^ number).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    }

    fn finish(&self) -> u64 {
        self.0 ^ self.0 >> 32
    }
}
