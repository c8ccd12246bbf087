//! Creates the token file of a process that starts without one.

use crate::failure::Failure;
use service::Scope;
use service::auth::{TokenRequest, new_token};
use std::fs;
use std::fs::File;
use std::io::Write;
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

/// Creates a token file with one token that may do everything, and prints that token.
pub(crate) fn create_file(path: &Path) -> Result<(), Failure> {
    let tenants = ["default", "_self"].map(str::to_owned).to_vec();
    let made = new_token(&TokenRequest { name: "admin".to_owned(), scopes: Scope::ALL.to_vec(), tenants });
    let cannot = |error| Failure::invalid(format!("cannot create the token file {}: {error}", path.display()));
    let draft = path.with_added_extension("new");
    let mut file = File::options().write(true).create(true).truncate(true).mode(0o600).open(&draft).map_err(cannot)?;
    write!(file, "tokens:\n{}", made.entry).and_then(|()| file.sync_all()).map_err(cannot)?;
    // Printed before the rename, so that a crash cannot leave a file whose token was never shown.
    crate::terminal::print(&format!(
        "Creating {} with this token, which has every scope and is shown only once:\n\n  {}\n\n",
        path.display(),
        made.token.expose()
    ))?;
    fs::rename(&draft, path).and_then(|()| File::open(path.with_file_name("."))?.sync_all()).map_err(cannot)
}
