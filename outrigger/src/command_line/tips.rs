//! Adds tips to the parser's errors for common errors on the command line.
//!
//! An argument that begins with a minus is always an option, so a mistyped option is refused rather than used as a
//! negated term in a search or delete. A query that begins with a minus must therefore follow `--`, and this file says
//! so for all such commands. Options of a start must not precede a command.

use clap::builder::StyledStr;
use clap::error::{ContextKind, ContextValue, ErrorKind};

/// The parser's error with a tip, if there is one.
///
/// `words` is the command line as it was typed.
pub(crate) fn explained(mut error: clap::Error, words: &[String]) -> clap::Error {
    if let Some(tip) = config_tip(&error) {
        error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![StyledStr::from(tip)]));
        return error;
    }
    if let Some(ContextValue::String(command)) = error.get(ContextKind::InvalidSubcommand) {
        if error.kind() == ErrorKind::ArgumentConflict && command != "help" {
            let tip = format!(
                "options before a command apply only when starting the server; put the options of `{command}` \
                 after it: see outrigger {command} --help"
            );
            error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![StyledStr::from(tip)]));
        } else if let Some((_, meant)) = OTHER_NAMES.iter().find(|(typed, _)| typed == command) {
            let similar = ContextValue::String((*meant).to_owned());
            error.insert(ContextKind::SuggestedSubcommand, similar);
        }
        return error;
    }
    let Some(command) = command_with_query(&error) else { return error };
    let Some(ContextValue::String(found)) = error.get(ContextKind::InvalidArg) else { return error };
    // For an option that resembles a known one, the parser has its own suggestion.
    if error.kind() != ErrorKind::UnknownArgument || error.get(ContextKind::SuggestedArg).is_some() {
        return error;
    }
    // The parser stops at the first letter that is not an option: for `-debug` it reports `-d`.
    let typed = words.iter().find(|word| word.starts_with(found.as_str())).unwrap_or(found).clone();
    let mut tips = Vec::new();
    if let Some(field) =
        typed.strip_prefix("--").filter(|name| CONDITIONS.contains(&name.split('=').next().unwrap_or(name)))
    {
        let (name, value) = field.split_once('=').unwrap_or_else(|| (field, value_behind(words, &typed)));
        tips.push(format!("conditions belong in the query: {command} '{}:{value}'", condition_name(name)));
    } else if typed.starts_with('-') {
        tips.push(format!("a query that begins with a minus goes after the options and --: {command} -- '{typed}'"));
        tips.push(format!("elsewhere in a query a minus does not need --: {command} 'timeout -retry'"));
    } else {
        tips.push(format!("a query is one argument; put several words in quotes: {command} 'timeout checkout'"));
    }
    error.insert(ContextKind::InvalidArg, ContextValue::String(typed));
    let tips = tips.into_iter().map(StyledStr::from).collect();
    error.insert(ContextKind::Suggested, ContextValue::StyledStrs(tips));
    error
}

/// What people type for a command whose name is not similar enough for the parser to suggest it.
const OTHER_NAMES: [(&str, &str); 8] = [
    ("backup", "data backup"),
    ("restore", "data restore"),
    ("search", "logs"),
    ("serve", "collector"),
    ("spans", "traces"),
    ("status", "doctor"),
    ("tail", "logs -f"),
    ("version", "--version"),
];

/// Options of other tools that are conditions in our query language.
const CONDITIONS: [&str; 8] = ["level", "severity", "service", "app", "host", "trace-id", "trace_id", "span-id"];

fn condition_name(option: &str) -> String {
    match option {
        "severity" => "level".to_owned(),
        "app" => "service".to_owned(),
        "host" => "host.name".to_owned(),
        other => other.replace('-', "_"),
    }
}

/// The word that was typed after an option.
fn value_behind<'w>(words: &'w [String], option: &str) -> &'w str {
    let index = words.iter().position(|word| word == option);
    index.and_then(|index| words.get(index + 1)).map_or("VALUE", String::as_str)
}

/// The name of the misused command, if it takes a query: `outrigger delete logs`.
fn command_with_query(error: &clap::Error) -> Option<String> {
    let (name, usage) = suggested_command(error)?;
    usage.contains("QUERY").then_some(name)
}

/// Suggests `--config` to users who named a configuration file without it.
fn config_tip(error: &clap::Error) -> Option<String> {
    let found = error.get(ContextKind::InvalidArg).or_else(|| error.get(ContextKind::InvalidSubcommand));
    let Some(ContextValue::String(file)) = found else { return None };
    let (name, _) = suggested_command(error)?;
    let is_file = !file.starts_with('-') && (file.ends_with(".yaml") || file.ends_with(".yml"));
    (is_file && CONFIGURED.contains(&name.as_str()))
        .then(|| format!("pass a configuration file with --config: {name} --config {file}"))
}

/// Commands that read a configuration and take no other file. `check` takes rule files, and gives this tip itself.
const CONFIGURED: [&str; 4] = ["outrigger", "outrigger collector", "outrigger cache-proxy", "outrigger queue-bridge"];

/// The name of the misused command, and its usage.
fn suggested_command(error: &clap::Error) -> Option<(String, String)> {
    let Some(ContextValue::StyledStr(usage)) = error.get(ContextKind::Usage) else { return None };
    let usage = usage.to_string();
    let words = usage.trim_start_matches("Usage:").split_whitespace();
    let name: Vec<&str> = words.take_while(|word| !word.starts_with(['[', '<', '-'])).collect();
    Some((name.join(" "), usage))
}

#[cfg(test)]
mod tests;
