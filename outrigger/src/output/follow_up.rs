//! Writes the commands that are printed for copying.
//!
//! Always true:
//! - a printed command repeats the connection options and the zone that were typed, so it reaches the same data;
//! - a shell reads each word back as it was, also one with line breaks, and no character of it controls the terminal.
//!
//! Start at [`FollowUp::new`].

use crate::terminal::text::{is_harmful, push};
use std::fmt;
use std::sync::OnceLock;

/// The options that say where the data is, and how its times are written.
const CONTEXT: [&str; 8] =
    ["url", "token_file", "tenant", "environment", "ca_file", "certificate_file", "key_file", "tz"];
const RANGE: [&str; 3] = ["since", "start", "end"];

/// The id and the value of each of those options that was typed. A process runs one command.
static TYPED: OnceLock<Vec<(&'static str, String)>> = OnceLock::new();

/// Notes the options of the running command. Those from the environment apply to a pasted command anyway.
pub(crate) fn remember(matches: &clap::ArgMatches) {
    let mut typed = Vec::new();
    for id in CONTEXT.into_iter().chain(RANGE) {
        let value = matches.try_get_raw(id).ok().flatten().and_then(|mut values| values.next());
        if let Some(value) = value
            && matches.value_source(id) == Some(clap::parser::ValueSource::CommandLine)
        {
            typed.push((id, value.to_string_lossy().into_owned()));
        }
    }
    TYPED.get_or_init(|| typed);
}

/// A command line; `Display` prints it.
pub(crate) struct FollowUp {
    /// The program, the command and its options, ready for a shell.
    head: String,
    arguments: Vec<String>,
    is_for_bridge: bool,
}

impl FollowUp {
    /// A command such as `incident list`, for the collector that this one talks to.
    pub(crate) fn new(command: &str) -> FollowUp {
        FollowUp { head: format!("outrigger {command}"), arguments: Vec::new(), is_for_bridge: false }
    }

    /// A command for a bridge at its default address, which has neither the collector's URL nor environments.
    pub(crate) fn for_bridge(command: &str) -> FollowUp {
        FollowUp { is_for_bridge: true, ..FollowUp::new(command) }
    }

    /// Adds `--NAME VALUE`.
    pub(crate) fn option(mut self, name: &str, value: impl fmt::Display) -> FollowUp {
        self.head.push_str(&option(name, &value.to_string()));
        self
    }

    /// Adds the time range that was typed.
    pub(crate) fn in_same_range(mut self) -> FollowUp {
        self.head.push_str(&typed_options(&RANGE));
        self
    }

    /// Adds a query, a name or an id.
    pub(crate) fn argument(mut self, text: &str) -> FollowUp {
        self.arguments.push(text.to_owned());
        self
    }
}

impl fmt::Display for FollowUp {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut context = CONTEXT.to_vec();
        context.retain(|id| !self.is_for_bridge || !["url", "environment"].contains(id));
        write!(out, "{}{}", self.head, typed_options(&context))?;
        if self.arguments.iter().any(|argument| argument.starts_with('-')) {
            out.write_str(" --")?;
        }
        for argument in &self.arguments {
            write!(out, " {}", shell_word(argument))?;
        }
        Ok(())
    }
}

/// Quotes a word for a shell, unless it is plain.
pub(crate) fn shell_word(word: &str) -> String {
    if !word.is_empty() && word.chars().all(|sign| sign.is_ascii_alphanumeric() || "_-.:/+@,".contains(sign)) {
        return word.to_owned();
    }
    if !word.contains(is_harmful) {
        return format!("'{}'", word.replace('\'', r"'\''"));
    }
    // Only this form of quoting has escapes.
    let mut quoted = "$'".to_owned();
    for sign in word.chars() {
        match sign {
            '\n' => quoted.push_str(r"\n"),
            '\t' => quoted.push_str(r"\t"),
            '\\' | '\'' => quoted.extend(['\\', sign]),
            _ if is_harmful(sign) => {
                for byte in sign.to_string().bytes() {
                    push(&mut quoted, format_args!("\\{byte:03o}"));
                }
            }
            _ => quoted.push(sign),
        }
    }
    quoted + "'"
}

fn typed_options(ids: &[&str]) -> String {
    let typed = TYPED.get().into_iter().flatten().filter(|(id, _)| ids.contains(id));
    typed.map(|(id, value)| option(&id.replace('_', "-"), value)).collect()
}

fn option(name: &str, value: &str) -> String {
    // A separate word that begins with a minus would be read as an option.
    let separator = if value.starts_with('-') { '=' } else { ' ' };
    format!(" --{name}{separator}{}", shell_word(value))
}

#[cfg(test)]
mod tests;
