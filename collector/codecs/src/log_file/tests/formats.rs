//! Formats that need more than a time and a level: wrappers, columns, and records that a program marks itself.

use super::*;

/// Checks the records of a file. `…` in an expected record stands for its body, which is given as a range of lines.
#[track_caller]
fn check_lines(lines: &[&str], want: &[(&str, std::ops::Range<usize>)]) {
    let records = read("/a.log", &format!("{}\n", lines.join("\n")), 1 << 20);
    let want = want.iter().map(|(record, body)| record.replace('…', &lines.get(body.clone()).unwrap().join("\n")));
    assert_eq!(records, want.collect::<Vec<_>>());
}

#[test]
fn levels_are_read_in_korean_and_from_the_numbers_of_jeus() {
    check_lines(
        &[
            "15-Jan-2027 16:59:00.000 심각 [main] org.Shop.start 실패",
            "15-Jan-2027 16:59:01.000 정보 [main] org.Shop.start 오류 없음",
            "[2027.01.15 16:59:02][1] [server1-3] [WEB-1234] slow",
        ],
        &[("07:59:00Z error {a} …", 0..1), ("07:59:01Z info {a} …", 1..2), ("07:59:02Z warn {a} …", 2..3)],
    );
}

#[test]
fn the_parts_of_a_postgresql_message_are_one_record() {
    check_lines(
        &[
            "2027-01-15 07:59:00 UTC [7] ERROR:  duplicate key",
            "2027-01-15 07:59:00 UTC [7] DETAIL:  Key (id)=(7) already exists.",
            "2027-01-15 07:59:00 UTC [7] STATEMENT:  insert into a",
            "\tvalues (7)",
            "2027-01-15 07:59:01 UTC [8] LOG:  checkpoint starting",
        ],
        &[("07:59:00Z error {a} …", 0..4), ("07:59:01Z info {a} …", 4..5)],
    );
}

#[test]
fn a_slow_query_is_one_record_with_its_time_and_duration() {
    let query = "# Time: 2027-01-15T07:59:00.250000Z\n# User@Host: shop[shop] @ localhost []  Id: 8\n\
        # Query_time: 1.5  Lock_time: 0 Rows_sent: 1  Rows_examined: 90\nSET timestamp=1799999940;\nselect *\nfrom orders;\n";
    let records = read("/slow.log", &query.repeat(2), 1 << 20);
    let is_right = |record: &String| record.starts_with("07:59:00.250Z ") && record.contains("rows_examined:90");
    assert!(records.len() == 2 && records.iter().all(is_right), "{records:#?}");
}

#[test]
fn the_columns_of_iis_become_fields() {
    let text = "#Fields: date time cs-method cs-uri-stem sc-status time-taken\n2027-01-15 07:59:00 GET /pay 503 41\n";
    let records = read("/iis.log", text, 1 << 20);
    let want =
        "07:59:00Z error {iis} 2027-01-15 07:59:00 GET /pay 503 41 {method=GET path=/pay status:503 duration_ms:41}";
    assert_eq!(records.last().unwrap(), want);
}

#[test]
fn each_container_of_compose_has_its_own_service_and_records() {
    let text = "web-1  | 2027-01-15 16:59:00 ERROR cannot run select *\n\
        \x1b[2Kapi-1  | {\"level\":\"warn\",\"ts\":1799999941}\n\
        web-1  | from orders\n";
    let want = [
        r#"07:59:01Z warn {api container.name=api-1} {"level":"warn","ts":1799999941}"#,
        "07:59:00Z error {web container.name=web-1} 2027-01-15 16:59:00 ERROR cannot run select *\nfrom orders",
    ];
    assert_eq!(read("/compose.log", text, 1 << 20), want);
}

#[test]
fn a_table_within_a_message_is_not_the_output_of_compose() {
    check_lines(
        &["2027-01-15 16:59:00 INFO replicas", "web-1  | 2027-01-15 10:00:00", "web-2  | never"],
        &[("07:59:00Z info {a} …", 0..1), ("01:00:00Z {a} …", 1..3)],
    );
}

#[test]
fn a_warning_that_bypasses_the_logger_is_not_hidden_in_a_milder_record() {
    check_lines(
        &["2027-01-15 16:59:00 INFO started", "WARNING: illegal reflective access"],
        &[("07:59:00Z info {a} …", 0..1), ("07:59:00Z warn {a} …", 1..2)],
    );
}

#[test]
fn a_pattern_for_the_start_of_a_record_replaces_all_other_rules() {
    let settings = FileSettings { record_start: Some(Regex::new("^>>").unwrap()), ..FileSettings::in_zone(SEOUL) };
    let mut file = LogFile::new(Origin::new("", Some("a"), Vec::new()), settings, None, 0);
    let mut out = builder();
    file.push(b"banner\n>> one\n2027-01-15T07:00:00Z dated\n{\"b\":1}\n>> two\n", &mut out);
    file.finish(&mut out);
    let bodies: Vec<String> = logs(out).iter().map(|record| record.split_once("{a} ").unwrap().1.to_owned()).collect();
    assert_eq!(bodies, ["banner", ">> one\n2027-01-15T07:00:00Z dated\n{\"b\":1}", ">> two"]);
}

#[test]
fn php_has_named_zones_and_levels_that_are_not_all_known() {
    check_lines(
        &[
            "[15-Jan-2027 08:59:00 Europe/Paris] PHP Warning:  no key",
            "[15-Jan-2027 08:59:01 Europe/Paris] PHP Deprecated:  old call",
            "[15-Jan-2027 08:59:02 Europe/Paris] PHP Fatal error:  no memory",
        ],
        &[("07:59:00Z warn {a} …", 0..1), ("07:59:01Z {a} …", 1..2), ("07:59:02Z fatal {a} …", 2..3)],
    );
}

#[test]
fn nothing_continues_the_request_of_a_development_server() {
    let text = "[15/Jan/2027 16:59:00] \"GET / HTTP/1.1\" 200 12\nInternal Server Error: /pay\n";
    assert_eq!(read("/a.log", text, 99).len(), 2);
}

#[test]
fn a_given_format_is_found_late_in_the_line() {
    let time_format = Some(TimeFormat::new("yyDDD HHmmss").unwrap());
    let settings = FileSettings { time_format, ..FileSettings::in_zone(SEOUL) };
    let mut file = LogFile::new(Origin::new("", None, Vec::new()), settings, None, 0);
    let mut out = builder();
    file.push(b"[pid: 7|app: 0|req: 1/1] 10.0.0.7 () {38 vars in 696 bytes} [27015 165900] POST /\n", &mut out);
    file.finish(&mut out);
    assert!(logs(out).concat().starts_with("07:59:00Z "));
}
