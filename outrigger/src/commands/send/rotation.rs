//! The files that rotation makes of a log file.

use std::path::{Path, PathBuf};

/// The digits of `2026-12-29`.
const DATE_DIGITS: usize = 8;

/// True when `other` is named like a rotated `live`: `app.log.1`, `app.log-20261229.gz` or `app.2026-12-29.0.log`.
pub(super) fn is_rotated(live: &Path, other: &Path) -> bool {
    let name = live.file_name().unwrap_or_default().to_string_lossy();
    let other_name = other.file_name().unwrap_or_default().to_string_lossy();
    let other_name = without_compression(&other_name);
    let within = name.rsplit_once('.').and_then(|(stem, ending)| other_name.strip_prefix(stem)?.strip_suffix(ending));
    // A mark before the extension must begin with a dot or have the eight digits of a date, since `worker-2.log` may be
    // the live file of another worker.
    live.parent() == other.parent()
        && (other_name.strip_prefix(&*name).is_some_and(|mark| count_suffix_digits(mark) > 0 || mark == ".old")
            || within
                .is_some_and(|mark| count_suffix_digits(mark) >= if mark.starts_with('.') { 1 } else { DATE_DIGITS }))
}

/// The paths of which `other` could be a rotated file.
pub(super) fn live_paths(other: &Path) -> Vec<PathBuf> {
    let name = other.file_name().unwrap_or_default().to_string_lossy();
    let name = without_compression(&name);
    let ending = name.rfind('.').map_or("", |at| &name[at..]);
    let stems = name.match_indices(['.', '-', '_']).map(|(at, _)| &name[..at]);
    let names = stems.flat_map(|stem| [stem.to_owned(), format!("{stem}{ending}")]);
    names.map(|name| other.with_file_name(name)).filter(|live| is_rotated(live, other)).collect()
}

/// Whether a file is named like a compressed one.
pub(super) fn is_compressed(path: &Path) -> bool {
    path.extension().is_some_and(|ending| ["gz", "zst", "tgz", "xz", "bz2", "zip"].iter().any(|known| ending == *known))
}

fn without_compression(name: &str) -> &str {
    name.strip_suffix(".gz").or_else(|| name.strip_suffix(".zst")).unwrap_or(name)
}

/// Counts the digits of a suffix such as `.1` or `-2026-12-24`; any other text gives zero.
fn count_suffix_digits(mark: &str) -> usize {
    let is_mark =
        mark.starts_with(['.', '-', '_']) && mark.chars().all(|next| next.is_ascii_digit() || ".-_:T".contains(next));
    if is_mark { mark.chars().filter(char::is_ascii_digit).count() } else { 0 }
}

/// The rotated files of a path, the oldest first. One that is being compressed is listed once.
pub(super) fn rotated_files(live: &Path) -> Vec<PathBuf> {
    // A link, as in /var/log/containers, stays in place while its target is rotated.
    let live = live.canonicalize().unwrap_or_else(|_| live.to_owned());
    let entries = live.parent().and_then(|folder| folder.read_dir().ok()).into_iter().flatten().flatten();
    let stem = live.file_stem().unwrap_or_default().as_encoded_bytes();
    let similar =
        entries.filter(|entry| entry.file_name().as_encoded_bytes().starts_with(stem)).map(|entry| entry.path());
    let mut paths: Vec<_> = similar.filter(|path| is_rotated(&live, path) && !is_compressed_copy(path)).collect();
    paths
        .sort_by_cached_key(|path| (path.metadata().and_then(|file| file.modified()).ok(), order_by_name(&live, path)));
    paths
}

/// Orders rotated files with equal times, the oldest first. Dates and the numbers after them rise, while `.10` is older than `.9`.
fn order_by_name(live: &Path, rotated: &Path) -> Vec<i64> {
    let name = rotated.file_name().unwrap_or_default().to_string_lossy();
    let stem = live.file_stem().unwrap_or_default().to_string_lossy();
    let mark = name.strip_prefix(&*stem).unwrap_or(&name);
    let is_dated = mark.chars().filter(char::is_ascii_digit).count() >= DATE_DIGITS;
    let numbers = mark.split(|next: char| !next.is_ascii_digit()).filter_map(|digits| digits.parse::<i64>().ok());
    numbers.map(|number| if is_dated { number } else { -number }).collect()
}

/// Whether this is a compressed file whose original still exists.
///
/// While both forms exist, the archive may be incomplete, so the plain file is the one to read.
fn is_compressed_copy(path: &Path) -> bool {
    is_compressed(path) && path.with_extension("").exists()
}

#[cfg(test)]
mod tests;
