//! The forms that a column chunk may take, and the choice among them.
//!
//! No rule tells which encoding makes a column smallest: prices compress well as plain doubles and measurements when split
//! by byte; ids may repeat far apart, or never. So a chunk is now and then packed in each form that suits its type, and the
//! next chunks of its column take the smallest. Parquet names the encoding in each page, so row groups may differ.
//! The numbers of a shared column belong to other fields in each row group, so each of their chunks gets a trial.
//!
//! Start at [`Choice::pack`].

use super::values::{Kind, Numbers, Values};
use super::varied::is_varied;
use parquet::basic::Encoding;
use parquet::errors::Result;
use zstd::zstd_safe::CParameter;

/// A trial decides the form of this many chunks.
const CHUNKS_PER_TRIAL: u32 = 32;
/// A smaller chunk has too little to gain from a trial.
const TRIAL_BYTES_MIN: usize = 2 << 10;
/// The chunks of shared columns are small, but they are many.
const SHARED_TRIAL_BYTES_MIN: usize = 512;
/// Longer texts are not tried: a trial holds up to three chunks, and a single page would be slow to pick records from.
const TRIAL_TEXT_BYTES_MAX: usize = 1 << 20;
/// Later forms of a list are slower, so they must save one byte in this many.
const SAVED_SHARE_MIN: usize = 20;
/// A trial is repeated early when chunks have grown by one byte in this many.
const GROWN_SHARE_MAX: usize = 4;

/// How a chunk is packed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Form {
    pub(super) encoding: Encoding,
    pub(super) repeats: Repeats,
    /// The dictionary is sorted, instead of in order of appearance.
    pub(super) is_sorted: bool,
}

/// Which repeats zstd looks for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Repeats {
    /// Those that its level finds.
    Usual,
    /// Hardly any. Random digits only need short codes, and repeats that occur by chance slow down both directions.
    Few,
    /// Short ones too: the low bytes of a double with few decimals are one of few patterns.
    Short,
    /// Those anywhere in the row group, which then has one page.
    Distant,
}

impl Repeats {
    /// Zero stands for the value of the level.
    pub(super) fn parameters(self) -> [CParameter; 2] {
        let (hash_log, min_match) = match self {
            Repeats::Usual => (0, 0),
            Repeats::Few => (6, 7),
            Repeats::Short => (0, 5),
            Repeats::Distant => (17, 7),
        };
        [CParameter::HashLog(hash_log), CParameter::MinMatch(min_match)]
    }
}

const PLAIN: Form = Form { encoding: Encoding::PLAIN, repeats: Repeats::Usual, is_sorted: false };
const DICTIONARY: Form = Form { encoding: Encoding::RLE_DICTIONARY, ..PLAIN };
const SORTED: Form = Form { is_sorted: true, ..DICTIONARY };
const DELTA: Form = Form { encoding: Encoding::DELTA_BINARY_PACKED, ..PLAIN };
const SPLIT: Form = Form { encoding: Encoding::BYTE_STREAM_SPLIT, ..PLAIN };
const PREFIXED: Form = Form { encoding: Encoding::DELTA_BYTE_ARRAY, ..PLAIN };

const OF_NEAR_INTEGERS: &[Form] = &[DELTA, SPLIT];
const OF_INTEGERS: &[Form] = &[DICTIONARY, DELTA, SPLIT];
const OF_SHORT_INTEGERS: &[Form] = &[DICTIONARY, SPLIT];
const OF_DOUBLES: &[Form] =
    &[Form { repeats: Repeats::Short, ..PLAIN }, Form { repeats: Repeats::Short, ..SORTED }, SPLIT];
const OF_REPEATED_TEXTS: &[Form] = &[DICTIONARY, SORTED];
const OF_IDS: &[Form] = &[PLAIN, DICTIONARY, Form { repeats: Repeats::Distant, ..PLAIN }];
const OF_VARIED_TEXTS: &[Form] =
    &[Form { repeats: Repeats::Few, ..PREFIXED }, PREFIXED, Form { repeats: Repeats::Distant, ..PREFIXED }];

impl Form {
    /// The form that a file's properties ask for; `None` where the encoding is not one for these values.
    pub(super) fn new(values: &Values<'_>, is_dictionary: bool, encoding: Option<Encoding>) -> Option<Form> {
        match (values.kind, encoding) {
            // Distinct texts are never longer than all of them, and a text may be as long as a request.
            (Kind::Distinct(..), _) => Some(DICTIONARY),
            (Kind::Flags(_) | Kind::Fixed(_), _) => Some(PLAIN),
            _ if is_dictionary => Some(DICTIONARY),
            (_, None | Some(Encoding::PLAIN)) => Some(PLAIN),
            (Kind::Numbers(Numbers::Signed(_) | Numbers::Unsigned(_)), Some(Encoding::DELTA_BINARY_PACKED)) => {
                Some(DELTA)
            }
            (Kind::Numbers(Numbers::Doubles(_)), Some(Encoding::BYTE_STREAM_SPLIT)) => Some(SPLIT),
            (_, Some(_)) => None,
        }
    }

    /// The forms that are tried in place of this one, the fastest first.
    fn candidates(&self, values: &Values<'_>) -> &[Form] {
        match values.kind {
            Kind::Numbers(Numbers::Signed(_) | Numbers::Unsigned(_)) if *self == DELTA => OF_NEAR_INTEGERS,
            Kind::Numbers(Numbers::Signed(_) | Numbers::Unsigned(_)) => OF_INTEGERS,
            Kind::Numbers(Numbers::Short(_)) => OF_SHORT_INTEGERS,
            Kind::Numbers(Numbers::Doubles(_)) => OF_DOUBLES,
            Kind::Fixed(_) => OF_IDS,
            Kind::Texts(texts) if *self == DICTIONARY && is_varied(values) => {
                if texts.value_data().len() <= TRIAL_TEXT_BYTES_MAX { OF_VARIED_TEXTS } else { &[PREFIXED] }
            }
            Kind::Texts(texts) if *self == DICTIONARY && texts.value_data().len() <= TRIAL_TEXT_BYTES_MAX => {
                OF_REPEATED_TEXTS
            }
            Kind::Numbers(Numbers::Bytes(_))
            | Kind::Flags(_)
            | Kind::Texts(_)
            | Kind::Binaries(_)
            | Kind::Distinct(..) => std::slice::from_ref(self),
        }
    }
}

/// The result of the last trial of a column.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Choice {
    chosen: Option<ChosenForm>,
    /// Each row group has other fields in the column, so a trial says little about the next chunk.
    is_shared: bool,
}

#[derive(Debug, Clone, Copy)]
struct ChosenForm {
    form: Form,
    /// The size of the chunk that was tried.
    bytes: usize,
    chunks_left: u32,
}

impl Choice {
    /// For a shared column of shredded lines.
    pub(crate) const SHARED: Choice = Choice { chosen: None, is_shared: true };

    /// Packs a chunk in the chosen form, or in all candidates when a trial is due. `pack` returns a chunk and its size.
    pub(super) fn pack<C>(
        &mut self,
        values: &Values<'_>,
        usual: Form,
        mut pack: impl FnMut(Form) -> Result<(C, usize)>,
    ) -> Result<C> {
        let forms = usual.candidates(values);
        // Numbers are quick to pack.
        let is_always_tried = self.is_shared && matches!(values.kind, Kind::Numbers(_));
        let trial_bytes_min = if is_always_tried { SHARED_TRIAL_BYTES_MIN } else { TRIAL_BYTES_MIN };
        let chosen = self.chosen.as_mut().filter(|chosen| !is_always_tried && forms.contains(&chosen.form));
        let first = chosen.as_ref().map_or(forms[0], |chosen| chosen.form);
        let (chunk, bytes) = pack(first)?;
        let still_holds = chosen.is_some_and(|chosen| {
            chosen.chunks_left = chosen.chunks_left.saturating_sub(1);
            chosen.chunks_left > 0 && bytes <= chosen.bytes + chosen.bytes / GROWN_SHARE_MAX
        });
        if still_holds || bytes < trial_bytes_min || forms.len() == 1 {
            return Ok(chunk);
        }
        let mut known = Some((chunk, bytes));
        let mut best: Option<(C, ChosenForm)> = None;
        for &form in forms {
            let (chunk, bytes) = known.take_if(|_| form == first).map_or_else(|| pack(form), Ok)?;
            if best.as_ref().is_none_or(|(_, best)| bytes + best.bytes / SAVED_SHARE_MIN < best.bytes) {
                best = Some((chunk, ChosenForm { form, bytes, chunks_left: CHUNKS_PER_TRIAL }));
            }
        }
        let (chunk, chosen) = best.expect("every type has a form");
        self.chosen = Some(chosen);
        Ok(chunk)
    }
}

#[cfg(test)]
mod tests;
