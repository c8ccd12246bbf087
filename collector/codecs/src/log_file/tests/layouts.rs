//! Files in a format that is drawn from a seed: every event must be one record, with its time and its level.
//! When an agent sends the same lines, the pattern that is proposed for them must read their levels.

use super::*;
use crate::tests::level_patterns::levels_by_pattern;
use crate::tests::translated::stored;
use chrono::DateTime;
use model::{Level, Severity, Signal};
use proptest::sample::select;

const SECOND: i64 = 1_000_000_000;
/// Formats of `strftime`. Without a date, a line has only its time of day.
const DATES: &[&str] = &[
    "",
    "%Y-%m-%d ",
    "%Y/%m/%d ",
    "%Y.%m.%d-",
    "%Y%m%d ",
    "%Y%m%d-",
    "%y/%m/%d ",
    "%y%m%d ",
    "%d.%m.%Y ",
    "%d/%m/%y ",
    "%m/%d/%Y ",
    "%m-%d ",
    "%d-%b-%Y ",
    "%d %b %Y ",
    "%b-%d-%y ",
    "%b %d ",
    "%Y년 %m월 %d일 ",
];
const CLOCKS: &[&str] = &["%H:%M:%S", "%H:%M:%S%.3f", "%H:%M:%S,%3f", "%H:%M:%S%.6f"];
const HEADERS: &[&str] = &[
    "TIME LEVEL ",
    "TIME [LEVEL] shop.Pay: ",
    "[TIME] [LEVEL] ",
    "TIME [http-nio-8080-exec-3] LEVEL shop.Pay - ",
    "TIME  4711  4712 LEVEL Pay: ",
    "TIME|LEVEL|till-3|",
    "TIME\tLEVEL\tpay.go:7\t",
    "[LEVEL] TIME ",
    "LEVEL TIME [main] ",
    "TIME:LEVEL:root:",
    "TIME:root:LEVEL:",
    "TIME-LEVEL-root-",
    "<LEVEL>TIME ",
    "[main]TIME LEVEL ",
];
const LEVELS: [Level; 3] = [Level::Info, Level::Warn, Level::Error];
const LEVEL_NAMES: &[[&str; 3]] = &[
    ["INFO", "WARN", "ERROR"],
    ["Info", "Warn", "Error"],
    ["INFO", "WARNING", "SEVERE"],
    ["정보", "경고", "심각"],
    ["I", "W", "E"],
];
const MESSAGES: &[&str] = &[
    "order 7 accepted",
    "주문 7 접수",
    "token expires at 2027-03-01 10:00:00",
    "cannot run select *\nfrom orders\nwhere id = 7",
    "response:\n<order>\n  <id>7</id>\n</order>",
    "totals\n\n12 of 30 done\n- tea: 3",
    "took 10:00 minutes\nsee 10.2.3.4:8080",
];

#[derive(Debug, Clone)]
struct Event {
    /// The seconds since the event before it.
    pause: i64,
    level: usize,
    message: &'static str,
}

fn event() -> impl Strategy<Value = Event> {
    let pause = prop_oneof![8 => 0..30i64, 1 => 0..6 * 3_600i64];
    (pause, 0..LEVELS.len(), select(MESSAGES)).prop_map(|(pause, level, message)| Event { pause, level, message })
}

/// Reads a file as `outrigger send` does, and returns the time, level and body of each record.
fn read_file(text: &str, modified: Timestamp, chunk_bytes: usize) -> Vec<(Timestamp, Option<Level>, String)> {
    let origin = Origin::new("/shop.log", None, Vec::new());
    let mut file = LogFile::new(origin, FileSettings::in_zone(SEOUL), Some(modified), 0);
    file.learn(text.as_bytes(), modified);
    file.look_ahead(text.as_bytes(), modified);
    file.anchor(modified);
    let mut out = builder();
    for chunk in text.as_bytes().chunks(chunk_bytes) {
        file.push(chunk, &mut out);
    }
    file.finish(&mut out);
    let (batch, _) = stored(Signal::Logs, out);
    let mut records = Vec::new();
    for (row, time) in batch.time_unix_nano.iter().enumerate() {
        let level = batch.severity.get(row).and_then(|number| Severity(*number).level());
        records.push((Timestamp(time.cast_signed()), level, batch.body.get(row).to_owned()));
    }
    records
}

proptest! {
    #![proptest_config(testkit::random_cases::costly_cases(6_400))]

    #[test]
    fn the_pattern_for_the_lines_of_a_sender_reads_their_levels(
        (date, clock, header, names) in (select(DATES), select(CLOCKS), select(HEADERS), select(LEVEL_NAMES)),
        mut events in prop::collection::vec(event(), 40..80),
    ) {
        // Without an `I`, the letters `W` and `E` could be anything.
        events[0].level = 0;
        let mut time = builder().now().0 - events.iter().map(|event| (1 + event.pause) * SECOND).sum::<i64>();
        let mut lines = Vec::new();
        let mut want = Vec::new();
        for event in &events {
            time += (1 + event.pause) * SECOND;
            let in_seoul = DateTime::from_timestamp_nanos(time + 9 * 3_600 * SECOND);
            let shown = in_seoul.format(&format!("{date}{clock}")).to_string();
            let body = header.replace("TIME", &shown).replace("LEVEL", names[event.level]) + event.message;
            lines.push(body);
            want.push(Some(LEVELS[event.level]));
        }
        prop_assert_eq!(levels_by_pattern(&lines), Some(want), "{}", lines.join("\n"));
    }

    #[test]
    fn each_event_is_one_record_with_its_time_and_level(
        (date, clock, header, names) in (select(DATES), select(CLOCKS), select(HEADERS), select(LEVEL_NAMES)),
        events in prop::collection::vec(event(), 6..40),
        age_seconds in 0..400 * 86_400i64,
        chunk_bytes in 1..4_000usize,
    ) {
        let modified = Timestamp(builder().now().0 - age_seconds * SECOND);
        let mut time = modified.0 - events.iter().map(|event| event.pause * SECOND).sum::<i64>();
        let mut text = String::new();
        let mut want = Vec::new();
        for event in &events {
            time += event.pause * SECOND;
            let in_seoul = DateTime::from_timestamp_nanos(time + 9 * 3_600 * SECOND);
            let shown = in_seoul.format(&format!("{date}{clock}")).to_string();
            let body = header.replace("TIME", &shown).replace("LEVEL", names[event.level]) + event.message;
            text.extend([&body, "\n"]);
            want.push((Timestamp(time), Some(LEVELS[event.level]), body));
        }
        // A column that always holds `E` or `W` could be anything.
        prop_assume!(events.iter().any(|event| event.level != events[0].level));
        let records = read_file(&text, modified, chunk_bytes);
        for (record, want) in records.iter().zip(&want) {
            prop_assert_eq!(record, want, "in\n{}", text);
        }
        prop_assert_eq!(records.len(), want.len());
    }
}

#[test]
fn a_copy_without_dates_takes_the_date_from_its_name() {
    let copied = builder().now();
    let text = b"23:59:00.000 [main] INFO a -- late\n00:01:00.000 [main] INFO a -- early\n";
    let origin = Origin::new("/shop.2027-01-10.log", None, Vec::new());
    let mut file = LogFile::new(origin, FileSettings::in_zone(SEOUL), Some(copied), 0);
    file.learn(text, copied);
    file.look_ahead(text, copied);
    file.anchor(copied);
    let mut out = builder();
    file.push(text, &mut out);
    file.finish(&mut out);
    let times: Vec<String> = logs(out).iter().map(|record| record.split(' ').next().unwrap().to_owned()).collect();
    assert_eq!(times, ["2027-01-10T14:59:00Z", "2027-01-10T15:01:00Z"]);
}

#[test]
fn a_date_within_a_message_does_not_move_the_day_of_lines_without_one() {
    let text = "16:59:00.000 [main] INFO a -- rows:\n2026-05-01 03:00:00 tea\n2026-05-01 01:00:00 rice\n\
        16:59:30.000 [main] INFO a -- done\n";
    let times: Vec<String> = read_file(text, builder().now(), 99).iter().map(|(time, ..)| time.to_string()).collect();
    assert_eq!(times, ["2027-01-15T07:59:00Z", "2027-01-15T07:59:30Z"]);
}

fn levels(text: &str) -> Vec<Option<Level>> {
    read_file(text, builder().now(), 99).into_iter().map(|(_, level, _)| level).collect()
}

fn times(text: &str) -> Vec<String> {
    read_file(text, builder().now(), 99).iter().map(|(time, ..)| time.to_string()).collect()
}

#[test]
fn the_method_trace_is_no_level() {
    let text = "2027-01-15 16:59:00 GET /a 200\n2027-01-15 16:59:01 TRACE /a 405\n2027-01-15 16:59:02 PUT /a 200\n";
    assert_eq!(levels(text), [None; 3]);
    assert_eq!(levels("2027-01-15 16:59:01 TRACE /tmp/a is open\n"), [Some(Level::Trace)]);
}

#[test]
fn rare_letters_count_in_a_column_of_levels() {
    let lines = |letters: &str| {
        letters.chars().map(|letter| format!("2027-01-15 16:59:00|till|{letter}|paid\n")).collect::<String>()
    };
    let want = [Level::Info, Level::Warn, Level::Fatal, Level::Info, Level::Error].map(Some);
    assert_eq!(levels(&lines("IWCNE")), want);
    assert_eq!(levels(&lines("NNCNN")), [None; 5]);
    let words = "2027-01-15 16:59:00 Info up\n2027-01-15 16:59:01 Warn slow\n2027-01-15 16:59:02 C:\\app started\n";
    assert_eq!(levels(words), [Some(Level::Info), Some(Level::Warn), None]);
}

#[test]
fn the_errors_of_databases_have_a_level() {
    let oracle = "2027-01-15T16:59:00.000000+09:00\nORA-00600: internal error code\n";
    let sql_server = "2027-01-15 16:59:00.12 Logon       Error: 18456, Severity: 14, State: 8.\n";
    assert_eq!([levels(oracle), levels(sql_server)], [[Some(Level::Error)]; 2]);
}

#[test]
fn a_number_after_the_time_is_no_zone_among_lines_without_one() {
    let text = "2027-01-15 12:46:41 paid\n2027-01-15 12:46:42 -1000 won refunded\n2027-01-15 12:46:43 paid\n\
        2027-01-15 03:46:44 +0000 from another program\n";
    assert_eq!(times(text), [41, 42, 43, 44].map(|second| format!("2027-01-15T03:46:{second}Z")));
    let other_program = format!("2027-01-15 03:46:40 +0000 [info]: up\n{text}");
    assert_eq!(times(&other_program)[0], "2027-01-15T03:46:40Z");
    assert_eq!(times("2027-01-14 12:46:42 -1000 paid\n"), ["2027-01-14T22:46:42Z"]);
}

#[test]
fn a_zone_may_come_before_the_date() {
    assert_eq!(times("[CET Jan 15 08:00:00] error    : 'web' is down\n"), ["2027-01-15T07:00:00Z"]);
}

#[test]
fn the_hour_that_repeats_is_read_in_order() {
    let settings = FileSettings::in_zone(Zone::parse("Europe/Berlin").unwrap());
    let mut file = LogFile::new(Origin::new("/shop.log", None, Vec::new()), settings, None, 0);
    let mut out = builder();
    for clock in ["02:10:00", "02:59:59", "02:57:00", "02:00:01", "02:59:00", "03:00:00"] {
        file.push(format!("2026-10-25 {clock} INFO paid\n").as_bytes(), &mut out);
    }
    file.finish(&mut out);
    let clocks: Vec<String> = logs(out).iter().map(|record| record[11..19].to_owned()).collect();
    assert_eq!(clocks, ["00:10:00", "00:59:59", "00:57:00", "01:00:01", "01:59:00", "02:00:00"]);
}

#[test]
fn a_panic_that_slog_has_logged_is_an_exception() {
    let message = "http: panic serving 127.0.0.1:5000: no cart\ngoroutine 7 [running]:\nnet/http.(*conn).serve.func1()\n\
        \t/go/server.go:1 +0x1\npanic({0x1, 0x2})\n\t/go/panic.go:1 +0x1\nmain.pay()\n\t/app/main.go:9 +0x1";
    for line in [format!(r#"{{"level":"INFO","msg":{message:?}}}"#), format!("level=INFO msg={message:?}")] {
        let records = read("/shop.log", &format!("{line}\n"), 99);
        assert!(records[0].contains("exception.type=panic exception.message=no cart stack of"), "{records:?}");
    }
}
