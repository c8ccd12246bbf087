//! Extracts the commands of a documentation page, so that tests can run them as printed.
//!
//! CONTRIBUTING.md lists the marks of code blocks. An `sh` block that starts with `cargo` is not run.
//!
//! Start at [`commands`].

/// A block of commands and what it must print.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Command {
    /// Line of the README at which the block begins, counted from 1.
    pub line: usize,
    /// The commands.
    pub script: String,
    /// Lines that must be printed, in order. Empty: anything.
    pub printed: Vec<String>,
    /// Whether `printed` is real output, in which numbers, ids and spacing may differ.
    pub is_sample: bool,
}

impl Command {
    /// The first expected line that `output` lacks.
    pub fn first_missing(&self, output: &str) -> Option<&str> {
        if self.is_sample { first_missing_sample(&self.printed, output) } else { first_missing(&self.printed, output) }
    }
}

/// All blocks that are to be run.
pub fn commands(readme: &str) -> Vec<Command> {
    let blocks = fenced_blocks(readme);
    let mut commands: Vec<Command> = Vec::new();
    let mut last_was_command = false;
    for block in blocks {
        match block.mark {
            "sh" => {
                last_was_command = !block.text.trim_start().starts_with("cargo");
                if last_was_command {
                    commands.push(Command {
                        line: block.line,
                        script: block.text,
                        printed: Vec::new(),
                        is_sample: false,
                    });
                }
            }
            "text" | "text sample" if last_was_command && block.follows_a_block => {
                if let Some(command) = commands.last_mut() {
                    command.printed = block.text.lines().map(str::to_owned).collect();
                    command.is_sample = block.mark == "text sample";
                }
                last_was_command = false;
            }
            _ => {
                last_was_command = false;
                if let Some(file) = block.file {
                    let script = format!("mkdir -p \"$(dirname {file})\"\ncat > {file} <<'END'\n{}END\n", block.text);
                    commands.push(Command { line: block.line, script, printed: Vec::new(), is_sample: false });
                }
            }
        }
    }
    commands
}

/// The texts of all blocks with this mark.
pub fn blocks_marked(page: &str, mark: &str) -> Vec<String> {
    fenced_blocks(page).into_iter().filter(|block| block.mark == mark).map(|block| block.text).collect()
}

/// The first line of `wanted` that is not printed where it should be.
pub fn first_missing<'a>(wanted: &'a [String], printed: &str) -> Option<&'a str> {
    let mut lines = printed.lines();
    wanted.iter().find(|line| !lines.any(|printed| line_matches(line, printed))).map(String::as_str)
}

/// The first line of a sample that is not printed anywhere, apart from its numbers, ids and spacing.
pub fn first_missing_sample<'a>(sample: &'a [String], printed: &str) -> Option<&'a str> {
    assert!(sample.iter().any(|line| !fixed_words(line).is_empty()), "the sample would match anything: {sample:?}");
    let printed: Vec<_> = printed.lines().map(fixed_words).collect();
    let is_missing = |words: Vec<&str>| !words.is_empty() && !printed.contains(&words);
    sample.iter().find(|line| is_missing(fixed_words(line))).map(String::as_str)
}

fn fixed_words(line: &str) -> Vec<&str> {
    // A group of a random id may happen to have no digit.
    let is_variable = |word: &str| word.contains(char::is_numeric) || word.chars().all(|c| c.is_ascii_hexdigit());
    line.split(|c: char| !c.is_alphanumeric()).filter(|word| !is_variable(word)).collect()
}

/// True when the pieces of `wanted` between `…` stand in `printed` in order, the outer ones at its ends.
fn line_matches(wanted: &str, printed: &str) -> bool {
    let printed = printed.trim_end();
    let mut pieces = wanted.trim_end().split('…');
    let first = pieces.next().unwrap_or("");
    let Some(mut rest) = printed.strip_prefix(first) else { return false };
    let Some(last) = pieces.next_back() else { return rest.is_empty() };
    for piece in pieces {
        let Some(at) = rest.find(piece) else { return false };
        rest = &rest[at + piece.len()..];
    }
    rest.ends_with(last)
}

struct Block<'a> {
    line: usize,
    mark: &'a str,
    text: String,
    /// Only empty lines stand between the block before and this one.
    follows_a_block: bool,
    /// The file that the reader is told to save the block as.
    file: Option<&'a str>,
}

fn fenced_blocks(text: &str) -> Vec<Block<'_>> {
    let mut blocks = Vec::new();
    let mut open: Option<Block<'_>> = None;
    let mut follows_a_block = false;
    let mut file = None;
    for (index, line) in text.lines().enumerate() {
        match (&mut open, line.trim().strip_prefix("```")) {
            (None, Some(mark)) => {
                open = Some(Block {
                    line: index + 1,
                    mark: mark.trim(),
                    text: String::new(),
                    follows_a_block,
                    file: file.take(),
                });
            }
            (None, None) => {
                follows_a_block &= line.trim().is_empty();
                file = line.split_once("Save this as `").and_then(|(_, rest)| rest.split('`').next()).or(file);
            }
            (Some(_), Some("")) => {
                blocks.extend(open.take());
                follows_a_block = true;
            }
            (Some(block), _) => {
                block.text.push_str(line);
                block.text.push('\n');
            }
        }
    }
    blocks
}

#[cfg(test)]
mod tests;
