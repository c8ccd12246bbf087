//! `--explain`: describes what was skipped and what was read.

use crate::plural::counted;
use crate::terminal::text::escaped;
use api_types::stats::Explanation;
use std::fmt::Write;

/// Adds up the explanations of two responses.
pub(crate) fn sum(left: Option<Explanation>, right: Option<Explanation>) -> Option<Explanation> {
    match (left, right) {
        (Some(left), Some(right)) => Some(added(left, &right)),
        (left, right) => left.or(right),
    }
}

fn added(mut sum: Explanation, other: &Explanation) -> Explanation {
    sum.batches_in_memory += other.batches_in_memory;
    sum.bytes_read.index += other.bytes_read.index;
    sum.bytes_read.records += other.bytes_read.records;
    sum.parts.all += other.parts.all;
    sum.parts.skipped_by_time += other.parts.skipped_by_time;
    sum.row_groups.all += other.row_groups.all;
    sum.row_groups.counted_in_advance += other.row_groups.counted_in_advance;
    sum.row_groups.not_reached += other.row_groups.not_reached;
    sum.row_groups.read += other.row_groups.read;
    sum.row_groups.read_without_texts += other.row_groups.read_without_texts;
    sum.row_groups.skipped_by_time += other.row_groups.skipped_by_time;
    sum.row_groups.skipped_by_words += other.row_groups.skipped_by_words;
    if let Some(other) = &other.clickhouse {
        let all = sum.clickhouse.get_or_insert_default();
        all.statements += other.statements;
        all.rows += other.rows;
        all.bytes += other.bytes;
        for statement in &other.sql {
            match all.sql.iter_mut().find(|known| known.sql == statement.sql) {
                Some(known) => known.rows += statement.rows,
                None => all.sql.push(statement.clone()),
            }
        }
    }
    sum
}

/// The explanation as lines.
pub(crate) fn describe(explained: &Explanation, scanned: u64, took_ms: f64) -> String {
    let Explanation { batches_in_memory, bytes_read, clickhouse, parts, row_groups: groups } = explained;
    let mut out = String::new();
    push_line(&mut out, format_args!("scanned {} in {took_ms:.1} ms", counted(scanned, "record")));
    if let Some(reads) = clickhouse {
        let rows = counted(reads.rows, "row");
        let bytes = basics::ByteSize(reads.bytes).rounded();
        push_line(
            &mut out,
            format_args!("fetched from ClickHouse: {rows} ({bytes}) in {}", counted(reads.statements, "statement")),
        );
        for read in &reads.sql {
            push_line(&mut out, format_args!("{}: {}", counted(read.rows, "row"), escaped(&read.sql)));
        }
        if parts.all + batches_in_memory == 0 {
            return out;
        }
    }
    push_line(&mut out, format_args!("batches in memory: {batches_in_memory}, all scanned"));
    push_line(
        &mut out,
        format_args!("on disk: {}, {} skipped by time", counted(parts.all, "part"), parts.skipped_by_time),
    );
    push_line(
        &mut out,
        format_args!(
            "row groups in the remaining parts: {}, {} skipped by time, {} by the index, {} precounted, {} not \
         reached",
            groups.all, groups.skipped_by_time, groups.skipped_by_words, groups.counted_in_advance, groups.not_reached
        ),
    );
    push_line(
        &mut out,
        format_args!("read: {}, {} without text columns", counted(groups.read, "row group"), groups.read_without_texts),
    );
    push_line(
        &mut out,
        format_args!(
            "read from files: {} of indexes, {} of records",
            basics::ByteSize(bytes_read.index).rounded(),
            basics::ByteSize(bytes_read.records).rounded()
        ),
    );
    out
}

/// Appends a line with the prefix `explain:`.
fn push_line(out: &mut String, text: std::fmt::Arguments<'_>) {
    out.write_fmt(format_args!("explain: {text}\n")).expect("writing to a String does not fail");
}

#[cfg(test)]
mod tests;
