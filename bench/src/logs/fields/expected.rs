//! Checks answers about fields: what is right is known beforehand, and everything of it has to be there.
//!
//! Start at [`Right::check`].

use crate::day::same;
use crate::logs::known::fields::Groups;
use serde_json::Value;
use std::collections::HashSet;
use std::io;

/// What a response has to be.
#[derive(Debug)]
pub(super) enum Right {
    /// A table with these groups, and the count of each in the last column. A count of all is that of the group without values.
    Groups(Groups),
    /// A table with the most frequent values, highest first; which of equal ones stands first is free.
    Top { count: usize, of: Groups },
    /// A histogram with this total number of records.
    Matched(u64),
    /// A histogram with these record counts per level.
    Levels(Groups),
    /// Records of these times, in this order.
    Newest(Vec<i64>),
}

impl Right {
    /// A table with a single count.
    pub(super) fn count(count: u64) -> Right {
        Right::Groups(Groups::from([(Vec::new(), count)]))
    }

    /// How many records it is about.
    pub(super) fn records(&self) -> u64 {
        match self {
            Right::Groups(groups) | Right::Levels(groups) | Right::Top { of: groups, .. } => groups.values().sum(),
            Right::Matched(matched) => *matched,
            Right::Newest(times) => times.len() as u64,
        }
    }

    /// Fails when `page`, the response to `query`, is another one.
    pub(super) fn check(&self, query: &str, page: &Value) -> io::Result<()> {
        match self {
            Right::Groups(known) => {
                let rows = page_rows(page)?;
                same(query, &rows.len(), &known.len())?;
                same(query, &rows.into_iter().collect(), known)
            }
            Right::Top { count, of } => check_top(query, &page_rows(page)?, *count, of),
            Right::Matched(known) => same(query, &page["matched"].as_u64(), &Some(*known)),
            Right::Levels(known) => {
                same(query, &page_levels(page), known)?;
                same(query, &page["matched"].as_u64(), &Some(self.records()))
            }
            Right::Newest(known) => {
                let records = page["records"].as_array().into_iter().flatten();
                let times = records.filter_map(|record| record["time_unix_nano"].as_str()?.parse().ok());
                same(query, &times.collect(), known)
            }
        }
    }
}

/// The rows of a table: texts, and a count behind them.
fn page_rows(page: &Value) -> io::Result<Vec<(Vec<String>, u64)>> {
    let rows = page["rows"].as_array().into_iter().flatten();
    let read = rows.map(|row| {
        let (count, texts) = row.as_array()?.split_last()?;
        let texts: Option<_> = texts.iter().map(|text| text.as_str().map(str::to_owned)).collect();
        Some((texts?, count.as_u64()?))
    });
    read.collect::<Option<_>>().ok_or_else(|| io::Error::other(format!("not a table of texts and counts: {page}")))
}

fn check_top(query: &str, rows: &[(Vec<String>, u64)], count: usize, groups: &Groups) -> io::Result<()> {
    let mut highest: Vec<u64> = groups.values().copied().collect();
    highest.sort_unstable_by(|left, right| right.cmp(left));
    highest.truncate(count);
    same(query, &rows.iter().map(|(_, count)| *count).collect(), &highest)?;
    let mut seen = HashSet::new();
    for (values, count) in rows {
        same(&format!("{query}, {values:?}"), &Some(count), &groups.get(values))?;
        if !seen.insert(values) {
            return Err(io::Error::other(format!("{values:?} appears twice in the answer to {query}")));
        }
    }
    Ok(())
}

/// Counts of the levels over all buckets of a histogram.
fn page_levels(page: &Value) -> Groups {
    let mut levels = Groups::new();
    let buckets = page["buckets"].as_array().into_iter().flatten();
    for (level, count) in buckets.filter_map(|bucket| bucket["levels"].as_object()).flatten() {
        match count.as_u64() {
            None | Some(0) => {}
            Some(count) => *levels.entry(vec![level.clone()]).or_default() += count,
        }
    }
    levels
}

#[cfg(test)]
mod tests;
