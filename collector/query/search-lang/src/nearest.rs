//! The known word that a mistyped one most likely means.

/// The nearest of the known words, when it is near: at most two letters differ or are swapped, and not all of them.
pub(crate) fn nearest<'k>(typed: &str, known: &[&'k str]) -> Option<&'k str> {
    let typed: String = typed.to_lowercase().chars().take(TYPED_CHARACTERS_MAX).collect();
    let distances = known.iter().map(|word| (strsim::osa_distance(&typed, word), *word));
    let (least, word) = distances.min_by_key(|(distance, _)| *distance)?;
    (least <= 2 && least < word.chars().count().min(typed.chars().count())).then_some(word)
}

/// A longer word resembles no known one.
const TYPED_CHARACTERS_MAX: usize = 32;

#[cfg(test)]
mod tests;
