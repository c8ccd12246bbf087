//! Finds the places at which the preset `credentials` may match, without decoding anything.
//!
//! Every request passes this search, and most have no such place. A few SIMD passes find literals, and the bytes beside each literal
//! rule out ordinary words. The bytes may be text or protobuf, so nothing here relies on where a text begins or ends.
//!
//! Always true: each key and pattern of [`credentials`](super::credentials) has a literal here. A key that is spelled with escapes,
//! as in `pass\u0077ord`, has none.
//!
//! Start at [`Suspects::find`].

use crate::pairs::{ends_with_word, is_key_byte};
use crate::slices::{head, run_end, run_start, tail};
use aho_corasick::Span;
use aho_corasick::packed::{Config, Searcher};
use std::ops::{ControlFlow, Range};
use std::sync::LazyLock;

/// The bytes that are searched at once. They stay in the first cache for all passes.
const WINDOW_BYTES: usize = 8 * 1024;
/// Windows overlap by more than the longest literal.
const OVERLAP_BYTES: usize = 16;
/// Follows each window, because a search of fewer bytes uses no SIMD.
const PADDING_BYTES: usize = 40;
/// Setting this bit in each byte makes letters lower case.
const LOWER_CASE: u8 = 0x20;
/// The precision of a place.
const BLOCK_BYTES: usize = 16;
/// How far a key reaches back from its literal, and how far a password in a URL reaches ahead.
const KEY_BYTES_MAX: usize = 128;
const URL_PASSWORD_BYTES_MAX: usize = 4 * 1024;
/// Each known format has at least this many characters after its prefix.
const TOKEN_BYTES_MIN: usize = 10;

/// A literal in any case, and the test of the bytes at which it was found.
type Literal = (&'static str, fn(&[u8], Range<usize>) -> bool);

/// The literals of each pass. A pass compares as many bytes at once as its shortest literal has, up to four, and it has eight
/// buckets. One pass for all literals is three times as slow on the labels of metrics.
const PASSES: [&[Literal]; 3] = [
    &[
        ("pwd", is_key_end),
        ("key", is_secret_key),
        ("://", has_user_info),
        ("sk-", is_short_prefix),
        ("hf_", is_short_prefix),
        ("sg.", is_prefix),
        ("xox", is_prefix),
        ("shp", is_short_prefix),
    ],
    &[
        ("pass", is_password),
        ("secret", is_key_end),
        ("token", is_key_end),
        ("cookie", is_cookie),
        ("rization", is_authorization),
        ("masterauth", always),
        ("bearer", is_scheme),
        ("basic", is_scheme),
        ("identified ", is_sql),
        ("비밀번호", is_key_end),
        ("패스워드", is_key_end),
        (".eyj", is_prefix),
        ("@tcp(", always),
        ("@unix(", always),
        ("%3a%2f", has_encoded_at),
        (":\\/\\/", has_user_info),
        ("akia", is_upper_case_prefix),
        ("asia", is_upper_case_prefix),
    ],
    &[
        ("ghp_", is_prefix),
        ("gho_", is_prefix),
        ("ghu_", is_prefix),
        ("ghs_", is_prefix),
        ("ghr_", is_prefix),
        ("npm_", is_prefix),
        ("otr_", is_prefix),
        ("dop_v1_", is_prefix),
        ("k_live_", is_prefix),
        ("k_test_", is_prefix),
        ("whsec_", is_prefix),
        ("_pat_", is_prefix),
        ("glpat-", is_prefix),
        ("glsa_", is_prefix),
        ("aiza", is_prefix),
        ("gocspx-", is_prefix),
        ("pypi-age", is_prefix),
        ("xapp-", is_prefix),
        ("ya29.", is_prefix),
        ("hvs.", is_prefix),
        ("hvb.", is_prefix),
        ("/bot", is_before_digit),
        ("hooks.slack", always),
        ("hooks/", is_before_digit),
        ("hookb2/", always),
        ("jdbc:oracle:", has_user_before_host),
    ],
];

/// `None` on a processor without SIMD, where every block is suspect.
static SEARCHERS: LazyLock<Option<Vec<Searcher>>> = LazyLock::new(|| PASSES.into_iter().map(searcher_for).collect());

/// The places in a request that may hold a credential. It takes one bit for each 16 bytes.
#[derive(Debug)]
pub struct Suspects {
    blocks: Vec<u64>,
}

impl Suspects {
    /// Searches a request or a text. `None` if it has no such place.
    pub fn find(bytes: &[u8]) -> Option<Suspects> {
        let mut blocks: Vec<u64> = Vec::new();
        let flow = search(bytes, &mut |at| {
            blocks.resize(bytes.len() / BLOCK_BYTES / 64 + 1, 0);
            let block = at / BLOCK_BYTES;
            if let Some(word) = blocks.get_mut(block / 64) {
                *word |= 1 << (block % 64);
            }
            ControlFlow::Continue(())
        });
        debug_assert!(flow.is_continue());
        (!blocks.is_empty()).then_some(Suspects { blocks })
    }

    /// Tells whether a place is in this range, or a few bytes beside it.
    pub(crate) fn touches(&self, range: Range<usize>) -> bool {
        if range.is_empty() {
            return false;
        }
        let first = range.start / BLOCK_BYTES;
        let last = (range.end - 1) / BLOCK_BYTES;
        (first / 64..=last / 64).any(|index| {
            let mut word = self.blocks.get(index).copied().unwrap_or(0);
            if index == first / 64 {
                word &= u64::MAX << (first % 64);
            }
            if index == last / 64 {
                word &= u64::MAX >> (63 - last % 64);
            }
            word != 0
        })
    }
}

/// Tells whether [`Suspects::find`] would find a place.
pub(crate) fn has_suspect(text: &[u8]) -> bool {
    search(text, &mut |_| ControlFlow::Break(())).is_break()
}

fn searcher_for(literals: &[Literal]) -> Option<Searcher> {
    let lower_case = |(literal, _): &Literal| literal.bytes().map(|byte| byte | LOWER_CASE).collect::<Vec<u8>>();
    Config::new().builder().extend(literals.iter().map(lower_case)).build()
}

/// Calls back with the offset of each place, in no order and perhaps twice.
fn search(bytes: &[u8], found: &mut dyn FnMut(usize) -> ControlFlow<()>) -> ControlFlow<()> {
    let Some(searchers) = &*SEARCHERS else { return (0..bytes.len()).step_by(BLOCK_BYTES).try_for_each(found) };
    let mut window = Vec::with_capacity(bytes.len().min(WINDOW_BYTES + OVERLAP_BYTES) + PADDING_BYTES);
    for offset in (0..bytes.len()).step_by(WINDOW_BYTES) {
        fill_window(&mut window, head(tail(bytes, offset), WINDOW_BYTES + OVERLAP_BYTES));
        for (searcher, literals) in searchers.iter().zip(PASSES) {
            let mut start = 0;
            while let Some(hit) = searcher.find_in(&window, Span { start, end: window.len() }) {
                start = hit.start() + 1;
                let range = offset + hit.start()..offset + hit.end();
                let literal = literals.get(hit.pattern().as_usize());
                if range.end <= bytes.len() && literal.is_some_and(|(_, test)| test(bytes, range.clone())) {
                    found(range.start)?;
                }
            }
        }
    }
    ControlFlow::Continue(())
}

/// Copies bytes in lower case, and pads them.
fn fill_window(window: &mut Vec<u8>, bytes: &[u8]) {
    window.clear();
    window.extend_from_slice(bytes);
    window.extend_from_slice(&[0; PADDING_BYTES]);
    // Whole words, so that an unoptimised build is fast enough too. The bytes after the last word are padding.
    for word in window.as_chunks_mut::<16>().0 {
        *word = (u128::from_ne_bytes(*word) | u128::from_ne_bytes([LOWER_CASE; 16])).to_ne_bytes();
    }
}

/// False in `jdbc:oracle:thin:@db`, which a service may write in each span.
fn has_user_before_host(bytes: &[u8], prefix: Range<usize>) -> bool {
    let driver_end = run_end(bytes, prefix.end, |byte| byte.is_ascii_alphanumeric());
    bytes.get(driver_end + 1).is_some_and(u8::is_ascii_alphanumeric)
}

fn always(_: &[u8], _: Range<usize>) -> bool {
    true
}

fn starts_with_word(bytes: &[u8], word: &str) -> bool {
    head(bytes, word.len()).eq_ignore_ascii_case(word.as_bytes())
}

/// Extends the end of a key by the first of these words that follows it, with or without a separator.
fn extended(bytes: &[u8], key: Range<usize>, words: &[&str]) -> Range<usize> {
    let start = key.end + usize::from(matches!(bytes.get(key.end), Some(b'_' | b'-' | b'.')));
    match words.iter().find(|word| starts_with_word(tail(bytes, start), word)) {
        Some(word) => key.start..start + word.len(),
        None => key,
    }
}

/// False where the word goes on, as in `tokens` and `token_count`, or the sentence, as in `token expired`.
fn is_key_end(bytes: &[u8], key: Range<usize>) -> bool {
    let key = extended(bytes, key, &["values", "value"]);
    match tail(bytes, key.end) {
        // In protobuf these letters may also be the number of the next field.
        [next, ..] if next.is_ascii_alphabetic() => b"JZbjz".contains(next),
        [b'_' | b'-' | b'.', next, ..] if next.is_ascii_alphabetic() => false,
        [b' ', next, ..] if next.is_ascii_alphanumeric() || !next.is_ascii() => is_flag_or_element(bytes, key.start),
        rest => !has_no_value(rest),
    }
}

/// True in `--password a` and `<password type="a">`.
fn is_flag_or_element(bytes: &[u8], at: usize) -> bool {
    let before = tail(head(bytes, at), at.saturating_sub(KEY_BYTES_MAX));
    let start = run_start(before, before.len(), |byte| is_key_byte(byte) || byte == b':');
    // In protobuf the length of a text precedes its first dash, and may read as a letter.
    tail(before, start).starts_with(b"-")
        || tail(before, start + 1).starts_with(b"--")
        || head(before, start).ends_with(b"<")
}

/// True for what follows the key in `using password: YES)` and `"cookie":"[Redacted]"`. Some programs write these in each record.
fn has_no_value(rest: &[u8]) -> bool {
    const NO_VALUES: [&str; 9] =
        ["[masked]", "[redacted]", "[filtered]", "*****", "yes)", "no)", "null,", "true,", "false,"];
    let value = match rest {
        // The value of an attribute, and of a label.
        [0x12, _, 0x0a, _, value @ ..] | [0x12, _, value @ ..] => value,
        _ => tail(rest, run_end(head(rest, 8), 0, |byte| b"\"':= \\".contains(&byte))),
    };
    NO_VALUES.iter().any(|word| starts_with_word(value, word))
}

fn is_password(bytes: &[u8], key: Range<usize>) -> bool {
    let key = extended(bytes, key, &["word", "wd", "phrase"]);
    ends_with_word(head(bytes, key.start), "require")
        || is_key_end(bytes, extended(bytes, key, &["confirmation", "confirm"]))
}

fn is_secret_key(bytes: &[u8], key: Range<usize>) -> bool {
    const OWNERS: [&str; 6] = ["api", "secret", "access", "private", "account", "subscription"];
    let before = head(bytes, key.start);
    let before =
        if matches!(before.last(), Some(b'_' | b'-' | b'.' | b' ')) { head(before, key.start - 1) } else { before };
    OWNERS.iter().any(|owner| ends_with_word(before, owner))
        && (tail(bytes, key.end).starts_with(b" BLOCK")
            || is_key_end(bytes, extended(bytes, key, &["base", "fallbacks"])))
}

/// The name of a cookie may follow, as in `headers.cookie.sid`.
fn is_cookie(bytes: &[u8], key: Range<usize>) -> bool {
    let key = extended(bytes, key, &["s"]);
    matches!(tail(bytes, key.end), [b'.' | b'_', next, ..] if next.is_ascii_alphanumeric() || *next == b'_')
        || is_key_end(bytes, key)
}

fn is_authorization(bytes: &[u8], key: Range<usize>) -> bool {
    ends_with_word(head(bytes, key.start), "autho") && is_key_end(bytes, extended(bytes, key, &["header"]))
}

/// True if a word with a digit or an inner capital follows. That of `Bearer token is missing` has neither.
fn is_scheme(bytes: &[u8], scheme: Range<usize>) -> bool {
    let rest = head(tail(bytes, scheme.end), KEY_BYTES_MAX);
    let start = if rest.starts_with(b"%20") { 3 } else { run_end(rest, 0, |byte| byte == b' ' || byte == b'+') };
    let mut word = tail(rest, start).iter().take_while(|byte| byte.is_ascii_graphic()).enumerate();
    start > 0 && word.any(|(index, byte)| byte.is_ascii_digit() || (index > 0 && byte.is_ascii_uppercase()))
}

fn is_sql(bytes: &[u8], word: Range<usize>) -> bool {
    ["by '", "by \\'", "with "].iter().any(|next| starts_with_word(tail(bytes, word.end), next))
}

/// True if a colon that is no port's comes before the path, and `@` before the next space.
fn has_user_info(bytes: &[u8], scheme: Range<usize>) -> bool {
    let rest = head(tail(bytes, scheme.end), URL_PASSWORD_BYTES_MAX);
    let colon = run_end(rest, 0, |byte| byte.is_ascii_graphic() && !b":/\"".contains(&byte));
    if rest.get(colon) != Some(&b':') {
        return false;
    }
    let after_port = tail(rest, run_end(rest, colon + 1, |byte| byte.is_ascii_digit()));
    let is_port = after_port.first().is_none_or(|next| *next == b'/' || next.is_ascii_control());
    !is_port && memchr::memchr3(b'@', b' ', b'"', after_port).is_some_and(|at| after_port.get(at) == Some(&b'@'))
}

/// Like [`has_user_info`], for a URL that is the parameter of another.
fn has_encoded_at(bytes: &[u8], scheme: Range<usize>) -> bool {
    let rest = head(tail(bytes, scheme.end), KEY_BYTES_MAX);
    let url = head(rest, memchr::memchr2(b' ', b'&', rest).unwrap_or(rest.len()));
    url.windows(3).any(|escape| escape == b"%40")
}

fn is_prefix(bytes: &[u8], prefix: Range<usize>) -> bool {
    let token = head(tail(bytes, prefix.end), TOKEN_BYTES_MIN);
    token.len() == TOKEN_BYTES_MIN && token.iter().all(|byte| is_key_byte(*byte))
}

/// False at the end of a word, as in `task-`. One letter alone may be the length of a text in protobuf.
fn is_short_prefix(bytes: &[u8], prefix: Range<usize>) -> bool {
    let is_in_word = matches!(head(bytes, prefix.start), [.., first, second] if first.is_ascii_alphabetic() && second.is_ascii_lowercase());
    !is_in_word && is_prefix(bytes, prefix)
}

fn is_upper_case_prefix(bytes: &[u8], prefix: Range<usize>) -> bool {
    bytes.get(prefix.clone()).is_some_and(|letters| letters.iter().all(u8::is_ascii_uppercase))
        && is_prefix(bytes, prefix)
}

fn is_before_digit(bytes: &[u8], path: Range<usize>) -> bool {
    bytes.get(path.end).is_some_and(u8::is_ascii_digit)
}
