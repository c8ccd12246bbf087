//! What each step makes of a record.

use super::*;

/// The fields of a record, without a time or a service that is still the one that was sent.
fn render(record: &ShownFields) -> String {
    let pairs = record.iter().map(|(name, value)| format!("{name}={value}"));
    let changed: Vec<String> =
        pairs.filter(|pair| pair != "time=2026-11-24T10:30:00Z" && pair != "service=shop").collect();
    changed.join("; ").replace(TRACE, "TRACE")
}

fn run_steps(steps: &str, record: Value) -> (String, RuleCount) {
    let (records, mut counts) = run(&format!("{{ name: a, query: '*', steps: [{steps}] }}"), Signal::Logs, &[record]);
    (render(&records[0]), counts.remove(0))
}

#[track_caller]
fn check(steps: &str, text: &str, want: &str) {
    let (record, count) = run_steps(steps, line(&text.replace("TRACE", TRACE)));
    assert_eq!((record.as_str(), count.problem), (want, None), "{steps}");
}

/// Checks that the rule fails for this reason, and that the record is as without it.
#[track_caller]
fn check_failure(steps: &str, text: &str, reason: &str) {
    let (record, count) = run_steps(steps, line(text));
    let (unchanged, _) = run("", Signal::Logs, &[line(text)]);
    assert_eq!(record, render(&unchanged[0]), "{steps}");
    assert_eq!((count.matched, count.failed), (1, 1), "{steps}");
    assert!(count.problem.as_ref().unwrap().contains(reason), "{steps}: {count:?}");
}

#[test]
fn named_groups_become_attributes_and_the_line_stays() {
    check(r"parse: 'regex /(?<user>\w+) paid (?<won>\d+)/'", "민수 paid 700", "body=민수 paid 700; user=민수; won=700");
    check(r"parse: 'regex /(?<a>x)?(?<b>y)/'", "y", "body=y; b=y");
}

#[test]
fn groups_with_the_names_of_fields_set_these_fields() {
    check(
        r"parse: 'regex /^(?<time>.+)#(?<level>\w)#(?<service>\w+)#(?<trace_id>\w+)#(?<message>.*)/'",
        "2026/11/24 10:29:58#W#till#TRACE#drawer open",
        "time=2026-11-24T10:29:58Z; level=warn; service=till; body=drawer open; trace_id=TRACE; \
         log.record.original=2026/11/24 10:29:58#W#till#TRACE#drawer open",
    );
}

#[test]
fn a_time_is_read_in_its_format_and_zone() {
    for (options, text, want) in [
        ("format: yyyyMMddHHmmssSSS, zone: Asia/Seoul", "20261124192958250", "10:29:58.250"),
        ("format: 'dd/MM/yy hh:mm:ss a', zone: '-05:00'", "24/11/26 05:29:58 AM", "10:29:58"),
        ("format: '%d %b %Y %T%.f %z'", "24 Nov 2026 11:29:58.5 +0100", "10:29:58.500"),
        ("format: 'yyyy년 M월 d일 a h:mm:ss', zone: Asia/Seoul", "2026년 11월 24일 오후 7:29:58", "10:29:58"),
        ("format: 'HH:mm:ss', zone: Asia/Seoul", "19:29:58", "10:29:58"),
        ("format: 'MM-dd HH:mm:ss'", "11-24 10:29:58", "10:29:58"),
        ("format: '%y%j%H%M%S'", "26328102958", "10:29:58"),
        ("format: 'YYYY-MM-DD HH:mm:ss'", "2026-11-24 10:29:58", "10:29:58"),
        ("format: unix", "1795516198250", "10:29:58.250"),
        ("zone: UTC", "24.11.2026 10:29:58", "10:29:58"),
    ] {
        let steps = format!("parse: 'regex /at (?<time>.*)/', time: {{ {options} }}");
        check(&steps, &format!("at {text}"), &format!("time=2026-11-24T{want}Z; body=at {text}"));
    }
}

#[test]
fn a_time_without_a_zone_keeps_the_zone_in_which_its_sender_has_read_it() {
    check("parse: 'regex /at (?<time>.*)/'", "at 2026-11-24 19:30:00", "body=at 2026-11-24 19:30:00");
}

#[test]
fn levels_have_their_usual_names_or_those_of_a_map() {
    let steps = r"parse: 'regex /code (?<code>\S+)/', level: { from: code, map: { 0: error, 장애: fatal } }";
    for (code, level) in [("0", "error"), ("장애", "fatal"), ("경고", "warn"), ("D", "debug")] {
        check(steps, &format!("code {code}"), &format!("level={level}; body=code {code}"));
    }
}

#[test]
fn fields_of_a_json_line_are_taken_without_parsing_all_of_it() {
    let json = r#"{"sev":"E","ctx":{"tid":"TRACE"},"txt":"no card"}"#;
    let steps = "level: body.sev, trace_id: ctx.tid, message: txt, remove: log.record.original";
    check(steps, json, "level=error; body=no card; trace_id=TRACE");
}

#[test]
fn a_replaced_line_keeps_what_was_read_from_it() {
    let json = r#"{"level":"warn","trace_id":"TRACE","text":"slow"}"#;
    check("message: text, remove: log.record.original", json, "level=warn; body=slow; trace_id=TRACE");
}

#[test]
fn a_stack_trace_stays_with_the_message_of_its_first_line() {
    let text = "E|cannot pay\njava.io.IOException: reset\n\tat a.B.c(B.java:1)";
    let (record, _) = run_steps(r"parse: 'regex /^(?<level>\w)\|(?<message>.*)$/'", line(text));
    assert!(record.starts_with(&format!("level=error; body={}; ", &text[2..])), "{record}");
    assert!(record.contains("exception.type=java.io.IOException"), "{record}");
}

#[test]
fn a_part_of_a_line_is_parsed_as_json_or_logfmt() {
    let first = "parse: 'regex /: (?<rest>.*)/'";
    let text = r#"paid: {"a":{"b":1},"c":[2]}"#;
    check(&format!("{first}, parse: json from rest, remove: rest"), text, &format!("body={text}; c=[2]; a.b=1"));
    check(&format!("{first}, parse: logfmt from rest, remove: rest"), "paid: a=1 b=2", "body=paid: a=1 b=2; a=1; b=2");
}

#[test]
fn attributes_are_set_renamed_and_removed() {
    let mut record = line("paid");
    record["attributes"] = json!([attribute("took", "7"), attribute("cookie", "c"), attribute("user", "kim")]);
    let steps = "set: { team: money, host.name: web-1 }, rename: { took: ms, absent: b }, remove: [cookie, absent]";
    assert_eq!(run_steps(steps, record).0, "body=paid; user=kim; team=money; ms=7; host.name=web-1");
}

#[test]
fn a_record_that_a_rule_cannot_parse_is_unchanged_and_counted() {
    let parse = r"set: { team: a }, parse: 'regex /^(?<t>[^|]*)\|(?<l>\w+)/'";
    check_failure(parse, "no bars", "the pattern does not match");
    check_failure(&format!("{parse}, level: l"), "|loud", "the level is unknown");
    check_failure(&format!("{parse}, trace_id: l"), "|xyz", "hexadecimal");
    check_failure(&format!("{parse}, message: absent"), "|a", "no field absent");
    check_failure("parse: json", "{broken", "not a JSON object");
    for (time, reason) in [("24.11.", "format"), ("20261125 10:00", "future"), ("20250101 10:00", "retention")] {
        let steps = format!("{parse}, time: {{ from: t, format: 'yyyyMMdd HH:mm' }}");
        check_failure(&steps, &format!("{time}|a"), reason);
    }
}

#[test]
fn no_rule_makes_a_record_that_is_too_large() {
    check_failure("parse: 'regex /(?<a>.*)/'", &"x".repeat(600 * 1024), "too large");
}

#[test]
fn a_changed_resource_does_not_affect_the_other_records() {
    let rule = r"{ name: a, query: till, steps: [parse: 'regex /(?<service>till-\d)/'] }";
    let (records, _) = run(rule, Signal::Logs, &["till-1 a", "b", "till-2 c", "till-1 d"].map(line));
    let shown: Vec<_> = records.iter().map(|record| [field(record, "service"), field(record, "body")]).collect();
    assert_eq!(shown, [["shop", "b"], ["till-1", "till-1 a"], ["till-1", "till-1 d"], ["till-2", "till-2 c"]]);
}

#[test]
fn rules_fail_as_a_whole_without_memory() {
    let rules = compile("{ name: a, query: '*', steps: [set: { a: b }] }", Signal::Logs);
    let request = request(Signal::Logs, &[line("paid")]);
    let guard = standing_guard();
    let reserve = &mut |_| false;
    let signal = Signal::Logs;
    let mut context =
        Context { signal, received: NOW, oldest: NOW, bytes_max: 1 << 20, masks: &[], guard: &guard, reserve };
    assert!(matches!(shown_records(&rules, &request, &mut context), Err(crate::ApplyError::Exhausted)));
}

#[test]
fn requests_that_differ_only_in_their_times_stay_different() {
    let rules = compile("{ name: a, query: '*', steps: [parse: 'regex /at (?<time>.*)/'] }", Signal::Logs);
    let [first, second] = [1, 2].map(|nanos| {
        let mut record = line("at 2026-11-24T10:29:00Z");
        record["timeUnixNano"] = (NOW.0 - nanos).to_string().into();
        let request = request(Signal::Logs, &[record]);
        in_context(Signal::Logs, |context| {
            let validation = context.validate(&request).unwrap();
            crate::apply(&rules, &request, &validation, context).unwrap().changed.unwrap().0
        })
    });
    assert_ne!(first, second);
}

#[test]
fn a_number_may_have_separators_of_thousands() {
    let steps = "parse: 'regex /=(?<won>.*)/', number: won";
    for (text, number) in [("1,500,000", "1500000"), ("-0042", "-42"), ("2,900.5", "2900.5")] {
        check(steps, &format!("paid ={text}"), &format!("body=paid ={text}; won={number}"));
    }
    check(steps, "paid =-", "body=paid =-");
    for text in ["1,5", "0,125", "-0,125", ",125", "1234,567", "1.500,25", "many", "inf"] {
        check_failure(steps, &format!("paid ={text}"), "won is not a number");
    }
}
