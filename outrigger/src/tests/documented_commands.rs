//! Tests that each `outrigger` command in an `sh` block of the documentation parses, including blocks that no test can run,
//! and that each example of the configuration is valid.

use crate::command_line::CommandLine;
use crate::config::OutriggerConfig;
use clap::Parser;
use std::fs;
use std::path::{Path, PathBuf};

const FOLDERS: [&str; 4] = [".", "docs", "docs/operations", "docs/reference"];

/// Splits a script into the words of its commands. It knows quotes, comments, continued lines and redirections, and expands nothing.
pub(super) fn shell_commands(script: &str) -> Vec<Vec<String>> {
    let mut commands = Vec::new();
    let mut words = Vec::new();
    let mut word: Option<String> = None;
    let script = script.replace("\\\n", " ") + "\n";
    let mut letters = script.chars().peekable();
    while let Some(letter) = letters.next() {
        match letter {
            '\'' | '"' => word.get_or_insert_default().extend(letters.by_ref().take_while(|next| *next != letter)),
            '#' if word.is_none() => while letters.next_if(|next| *next != '\n').is_some() {},
            ' ' => words.extend(word.take()),
            '\n' | '|' | '&' | ';' | '>' | '<' => {
                words.extend(word.take());
                commands.push(std::mem::take(&mut words));
            }
            _ => word.get_or_insert_default().push(letter),
        }
    }
    commands.retain(|words| !words.is_empty());
    commands
}

/// The code blocks of a page in one language.
fn blocks<'a>(page: &'a str, language: &str) -> impl Iterator<Item = &'a str> {
    let blocks = page.split("```").skip(1).step_by(2).filter_map(|block| block.split_once('\n'));
    blocks.filter(move |(mark, _)| mark.split(' ').next() == Some(language)).map(|(_, text)| text)
}

fn pages() -> impl Iterator<Item = PathBuf> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let paths = FOLDERS.iter().flat_map(move |folder| fs::read_dir(root.join(folder)).unwrap());
    paths.map(|entry| entry.unwrap().path()).filter(|path| path.extension().is_some_and(|end| end == "md"))
}

#[test]
fn every_command_line_of_the_documentation_parses() {
    let mut parsed_count = 0;
    let mut errors = Vec::new();
    for page in pages() {
        for words in blocks(&fs::read_to_string(&page).unwrap(), "sh").flat_map(shell_commands) {
            let words: Vec<&String> = words.iter().skip_while(|word| word.contains('=') || *word == "sudo").collect();
            if words.first().is_none_or(|program| *program != "outrigger") {
                continue;
            }
            match CommandLine::try_parse_from(&words) {
                Err(error) if error.use_stderr() => errors.push(format!("{}: {words:?}\n{error}", page.display())),
                Ok(_) | Err(_) => parsed_count += 1,
            }
        }
    }
    assert!(errors.is_empty(), "{}", errors.join("\n"));
    assert!(parsed_count >= 80, "only {parsed_count} command lines were found");
}

#[test]
fn a_script_is_split_as_a_shell_would() {
    let commands = shell_commands("a 'b | c' \\\n  d=\"e f\" > g  # it's h\ni '' | j");
    assert_eq!(commands, [&["a", "b | c", "d=e f"][..], &["g"], &["i", ""], &["j"]]);
}

#[test]
fn every_configuration_of_the_documentation_is_valid() {
    const SECTIONS: [&str; 8] = ["cache", "collector", "data_dir", "memory", "queue", "security", "telemetry", "tls"];
    let mut count = 0;
    let mut errors = Vec::new();
    for page in pages() {
        let text = fs::read_to_string(&page).unwrap();
        for block in blocks(&text, "yaml").filter(|block| SECTIONS.contains(&block.split(':').next().unwrap())) {
            count += 1;
            let parsed =
                service::config::parse::<OutriggerConfig>(&page.display().to_string(), block, &|name: &str| {
                    Some(if name == "BUCKET_URL" { "s3://telemetry" } else { "secret" }.to_owned())
                });
            let text = parsed.err().map(|errors| errors.to_string()).unwrap_or_default();
            // The examples name files that the reader provides, and assume the build of a release.
            let is_wrong = |line: &&str| !line.contains("No such file") && !line.contains("has no Kafka client");
            errors.extend(text.lines().filter(is_wrong).map(str::to_owned));
        }
    }
    assert!(errors.is_empty() && count >= 40, "of {count} examples:\n{}", errors.join("\n"));
}
