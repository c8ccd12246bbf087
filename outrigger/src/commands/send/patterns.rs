//! The arguments of `send`: paths, and patterns such as `/var/log/**/*.log`.

use crate::failure::Failure;
use glob::Pattern;
use std::path::{Path, PathBuf};

/// What the user has named.
pub(super) struct Argument {
    /// Absolute; empty for standard input.
    pub(super) path: PathBuf,
    pub(super) is_pattern: bool,
}

impl Argument {
    pub(super) fn new(written: &Path) -> Result<Argument, Failure> {
        if written == Path::new("-") {
            return Ok(Argument { path: PathBuf::new(), is_pattern: false });
        }
        let is_pattern = !written.exists() && written.to_str().is_some_and(|text| text.contains(['*', '?', '[']));
        let path = if is_pattern {
            Pattern::new(&written.to_string_lossy())
                .map_err(|error| Failure::usage(format!("{} is no valid pattern: {}", written.display(), error.msg)))?;
            let folder = std::env::current_dir().unwrap_or_default();
            Path::new(&Pattern::escape(&folder.to_string_lossy())).join(written)
        } else {
            written.to_owned()
        };
        let path =
            std::path::absolute(&path).map_err(|error| Failure::usage(format!("cannot read {path:?}: {error}")))?;
        Ok(Argument { path, is_pattern })
    }

    /// The path itself, or the files that match at the moment, except those whose name or path matches one of `excluded`.
    pub(super) fn expand(&self, excluded: &[Pattern]) -> Vec<PathBuf> {
        let mut paths = vec![self.path.clone()];
        if self.is_pattern {
            let matches = glob::glob(&self.path.to_string_lossy()).into_iter().flatten().flatten();
            // As in a shell, `*` matches no hidden file. rsync and editors keep their temporary copies in these.
            paths = matches.filter(|path| path.is_file() && (!is_hidden(path) || is_hidden(&self.path))).collect();
        }
        paths.retain(|path| {
            let name = Path::new(path.file_name().unwrap_or_default());
            !excluded.iter().any(|pattern| pattern.matches_path(path) || pattern.matches_path(name))
        });
        paths
    }
}

fn is_hidden(path: &Path) -> bool {
    path.file_name().is_some_and(|name| name.as_encoded_bytes().starts_with(b"."))
}
