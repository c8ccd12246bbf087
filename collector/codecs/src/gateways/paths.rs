//! Groups the paths of a gateway into a bounded number of templates, and learns which route and upstream each one has.
//!
//! `/orders/1017/items` has the template `/orders/{id}/items`. A segment for which there is no room becomes `*`.
//!
//! Always true: a path that was not found never adds a segment, so a scanner cannot fill the tree.

use super::request::unescaped;
use crate::limits::{FIRST_SEGMENTS_MAX, LATER_SEGMENTS_MAX, TEMPLATE_SEGMENTS_MAX};
use basics::TextHash;
use std::borrow::Cow;
use std::collections::HashMap;
use std::sync::Arc;

/// A longer segment is an id.
const WORD_BYTES_MAX: usize = 32;
/// A word with digits inside, such as `i18n`, is no longer, and has no more of them.
const NUMERONYM_BYTES_MAX: usize = 5;
const NUMERONYM_DIGITS_MAX: usize = 2;
/// From this length, a segment of which a third are capitals and a third are not is a token.
const TOKEN_BYTES_MIN: usize = 12;
/// Once a template has had two routes, the later one is trusted after this many requests in a row.
const TRUSTED_AFTER: u8 = 100;

/// How much room the new segments of a path may take.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Growth {
    None,
    /// Half of it, for a request that was refused. Its path may be made up.
    Half,
    All,
}

/// Where the requests of a template were passed to.
#[derive(Debug, Clone)]
pub(super) struct Target {
    /// Empty if the gateway names no routes.
    pub(super) route: Arc<str>,
    pub(super) upstream: Arc<str>,
}

#[derive(Debug, Default)]
struct Node {
    child_count: u16,
    target: Option<Target>,
    /// The requests that must still confirm the target.
    doubts: u8,
}

/// The templates of one gateway, and all their beginnings.
#[derive(Debug, Default)]
pub(super) struct Paths(HashMap<Box<str>, Node, TextHash>);

impl Paths {
    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    /// Returns the template of a path.
    pub(super) fn template(&mut self, path: &str, growth: Growth) -> String {
        let mut template = String::with_capacity(path.len() + 8);
        let mut children_max = FIRST_SEGMENTS_MAX;
        for (index, segment) in path.split('/').filter(|segment| !segment.is_empty()).enumerate() {
            if index == TEMPLATE_SEGMENTS_MAX {
                template.push_str("/**");
                break;
            }
            // A servlet container appends `;jsessionid=…`.
            let segment = &*unescaped(Cow::Borrowed(segment.split(';').next().unwrap_or(segment)));
            let parent_bytes = template.len();
            template.push('/');
            template.push_str(if is_id(segment) { "{id}" } else { segment });
            if !self.0.contains_key(&*template) && !self.add(&template, parent_bytes, growth, children_max) {
                template.truncate(parent_bytes);
                template.push_str("/*");
                // What follows an unknown segment is not told apart, unless that is one of many.
                if growth != Growth::All {
                    break;
                }
            }
            if !is_prefix(segment) {
                children_max = LATER_SEGMENTS_MAX;
            }
        }
        if template.is_empty() {
            template.push('/');
        }
        template
    }

    /// Adds the last segment of a template, if its parent has room.
    fn add(&mut self, template: &str, parent_bytes: usize, growth: Growth, children_max: u16) -> bool {
        let room = match growth {
            Growth::None => return false,
            Growth::Half => children_max / 2,
            Growth::All => children_max,
        };
        let parent = self.0.entry(template.split_at(parent_bytes).0.into()).or_default();
        if parent.child_count >= room && !template.ends_with("/{id}") {
            return false;
        }
        parent.child_count += 1;
        self.0.insert(template.into(), Node::default());
        true
    }

    /// Notes where a request was passed to.
    pub(super) fn learn(&mut self, template: &str, route: &str, upstream: &str) {
        // A template that ends with a star is not among the segments.
        if !self.0.contains_key(template) {
            self.0.insert(template.into(), Node::default());
        }
        let Some(node) = self.0.get_mut(template) else { return };
        match &mut node.target {
            Some(known) if *known.route == *route => {
                node.doubts = node.doubts.saturating_sub(1);
                if *known.upstream != *upstream && !upstream.is_empty() {
                    known.upstream = upstream.into();
                }
            }
            known => {
                node.doubts = if known.is_some() { TRUSTED_AFTER } else { 0 };
                *known = Some(Target { route: route.into(), upstream: upstream.into() });
            }
        }
    }

    /// Where the requests of a template go, unless a header or a method chooses among several routes.
    pub(super) fn target(&self, template: &str) -> Option<&Target> {
        self.0.get(template).filter(|node| node.doubts == 0)?.target.as_ref()
    }

    /// Whether requests of a template have been passed on.
    pub(super) fn is_proxied(&self, template: &str) -> bool {
        self.0.get(template).is_some_and(|node| node.target.is_some())
    }
}

/// True for `1017`, `a3f9c2`, a UUID, an address and a token, but not for `주문`, `oauth2`, `i18n` or `v1beta1`.
fn is_id(segment: &str) -> bool {
    if is_version(segment) {
        return false;
    }
    let is_plain = |character: char| character.is_alphabetic() || matches!(character, '-' | '_' | '.');
    let count = |is_counted: fn(&u8) -> bool| segment.bytes().filter(is_counted).count();
    let digits = count(u8::is_ascii_digit);
    let is_numbered = digits == 1 && segment.len() > 1 && segment.ends_with(|last: char| last.is_ascii_digit());
    let is_numeronym = digits <= NUMERONYM_DIGITS_MAX
        && segment.len() <= NUMERONYM_BYTES_MAX
        && segment.ends_with(|last: char| last.is_ascii_lowercase())
        && (segment.len() == 3 || count(u8::is_ascii_hexdigit) < segment.len());
    let is_word = segment.chars().all(|character| is_plain(character) || character.is_ascii_digit())
        && (digits == 0 || is_numbered || is_numeronym);
    let of_rarer_case = count(u8::is_ascii_uppercase).min(count(u8::is_ascii_lowercase));
    let is_token = segment.len() >= TOKEN_BYTES_MIN && 3 * of_rarer_case >= segment.len();
    !is_word || is_token || segment.len() > WORD_BYTES_MAX
}

/// True for `v2` and `v1beta1`.
fn is_version(segment: &str) -> bool {
    let Some(version) = segment.strip_prefix('v') else { return false };
    let (number, revision) =
        version.split_once("beta").or_else(|| version.split_once("alpha")).unwrap_or((version, ""));
    number.len() <= 2 && number.parse::<u8>().is_ok() && (revision.is_empty() || revision.parse::<u8>().is_ok())
}

/// True for a segment that all paths of a gateway may begin with.
fn is_prefix(segment: &str) -> bool {
    is_version(segment) || matches!(segment, "api" | "apis" | "rest")
}

/// Whether a path is one of a handler's pattern, such as `/items/{id}`. A base path may precede it.
pub(super) fn is_handled_by(path: &str, pattern: &str) -> bool {
    let fixed = pattern.split(['{', '*']).next().unwrap_or(pattern);
    path.contains(fixed.trim_end_matches('/'))
}
