//! Walks all commands, and checks that they have the same options for the same things, and that their help is complete.

use super::documented_commands::shell_commands;
use crate::command_line::definition;
use crate::command_line::help::{EXAMPLES, GROUPS};
use clap::Command;

const CONNECTION: [&str; 8] =
    ["url", "token-file", "tenant", "environment", "ca-file", "certificate-file", "key-file", "tz"];
/// The client commands that change something, run until they are stopped, or print a file. The others have `--json`.
const WITHOUT_JSON: &str = "demo, mark, mcp, ready, incident ack, incident silence, incident note, incident close, \
    incident reopen, incident delete, incident save, dashboards apply, dashboards export, dashboards delete, silence add, \
    silence end, slo add, slo remove, slo rules, queue publish, queue purge, queue redrive, cache delete, delete logs, \
    delete spans, delete metrics, data backup, data confirm-expiry";
/// `gate --since` is the time of a deployment, and `doctor` looks at the present.
const WITHOUT_END: [&str; 2] = ["gate", "doctor"];

/// The commands without subcommands, with their paths.
fn leaves() -> Vec<(String, Command)> {
    let mut open: Vec<_> = definition().get_subcommands().map(|top| (top.get_name().to_owned(), top.clone())).collect();
    let mut leaves = Vec::new();
    while let Some((path, command)) = open.pop() {
        open.extend(command.get_subcommands().map(|below| (format!("{path} {}", below.get_name()), below.clone())));
        if !command.has_subcommands() {
            leaves.push((path, command));
        }
    }
    assert!(leaves.len() > 80, "{}", leaves.len());
    leaves
}

fn option<'a>(command: &'a Command, name: &str) -> Option<&'a clap::Arg> {
    command.get_arguments().find(|argument| argument.get_long() == Some(name))
}

#[test]
fn every_client_command_has_the_connection_options_and_a_zone_under_their_headings() {
    for (path, command) in leaves().iter().filter(|(_, command)| option(command, "url").is_some()) {
        for name in CONNECTION {
            assert!(option(command, name).and_then(clap::Arg::get_help_heading).is_some(), "{path} --{name}");
        }
    }
}

#[test]
fn every_command_that_shows_data_has_json() {
    for (path, command) in leaves().iter().filter(|(_, command)| option(command, "url").is_some()) {
        let is_exempt = WITHOUT_JSON.split(", ").any(|other| other == path);
        assert_eq!(option(command, "json").is_none(), is_exempt, "{path}");
    }
}

#[test]
fn every_range_and_every_limit_is_written_alike() {
    for (path, command) in leaves() {
        if option(&command, "since").is_some() && !WITHOUT_END.contains(&&*path) {
            let aliases = option(&command, "end").and_then(clap::Arg::get_visible_aliases);
            assert!(option(&command, "start").is_some() && aliases == Some(vec!["until"]), "{path}");
        }
        if let Some(limit) = option(&command, "limit") {
            assert_eq!(limit.get_short(), Some('n'), "{path}");
        }
    }
}

#[test]
fn every_command_is_in_one_group_and_has_an_example() {
    let mut root = definition();
    let help = root.render_help().to_string();
    for command in definition().get_subcommands() {
        let name = command.get_name();
        assert_eq!(GROUPS.iter().filter(|(_, names)| names.contains(&name)).count(), 1, "{name}");
        assert!(help.contains(&format!("\n  {name} ")), "{name} is missing from\n{help}");
        assert!(command.get_after_help().is_some(), "{name} has no example");
    }
    assert!(help.lines().all(|line| line.chars().count() <= 100), "{help}");
}

#[test]
fn every_example_parses() {
    for example in EXAMPLES {
        let words = shell_commands(&format!("outrigger {example}")).remove(0);
        assert!(definition().try_get_matches_from(&words).is_ok(), "{example}");
    }
}
