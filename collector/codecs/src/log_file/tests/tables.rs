//! CSV files.

use super::*;

#[track_caller]
fn check_table(name: &str, text: &str, want: &[&str]) {
    for step in [1, 7, text.len()] {
        assert_eq!(read(&format!("/var/log/{name}"), text, step), want, "in steps of {step}");
    }
}

#[test]
fn each_row_is_a_record_with_its_fields_however_the_file_was_saved() {
    let rows = [
        "time,level,id,message",
        "2027-01-15 16:59:00,ERROR,0042,\"no card; say \"\"why\"\"\"",
        "2027-01-15 16:59:01,INFO,,결제",
    ];
    let want = [
        r#"07:59:00Z error {shop} {"time":"2027-01-15 16:59:00","level":"ERROR","id":"0042","message":"no card; say \"why\""}"#,
        r#"07:59:01Z info {shop} {"time":"2027-01-15 16:59:01","level":"INFO","message":"결제"}"#,
    ];
    let plain = |name: &str, text: String| {
        let records = read(&format!("/var/log/{name}"), &text, 7);
        let bare: Vec<_> = records.iter().map(|record| record.split(" {log.file").next().unwrap()).collect();
        assert_eq!(bare, want, "{text:?}");
    };
    plain("shop.csv", rows.join("\n"));
    plain("shop.csv", format!("\u{feff}{}\r\n\r\n", rows.join("\r\n")));
    plain("shop.csv", rows.join("\n").replace(',', ";"));
    plain("shop.csv", format!("sep=;\r\n{}", rows.join("\r\n").replace(',', ";")));
    plain("shop.tsv", rows.join("\n").replace(',', "\t"));
}

#[test]
fn a_quoted_value_may_have_lines_and_no_column_is_lost() {
    check_table(
        "shop.csv",
        "Date,Time,Text,Text\n2027-01-15,16:59:00,\"first\n2027-01-15,16:59:01,second\",again,more\n",
        &[
            r#"07:59:00Z {shop} {"Date":"2027-01-15","Time":"16:59:00","Text":"first\n2027-01-15,16:59:01,second","column_4":"again","column_5":"more"}"#,
        ],
    );
}

#[test]
fn a_file_without_a_header_is_read_as_lines() {
    let line = "2027-01-15 16:59:00,kim,paid";
    check_table("shop.csv", &format!("{line}\n"), &[&format!("07:59:00Z {{shop}} {line}")]);
}

#[test]
fn quotes_are_kept_where_they_are_text_and_korean_levels_are_read() {
    check_table(
        "shop.tsv",
        "레벨\t메시지\n경고\t\"GET /\" slow\n정보\t\"a\nb\"\n",
        &[r#"warn {shop} {"레벨":"경고","메시지":"\"GET /\" slow"}"#, r#"info {shop} {"레벨":"정보","메시지":"a\nb"}"#],
    );
}

#[test]
fn only_the_last_extension_makes_a_table() {
    assert_eq!(read("/shop.csv.2.gz", "level,message\nINFO,a\n", 7).len(), 1);
    assert_eq!(read("/export.csv.log", "level,message\nINFO,a\n", 7).len(), 2);
}

#[test]
fn each_guess_about_a_table_is_named() {
    let doubts = |text: &str| {
        let mut file = LogFile::new(Origin::new("/a.csv", None, Vec::new()), FileSettings::in_zone(SEOUL), None, 0);
        file.push(text.as_bytes(), &mut builder());
        file.finish(&mut builder());
        file.take_counts().doubts.iter().map(|(_, doubt)| doubt.to_string()).collect::<String>()
    };
    assert!(doubts("alice,login,ok\nbob,login,ok\n").contains("--record-start"));
    assert!(doubts("level,message\nINFO,\"oops\nERROR,b\n").contains("no closing quote"));
    let two_times = "Due,Created\n2026-03-04 10:00:00,2026-03-01 09:00:00\n";
    assert!(doubts(two_times).contains(r#"column "Due", but "Created" fits too"#));
    assert_eq!(doubts(&two_times.replace("Created", "Time")), "");
    assert!(doubts("when,who\n03/04/2026 10:00:00,kim\n").contains("--time-format"));
    assert_eq!(doubts("when,who\n2026-03-04 10:00:00,kim\n") + &doubts("Level,who\nINFO,kim\n"), "");
}

#[test]
fn a_pipe_is_a_table_only_with_a_usual_header() {
    let rows = read("", "time,level,message\n2027-01-15 16:59:00,ERROR,no card\n", 7);
    assert_eq!(rows, [r#"07:59:00Z error {stdin} {"time":"2027-01-15 16:59:00","level":"ERROR","message":"no card"}"#]);
    for first in ["starting, please wait", "Loading config, level, message", "#TYPE order", "sep=;"] {
        assert_eq!(read("", &format!("{first}\nready, set\n"), 7).len(), 2, "{first}");
    }
}

/// The time and the level of each record of a file.
fn starts(name: &str, text: &str) -> Vec<String> {
    let records = read(name, text, text.len());
    records.iter().map(|record| record.split('{').next().unwrap().trim_end().to_owned()).collect()
}

#[test]
fn a_time_may_have_several_columns_and_none_is_taken_from_a_message() {
    for (header, first, second) in [
        ("Id,Month,Day,Time", "1,Jan,15,16:59:00", "2,Jan,15,16:59:01"),
        ("Id,Date,Time,Pid", "1,270115,165900,148", "2,270115,165901,148"),
        ("Id,Timestamp", "1,1799999940", "2,1799999941"),
    ] {
        let text = format!("{header},Text\n{first},up\n{second},\"a.c,v 1.32 2002/03/24 13:02:28 kim Exp\"\n");
        assert_eq!(starts("/a.csv", &text), ["07:59:00Z", "07:59:01Z"], "{header}");
    }
    assert_eq!(starts("/a.csv", "Id,Text\n1,\"[7] 2026-03-24 13:02:28 was the last time\"\n2,up\n"), ["", ""]);
    assert_eq!(starts("/a.csv", "Id,Timestamp\n1,1131567043\n"), ["2005-11-09T20:10:43Z"]);
}

#[test]
fn a_column_of_levels_may_have_letters_or_the_name_that_windows_gives_it() {
    assert_eq!(starts("/a.csv", "Level,Text\nW,slow\nE,down\n"), ["warn", "error"]);
    let export =
        "#TYPE System.Diagnostics.EventLogRecord\r\n\"LevelDisplayName\",\"Message\"\r\n\"Error\",\"down\"\r\n";
    assert_eq!(starts("/a.csv", export), ["error"]);
}

#[test]
fn rows_of_w3c_without_a_date_have_that_of_their_directive() {
    let text = "#Date: 2000-10-09 23:59:00\n#Fields: time c-ip\n23:59:30 127.0.0.1\n00:00:10 127.0.0.1\n";
    assert_eq!(starts("/a.log", text)[2..], ["2000-10-09T23:59:30Z", "2000-10-10T00:00:10Z"]);
}

#[test]
fn an_access_log_has_its_time_after_any_fields() {
    let line = "localhost:443 127.0.0.1 1j0vhgd kim [26/Jul/2023:00:01:26 -0700] \"GET / HTTP/1.1\" 200 5\n";
    assert_eq!(starts("/a.log", line), ["2023-07-26T07:01:26Z info"]);
}
