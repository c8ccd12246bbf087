//! A regular expression that reports its work while it reads a text, so that a query can end or yield in the middle.
//!
//! A search of the crate `regex` cannot be interrupted, and may take a step for each position of the expression at each
//! byte: minutes for `a[ab]{9000}c` on one large record. So that crate gets only the searches that are certain to be short.
//! The others drive its automata byte by byte: the lazy DFA where that can answer, and else all paths of the NFA at once.
//!
//! Always true:
//! - the result is that of the crate `regex`, whichever way is taken;
//! - at most about [`REGEX_STEPS_MAX`] steps are taken between two reports.
//!
//! Start at [`InterruptibleRegex::is_match`].

use crate::limits::REGEX_STEPS_MAX;
use parking_lot::Mutex;
use regex::Regex;
use regex_automata::hybrid::dfa::{Cache, DFA};
use regex_automata::nfa::thompson::{NFA, State};
use regex_automata::util::primitives::StateID;
use regex_automata::util::start;
use regex_syntax::ast::{self, Ast, RepetitionKind, RepetitionRange};
use std::rc::Rc;
use std::sync::{Arc, OnceLock};

/// Steps that are reported as one unit of work. Callers count a unit for each byte anyway, which covers narrower expressions.
const STEPS_PER_WORK: usize = 64;
/// Steps between two reports of the lazy DFA, if each byte needs a new state.
const STEPS_PER_REPORT: usize = 1 << 20;
/// The states that the lazy DFA keeps.
const CACHE_BYTES: usize = 256 * 1024;

/// Takes units of work. Its error ends the search.
pub type Spend<'a, E> = &'a dyn Fn(usize) -> Result<(), E>;

/// A compiled expression. Clones share what is built for long texts.
#[derive(Debug, Clone)]
pub struct InterruptibleRegex {
    regex: Regex,
    /// Its positions, with repetitions written out: about the most steps that one byte can take.
    width: usize,
    /// Built on first use.
    automata: Arc<OnceLock<Option<Automata>>>,
}

#[derive(Debug)]
struct Automata {
    nfa: NFA,
    dfa: Option<DFA>,
    /// A search takes one out, because it must hold no lock while it reports.
    caches: Mutex<Vec<Cache>>,
}

/// The start and the end of each group, as far as they are wanted.
type Slots = Rc<[Option<u32>]>;

impl InterruptibleRegex {
    /// The expression must have been built with the default syntax.
    pub fn new(regex: Regex) -> InterruptibleRegex {
        let width = ast::parse::Parser::new().parse(regex.as_str()).map_or(usize::MAX, |tree| tree_width(&tree));
        InterruptibleRegex { regex, width, automata: Arc::default() }
    }

    /// The expression itself, for its names and for texts that are known to be short.
    pub fn plain(&self) -> &Regex {
        &self.regex
    }

    /// The most steps that a search with groups takes in this text. Each path carries a copy of its groups.
    pub fn steps_with_groups(&self, text: &str) -> usize {
        self.width_with_groups().saturating_mul(text.len())
    }

    /// Whether it matches anywhere in the text.
    #[inline]
    pub fn is_match<E>(&self, text: &str, spend: Spend<'_, E>) -> Result<bool, E> {
        let Some(automata) = self.automata_for(self.width, text, spend)? else { return Ok(self.regex.is_match(text)) };
        match automata.is_match(text, self.width, spend)? {
            Some(is_match) => Ok(is_match),
            None => Ok(first_match(&automata.nfa, text, 0, spend)?.is_some()),
        }
    }

    /// The text of each group in the first match, by its number. Empty without a match.
    pub fn groups<'t, E>(&self, text: &'t str, spend: Spend<'_, E>) -> Result<Vec<Option<&'t str>>, E> {
        let Some(automata) = self.automata_for(self.width_with_groups(), text, spend)? else {
            let found = self.regex.captures(text);
            return Ok(found.iter().flat_map(regex::Captures::iter).map(|group| group.map(Into::into)).collect());
        };
        if automata.is_match(text, self.width, spend)? == Some(false) {
            return Ok(Vec::new());
        }
        let slots = first_match(&automata.nfa, text, 2 * self.regex.captures_len(), spend)?.unwrap_or_default();
        Ok(slots.chunks(2).map(|ends| text.get(ends[0]? as usize..ends[1]? as usize)).collect())
    }

    fn width_with_groups(&self) -> usize {
        self.width.saturating_mul(1 + self.regex.captures_len() / 8)
    }

    /// `None` if the search is short enough to be made at once. Its work is then reported here.
    #[inline]
    fn automata_for<E>(&self, width: usize, text: &str, spend: Spend<'_, E>) -> Result<Option<&Automata>, E> {
        if width.saturating_mul(text.len()) > REGEX_STEPS_MAX {
            return Ok(self.automata.get_or_init(|| Automata::new(self.regex.as_str())).as_ref());
        }
        if width >= STEPS_PER_WORK {
            spend(width / STEPS_PER_WORK * text.len())?;
        }
        Ok(None)
    }
}

impl From<Regex> for InterruptibleRegex {
    fn from(regex: Regex) -> InterruptibleRegex {
        InterruptibleRegex::new(regex)
    }
}

fn tree_width(tree: &Ast) -> usize {
    match tree {
        Ast::Group(group) => tree_width(&group.ast).saturating_add(2 * usize::from(group.is_capturing())),
        Ast::Concat(concat) => total_width(&concat.asts),
        Ast::Alternation(alternation) => total_width(&alternation.asts),
        Ast::Repetition(repetition) => {
            use RepetitionRange::{AtLeast, Bounded, Exactly};
            let times = match repetition.op.kind {
                RepetitionKind::Range(Exactly(times) | AtLeast(times) | Bounded(_, times)) => times.max(1),
                RepetitionKind::ZeroOrOne | RepetitionKind::ZeroOrMore | RepetitionKind::OneOrMore => 1,
            };
            tree_width(&repetition.ast).saturating_add(1).saturating_mul(times as usize)
        }
        _ => 1,
    }
}

/// Adds up the widths of subexpressions, plus one for their parent.
fn total_width(parts: &[Ast]) -> usize {
    parts.iter().map(tree_width).fold(1, usize::saturating_add)
}

impl Automata {
    fn new(regex: &str) -> Option<Automata> {
        let nfa = NFA::new(regex).ok()?;
        let config =
            DFA::config().unicode_word_boundary(true).cache_capacity(CACHE_BYTES).skip_cache_capacity_check(true);
        // The DFA would also find an empty match inside a character, where it does not count.
        let is_exact = !nfa.has_empty() || nfa.look_set_any().is_empty();
        let dfa = if is_exact { DFA::builder().configure(config).build_from_nfa(nfa.clone()).ok() } else { None };
        Some(Automata { nfa, dfa, caches: Mutex::default() })
    }

    /// `None` if the DFA cannot tell, as for word boundaries beyond ASCII.
    fn is_match<E>(&self, text: &str, width: usize, spend: Spend<'_, E>) -> Result<Option<bool>, E> {
        let Some(dfa) = &self.dfa else { return Ok(None) };
        let mut cache = self.caches.lock().pop().unwrap_or_else(|| dfa.create_cache());
        let is_match = walk(dfa, &mut cache, text, width, spend);
        self.caches.lock().push(cache);
        is_match
    }
}

fn walk<E>(dfa: &DFA, cache: &mut Cache, text: &str, width: usize, spend: Spend<'_, E>) -> Result<Option<bool>, E> {
    let Ok(mut state) = dfa.start_state(cache, &start::Config::new()) else { return Ok(None) };
    for piece in text.as_bytes().chunks((STEPS_PER_REPORT / width).max(1)) {
        spend(piece.len().saturating_mul(width) / STEPS_PER_WORK)?;
        for byte in piece {
            match dfa.next_state(cache, state, *byte) {
                Ok(next) if next.is_match() || next.is_dead() => return Ok(Some(next.is_match())),
                Ok(next) if !next.is_quit() => state = next,
                Ok(_) | Err(_) => return Ok(None),
            }
        }
    }
    Ok(dfa.next_eoi_state(cache, state).ok().map(|last| last.is_match()))
}

/// Follows all paths at once, in the order of their preference (Pike's algorithm). Without slots any match will do.
fn first_match<E>(nfa: &NFA, text: &str, slot_count: usize, spend: Spend<'_, E>) -> Result<Option<Slots>, E> {
    let bytes = text.as_bytes();
    let no_slots: Slots = vec![None; slot_count].into();
    // For each state, the last offset at which a path reached it. A further path there is less preferred, and ends.
    let mut reached_at = vec![usize::MAX; nfa.states().len()];
    let mut stack = Vec::new();
    let mut advanced = Vec::<(StateID, Slots)>::new();
    let mut found = None;
    for at in 0..=bytes.len() {
        if found.is_some() && (advanced.is_empty() || slot_count == 0) {
            break;
        }
        if found.is_none() && text.is_char_boundary(at) {
            stack.push((nfa.start_anchored(), no_slots.clone()));
        }
        stack.extend(advanced.drain(..).rev());
        let mut steps = STEPS_PER_WORK;
        while let Some((id, mut slots)) = stack.pop() {
            steps += 1;
            if reached_at[id.as_usize()] == at {
                continue;
            }
            reached_at[id.as_usize()] = at;
            let mut advance = |next: Option<StateID>| advanced.extend(next.map(|next| (next, slots.clone())));
            match nfa.state(id) {
                State::ByteRange { trans } => advance(trans.matches(bytes, at).then_some(trans.next)),
                State::Sparse(ranges) => advance(ranges.matches(bytes, at)),
                State::Dense(table) => advance(table.matches(bytes, at)),
                State::Look { look, next } if nfa.look_matcher().matches(*look, bytes, at) => {
                    stack.push((*next, slots))
                }
                State::Look { .. } | State::Fail => {}
                State::Union { alternates } => stack.extend(alternates.iter().rev().map(|next| (*next, slots.clone()))),
                State::BinaryUnion { alt1, alt2 } => stack.extend([(*alt2, slots.clone()), (*alt1, slots)]),
                State::Capture { next, slot, .. } => {
                    if slot.as_usize() < slot_count {
                        steps += slot_count / 16;
                        Rc::make_mut(&mut slots)[slot.as_usize()] = u32::try_from(at).ok();
                    }
                    stack.push((*next, slots));
                }
                State::Match { .. } => {
                    found = Some(slots);
                    stack.clear();
                }
            }
        }
        spend(steps / STEPS_PER_WORK)?;
    }
    Ok(found)
}

#[cfg(test)]
mod tests;
