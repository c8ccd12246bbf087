//! The marker that an interrupted backup or restore leaves in a data directory.

use crate::failure::Failure;
use std::path::Path;

/// Marks a directory while a backup or a restore writes it.
pub(crate) const UNFINISHED: &str = "unfinished";

/// Fails for a directory that an interrupted backup or restore has left.
pub(crate) fn refuse_unfinished(dir: &Path) -> Result<(), Failure> {
    if !dir.join(UNFINISHED).exists() {
        return Ok(());
    }
    Err(Failure::corrupt(format!(
        "{} is incomplete, because a backup or a restore was interrupted; use another backup, or run `outrigger data restore --replace` again",
        dir.display()
    )))
}
