//! `outrigger token init`: one token for each role of an installation.
//!
//! Always true: only the role `admin` can delete telemetry or change dashboards, and an existing token is never replaced.

use super::token::append;
use crate::failure::Failure;
use crate::output::table::Table;
use service::Scope;
use service::auth::{TokenRequest, new_token};
use std::fs::{self, DirBuilder, File, Permissions};
use std::io::{self, Write};
use std::os::unix::fs::{DirBuilderExt, PermissionsExt};
use std::path::{Path, PathBuf};

/// Containers run as other users, so the files are readable by all. The mode of their folder keeps them private.
const FILE_MODE: u32 = 0o644;
const PRIVATE_FOLDER_MODE: u32 = 0o700;
const INNER_FOLDER_MODE: u32 = 0o755;

const ROLES: [Role; 5] = [
    Role {
        name: "admin",
        scopes: &Scope::ALL,
        tenants: &["default", "_self"],
        holder: "you, in the web UI and the CLI",
    },
    Role {
        name: "app",
        scopes: &[Scope::Ingest, Scope::Cache, Scope::Queue],
        tenants: &["default"],
        holder: "your applications",
    },
    Role { name: "agent", scopes: &[Scope::Ingest], tenants: &["default"], holder: "agents, proxies and gateways" },
    Role {
        name: "bridge",
        scopes: &[Scope::Ingest],
        tenants: &["default"],
        holder: "the cache-proxy and the queue-bridge, for their own telemetry",
    },
    Role { name: "grafana", scopes: &[Scope::Query], tenants: &["default", "_self"], holder: "Grafana" },
];

/// Where the tokens go.
#[derive(Debug, clap::Args)]
pub(crate) struct InitTokensArgs {
    /// Folder for the tokens; it is made readable only by you
    dir: PathBuf,
    /// The token file that gets their hashes [default: tokens.yaml in that folder]
    #[arg(long, value_name = "FILE")]
    add_to: Option<PathBuf>,
}

struct Role {
    name: &'static str,
    scopes: &'static [Scope],
    tenants: &'static [&'static str],
    holder: &'static str,
}

/// Creates the tokens that the folder lacks, and lists all of them.
pub(crate) fn run(args: &InitTokensArgs) -> Result<(), Failure> {
    let hashes = args.add_to.clone().unwrap_or_else(|| args.dir.join("tokens.yaml"));
    let cannot = |path: &Path, error: io::Error| Failure::invalid(format!("cannot write {}: {error}", path.display()));
    make_private(&args.dir).map_err(|error| cannot(&args.dir, error))?;
    create_token_file(&hashes).map_err(|error| cannot(&hashes, error))?;
    let mut rows = Vec::new();
    for role in &ROLES {
        let path = args.dir.join(format!("{}.token", role.name));
        if path.exists() {
            rows.push([path.display().to_string(), "exists, and is unchanged".to_owned(), String::new()]);
            continue;
        }
        let tenants = role.tenants.iter().map(|tenant| (*tenant).to_owned()).collect();
        let made = new_token(&TokenRequest { name: role.name.to_owned(), scopes: role.scopes.to_vec(), tenants });
        append(&hashes, &made).map_err(|error| {
            let file = hashes.display();
            Failure::invalid(format!("cannot add the token {:?} to {file}: {error}", role.name))
        })?;
        write_token(&path, made.token.expose()).map_err(|error| cannot(&path, error))?;
        let scopes: Vec<&str> = role.scopes.iter().map(|scope| scope.name()).collect();
        rows.push([path.display().to_string(), scopes.join(","), format!("for {}", role.holder)]);
    }
    let table = Table::new(rows.iter().map(|row| row.each_ref().map(String::as_str)));
    crate::terminal::print(&format!("{table}\nTheir hashes are in {}.\n", hashes.display()))
}

/// Creates the folder, or checks that an existing one can be closed to other users without surprise.
fn make_private(dir: &Path) -> io::Result<()> {
    DirBuilder::new().recursive(true).mode(PRIVATE_FOLDER_MODE).create(dir)?;
    let is_open = fs::metadata(dir)?.permissions().mode() & 0o077 != 0;
    if is_open && fs::read_dir(dir)?.next().is_some() {
        return Err(io::Error::other("other users can read this folder; run `chmod 700` on it, or name a new one"));
    }
    fs::set_permissions(dir, Permissions::from_mode(PRIVATE_FOLDER_MODE))
}

/// Creates the token file and its folder, as far as they are missing, with modes that do not depend on the umask.
fn create_token_file(path: &Path) -> io::Result<()> {
    if let Some(folder) = path.parent().filter(|folder| *folder != Path::new("") && !folder.exists()) {
        fs::create_dir_all(folder)?;
        fs::set_permissions(folder, Permissions::from_mode(INNER_FOLDER_MODE))?;
    }
    if path.exists() {
        return Ok(());
    }
    File::create_new(path)?.set_permissions(Permissions::from_mode(FILE_MODE))
}

/// Writes no line break, which a Kubernetes secret would keep, and which no header may have.
fn write_token(path: &Path, token: &str) -> io::Result<()> {
    let mut file = File::create_new(path)?;
    file.set_permissions(Permissions::from_mode(FILE_MODE))?;
    file.write_all(token.as_bytes())?;
    file.sync_all()
}
