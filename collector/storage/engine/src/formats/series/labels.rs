//! Names and values of labels as numbers, and the order of series in a part.

use basics::TextHash;
use model::{LabelSet, NAME_LABEL};
use std::cmp::Ordering;
use std::collections::HashMap;
use std::sync::Arc;

/// A label by the numbers of its name and value.
pub(crate) type Pair = (u32, u32);

/// The distinct names and values of labels of a part that is being written, numbered in order of appearance.
#[derive(Debug, Default)]
pub struct LabelTexts {
    numbers: HashMap<Arc<str>, u32, TextHash>,
    texts: Vec<Arc<str>>,
}

impl LabelTexts {
    /// The number of a text.
    pub fn number(&mut self, text: &str) -> u32 {
        if let Some(number) = self.numbers.get(text) {
            return *number;
        }
        let number = u32::try_from(self.texts.len()).expect("memory ends long before four billion texts");
        let text: Arc<str> = text.into();
        self.numbers.insert(text.clone(), number);
        self.texts.push(text);
        number
    }

    /// The text of a number that was given out.
    pub(crate) fn text(&self, number: u32) -> &str {
        &self.texts[number as usize]
    }

    pub(crate) fn all(&self) -> &[Arc<str>] {
        &self.texts
    }
}

/// The order of series in a part: by the name of the metric, then by labels.
pub fn compare_labels(set: &LabelSet, other: &LabelSet) -> Ordering {
    set.get(NAME_LABEL).cmp(other.get(NAME_LABEL)).then_with(|| set.cmp(other))
}
