//! Renders what ingestion rules did.

use super::table::Table;
use api_types::ingestion_rules::RuleEffect;

/// A table with a row for each rule, and below it why rules failed.
pub(crate) fn effects_text(effects: &[RuleEffect]) -> String {
    let rows = effects.iter().map(|effect| {
        let counts = [effect.matched, effect.dropped, effect.failed].map(|count| count.to_string());
        [effect.name.clone(), effect.signal.clone()].into_iter().chain(counts)
    });
    let mut text =
        Table::new(rows).header(["rule", "signal", "matched", "dropped", "failed"]).align_right(2..5).to_string();
    for effect in effects {
        if let Some(problem) = &effect.problem {
            text.push_str(&crate::terminal::text::escaped(&format!("{} failed because {problem}", effect.name)));
            text.push('\n');
        }
    }
    text
}
