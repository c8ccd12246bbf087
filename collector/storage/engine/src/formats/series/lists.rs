//! The list columns of a file with series, and the kinds of rows that fill them.

use crate::formats::series::pages::ListForm;

/// What a row holds. Its number in the file is that of its variant.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RowKind {
    Floats,
    Exponential,
    CustomBounds,
    Exemplars,
}

impl RowKind {
    pub(crate) const ALL: [RowKind; 4] =
        [RowKind::Floats, RowKind::Exponential, RowKind::CustomBounds, RowKind::Exemplars];
}

/// A set of kinds of rows.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct RowKinds(pub(crate) u8);

impl RowKinds {
    /// Rows of histograms.
    pub const HISTOGRAMS: RowKinds = RowKinds(0).with(RowKind::Exponential).with(RowKind::CustomBounds);
    /// Rows of floats or histograms.
    pub const SAMPLES: RowKinds = RowKinds::HISTOGRAMS.with(RowKind::Floats);
    /// Rows of exemplars.
    pub const EXEMPLARS: RowKinds = RowKinds(0).with(RowKind::Exemplars);
    /// All rows.
    pub const ALL: RowKinds = RowKinds::SAMPLES.with(RowKind::Exemplars);

    pub(crate) const fn with(self, kind: RowKind) -> RowKinds {
        RowKinds(self.0 | 1 << kind as u8)
    }

    pub(crate) fn has(self, kind: RowKind) -> bool {
        self.with(kind) == self
    }

    /// Whether the sets have a kind in common.
    pub fn meets(self, other: RowKinds) -> bool {
        self.0 & other.0 != 0
    }
}

/// A list column, in the order of the file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum List {
    Times,
    Numbers,
    Doubles,
    Starts,
    Hints,
    Scales,
    Bounds,
    RunSides,
    RunIndexes,
    RunFirsts,
    RunLengths,
    RunBases,
    Counts,
    FloatCounts,
    LabelCounts,
    LabelTexts,
}

/// Every file has the first three lists. Only an extended one has the others.
pub(crate) const BASIC_LISTS: usize = 3;
pub(crate) const LISTS: usize = 16;

impl List {
    pub(crate) const ALL: [(List, &'static str); LISTS] = [
        (List::Times, "times"),
        (List::Numbers, "numbers"),
        (List::Doubles, "doubles"),
        (List::Starts, "starts"),
        (List::Hints, "hints"),
        (List::Scales, "scales"),
        (List::Bounds, "bounds"),
        (List::RunSides, "run_sides"),
        (List::RunIndexes, "run_indexes"),
        (List::RunFirsts, "run_firsts"),
        (List::RunLengths, "run_lengths"),
        (List::RunBases, "run_bases"),
        (List::Counts, "counts"),
        (List::FloatCounts, "float_counts"),
        (List::LabelCounts, "label_counts"),
        (List::LabelTexts, "label_texts"),
    ];

    /// Its place among the leaves of the schema.
    pub(crate) fn leaf(self) -> usize {
        [6, 9, 10].get(self as usize).copied().unwrap_or(self as usize + 9)
    }

    pub(crate) fn form(self) -> ListForm {
        match self {
            List::Doubles | List::Bounds | List::FloatCounts => ListForm::Split,
            List::LabelTexts => ListForm::Texts,
            List::Numbers => ListForm::AlignedDeltas,
            List::Counts => ListForm::NarrowDeltas,
            List::Times
            | List::Starts
            | List::Hints
            | List::Scales
            | List::RunSides
            | List::RunIndexes
            | List::RunFirsts
            | List::RunLengths
            | List::RunBases
            | List::LabelCounts => ListForm::Deltas,
        }
    }
}

/// The lists of the row group that is being written.
#[derive(Default)]
pub(crate) struct GroupLists {
    /// The elements of all rows, concatenated. A text is represented by its end in `texts`.
    pub(crate) numbers: [Vec<u64>; LISTS],
    /// The elements of [`List::LabelTexts`], each behind its length.
    pub(crate) texts: Vec<u8>,
}

impl GroupLists {
    pub(crate) fn push(&mut self, list: List, number: i64) {
        self.numbers[list as usize].push(number.cast_unsigned());
    }

    pub(crate) fn extend(&mut self, list: List, numbers: impl Iterator<Item = i64>) {
        self.numbers[list as usize].extend(numbers.map(i64::cast_unsigned));
    }

    pub(crate) fn extend_doubles(&mut self, list: List, values: &[f64]) {
        self.numbers[list as usize].extend(values.iter().map(|value| value.to_bits()));
    }

    pub(crate) fn push_text(&mut self, text: &str) {
        self.texts.extend(u32::try_from(text.len()).expect("a label of an exemplar is short").to_le_bytes());
        self.texts.extend(text.as_bytes());
        self.numbers[List::LabelTexts as usize].push(self.texts.len() as u64);
    }

    /// The last element of a list, or 0.
    pub(crate) fn last(&self, list: List) -> i64 {
        self.numbers[list as usize].last().map_or(0, |number| number.cast_signed())
    }

    /// Its size in samples, each of which is two numbers.
    pub(crate) fn weight(&self) -> usize {
        (self.numbers.iter().map(Vec::len).sum::<usize>() + self.texts.len() / size_of::<u64>()) / 2
    }
}
