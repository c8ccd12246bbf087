//! Groups the paths of a gateway into a bounded number of templates, and learns which route and upstream each one has.
//!
//! `/orders/1017/items` has the template `/orders/{id}/items`. A segment for which there is no room becomes `*`.
//!
//! Always true: a path that was not found never adds a segment, so a scanner cannot fill the tree.

use crate::limits::{FIRST_SEGMENTS_MAX, LATER_SEGMENTS_MAX, TEMPLATE_SEGMENTS_MAX};
use basics::TextHash;
use std::collections::HashMap;
use std::sync::Arc;

/// A longer segment is an id.
const WORD_BYTES_MAX: usize = 32;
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

/// True for `1017`, `a3f9c2`, a UUID and an address, but not for `v2` or `oauth2`.
fn is_id(segment: &str) -> bool {
    let word = segment.trim_end_matches(|last: char| last.is_ascii_digit());
    let is_numbered_word = segment.len() - word.len() <= 1 || (word == "v" && segment.len() <= 3);
    let is_plain = |byte: u8| byte.is_ascii_alphabetic() || matches!(byte, b'-' | b'_' | b'.');
    let is_word = !word.is_empty() && is_numbered_word && word.bytes().all(is_plain);
    !is_word || segment.len() > WORD_BYTES_MAX
}

/// True for a segment that all paths of a gateway may begin with.
fn is_prefix(segment: &str) -> bool {
    let is_version = segment.strip_prefix('v').is_some_and(|number| number.parse::<u8>().is_ok());
    is_version || matches!(segment, "api" | "apis" | "rest")
}

/// Whether a path is one of a handler's pattern, such as `/items/{id}`. A base path may precede it.
pub(super) fn is_handled_by(path: &str, pattern: &str) -> bool {
    let fixed = pattern.split(['{', '*']).next().unwrap_or(pattern);
    path.contains(fixed.trim_end_matches('/'))
}
