//! The chores of this repository, as `cargo xtask NAME`.
//!
//! This crate has no dependencies: it must be built before anything else is, on two
//! cores, and what it checks must not be what it is made of.
//!
//! Start at [`COMMANDS`], the list of all chores.

mod benching;
mod failure;
mod fuzzing;
mod judging;
mod page;
mod ready;
mod release;
mod runner;
mod size;
mod stage;
mod suites;
mod test_command;
mod tidy;

use std::path::PathBuf;
use std::process::ExitCode;

use failure::Failure;

/// One chore: its name, what follows the name, what it does, and its body.
struct Command {
    name: &'static str,
    arguments: &'static str,
    summary: &'static str,
    run: fn(&[String]) -> Result<(), Failure>,
}

/// All chores, in the order a newcomer meets them.
const COMMANDS: &[Command] = &[
    Command {
        name: "test",
        arguments: "[SUITE ...] [--all]",
        summary: "runs the default tests, or named suites; `test --list` lists them",
        run: test_command::run,
    },
    Command {
        name: "ready",
        arguments: "[SUITE ...]",
        summary: "installs what suites need, without running them",
        run: ready::run,
    },
    Command {
        name: "tidy",
        arguments: "",
        summary: "checks who may import whom and how code is laid out",
        run: tidy::run,
    },
    Command {
        name: "size",
        arguments: "[CHECKOUT]",
        summary: "counts the lines of product code, of this checkout or another",
        run: size::run,
    },
    Command {
        name: "bench",
        arguments: "NAME [ARGUMENTS]",
        summary: "measures one thing and prints its figures",
        run: benching::bench,
    },
    Command {
        name: "judge",
        arguments: "cache [NAME ...]",
        summary: "runs real programs and test suites against the cache, and against redis-server; `judge --help` says more",
        run: judging::judge,
    },
    Command {
        name: "pictures",
        arguments: "",
        summary: "takes the pictures of the README anew, of the demo",
        run: page::pictures,
    },
    Command {
        name: "soak",
        arguments: "[TEST ...]",
        summary: "the long forms of the crash proofs and of the properties; `soak neighbours`: who can hold up whom; `soak bucket`: collectors on real object stores",
        run: benching::soak,
    },
    Command {
        name: "fuzz",
        arguments: "TARGET [--seconds N]",
        summary: "lets libFuzzer look for input that breaks a decoder",
        run: fuzzing::run,
    },
    Command {
        name: "release",
        arguments: "[prove|manifests]",
        summary: "makes the archives, packages, image and chart of a version; `release --help` says more",
        run: release::run,
    },
];

/// What the shell hears when the command line itself is wrong (sysexits.h, EX_USAGE).
const EXIT_USAGE: u8 = 64;

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let Some((name, rest)) = arguments.split_first() else {
        eprint!("{}", usage());
        return ExitCode::from(EXIT_USAGE);
    };
    if ["--help", "-h", "help"].contains(&name.as_str()) {
        print!("{}", usage());
        return ExitCode::SUCCESS;
    }
    let Some(command) = COMMANDS.iter().find(|command| command.name == name) else {
        eprintln!("xtask: there is no command `{name}`");
        eprint!("{}", usage());
        return ExitCode::from(EXIT_USAGE);
    };
    match (command.run)(rest) {
        Ok(()) => ExitCode::SUCCESS,
        Err(Failure::Reported) => ExitCode::FAILURE,
        Err(failure) => {
            eprintln!("xtask {name}: {failure}");
            ExitCode::FAILURE
        }
    }
}

fn usage() -> String {
    let mut text = String::from("usage: cargo xtask COMMAND\n\n");
    for command in COMMANDS {
        let call = format!("{} {}", command.name, command.arguments);
        text.push_str(&format!("  {call:<28} {}\n", command.summary));
    }
    text
}

/// The folder that holds the root `Cargo.toml`: every chore works there, wherever it was called.
fn repository() -> PathBuf {
    let own_folder = PathBuf::from(env!("CARGO_MANIFEST_DIR"));
    own_folder.parent().map_or(own_folder.clone(), PathBuf::from)
}
