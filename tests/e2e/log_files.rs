//! Real programs write their log files, and `outrigger send` loads them without any rule or option for their format.
//!
//! Each event that tests/real-input/log-files/write.py provokes must be exactly one record, with its lines, time and level.
//! The expected lines are cut from the file by markers, so no expectation depends on our parser.
//!
//! Start at [`check`].

use crate::endings::{balanced, stopped_cleanly};
use crate::ways_in::{found, now, start};
use basics::Timestamp;
use serde_json::Value;
use std::fs;
use std::ops::Range;
use std::path::Path;
use std::process::Command;
use std::time::Duration;
use testkit::outrigger_process::binary_path;
use testkit::{real_input_dir, reserve_address};
use tests::environment::repository;

/// Something that a program was made to log.
#[derive(Clone, Copy)]
struct Event {
    /// Text that only one line of the file contains. That line is the event's first, apart from its header.
    marker: &'static str,
    /// Text of the event's last line.
    end_marker: &'static str,
    /// The lines directly above the marker belong to the event as long as they contain one of these texts.
    header_markers: &'static [&'static str],
    /// `None` when the format has no level.
    level: Option<&'static str>,
}

const fn lines(level: &'static str, marker: &'static str, end_marker: &'static str) -> Event {
    Event { marker, end_marker, header_markers: &[], level: Some(level) }
}

const fn line(level: &'static str, marker: &'static str) -> Event {
    lines(level, marker, marker)
}

const fn slow_query(marker: &'static str) -> Event {
    Event { marker, end_marker: ";", header_markers: &["# ", "use `shop`", "SET timestamp="], level: None }
}

const ACCEPTED: Event = line("info", "order accepted");
const LOW_STOCK: Event = line("warn", "stock is low");
const FAILED_QUERY: Event = lines("error", "cannot run select", "where id = 7");
const REQUESTS: &[Event] = &[line("info", "GET /index.html"), line("warn", "GET /missing"), line("error", "GET /pay")];

#[test]
#[ignore = "suite log-files"]
fn a_postgresql_error_is_one_record_with_its_detail_and_statement() {
    let events = [
        line("info", "ready to accept connections"),
        lines("error", "duplicate key value", "insert into orders"),
        lines("error", "function total(integer)", "where id = 8"),
        lines("warn", "stock is low", "at RAISE"),
    ];
    check("postgresql", &[("postgresql.log", &events), ("postgresql-debian.log", &events)]);
}

#[test]
#[ignore = "suite log-files"]
fn each_mariadb_error_and_slow_query_is_one_record() {
    let errors = [
        line("error", "Couldn't load plugins"),
        line("warn", "no-such-option"),
        lines("info", "ready for connections", "Version:"),
    ];
    let queries = ["as a;", "as b;", "as c;", "select sleep(1.2)"].map(slow_query);
    check("mariadb", &[("mariadb-error.log", &errors), ("mariadb-slow.log", &queries)]);
}

#[test]
#[ignore = "suite log-files"]
fn the_marks_of_redis_are_levels() {
    // The warning is followed by a line of Redis' signal handler, which has another format and continues nothing.
    check("redis", &[("redis.log", &[ACCEPTED, LOW_STOCK])]);
}

#[test]
#[ignore = "suite log-files"]
fn tomcat_keeps_its_levels_and_stack_traces_in_korean() {
    let catalina = [
        line("warn", "경고 [main] org.apache.tomcat.util.digester.SetPropertiesRule"),
        lines("error", "심각 [main] org.apache.catalina.startup.ContextConfig", "Bootstrap.main("),
        line("info", "정보 [main] org.apache.catalina.startup.Catalina.start"),
    ];
    let localhost = [lines("error", "Servlet.service()", "java.lang.Thread.run(")];
    check(
        "tomcat",
        &[("tomcat-catalina.log", &catalina), ("tomcat-localhost.log", &localhost), ("tomcat-access.log", REQUESTS)],
    );
}

#[test]
#[ignore = "suite log-files"]
fn java_messages_and_exceptions_of_several_lines_stay_whole() {
    let events = [ACCEPTED, FAILED_QUERY, lines("error", "cannot pay", "... 1 "), LOW_STOCK];
    let with_header = events.map(|event| Event { header_markers: &[" Pay main"], ..event });
    check(
        "java",
        &[
            ("spring-boot.log", &events),
            ("logback.log", &events),
            ("log4j2.log", &events),
            ("jul-english.log", &with_header),
            ("jul-korean.log", &with_header),
            ("jvm-gc.log", &[line("info", "Using Serial"), line("info", "Heap Max Capacity")]),
        ],
    );
}

#[test]
#[ignore = "suite log-files"]
fn nginx_logs_keep_their_times_and_levels() {
    let errors = [line("error", "GET /missing"), line("info", "(SIGTERM) received")];
    check("nginx", &[("nginx-error.log", &errors), ("nginx-access.log", REQUESTS)]);
}

#[test]
#[ignore = "suite log-files"]
fn apache_logs_keep_their_times_and_levels() {
    let errors = [line("info", "File does not exist"), line("warn", "for the URL /pay")];
    check("apache", &[("apache-error.log", &errors), ("apache-access.log", REQUESTS)]);
}

#[test]
#[ignore = "suite log-files"]
fn python_messages_and_exceptions_of_several_lines_stay_whole() {
    let events = [ACCEPTED, FAILED_QUERY, lines("error", "cannot pay", "ask the bank"), LOW_STOCK];
    check("python", &[("python.log", &events)]);
}

#[test]
#[ignore = "suite log-files"]
fn a_gunicorn_error_keeps_its_traceback() {
    let events = [line("info", "Booting worker"), lines("error", "Error handling request", "KeyError")];
    check("gunicorn", &[("gunicorn.log", &events)]);
}

#[test]
#[ignore = "suite log-files"]
fn a_zap_error_keeps_its_stack_trace() {
    check("zap", &[("zap.log", &[ACCEPTED, lines("error", "cannot pay", "runtime/proc.go"), LOW_STOCK])]);
}

/// Runs a program, sends each of its files, and reports all events that were stored wrongly.
#[track_caller]
fn check(program: &str, files: &[(&str, &[Event])]) {
    let logs = tempfile::tempdir().unwrap();
    let period = write_logs(program, logs.path());
    let data = tempfile::tempdir().unwrap();
    let process = start(data.path(), "");
    let mut failures = Vec::new();
    for (file, events) in files {
        let stored_before = balanced(&process).stored;
        let mut send = Command::new(binary_path());
        send.args(["send", "--url", &process.web.to_string(), "--attribute", &format!("test.file={file}"), file]);
        run_in_seoul(&mut send, logs.path());
        let count = balanced(&process).stored - stored_before;
        let records = found(&process, &format!("test.file={file}"), count.try_into().unwrap());
        let text = fs::read_to_string(logs.path().join(file)).unwrap();
        for event in *events {
            for difference in compare(event, &cut_event(event, &text), &records, &period) {
                failures.push(format!("{file}, {:?}: {difference}", event.marker));
            }
        }
    }
    stopped_cleanly(process);
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

/// Returns the period in which the program ran. It ends before the import begins.
fn write_logs(program: &str, folder: &Path) -> Range<Timestamp> {
    // Some formats have only whole seconds.
    let started = now().saturating_sub(Duration::from_secs(1));
    let address = reserve_address().unwrap();
    let mut command = Command::new("python3");
    command.arg(repository().join("tests/real-input/log-files/write.py"));
    command.arg(program).arg(real_input_dir().join("log-files")).arg(address.port().to_string());
    run_in_seoul(&mut command, folder);
    started..now()
}

#[track_caller]
fn run_in_seoul(command: &mut Command, folder: &Path) {
    let output = command.current_dir(folder).env("TZ", "Asia/Seoul").env("LC_ALL", "C.UTF-8").output().unwrap();
    assert!(output.status.success(), "{command:?}: {}", String::from_utf8_lossy(&output.stderr));
}

/// Cuts the lines of an event from the text of its file.
fn cut_event(event: &Event, text: &str) -> String {
    let lines: Vec<&str> = text.lines().collect();
    let marked: Vec<usize> = (0..lines.len()).filter(|index| lines[*index].contains(event.marker)).collect();
    assert_eq!(marked.len(), 1, "the program must log {:?} once:\n{text}", event.marker);
    let mut first = marked[0];
    let last = (first..lines.len()).find(|index| lines[*index].contains(event.end_marker));
    let last = last.unwrap_or_else(|| panic!("the program must log {:?}:\n{text}", event.end_marker));
    while first > 0 && event.header_markers.iter().any(|marker| lines[first - 1].contains(marker)) {
        first -= 1;
    }
    lines[first..=last].join("\n")
}

/// Describes each difference between an event, which the program logged as `written`, and its record.
fn compare(event: &Event, written: &str, records: &[Value], period: &Range<Timestamp>) -> Vec<String> {
    let marked: Vec<&Value> = records.iter().filter(|record| body(record).contains(event.marker)).collect();
    let [record] = marked[..] else {
        return vec![format!("{} records have the marker", marked.len())];
    };
    let mut differences = Vec::new();
    if body(record) != written {
        differences.push(format!("body is {:?}, not {written:?}", body(record)));
    }
    if let Some(level) = event.level
        && record["level"] != level
    {
        differences.push(format!("level is {}, not {level}", record["level"]));
    }
    // The period proves the date and the hour, and the text proves the rest.
    let time = Timestamp::parse_rfc3339(record["time"].as_str().unwrap()).unwrap();
    if !period.contains(&time) || !mentions_time(written, time) {
        differences.push(format!("time is {time}, not that of {written:?}"));
    }
    if let Some((_, rest)) = written.split_once("# Query_time: ") {
        let seconds: f64 = rest.split(' ').next().unwrap().parse().unwrap();
        let duration_ms = &record["attributes"]["duration_ms"];
        if duration_ms.as_f64().is_none_or(|stored| (stored - seconds * 1_000.0).abs() >= 1.0) {
            differences.push(format!("duration_ms is {duration_ms} for {seconds} s"));
        }
    }
    differences
}

/// Returns a record's text without the empty line that some loggers print after a stack trace.
fn body(record: &Value) -> &str {
    record["body"].as_str().unwrap().trim_end_matches('\n')
}

/// Tells whether the text has the minute, second and fraction of `time`, or has it as a slow query's Unix time.
fn mentions_time(text: &str, time: Timestamp) -> bool {
    let seconds = time.0 / 1_000_000_000;
    let Some((_, rest)) = text.split_once(&format!(":{:02}:{:02}", seconds / 60 % 60, seconds % 60)) else {
        return text.contains(&format!("SET timestamp={seconds};"));
    };
    let fraction: String = rest.trim_start_matches(['.', ',']).chars().take_while(char::is_ascii_digit).collect();
    format!("{fraction:0<9}") == format!("{:09}", time.0 % 1_000_000_000)
}
