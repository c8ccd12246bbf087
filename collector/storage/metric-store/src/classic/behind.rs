//! Leads from classic names to the native histograms behind them, for exemplars and deletes.

use super::{ClassicName, ClassicView, Suffix};
use model::{Exemplar, LabelSet, QueryWatch, SeriesError, SeriesSelection};

impl ClassicView<'_> {
    /// Like [`crate::SeriesSnapshot::exemplars`]. A selector of `NAME_bucket` or `NAME_count` also gets those of the native
    /// histogram, under its own labels. A series may occur twice.
    pub fn exemplars(
        &self,
        selection: &SeriesSelection,
        watch: &dyn QueryWatch,
    ) -> Result<Vec<(LabelSet, Vec<Exemplar>)>, SeriesError> {
        let mut all = self.stored.exemplars(selection, watch)?;
        // An exemplar is older than the sample that brought it, which may be after the range.
        let until_now = SeriesSelection { last_ms: i64::MAX, ..selection.clone() };
        for name in self.computed_names(&until_now, watch)?.iter().filter(|name| name.suffix != Suffix::Sum) {
            all.extend(self.stored.exemplars(&name.histograms_in(selection), watch)?);
        }
        Ok(all)
    }

    /// The computed names that a selector matches, each with the name of its histogram.
    pub fn histograms_behind(
        &self,
        selection: &SeriesSelection,
        watch: &dyn QueryWatch,
    ) -> Result<Vec<(String, String)>, SeriesError> {
        let names = self.computed_names(selection, watch)?.into_iter();
        Ok(names.map(|name| (name.whole.to_string(), name.whole[..name.stem].to_owned())).collect())
    }

    fn computed_names(
        &self,
        selection: &SeriesSelection,
        watch: &dyn QueryWatch,
    ) -> Result<Vec<ClassicName>, SeriesError> {
        let mut names = Vec::new();
        for name in self.classic_names(selection, watch)? {
            if !self.stored.histogram_names(&name.histograms_in(selection), watch)?.is_empty() {
                names.push(name);
            }
        }
        Ok(names)
    }
}
