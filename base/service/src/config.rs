//! Reads the YAML configuration file into checked settings, or into a list of all its errors.
//!
//! serde alone stops at the first error and reports no location. So the file is read into a tree with locations
//! (`tree`), and the tree is validated against the JSON Schema of the target type (`check`). Invalid values are
//! reported and left out. The rest is passed to serde and to [`Config::check`], which checks what a schema cannot
//! express.
//!
//! Always true:
//! - one run reports every error, each with its line, column, key and the allowed values (if a list has an unreadable
//!   entry, what [`Config::check`] finds in its other entries is reported once that entry is fixed);
//! - a variable's text is a value, never structure: `${env:X}` cannot add keys;
//! - no error shows a secret, wherever a typing error has moved it;
//! - the published JSON Schema is the one that is enforced.
//!
//! Start at [`load`].

mod check;
mod defaults;
mod environment;
mod errors;
mod schema;
mod tree;
mod types;

use std::path::Path;

use schemars::JsonSchema;
use serde::de::DeserializeOwned;

use crate::limits::CONFIG_BYTES_MAX;

pub use check::Check;
pub use defaults::default_yaml;
pub use errors::{Location, ValidationError, ValidationErrors};
pub use types::{ConfigDuration, ConfigSize, ListenAddress, MemorySize, ValueError};

use check::Walker;

/// A type that a configuration file is read into.
///
/// Its fields carry doc comments (they become the comments of `config default` and the descriptions of the
/// schema) and defaults; `#[serde(default)]` on the type makes every key optional. Numbers, durations and
/// sizes may be bounded: `#[schemars(range(min = 1))]`, `#[schemars(extend("x-least" = "1s"))]`,
/// `#[schemars(extend("x-most" = "1GiB"))]`.
pub trait Config: DeserializeOwned + JsonSchema {
    /// Checks what a schema cannot express: conflicting keys, files that must exist.
    fn check(&self, check: &mut Check<'_>);
}

/// Where `${env:NAME}` looks names up.
pub type Lookup<'a> = &'a dyn Fn(&str) -> Option<String>;

/// Reads a file. `env` looks variables up, so that a test needs none of its own.
///
/// # Errors
/// Every error of the file at once; a file that cannot be read is one error.
pub fn load<T: Config>(path: &Path, env: Lookup<'_>) -> Result<T, ValidationErrors> {
    let name = path.display().to_string();
    match read_bounded(path) {
        Ok(text) => parse(&name, &text, env),
        Err(message) => {
            Err(ValidationErrors::from_file(&name, message, "a readable YAML file in UTF-8, at most 1 MiB"))
        }
    }
}

/// Reads a text; each error is prefixed with `name`.
///
/// # Errors
/// Every error of the text at once.
pub fn parse<T: Config>(name: &str, text: &str, env: Lookup<'_>) -> Result<T, ValidationErrors> {
    let mut errors = ValidationErrors::new(name);
    let Some(tree) = tree::read(text, env, &mut errors) else { return Err(errors) };
    let schema = json_schema::<T>();
    let mut walker = Walker::new(&schema, &mut errors);
    let value = walker.walk(&tree);
    let locations = walker.into_places();
    let config = match serde_json::from_value::<T>(value) {
        Ok(config) => {
            config.check(&mut Check::new(&locations, &mut errors));
            Some(config)
        }
        Err(error) => {
            // If other errors were reported, a missing value is only their consequence.
            if errors.is_empty() {
                errors.note(
                    tree.at,
                    "",
                    format!("invalid configuration: {error}"),
                    "values that match the JSON Schema",
                );
            }
            None
        }
    };
    match config {
        Some(config) if errors.is_empty() => Ok(config),
        Some(_) | None => Err(errors.in_order()),
    }
}

/// The JSON Schema that files of this type are validated against, for editors and for `check`.
pub fn json_schema<T: JsonSchema>() -> serde_json::Value {
    schemars::schema_for!(T).to_value()
}

/// Reads a file, and lets the caller edit its text before it is parsed.
///
/// # Errors
/// As [`load`].
pub(crate) fn load_edited<T: Config>(path: &Path, edit: impl Fn(String) -> String) -> Result<T, ValidationErrors> {
    let name = path.display().to_string();
    match read_bounded(path) {
        Ok(text) => parse(&name, &edit(text), &|_| None),
        Err(message) => {
            Err(ValidationErrors::from_file(&name, message, "a readable YAML file in UTF-8, at most 1 MiB"))
        }
    }
}

fn read_bounded(path: &Path) -> Result<String, String> {
    use std::io::Read;
    let file = std::fs::File::open(path).map_err(describe_read_error)?;
    let mut bytes = Vec::new();
    file.take(CONFIG_BYTES_MAX + 1).read_to_end(&mut bytes).map_err(describe_read_error)?;
    if u64::try_from(bytes.len()).unwrap_or(u64::MAX) > CONFIG_BYTES_MAX {
        return Err("the file is too large".to_owned());
    }
    String::from_utf8(bytes).map_err(|_| "the file is not UTF-8".to_owned())
}

/// Explains why a config file is unreadable.
fn describe_read_error(error: std::io::Error) -> String {
    format!("cannot read the file: {}", check::explained(&error))
}

#[cfg(test)]
mod tests;
