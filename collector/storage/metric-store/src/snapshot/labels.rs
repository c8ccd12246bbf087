//! Lists the names and values of labels.

use super::SeriesSnapshot;
use basics::TextHash;
use engine::series::{RowKinds, RowScope};
use model::{NAME_LABEL, QueryWatch, SeriesError, SeriesSelection};
use std::collections::{BTreeSet, HashSet};
use std::sync::Arc;

impl SeriesSnapshot {
    /// The names of labels of the series that match and may have samples in the range, sorted.
    pub fn label_names(
        &self,
        selection: &SeriesSelection,
        watch: &dyn QueryWatch,
    ) -> Result<Vec<Box<str>>, SeriesError> {
        let mut names = Texts::new(watch);
        for name in &self.ask(|external| external.distinct(None, selection, RowKinds::SAMPLES, watch))? {
            names.add(name);
        }
        self.each_group(selection, RowKinds::SAMPLES, RowScope::All, watch, &mut |_, finder, found| {
            finder.each_name(found, &mut |name| names.add(name));
            Ok(())
        })?;
        let mut seen = SeenTexts::default();
        self.each_open(selection, RowKinds::SAMPLES, watch, &mut |_, _, slot, _| {
            for (name, _) in slot.labels.iter().filter(|(name, _)| seen.is_new(name)) {
                names.add(name);
            }
            Ok(())
        })?;
        names.all()
    }

    /// The values that a label has in the series that match and may have samples in the range, sorted.
    pub fn label_values(
        &self,
        label: &str,
        selection: &SeriesSelection,
        watch: &dyn QueryWatch,
    ) -> Result<Vec<Box<str>>, SeriesError> {
        self.values(label, selection, RowKinds::SAMPLES, watch)
    }

    /// The names of the metrics whose series match and may have histograms in the range, sorted.
    pub fn histogram_names(
        &self,
        selection: &SeriesSelection,
        watch: &dyn QueryWatch,
    ) -> Result<Vec<Box<str>>, SeriesError> {
        self.values(NAME_LABEL, selection, RowKinds::HISTOGRAMS, watch)
    }

    fn values(
        &self,
        label: &str,
        selection: &SeriesSelection,
        kinds: RowKinds,
        watch: &dyn QueryWatch,
    ) -> Result<Vec<Box<str>>, SeriesError> {
        let mut values = Texts::new(watch);
        for value in &self.ask(|external| external.distinct(Some(label), selection, kinds, watch))? {
            values.add(value);
        }
        let scope = if label == NAME_LABEL { RowScope::OnePerMetric } else { RowScope::All };
        self.each_group(selection, kinds, scope, watch, &mut |_, finder, found| {
            finder.each_value(found, label, &mut |value| values.add(value));
            Ok(())
        })?;
        let mut seen = SeenTexts::default();
        self.each_open(selection, kinds, watch, &mut |_, _, slot, _| {
            if let Some(value) = slot.labels.value(label).filter(|value| seen.is_new(value)) {
                values.add(value);
            }
            Ok(())
        })?;
        values.all()
    }
}

/// The interned texts that were seen, by address.
#[derive(Default)]
struct SeenTexts(HashSet<usize, TextHash>);

impl SeenTexts {
    fn is_new(&mut self, text: &Arc<str>) -> bool {
        self.0.insert(text.as_ptr().addr())
    }
}

/// Distinct texts, sorted, and charged to the query.
struct Texts<'w> {
    texts: BTreeSet<Box<str>>,
    watch: &'w dyn QueryWatch,
    refused: Option<SeriesError>,
}

/// The overhead of one text.
const TEXT_BYTES: usize = 32;

impl<'w> Texts<'w> {
    fn new(watch: &'w dyn QueryWatch) -> Texts<'w> {
        Texts { texts: BTreeSet::new(), watch, refused: None }
    }

    /// Adds a text. Does nothing once memory was refused, because the query then fails.
    fn add(&mut self, text: &str) {
        if self.refused.is_some() || self.texts.contains(text) {
            return;
        }
        match self.watch.holds(isize::try_from(TEXT_BYTES + text.len()).unwrap_or(isize::MAX)) {
            Ok(()) => {
                self.texts.insert(text.into());
            }
            Err(refused) => self.refused = Some(refused),
        }
    }

    fn all(self) -> Result<Vec<Box<str>>, SeriesError> {
        self.refused.map_or_else(|| Ok(self.texts.into_iter().collect()), Err)
    }
}
