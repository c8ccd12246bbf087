//! The files that rotation makes of a log file.

use std::path::{Path, PathBuf};

/// True when `other` is named like a rotated `live`: `app.log.1`, `app.log-20261229.gz` or `app.2026-12-29.0.log`.
pub(super) fn is_rotated(live: &Path, other: &Path) -> bool {
    let name = live.file_name().unwrap_or_default().to_string_lossy();
    let other_name = other.file_name().unwrap_or_default().to_string_lossy();
    let other_name = other_name.strip_suffix(".gz").unwrap_or(&other_name);
    let within = name.rsplit_once('.').and_then(|(stem, ending)| other_name.strip_prefix(stem)?.strip_suffix(ending));
    // A mark before the extension must begin with a dot or have the eight digits of a date, since `worker-2.log` may be
    // the live file of another worker.
    live.parent() == other.parent()
        && (other_name.strip_prefix(&*name).is_some_and(|mark| count_suffix_digits(mark) > 0)
            || within.is_some_and(|mark| count_suffix_digits(mark) >= if mark.starts_with('.') { 1 } else { 8 }))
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
    let mut paths: Vec<_> =
        entries.map(|entry| entry.path()).filter(|path| is_rotated(&live, path) && !is_compressed_copy(path)).collect();
    // Of two with the same time, `.2` is older than `.1`.
    paths.sort_by_cached_key(|path| {
        (path.metadata().and_then(|file| file.modified()).ok(), std::cmp::Reverse(path.clone()))
    });
    paths
}

/// Whether this is a `.gz` file whose original still exists.
///
/// While both forms exist, the archive may be incomplete, so the plain file is the one to read.
fn is_compressed_copy(path: &Path) -> bool {
    path.extension().is_some_and(|ending| ending == "gz") && path.with_extension("").exists()
}

#[cfg(test)]
mod tests;
