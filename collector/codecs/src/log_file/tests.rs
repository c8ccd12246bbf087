mod access_logs;
mod arrays;
mod doubts;
mod formats;
mod kubernetes;
mod layouts;
mod tables;

use super::*;
use crate::tests::translated::{CRASHES, builder, logs, with_ids};
use proptest::prelude::*;

const SEOUL: Zone = Zone::Fixed(9 * 3600);

fn read(path: &str, text: &str, step: usize) -> Vec<String> {
    let mut file = LogFile::new(Origin::new(path, None, Vec::new()), FileSettings::in_zone(SEOUL), None, 0);
    let mut out = builder();
    for piece in with_ids(text).as_bytes().chunks(step) {
        file.push(piece, &mut out);
    }
    file.finish(&mut out);
    assert_eq!(file.written_offset(), with_ids(text).len() as u64);
    logs(out).iter().map(|record| record.replace(&format!(" log.file.path={path}"), "")).collect()
}

#[track_caller]
fn check(text: &str, want: &[&str]) {
    assert_eq!(read("/var/log/shop.log", text, 7), want);
}

#[test]
fn an_exception_has_its_own_type_and_the_first_line_of_its_message() {
    let java = |message: &str| format!("{message}\n\tat a.B.c(B.java:1)");
    let python =
        |message: &str| format!("Traceback (most recent call last):\n  File \"a.py\", line 1, in a\n{message}");
    let logged = |stack: String| format!("2027-01-15 16:59:00,123 ERROR failed\n{stack}");
    let chain = [
        python("db.UniqueViolation: duplicate\nDETAIL:  Key (id)=(1) already exists."),
        "The above exception was the direct cause of the following exception:".to_owned(),
        python("orm.IntegrityError: duplicate\n[SQL: INSERT INTO a]"),
    ];
    for (text, kind, message) in [
        (logged(java("a.OuterException: failed\na.InnerException: refused")), "a.OuterException", "failed"),
        (
            logged(java("a.SqlException: \n### Cause: b.InnerException: no")),
            "a.SqlException",
            "### Cause: b.InnerException: no",
        ),
        (
            java("Exception in thread \"main\" a.AssertionError: \nExpected: 1\nbut: 2"),
            "a.AssertionError",
            "Expected: 1",
        ),
        (java("a.StateException: first\nsecond line"), "a.StateException", "first"),
        (python("AssertionError: \nArrays are not equal"), "AssertionError", "Arrays are not equal"),
        (
            python("ValidationError: 1 validation error for A\nname\n  Field required"),
            "ValidationError",
            "1 validation error for A",
        ),
        (logged(chain.join("\n\n")), "orm.IntegrityError", "duplicate"),
    ] {
        let next = if text.starts_with("2027") { "2027-01-15 16:59:01,000 INFO next" } else { "the next line" };
        let records = read("/a.log", &format!("{text}\n{next}\n"), 7);
        let want = format!("{text} {{exception.type={kind} exception.message={message} stack of");
        assert!(matches!(&records[..], [first, _] if first.contains(&want)), "{records:#?}");
    }
    assert_eq!(read("/a.log", &"java.net.SocketException: reset\n".repeat(3), 7).len(), 3);
}

#[test]
fn the_lines_after_an_exception_without_frames_are_records_of_their_own() {
    for count in 0..6 {
        let text = format!("java.net.ConnectException: Connection refused\n{}", "trying again\n".repeat(count));
        assert_eq!(read("/a.log", &text, 7).len(), 1 + count, "{text}");
    }
}

#[test]
fn a_message_of_several_lines_stays_with_its_stack_trace() {
    for (crash, kind) in [
        ("Exception in thread \"main\" a.Refused: no\ncard\n\tat A.main(A.java:1)", "a.Refused"),
        (
            "/a.js:1\n  throw err;\n  ^\n\nError: no module\nRequire stack:\n- /a.js\n    at a (a.js:1:1)\n\nNode.js v20.1.0",
            "Error",
        ),
        ("FATAL ERROR: out of memory\n----- Native stack trace -----\n\n 9: 0xb7 a\n10: 0xb8 b", "FATAL ERROR"),
        ("a.rb:1:in `f': no foo (NoMethodError)\n\nnil.foo\n   ^^^^\n\tfrom a.rb:1:in `<main>'", "NoMethodError"),
        (
            "Traceback (most recent call last):\n\n> File \"a.py\", line 1, in f\n    1/0\n\nZeroDivisionError: no",
            "ZeroDivisionError",
        ),
    ] {
        let records = read("/var/log/shop.log", &format!("{crash}\nrestarted\n"), 7);
        let is_whole =
            records.first().is_some_and(|first| first.contains(crash) && first.contains(&format!("type={kind} ")));
        assert!(is_whole && records.len() == 2, "{records:#?}");
    }
}

#[test]
fn each_line_keeps_its_own_time() {
    for (header, want) in [
        ("2026-03-01 19:00:00,250 INFO", "2026-03-01T10:00:00.250Z"),
        ("2026-03-01T10:00:00.25Z", "2026-03-01T10:00:00.250Z"),
        ("2026-03-01 10:00:00.250 UTC [7] LOG: ", "2026-03-01T10:00:00.250Z"),
        ("2026-03-01 19:00:00.250 KST [7] LOG: ", "2026-03-01T10:00:00.250Z"),
        ("2026-03-01 11:00:00.250 CET [7] LOG: ", "2026-03-01T10:00:00.250Z"),
        ("2026-03-01 07:00:00 -03 [7] LOG: ", "2026-03-01T10:00:00Z"),
        ("2026/03/01 19:00:00 [error] 7#7:", "2026-03-01T10:00:00Z"),
        ("[Sun Mar 01 19:00:00.25 2026] [core:error]", "2026-03-01T10:00:00.250Z"),
        ("[2026-03-01 11:00:00 +0100] [7] [INFO]", "2026-03-01T10:00:00Z"),
        ("I, [2026-03-01T19:00:00.25 #7]  INFO -- :", "2026-03-01T10:00:00.250Z"),
        ("ERROR 2026-03-01 19:00:00", "2026-03-01T10:00:00Z"),
        ("E0301 19:00:00.250000       1 main.go:7]", "2026-03-01T10:00:00.250Z"),
        ("7:M 01 Mar 2026 19:00:00.250 *", "2026-03-01T10:00:00.250Z"),
        ("01-Mar-2026 19:00:00.250 INFO [main]", "2026-03-01T10:00:00.250Z"),
        ("Mar 01, 2026 7:00:00 PM a.Shop main", "2026-03-01T10:00:00Z"),
        ("[Nest] 1  - 03/01/2026, 7:00:00 PM     LOG", "2026-03-01T10:00:00Z"),
        ("[01/Mar/2026 19:00:00]", "2026-03-01T10:00:00Z"),
        ("\x1b[2m2026-03-01T10:00:00Z\x1b[0m", "2026-03-01T10:00:00Z"),
        ("ts=2026-03-01T10:00:00Z level=info", "2026-03-01T10:00:00Z"),
        (r#"{"asctime":"2026-03-01 19:00:00,250"}"#, "2026-03-01T10:00:00.250Z"),
        (r#"{"instant":{"epochSecond":1772359200}}"#, "2026-03-01T10:00:00Z"),
    ] {
        let records = read("/a.log", &format!("{header} done\n"), 100);
        assert!(records.concat().starts_with(&format!("{want} ")), "{header}: {records:?}");
    }
}

#[test]
fn a_line_without_a_time_continues_the_record_and_a_crash_has_its_time() {
    check(
        "starting\r\n\n2027-01-15T07:00:00Z up\ntoken expires at 2030-01-01 10:00:00\nKilled",
        &[
            "{shop} starting",
            "07:00:00Z {shop} 2027-01-15T07:00:00Z up\ntoken expires at 2030-01-01 10:00:00",
            "07:00:00Z {shop} Killed",
        ],
    );
}

#[test]
fn an_access_log_has_fields() {
    let line =
        r#"10.0.0.7 - anna [01/Mar/2026:10:00:00 +0000] "GET /a?b=1 HTTP/1.1" 502 5 "-" "curl \"8\"" trace_id=TRACE"#;
    let fields = r#"status:502 bytes:5 method=GET path=/a query=b=1 protocol=HTTP/1.1 remote_addr=10.0.0.7 remote_user=anna user_agent=curl \"8\""#;
    assert_eq!(
        read("/var/log/nginx/access.log.1", line, 9),
        [format!("2026-03-01T10:00:00Z error {{nginx}} {line} {{{fields}}} TRACE")]
    );
    let line = r#"shop:443 2001:db8::1:10:20 - - [01/Mar/2026:10:00:00 +0000] "\x16\x03" 400 -"#;
    check(
        line,
        &[&format!(
            "2026-03-01T10:00:00Z warn {{shop}} {line} {{status:400 remote_addr=2001:db8::1:10:20 vhost=shop:443}}"
        )],
    );
}

#[test]
fn a_crash_is_one_error_record_after_any_info_line() {
    let infos = [r#"{"level":"info","msg":"served"}"#, "2027-01-15 16:59:00,123 INFO served", "listening"];
    for ((crash, kind, message), info) in CRASHES.iter().flat_map(|crash| infos.map(|info| (crash, info))) {
        let records = read("/a.log", &format!("{info}\n{crash}{info}\n"), 50);
        // A syntax error of Python is indented from its start, and `listening` has no level to tell them apart.
        if info == "listening" && *kind == "SyntaxError" {
            continue;
        }
        let [before, record, after] = &records[..] else { panic!("{records:#?}") };
        assert!(before.ends_with(info) && after.ends_with(info), "{records:#?}");
        assert!(record.contains("error {a} ") || record.contains("fatal {a} "), "{record}");
        assert!(record.contains(crash.trim()), "{record}");
        assert!(record.contains(&format!("{{exception.type={kind} exception.message={message} stack of")), "{record}");
    }
}

#[test]
fn a_stack_trace_continues_the_error_that_announces_it() {
    let python = "Traceback (most recent call last):\n  File \"a.py\", line 1, in a\nKeyError: 7";
    let java =
        "\norg.shop.Declined: no card\nfor order 7\n\tat a.B(B.java:1)\nCaused by: java.io.IOException\n\t... 3 more";
    for (stack, kind) in [(python, "KeyError"), (java, "org.shop.Declined")] {
        let records = read("/a.log", &format!("2027-01-15 16:59:00,123 ERROR failed\n{stack}\npanic: no\n"), 50);
        assert!(
            records.len() == 2 && records.concat().contains(&format!("failed\n{stack} {{exception.type={kind} ")),
            "{records:#?}"
        );
    }
    assert_eq!(read("/a.log", "Error: one\nError: two\nValueError: three\n", 50).len(), 3);
}

#[test]
fn the_lines_of_a_container_are_unwrapped_and_joined_by_stream() {
    let text = "2027-01-15T07:00:00Z stderr F Traceback (most recent call last):\n\
        2027-01-15T07:00:01Z stdout P {\"level\":\"warn\",\n\
        2027-01-15T07:00:02Z stderr F   File \"a.py\", line 1\n\
        2027-01-15T07:00:03Z stdout F \"msg\":\"a\"}\n\
        2027-01-15T07:00:04Z stderr F KeyError: 7\n";
    let records = read("/var/log/pods/prod_cart-7d9f8b6c5-x2x4z_uid/app/0.log", text, 30);
    let pod = "cart k8s.namespace.name=prod k8s.pod.name=cart-7d9f8b6c5-x2x4z k8s.container.name=app k8s.deployment.name=cart";
    assert_eq!(
        records.first().unwrap(),
        &format!(r#"07:00:01Z warn {{{pod} log.iostream=stdout}} {{"level":"warn","msg":"a"}}"#)
    );
    assert!(
        records.len() == 2
            && records.last().unwrap().ends_with("{exception.type=KeyError exception.message=7 stack of 3}")
    );
    check(
        "{\"log\":\"WARN: sl\",\"stream\":\"stderr\",\"time\":\"2027-01-15T07:00:00Z\"}\n{\"log\":\"ow\\n\",\"stream\":\"stderr\",\"time\":\"2027-01-15T07:00:01Z\"}",
        &["07:00:00Z warn {shop log.iostream=stderr} WARN: slow"],
    );
}

#[test]
fn a_syslog_file_names_the_service_of_each_line() {
    check(
        "Dec 31 19:00:00 web-1 sshd[7]: Accepted\n2027-01-15T16:00:00.250000+09:00 web-1 cron: ran\n2027-01-15T07:00:00Z Connection failed: refused",
        &[
            "2026-12-31T10:00:00Z {sshd host.name=web-1} Accepted {process.pid:7}",
            "07:00:00.250Z {cron host.name=web-1} ran",
            "07:00:00Z {shop} 2027-01-15T07:00:00Z Connection failed: refused",
        ],
    );
}

#[test]
fn the_journal_is_read_with_its_odd_messages() {
    let entry = |fields: &str| {
        format!(r#"{{"__CURSOR":"s=1","__REALTIME_TIMESTAMP":"1799999940000001","_HOSTNAME":"h",{fields}}}"#)
    };
    let lines = [
        entry(r#""MESSAGE":[111,107,13],"PRIORITY":"3","_SYSTEMD_UNIT":"cart.service","_PID":"7","TAG":["a","b"]"#),
        entry(r#""MESSAGE":null,"PRIORITY":"6","SYSLOG_IDENTIFIER":"bank","Trace_Id":"TRACE""#),
    ];
    check(
        &lines.join("\n"),
        &[
            "07:59:00.000001Z error {cart host.name=h _SYSTEMD_UNIT=cart.service} ok {TAG=a\nb process.pid:7}",
            "07:59:00.000001Z info {bank host.name=h} (journalctl omitted this message; run it with --all) {trace_id=TRACE} TRACE",
        ],
    );
    let crash = ["Traceback (most recent call last):", r#"  File \"a.py\", line 1"#, "KeyError: 7"];
    let crash = crash.map(|line| entry(&format!(r#""PRIORITY":"6","_COMM":"python3","MESSAGE":"{line}""#))).join("\n");
    let records = read("/a.json", &crash, 50);
    assert!(records.len() == 1 && records.concat().contains(" error {python3 "), "{records:?}");
}

#[test]
fn an_endless_line_is_cut_between_characters() {
    let records = read("/a.log", &"가".repeat(LINE_BYTES_MAX / 2), 64 * 1024);
    assert_eq!((records.len(), records.concat().matches('가').count()), (2, LINE_BYTES_MAX / 2));
}

proptest! {
    /// A restart reads on from the written offset, and must neither lose nor repeat a record.
    #[test]
    fn reading_on_from_the_written_offset_gives_the_same_records(
        lines in proptest::collection::vec(proptest::sample::select(&["ERROR: a", "  b", "", "c", "{\"d\":1}", "KeyError: 7"][..]), 0..12),
        stop in any::<proptest::sample::Index>(),
    ) {
        let text: String = lines.iter().map(|line| format!("{line}\n")).collect();
        let mut file = LogFile::new(Origin::new("/a.log", None, Vec::new()), FileSettings::in_zone(SEOUL), None, 0);
        let mut out = builder();
        file.push(text.as_bytes().get(..stop.index(text.len() + 1)).unwrap(), &mut out);
        let offset = file.written_offset();
        let mut file = LogFile::new(Origin::new("/a.log", None, Vec::new()), FileSettings::in_zone(SEOUL), None, offset);
        file.push(text.as_bytes().get(usize::try_from(offset).unwrap()..).unwrap(), &mut out);
        file.finish(&mut out);
        let records: Vec<String> = logs(out).iter().map(|record| record.replace(" log.file.path=/a.log", "")).collect();
        prop_assert_eq!(records, read("/a.log", &text, 1_000));
    }
}

#[test]
fn a_line_that_is_written_later_has_the_time_of_reading() {
    let mut file = LogFile::new(Origin::new("", None, Vec::new()), FileSettings::in_zone(SEOUL), None, 0);
    let mut out = builder();
    file.push(b"banner\n2027-01-15T04:00:00Z INFO started\nready\n", &mut out);
    file.flush(&mut out);
    file.note_later_write(Timestamp::parse_rfc3339("2027-01-15T07:00:00Z").unwrap());
    file.push(b"cannot pay\n2027-01-15T07:00:01Z INFO started\nready\n", &mut out);
    file.flush(&mut out);
    file.note_later_write(Timestamp::parse_rfc3339("2027-01-15T07:30:00Z").unwrap());
    file.push(b"killed\n", &mut out);
    file.finish(&mut out);
    let records = logs(out);
    let times: Vec<&str> = records.iter().map(|record| record.split_at(8).0).collect();
    assert_eq!(times, ["04:00:00", "04:00:00", "07:00:00", "07:00:01", "07:30:00"]);
    assert_eq!(file.take_counts().untimed, 2);
}

#[test]
fn the_message_does_not_change_the_time_before_it() {
    for (line, want) in [
        ("2026-03-01 13:00:00 AMQP connection lost", "2026-03-01T04:00:00Z"),
        ("2026-03-01 10:00:00 PMD found 3 violations", "2026-03-01T01:00:00Z"),
        ("2026-03-01 10:00:00 -1234 is the balance", "2026-03-01T01:00:00Z"),
        ("2026-03-01 10:00:00 +050000 points", "2026-03-01T01:00:00Z"),
        ("2026-03-01 7:00:00 pm paid", "2026-03-01T10:00:00Z"),
        ("3/1/2026, 7:00:00\u{202f}PM paid", "2026-03-01T10:00:00Z"),
        ("25/03/2026, 7:00:00 pm paid", "2026-03-25T10:00:00Z"),
        ("Sun Mar 01 2026 11:00:00 GMT+0100 (Central European Standard Time) paid", "2026-03-01T10:00:00Z"),
        ("2026-03-01 19:00:00 UTC+9: paid", "2026-03-01T10:00:00Z"),
        ("2026-03-01 10:00:00 UTC-4821 LOG:  ready", "2026-03-01T10:00:00Z"),
        ("2026-03-01 10:00:00 UTC-1030 LOG:  ready", "2026-03-01T10:00:00Z"),
        ("2026-03-01 17:00:00 WIB [7] LOG:  ready", "2026-03-01T10:00:00Z"),
        ("order_service 2026-03-01 19:00:00 INFO paid", "2026-03-01T10:00:00Z"),
        ("order_db | 2026-03-01 19:00:00 ready", "2026-03-01T10:00:00Z"),
        ("정보 2026-03-01 19:00:00 결제 완료", "2026-03-01T10:00:00Z"),
    ] {
        let records = read("/a.log", &format!("{line}\n"), 100);
        assert!(records.concat().starts_with(&format!("{want} ")), "{line}: {records:?}");
    }
}

#[test]
fn a_date_that_a_line_talks_about_is_not_its_time() {
    for line in
        ["만료 시각 2026-01-01 10:00:00", "created_at: 2026-01-01 10:00:00", "2030-01-01 10:00:00 is the deadline"]
    {
        let records = read("/a.log", &format!("2027-01-15T07:00:00Z up\n{line}\n"), 7);
        let last = records.last().unwrap();
        assert!(last.starts_with("07:00:00Z {a} ") && last.ends_with(line), "{records:?}");
    }
}

#[test]
fn an_applications_line_is_not_taken_for_syslog() {
    for line in ["2027-01-15T16:00:00.250+09:00 payment failed: no card", "Jan 15 16:00:00 Connection lost: reset"] {
        let records = read("/var/log/shop.log", &format!("{line}\n"), 7);
        assert!(records.concat().ends_with(&format!("{{shop}} {line}")), "{records:?}");
    }
}

#[test]
fn the_month_comes_first_unless_that_date_is_still_to_come() {
    let day_of = |line: &str, today: &str| {
        let now = Timestamp::parse_rfc3339(&format!("{today}T12:00:00Z")).unwrap();
        log_parser::header_time::find(line, now).unwrap().shown.to_string()
    };
    assert_eq!(day_of("11/12/2026 10:00:00 AM paid", "2026-12-11"), "2026-11-12T10:00:00Z");
    assert_eq!(day_of("03/01/2026 10:00:00 am paid", "2026-01-03"), "2026-01-03T10:00:00Z");
}
