//! Finds the innermost frame of the application in a stack trace of Python, Java, Node.js, Go, Rust, .NET or Ruby.
//!
//! A stack trace does not say which frames are the application's. Libraries are known by where they are installed, and on the
//! JVM and in .NET by their packages. The packages that the operator names as the application's take precedence.
//!
//! Start at [`innermost`].

use super::jvm;
use basics::TextHash;
use std::collections::HashSet;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::LazyLock;

/// Parts of the paths of installed libraries and of runtimes.
const LIBRARY_PATHS: [&str; 21] = [
    "site-packages",
    "dist-packages",
    "/lib/python",
    "/lib64/python",
    "\\Lib\\",
    "<frozen ",
    "node_modules",
    "node:",
    "/pkg/mod/",
    "@v",
    "/vendor/",
    "/rustc/",
    "/rustlib/",
    "cargo/registry/",
    "cargo/git/",
    "/gems/",
    "/lib/ruby/",
    "<internal:",
    "/sysdeps/",
    "/nptl/",
    "/csu/",
];
/// The packages of runtimes and of frameworks that pass exceptions on, separated by spaces.
const LIBRARY_PACKAGES: &str = "java. javax. jakarta. jdk. sun. com.sun. kotlin. kotlinx. scala. groovy. clojure. akka. reactor. \
    feign. okhttp3. okio. retrofit2. brave. oracle. redis.clients. ch.qos. org.apache. org.springframework. org.hibernate. \
    org.eclipse. org.glassfish. org.jboss. org.postgresql. org.mariadb. org.h2. org.mybatis. org.jooq. org.slf4j. org.aspectj. \
    org.codehaus. org.junit. io.netty. io.grpc. io.opentelemetry. io.micrometer. io.micronaut. io.quarkus. io.vertx. io.undertow. \
    io.ktor. io.lettuce. io.reactivex. io.smallrye. io.r2dbc. io.github.resilience4j. com.fasterxml. com.zaxxer. com.mysql. \
    com.microsoft.sqlserver. com.mongodb. com.rabbitmq. com.amazonaws. software.amazon. com.google.common. com.google.gson. \
    com.google.protobuf. com.netflix.hystrix. org.egovframe.rte. org.egovframe.boot. egovframework.rte. com.ibatis. net.sf. \
    net.bytebuddy. javassist. com.google.inject. com.querydsl. com.p6spy. net.ttddyy. com.github.benmanes. org.redisson. \
    org.quartz. org.thymeleaf. freemarker. org.xnio. org.sqlite. com.ibm.db2. com.tmax. cubrid. jeus. weblogic. \
    System. Microsoft. Npgsql. Newtonsoft. StackExchange. Polly. Grpc. Dapper.";
/// Most parts of one of these.
const PACKAGE_PARTS_MAX: usize = 3;
/// The first parts of the paths of Go's own packages, as far as they appear in stack traces.
const GO_PACKAGES: &str = "runtime internal net reflect sync syscall os io bufio context crypto database encoding strconv strings \
    bytes sort slices maps regexp time testing text html log fmt math";
/// Lines of a stack trace that are read.
const LINES_MAX: usize = 2_000;
/// Without any of these texts, [`innermost_first`] leaves the lines of a stack trace as they are.
const REORDERING_TEXTS: [&str; 4] = [jvm::CAUSED_BY, "panic(", "Suppressed: ", "File \""];

/// A place in the source code.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Frame<Text = Box<str>> {
    /// Empty for an anonymous function.
    pub function: Text,
    /// As it was printed; may be empty.
    pub file: Text,
    /// The line in that file.
    pub line: Option<u32>,
    /// It is not in a library. False if the stack trace has only frames of libraries.
    pub is_application: bool,
    /// The index of its line in the stack trace.
    pub stack_line: usize,
}

impl Frame<&str> {
    pub(super) fn owned(&self) -> Frame {
        let Frame { function, file, line, is_application, stack_line } = *self;
        Frame { function: function.into(), file: file.into(), line, is_application, stack_line }
    }
}

impl<Text: AsRef<str>> Frame<Text> {
    /// The name of its file, without the folders, which may differ between deployments.
    pub fn file_name(&self) -> &str {
        self.file.as_ref().rsplit(['/', '\\']).next().unwrap_or_default()
    }

    /// What is equal for one place in all versions. Lines move, so they only stand in for a function without a name.
    pub(super) fn location(&self) -> (&str, &str, Option<u32>) {
        let function = jvm::without_lambda_number(self.function.as_ref());
        (function, self.file_name(), if function.is_empty() { self.line } else { None })
    }

    /// A hash of its [`Frame::location`].
    pub(super) fn key(&self) -> u64 {
        let mut hasher = DefaultHasher::new();
        self.location().hash(&mut hasher);
        hasher.finish()
    }
}

/// Whose code a frame is in, from the least to the most telling.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Origin {
    Library,
    /// No known library, so probably the application.
    Unknown,
    /// A package that the operator named as the application's.
    Named,
}

impl Origin {
    pub(super) fn new(function: &str, file: &str, packages: &[Box<str>]) -> Origin {
        let mut rests = packages.iter().filter_map(|package| function.strip_prefix(&**package));
        // Go prints the package `main` without its module.
        let is_go_main = !packages.is_empty() && function.starts_with("main.") && file.ends_with(".go");
        if is_go_main || rests.any(|rest| rest.starts_with(['.', '/', ':'])) {
            Origin::Named
        } else if is_library(function, file) {
            Origin::Library
        } else {
            Origin::Unknown
        }
    }
}

/// A line of a stack trace that may be a frame.
#[derive(Debug, Clone, Copy)]
struct StackLine<'a> {
    index: usize,
    text: &'a str,
    previous: &'a str,
}

/// The innermost frame of the application, or else of any code. `None` for a text without frames.
///
/// The frames of the root cause come first, so its wrappers matter only if it was thrown in a library's own thread.
pub(super) fn innermost<'a>(stack: &'a str, packages: &[Box<str>]) -> Option<Frame<&'a str>> {
    if REORDERING_TEXTS.iter().any(|text| stack.contains(text)) {
        best_frame(innermost_first(stack), packages)
    } else {
        // The lines after the application's first frame are not even split.
        best_frame(stack_lines(stack), packages)
    }
}

/// The first of the frames with the most telling origin.
fn best_frame<'a>(lines: impl Iterator<Item = StackLine<'a>>, packages: &[Box<str>]) -> Option<Frame<&'a str>> {
    let wanted = if packages.is_empty() { Origin::Unknown } else { Origin::Named };
    let mut best: Option<(Origin, Frame<&str>)> = None;
    for StackLine { index, text, previous } in lines {
        let Some(((function, file, line), _)) = position_in(text, previous) else { continue };
        if jvm::is_generated(function) {
            continue;
        }
        let origin = Origin::new(function, file, packages);
        if best.as_ref().is_none_or(|(known, _)| origin > *known) {
            let is_application = origin != Origin::Library;
            best = Some((origin, Frame { function, file, line, is_application, stack_line: index }));
        }
        if origin == wanted {
            break;
        }
    }
    best.map(|(_, frame)| frame)
}

/// The lines of a stack trace as they are printed.
fn stack_lines(stack: &str) -> impl Iterator<Item = StackLine<'_>> {
    let mut previous = "";
    stack.lines().take(LINES_MAX).enumerate().map(move |(index, text)| {
        let line = StackLine { index, text, previous };
        previous = text;
        line
    })
}

/// Orders the lines of a stack trace from the place of the first throw outwards. It leaves out suppressed exceptions.
fn innermost_first(stack: &str) -> impl Iterator<Item = StackLine<'_>> {
    let mut python_frames = Vec::new();
    let mut wrappers: Vec<Vec<StackLine<'_>>> = Vec::new();
    let mut current = Vec::new();
    let mut is_suppressed = false;
    for line in stack_lines(stack) {
        let text = line.text;
        let trimmed = text.trim();
        // A recovered panic of Go begins with the frames of its handler.
        if text.starts_with(jvm::CAUSED_BY) || text.starts_with("panic(") {
            wrappers.push(std::mem::take(&mut current));
            is_suppressed = false;
        }
        is_suppressed |= trimmed.starts_with("Suppressed: ");
        // Reactor, which Spring WebFlux runs on, moves the frames of an exception into a suppressed one.
        is_suppressed &= !matches!(trimmed, "Original Stack Trace:" | "Stack trace:");
        if is_suppressed {
            continue;
        }
        if let Some(count) = jvm::parse_shared_count(trimmed)
            && let Some(wrapper) = wrappers.last_mut()
        {
            current.extend(wrapper.drain(wrapper.len().saturating_sub(count)..));
        } else if python(trimmed).is_some() {
            python_frames.push(line);
        } else {
            current.push(line);
        }
    }
    // Python prints the innermost frame last, and all others first.
    python_frames.into_iter().rev().chain(current).chain(wrappers.into_iter().rev().flatten())
}

/// The [`Frame::key`] of each frame of a stack trace.
pub(super) fn frame_keys(stack: &str) -> impl Iterator<Item = u64> {
    let lines = stack.lines().zip([""].into_iter().chain(stack.lines())).take(LINES_MAX);
    lines.filter_map(|(whole, previous)| {
        let ((function, file, line), _) = position_in(whole, previous)?;
        Some(Frame { function, file, line, is_application: false, stack_line: 0 }.key())
    })
}

/// The lines that tell stack traces with different frames apart. The others have messages and arguments.
pub(super) fn frame_lines(stack: &str) -> impl Iterator<Item = &str> {
    stack.lines().filter(|line| is_frame_line(line))
}

/// A stack trace from the first of its [`frame_lines`] on.
pub(super) fn without_headline(stack: &str) -> &str {
    let headline = stack.split_inclusive('\n').take_while(|line| !is_frame_line(line));
    &stack[headline.map(str::len).sum()..]
}

fn is_frame_line(line: &str) -> bool {
    line.starts_with([' ', '\t']) || line.starts_with("at ") || line.contains(":in ")
}

/// How a stack trace prints a frame.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Layout {
    FileFirst,
    FunctionFirst,
    /// The function is in the line before the file.
    FunctionAbove,
}

/// The layout of a frame that was found in this stack trace.
pub(super) fn frame_layout(frame: &Frame, stack: &str) -> Layout {
    let mut lines = [""].into_iter().chain(stack.lines()).skip(frame.stack_line);
    let previous = lines.next().unwrap_or_default();
    position_in(lines.next().unwrap_or_default(), previous).map_or(Layout::FunctionFirst, |(_, layout)| layout)
}

/// The frame in a line of any language.
fn position_in<'a>(whole: &'a str, previous: &'a str) -> Option<(CodeLocation<'a>, Layout)> {
    let line = whole.trim();
    python(line)
        .map(|location| (location, Layout::FileFirst))
        .or_else(|| Some((rust(line, previous)?, Layout::FunctionAbove)))
        .or_else(|| Some((at(line)?, Layout::FunctionFirst)))
        .or_else(|| Some((go(whole, previous)?, Layout::FunctionAbove)))
        .or_else(|| Some((ruby(line)?, Layout::FileFirst)))
}

/// A function, a file and a line.
type CodeLocation<'a> = (&'a str, &'a str, Option<u32>);

/// `File "shop.py", line 7, in pay`, in an exception group after `|`.
fn python(line: &str) -> Option<CodeLocation<'_>> {
    let (file, rest) = line.trim_start_matches(['|', ' ']).strip_prefix("File \"")?.split_once("\", line ")?;
    let (number, function) = rest.split_once(", in ").unwrap_or((rest, ""));
    Some((function, file, number.parse().ok()))
}

/// `thread 'main' panicked at src/main.rs:4:5:`, or `at ./src/main.rs:4:5` below `2: shop::pay`.
fn rust<'a>(line: &'a str, previous: &'a str) -> Option<CodeLocation<'a>> {
    if let Some((_, location)) = line.strip_prefix("thread ").and_then(|rest| rest.split_once(" panicked at ")) {
        let (file, number) = file_and_line(location.trim_end_matches(':'));
        return number.map(|_| ("", file, number));
    }
    let (number, function) =
        Some(previous.trim_start()).filter(|text| text.starts_with(char::is_numeric))?.split_once(": ")?;
    number.parse::<u32>().ok()?;
    let (file, line) = file_and_line(line.strip_prefix("at ")?);
    // A full backtrace has the address before the function, and a hash after it.
    let function = function.rsplit(" - ").next().unwrap_or(function);
    Some((
        function.rsplit_once("::h").filter(|(_, hash)| hash.len() == 16).map_or(function, |(name, _)| name),
        file,
        line,
    ))
}

/// `at shop.Cart.pay(Cart.java:7)`, `at pay (/app/cart.js:7:3)`, `at /app/cart.js:7:3`, `at Shop.Cart.Pay() in Cart.cs:line 7`.
fn at(line: &str) -> Option<CodeLocation<'_>> {
    let rest = line.strip_prefix("at ")?.trim_end_matches(" {");
    let rest = rest.strip_prefix("async ").unwrap_or(rest);
    if let Some((call, location)) = rest.split_once(") in ") {
        let (file, number) = location.rsplit_once(":line ").unwrap_or((location, ""));
        return Some((call.split('(').next().unwrap_or(call), file, number.parse().ok()));
    }
    let Some((function, location)) = rest.split_once('(') else {
        let (file, number) = file_and_line(rest);
        return number.map(|_| ("", file, number));
    };
    // Logback adds the name of the jar.
    let (file, number) = file_and_line(location.rsplit_once(')').map_or(location, |(location, _)| location));
    match function.strip_suffix(' ') {
        // Without a line, it is a built-in function of JavaScript.
        Some(function) => {
            number.map(|_| (function.trim_start_matches("Object.").trim_end_matches("<anonymous>"), file, number))
        }
        // The name of a hidden class has a slash of its own.
        None if jvm::is_generated(function) => Some((function, "", None)),
        // A module or a class loader may come first.
        None => {
            Some((function.rsplit('/').next().unwrap_or(function), if number.is_some() { file } else { "" }, number))
        }
    }
}

/// `\t/app/cart.go:7 +0x1d` below `main.pay(0x1)`.
fn go<'a>(line: &'a str, previous: &'a str) -> Option<CodeLocation<'a>> {
    let location = line.strip_prefix(['\t', ' '])?.trim_start();
    let (file, number) = file_and_line(location.split(" +0x").next().unwrap_or(location));
    let function = previous.strip_suffix(')').and_then(|call| call.rsplit_once('(')).map_or(previous, |(name, _)| name);
    (file.ends_with(".go") && number.is_some() && !previous.starts_with("created by "))
        .then_some((function, file, number))
}

/// `from app/cart.rb:7:in 'Cart#pay'`.
fn ruby(line: &str) -> Option<CodeLocation<'_>> {
    let (location, rest) = line.strip_prefix("from ").unwrap_or(line).split_once(":in ")?;
    let (file, number) = file_and_line(location);
    number.map(|_| (rest.split(['`', '\'']).nth(1).unwrap_or(""), file, number))
}

/// Splits `file:line` and `file:line:column`.
fn file_and_line(location: &str) -> (&str, Option<u32>) {
    fn split(text: &str) -> Option<(&str, Option<u32>)> {
        let (rest, number) = text.rsplit_once(':')?;
        Some((rest, Some(number.parse().ok()?)))
    }
    split(location).map_or((location, None), |last| split(last.0).unwrap_or(last))
}

fn is_library(function: &str, file: &str) -> bool {
    if file.ends_with(".go") {
        let package = function.split(['/', '.']).next().unwrap_or_default();
        if function == "panic" || GO_PACKAGES.split_whitespace().any(|candidate| candidate == package) {
            return true;
        }
    }
    // Generated classes have a number in their names, and no source.
    let is_generated =
        file.is_empty() && (function.contains("$$") || function.contains("$Proxy") || !function.contains('.'));
    let is_path = file.bytes().any(|byte| matches!(byte, b'/' | b'\\' | b':' | b'<' | b'@'));
    is_generated
        || (file.starts_with('<') && file.ends_with('>') && file != "<stdin>")
        || file.starts_with("library/")
        || (is_path && LIBRARY_PATHS.iter().any(|part| file.contains(part)))
        || (!file.ends_with(".go") && is_library_package(function))
}

fn is_library_package(function: &str) -> bool {
    static PACKAGES: LazyLock<HashSet<&str, TextHash>> =
        LazyLock::new(|| LIBRARY_PACKAGES.split_whitespace().collect());
    function.match_indices('.').take(PACKAGE_PARTS_MAX).any(|(dot, _)| PACKAGES.contains(&function[..=dot]))
}

#[cfg(test)]
mod tests;
