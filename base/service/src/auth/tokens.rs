//! The token file: names, hashes, scopes and tenants, re-read when it changes.
//!
//! A token is `otr_` and 256 random bits in base64url. The file holds only SHA-256 of it: with that many
//! random bits a slow hash would protect nothing. A name may have two hashes, so that a token can be
//! replaced while both work.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use arc_swap::ArcSwap;
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};
use subtle::ConstantTimeEq;

use super::parse_tenant;
use crate::caller::Tenants;
use crate::clock::fill_random;
use crate::config::{self, Check, Config, ValidationError, ValidationErrors};
use crate::limits::{TOKEN_HASHES_MAX, TOKENS_MAX};
use crate::reload::{Reload, Settling};
use crate::scope::{Scope, Scopes};
use crate::secret::{Secret, TOKEN_PREFIX};

const HASH_PREFIX: &str = "sha256:";
const HASH_ALLOWED: &str = "sha256: and 64 hex digits in quotes, as `outrigger token new` prints it";
const HASHES_ALLOWED: &str =
    "one or two hashes in [ ], each sha256: and 64 hex digits in quotes, as `outrigger token new` prints them";
const FILE_ALLOWED: &str = "a YAML file that lists the entries from `outrigger token new` under tokens:";

/// SHA-256 of a token.
pub(crate) type Digest = [u8; 32];

/// The tokens of a file, swapped whole when the file changes.
#[derive(Debug)]
pub struct TokenFile {
    path: PathBuf,
    entries: ArcSwap<Vec<Entry>>,
    reload: Reload,
}

/// One token, as requests are checked against it.
#[derive(Debug, Clone)]
pub(crate) struct Entry {
    pub(crate) name: Arc<str>,
    pub(crate) hashes: Vec<Digest>,
    pub(crate) scopes: Scopes,
    pub(crate) tenants: Tenants,
}

/// The token file.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct TokensConfig {
    /// The accepted tokens. A file without this key is treated as incomplete.
    tokens: Vec<TokenConfig>,
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct TokenConfig {
    /// The name of the holder, for logs.
    #[schemars(length(min = 1, max = 64))]
    name: String,
    /// `sha256:` and 64 hex digits, as `outrigger token new` prints it. List two hashes during a rotation.
    #[schemars(length(min = 1, max = 2))]
    hashes: Vec<String>,
    /// What the token may do.
    #[schemars(length(min = 1))]
    scopes: Vec<ScopeWord>,
    /// The tenants that the token can access. The first is the default, and `"*"` means all tenants.
    #[serde(default = "default_tenants")]
    #[schemars(length(min = 1))]
    tenants: Vec<String>,
}

/// The name of a scope.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum ScopeWord {
    /// Send telemetry.
    Ingest,
    /// Search and read telemetry.
    Query,
    /// Change dashboards and saved views.
    Edit,
    /// Publish to and consume from queues.
    Queue,
    /// Use the cache.
    Cache,
    /// Silence alerts, and save rules.
    Alerts,
    /// Inspect and administer the process.
    Admin,
}

impl ScopeWord {
    /// The scope that it names.
    pub fn scope(self) -> Scope {
        match self {
            ScopeWord::Ingest => Scope::Ingest,
            ScopeWord::Query => Scope::Query,
            ScopeWord::Edit => Scope::Edit,
            ScopeWord::Queue => Scope::Queue,
            ScopeWord::Cache => Scope::Cache,
            ScopeWord::Alerts => Scope::Alerts,
            ScopeWord::Admin => Scope::Admin,
        }
    }
}

fn default_tenants() -> Vec<String> {
    vec!["default".to_owned()]
}

impl Config for TokensConfig {
    fn check(&self, check: &mut Check<'_>) {
        if self.tokens.len() > TOKENS_MAX {
            check.refuse(&["tokens"], "too many tokens", format!("at most {TOKENS_MAX}"));
        }
        for (index, token) in self.tokens.iter().enumerate() {
            for (at, hash) in token.hashes.iter().enumerate() {
                if parse_hash(hash).is_none() {
                    let key = format!("tokens[{index}].hashes[{at}]");
                    check.refuse(&[&key], "invalid token hash", HASH_ALLOWED);
                }
            }
            for (at, tenant) in token.tenants.iter().enumerate() {
                if tenant != "*" && parse_tenant(tenant).is_none() {
                    let key = format!("tokens[{index}].tenants[{at}]");
                    check.refuse(
                        &[&key],
                        "invalid tenant name",
                        "1 to 64 of a-z, 0-9, _ and -, or \"*\" for every tenant",
                    );
                }
            }
            if self.tokens.iter().take(index).any(|earlier| earlier.name == token.name) {
                let key = format!("tokens[{index}].name");
                check.refuse(&[&key], "duplicate token name", "a unique name for each token");
            }
        }
    }
}

impl TokenFile {
    /// Reads the file.
    ///
    /// # Errors
    /// Every error in it.
    pub fn open(path: &Path) -> Result<TokenFile, ValidationErrors> {
        let reload = Reload::in_use(&[path]);
        let entries = read(path)?;
        Ok(TokenFile { path: path.to_owned(), entries: ArcSwap::from_pointee(entries), reload })
    }

    /// Re-reads the file if it has changed. A missing or invalid file changes nothing: existing tokens stay valid, and
    /// the errors are returned for logging. It is tried again at the next call.
    ///
    /// # Errors
    /// Every error in the changed file; reported once per change.
    pub fn reload_if_changed(&self, settling: Settling) -> Result<bool, ValidationErrors> {
        self.reload_with(settling, read)
    }

    fn reload_with(
        &self,
        settling: Settling,
        read: impl FnOnce(&Path) -> Result<Vec<Entry>, ValidationErrors>,
    ) -> Result<bool, ValidationErrors> {
        let Some(entries) = self.reload.check(&[&self.path], settling, || read(&self.path))? else { return Ok(false) };
        self.entries.store(Arc::new(entries));
        Ok(true)
    }

    /// The path of the file.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// How many tokens are known.
    pub fn count(&self) -> usize {
        self.entries.load().len()
    }

    /// Whether some token has this scope for this tenant.
    pub(crate) fn any_permits(&self, scope: Scope, tenant: &basics::TenantName) -> bool {
        self.entries.load().iter().any(|entry| entry.scopes.has(scope) && entry.tenants.choose(Some(tenant)).is_some())
    }

    /// The names and tenants of the tokens that have this scope.
    pub(crate) fn holders(&self, scope: Scope) -> Vec<(Arc<str>, Tenants)> {
        let entries = self.entries.load();
        let holders = entries.iter().filter(|entry| entry.scopes.has(scope));
        holders.map(|entry| (entry.name.clone(), entry.tenants.clone())).collect()
    }

    /// The token with this digest. All are compared in full, so that timing reveals nothing.
    pub(crate) fn find(&self, presented: &Digest) -> Option<Entry> {
        let entries = self.entries.load();
        let mut found = None;
        for entry in entries.iter() {
            for hash in &entry.hashes {
                if is_same(presented, hash) {
                    found = Some(entry);
                }
            }
        }
        found.cloned()
    }
}

fn read(path: &Path) -> Result<Vec<Entry>, ValidationErrors> {
    refuse_if_public(path)?;
    let config: TokensConfig =
        config::load_edited(path, with_one_heading).map_err(|errors| errors.reworded(reword_for_tokens))?;
    let entries = config.tokens.into_iter().map(|token| Entry {
        name: token.name.into(),
        hashes: token.hashes.iter().take(TOKEN_HASHES_MAX).filter_map(|hash| parse_hash(hash)).collect(),
        scopes: token.scopes.into_iter().map(ScopeWord::scope).collect(),
        tenants: parse_tenants(&token.tenants),
    });
    Ok(entries.collect())
}

/// Joins the output of several runs of `outrigger token new`: each has a heading, and only the first is kept. Lines
/// keep their numbers. A heading without entries is an empty list, so that removing the last token revokes it.
fn with_one_heading(text: String) -> String {
    let mut has_heading = false;
    let mut joined = String::with_capacity(text.len());
    for line in text.split_inclusive('\n') {
        let is_heading = line.trim_end() == "tokens:";
        joined.push_str(if is_heading && has_heading { "\n" } else { line });
        has_heading |= is_heading;
    }
    let content = joined.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#'));
    if content.eq(["tokens:"]) { "tokens: []".to_owned() } else { joined }
}

/// Adds the form of an entry to an error.
fn reword_for_tokens(error: &mut ValidationError) {
    match error.key.rsplit_once('.').map_or(error.key.as_str(), |(_, last)| last) {
        "hashes" => HASHES_ALLOWED.clone_into(&mut error.allowed),
        last if last.starts_with("hashes[") => HASH_ALLOWED.clone_into(&mut error.allowed),
        // A file that cannot be read has no location.
        "" if error.location.is_some() => FILE_ALLOWED.clone_into(&mut error.allowed),
        _ => {}
    }
}

/// Refuses a file that every user of the machine may write: each of them could give themselves a token.
fn refuse_if_public(path: &Path) -> Result<(), ValidationErrors> {
    use std::os::unix::fs::PermissionsExt;
    const WRITABLE_BY_OTHERS: u32 = 0o002;
    // If the metadata cannot be read, opening the file reports the error.
    let mode = std::fs::metadata(path).map(|metadata| metadata.permissions().mode()).unwrap_or_default();
    if mode & WRITABLE_BY_OTHERS == 0 {
        return Ok(());
    }
    let message = format!("the file is world-writable (mode {:03o})", mode & 0o777);
    Err(ValidationErrors::from_file(
        &path.display().to_string(),
        message,
        "a file that only its owner may write: chmod go-w",
    ))
}

/// The tenants of a rule that has been checked.
pub fn parse_tenants(written: &[String]) -> Tenants {
    if written.iter().any(|tenant| tenant == "*") {
        return Tenants::Any;
    }
    Tenants::Listed(written.iter().filter_map(|tenant| parse_tenant(tenant)).collect())
}

fn parse_hash(text: &str) -> Option<Digest> {
    hex::FromHex::from_hex(text.strip_prefix(HASH_PREFIX)?).ok()
}

fn write_hash(digest: &Digest) -> String {
    format!("{HASH_PREFIX}{}", hex::encode(digest))
}

pub(crate) fn digest(token: &str) -> Digest {
    Sha256::digest(token.as_bytes()).into()
}

pub(crate) fn is_same(left: &Digest, right: &Digest) -> bool {
    left.ct_eq(right).into()
}

pub(crate) fn random_token() -> Secret<String> {
    let mut bits = [0u8; 32];
    fill_random(&mut bits);
    Secret::new(format!("{TOKEN_PREFIX}{}", URL_SAFE_NO_PAD.encode(bits)))
}

/// The properties of a new token.
#[derive(Debug, Clone)]
pub struct TokenRequest {
    /// The name of the holder.
    pub name: String,
    /// What it may do.
    pub scopes: Vec<Scope>,
    /// The tenants it may act for; `default` when empty.
    pub tenants: Vec<String>,
}

/// A new token: shown once, never stored.
#[derive(Debug)]
pub struct NewToken {
    /// What the holder sends.
    pub token: Secret<String>,
    /// Its hash, for the token file.
    pub hash: String,
    /// The lines to add below `tokens:` in the token file.
    pub entry: String,
}

/// Makes a token for `outrigger token new`.
pub fn new_token(request: &TokenRequest) -> NewToken {
    let token = random_token();
    let hash = write_hash(&digest(token.expose()));
    let scopes: Vec<&str> = request.scopes.iter().map(|scope| scope.name()).collect();
    let tenants = if request.tenants.is_empty() { default_tenants() } else { request.tenants.clone() };
    let quoted: Vec<String> = tenants.iter().map(|tenant| format!("{tenant:?}")).collect();
    let entry = format!(
        "  - name: {:?}\n    hashes: [\"{hash}\"]\n    scopes: [{}]\n    tenants: [{}]\n",
        request.name,
        scopes.join(", "),
        quoted.join(", ")
    );
    NewToken { token, hash, entry }
}

#[cfg(test)]
mod tests;
