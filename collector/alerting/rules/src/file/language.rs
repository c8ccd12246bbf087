//! Recognizes a query that is written in another language than its key takes, and says what to write.

/// Whether an `expr` that is invalid in both languages was meant as LogQL.
pub(super) fn has_log_stages(text: &str) -> bool {
    let outline = outline(text);
    let has_pipe = outline.replace("||", "").contains('|');
    has_selector(&outline) && (has_pipe || outline.contains("}!=\"") || outline.contains("}!~\""))
}

/// What to add to the error of an `expr` that is not PromQL; empty unless it looks like a search.
pub(super) fn hint_for_expr(text: &str) -> String {
    let outline = outline(text);
    let has_pipe = outline.replace("||", "").contains('|');
    if has_pipe || (outline.contains([':', '=']) && !outline.contains(['(', '{', '[']) && !outline.contains("==")) {
        return "; `expr` takes PromQL or LogQL. If this is a search of logs or spans, use `search:` instead"
            .to_owned();
    }
    String::new()
}

/// Whether a `search` is LogQL or PromQL. Read as a search, it would look for the words of that query.
pub(super) fn is_logql(text: &str) -> bool {
    has_selector(&outline(text))
}

fn has_selector(outline: &str) -> bool {
    (outline.starts_with('{') && !outline.starts_with("{\":")) || (outline.contains("({") && outline.contains('['))
}

/// The text without white space, and with one `"` for each quoted string.
fn outline(text: &str) -> String {
    let mut out = String::new();
    let mut quote = None;
    let mut letters = text.chars();
    while let Some(letter) = letters.next() {
        match (quote, letter) {
            (Some('"' | '\''), '\\') => {
                letters.next();
            }
            (Some(open), _) => quote = (letter != open).then_some(open),
            (None, '"' | '\'' | '`') => {
                quote = Some(letter);
                out.push('"');
            }
            (None, _) if letter.is_whitespace() => {}
            (None, _) => out.push(letter),
        }
    }
    out
}
