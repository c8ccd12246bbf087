//! Reads what is special in a stack trace of the JVM: its chain of causes, and generated code.
//!
//! Each layer of an application may wrap an exception, and each reporter sees other wrappers. All of them print the root cause.
//!
//! Start at [`root_cause`].

/// Begins the line of a cause. The causes of suppressed exceptions are indented.
pub(super) const CAUSED_BY: &str = "Caused by: ";

/// Parts of the names of generated classes and methods. Most go on with a number or with random letters.
const GENERATED: [&str; 16] = [
    "$$Lambda",
    "CGLIB$",
    "ByGuice$",
    "$$_hibernate_",
    "_$$_",
    "$HibernateProxy",
    "$HibernateInstantiator",
    "$HibernateAccessOptimizer",
    "$ByteBuddy$",
    "$auxiliary$",
    "$accessor$",
    ".access$",
    ".$Proxy",
    "_Accessor_",
    "_Instantiator_",
    "_ClientProxy.",
];

/// An exception that another one wraps.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Cause<'a> {
    /// Its class, with the package.
    pub kind: &'a str,
    /// The first line of its message.
    pub message: &'a str,
}

/// Returns the innermost cause in a stack trace of the JVM; `None` if the exception wraps no other.
///
/// A cause without a message, such as a `ClosedChannelException`, gets that of its nearest wrapper.
pub fn root_cause(stack: &str) -> Option<Cause<'_>> {
    // One search is far quicker than splitting the lines.
    if !stack.contains(CAUSED_BY) {
        return None;
    }
    let root = causes(stack).next_back()?;
    if !root.message.is_empty() {
        return Some(root);
    }
    let outermost = stack.lines().next().and_then(parse_headline);
    let mut messages = causes(stack).rev().chain(outermost).map(|wrapper| wrapper.message);
    // A wrapper without words of its own only names what it wraps.
    let message = messages.find(|message| !message.is_empty() && !message.ends_with(root.kind));
    Some(Cause { message: message.unwrap_or(""), ..root })
}

/// Returns the causes in a stack trace, the outermost first.
pub(super) fn causes(stack: &str) -> impl DoubleEndedIterator<Item = Cause<'_>> {
    stack.lines().filter_map(|line| parse_headline(line.strip_prefix(CAUSED_BY)?))
}

/// Reads `java.io.IOException: disk full`.
fn parse_headline(line: &str) -> Option<Cause<'_>> {
    let (kind, message) = line.split_once(':').unwrap_or((line, ""));
    let is_name = kind.chars().all(|character| character.is_alphanumeric() || matches!(character, '.' | '$' | '_'));
    (is_name && kind.contains('.')).then_some(Cause { kind, message: message.trim() })
}

/// Reads how many outer frames a cause shares with its wrapper: `... 12 more`, or Logback's `... 12 common frames omitted`.
pub(super) fn parse_shared_count(line: &str) -> Option<usize> {
    let (count, words) = line.strip_prefix("... ")?.split_once(' ')?;
    if matches!(words, "more" | "common frames omitted") { count.parse().ok() } else { None }
}

/// Whether a compiler or a framework made the method, so that it only passes a call on.
pub(super) fn is_generated(function: &str) -> bool {
    function.contains(['$', '_']) && GENERATED.iter().any(|part| function.contains(part))
}

/// Removes the number from Java's `lambda$pay$3` and Kotlin's `pay$lambda$3`. It changes when the class gets another lambda.
pub(super) fn without_lambda_number(function: &str) -> &str {
    if function.contains("lambda$") {
        return function.trim_end_matches(|last: char| last.is_ascii_digit());
    }
    function
}
