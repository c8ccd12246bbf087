//! `outrigger token new`: a token for a sender or a reader, shown once and stored nowhere.

use crate::failure::Failure;
use basics::TenantName;
use clap::{Args, Subcommand};
use service::Scope;
use service::auth::{NewToken, TokenRequest, new_token};
use std::fs::File;
use std::io::{IsTerminal, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

/// What the token is for.
#[derive(Debug, Args)]
pub(crate) struct NewTokenArgs {
    /// Name of the token, shown in logs; must be unique in the token file
    #[arg(default_value = "sender")]
    name: String,
    /// Comma-separated scopes to grant: ingest, query, edit, queue, cache, alerts, admin
    #[arg(long = "scope", value_delimiter = ',', default_value = "ingest")]
    scopes: Vec<Scope>,
    /// Comma-separated tenants that the token may access; the first is the default, and '*' allows every tenant
    #[arg(long = "tenant", value_delimiter = ',', default_value = "default")]
    tenants: Vec<String>,
    /// Append the entry to this token file, creating it if needed, instead of printing the entry
    #[arg(long, value_name = "FILE")]
    add_to: Option<PathBuf>,
}

/// Makes a token. Standard output holds the token and nothing else, so that it can go to a file.
pub(crate) fn run(args: NewTokenArgs) -> Result<(), Failure> {
    let file = args.add_to.clone();
    let made = new_token(&request(args)?);
    match file {
        Some(path) => append(&path, &made)
            .map_err(|error| Failure::invalid(format!("cannot add the token to {}: {error}", path.display())))?,
        None => eprint!("{}", explanation(&made)),
    }
    if std::io::stdout().is_terminal() {
        eprintln!("Your token (shown only once):");
    }
    crate::terminal::print(&format!("{}\n", made.token.expose()))
}

/// The key `tokens` may repeat in a token file, so the existing entries stay as they were written.
pub(super) fn append(path: &Path, made: &NewToken) -> std::io::Result<()> {
    let mut file = File::options().read(true).append(true).create(true).mode(0o644).open(path)?;
    let name_line = made.entry.lines().next();
    if std::io::read_to_string(&file)?.lines().any(|line| Some(line) == name_line) {
        return Err(std::io::Error::other("a token with this name already exists; choose another name"));
    }
    file.write_all(format!("\ntokens:\n{}", made.entry).as_bytes())?;
    file.sync_all()
}

fn request(args: NewTokenArgs) -> Result<TokenRequest, Failure> {
    let NewTokenArgs { name, scopes, tenants, .. } = args;
    if name.is_empty() || name.chars().count() > 64 || name.chars().any(service::escape::is_dangerous) {
        return Err(Failure::usage("a token name must be 1 to 64 characters long, without control characters".into()));
    }
    for tenant in tenants.iter().filter(|tenant| *tenant != "*" && *tenant != TenantName::self_tenant().as_str()) {
        let parsed: Result<TenantName, _> = tenant.parse();
        parsed.map_err(|error| Failure::usage(error.to_string()))?;
    }
    Ok(TokenRequest { name, scopes, tenants })
}

/// Instructions for using the token, never the token itself. The whole text is a valid token file.
fn explanation(made: &NewToken) -> String {
    format!(
        "# Add this entry to your token file (security.token_file). It contains only a hash of the token.\n\
         # A running process reloads the file within seconds.\n\n\
         tokens:\n\
         {}\n\
         # Send the header:   authorization: Bearer TOKEN\n\
         # For an SDK, set:   OTEL_EXPORTER_OTLP_HEADERS=authorization=Bearer%20TOKEN\n\n",
        made.entry
    )
}

/// The subcommands of `outrigger token`.
#[derive(Debug, Subcommand)]
pub(crate) enum TokenCommand {
    /// Create a token; print it to standard output, and its token file entry to standard error
    New(NewTokenArgs),
    /// Create a token for each role of an installation: admin, app, agent, bridge and grafana
    Init(super::token_init::InitTokensArgs),
}

#[cfg(test)]
mod tests;
