//! What happens to a series by itself: a function, a sign, an operator with a number.
//!
//! A change of floats leaves histograms out, unless [`with_histograms`] says what becomes of them.

use crate::PromqlError;
use crate::evaluate::Evaluator;
use crate::histograms::work;
use crate::rows::{Element, Numbers, Row, Values, is_gap};
use model::NativeHistogram;

/// Changes the values of a row, gaps left alone, or makes a row of other steps of it.
pub(crate) type Change<'e> = Box<dyn Fn(&mut Row) -> Result<(), PromqlError> + Send + Sync + 'e>;

pub(crate) fn each<'e>(of: impl Fn(f64) -> f64 + Send + Sync + 'e) -> Change<'e> {
    Box::new(move |row| {
        row.take_histograms();
        for value in row.values.iter_mut().filter(|value| !is_gap(**value)) {
            *value = of(*value);
        }
        Ok(())
    })
}

/// The function also gets the step.
pub(crate) fn each_step<'e>(of: impl Fn(f64, usize) -> f64 + Send + Sync + 'e) -> Change<'e> {
    Box::new(move |row| {
        row.take_histograms();
        for (step, value) in row.values.iter_mut().enumerate().filter(|(_, value)| !is_gap(**value)) {
            *value = of(*value, step);
        }
        Ok(())
    })
}

/// The function also gets a number.
pub(crate) fn each_with<'e>(numbers: Numbers, of: impl Fn(f64, f64) -> f64 + Send + Sync + 'e) -> Change<'e> {
    match numbers {
        Numbers::Same(number) => each(move |value| of(value, number)),
        Numbers::Each(_) => each_step(move |value, step| of(value, numbers.at(step))),
    }
}

/// Adds to a change of floats what becomes of a histogram at a step.
pub(crate) fn with_histograms<'e>(
    evaluator: &'e Evaluator<'_>,
    of_floats: Change<'e>,
    of: impl Fn(&NativeHistogram, usize) -> Element + Send + Sync + 'e,
) -> Change<'e> {
    Box::new(move |row| {
        let histograms = row.take_histograms();
        of_floats(row)?;
        if histograms.is_empty() {
            return Ok(());
        }
        let values = Values::collect(&evaluator.meter, histograms.len(), |step, tally| match &histograms[step] {
            Some(histogram) => tally.worked(work(histogram)).map(|()| of(histogram, step)),
            None => Ok(Element::Float(row.values[step])),
        })?;
        row.set_values(values);
        Ok(())
    })
}
