//! Files that are a JSON array.

use super::*;

const EVENTS: [&str; 3] = [
    r#"{"time":"2027-01-15T07:58:00Z","level":"error","msg":"no } \" \\"}"#,
    "{\n    \"time\": \"2027-01-15T07:58:30Z\",\n    \"items\": [{ \"id\": 1 }]\n  }",
    r#"{"time":"2027-01-15T07:59:00Z","msg":"결제"}"#,
];

fn wanted() -> Vec<String> {
    let headers = ["07:58:00Z error", "07:58:30Z", "07:59:00Z"];
    headers.iter().zip(EVENTS).map(|(header, event)| format!("{header} {{a}} {event}")).collect()
}

#[test]
fn each_object_of_an_array_is_a_record() {
    let indented = format!("[\n  {}\n]\n", EVENTS.join(",\n  "));
    let [first, second, third] = EVENTS;
    for text in [
        format!("[{}]", EVENTS.join(",")),
        format!("\u{feff}\n{}", indented.replace('\n', "\r\n")),
        format!("[{first}]\n[{second}, {third}]\n"),
        indented,
    ] {
        for step in [1, 7, 1 << 20] {
            assert_eq!(read("/a.json", &text, step), wanted(), "{text}");
        }
    }
}

#[test]
fn an_array_is_read_on_from_the_offset_that_was_written() {
    check_resumed(&format!("[\n  {}\n]\n", EVENTS.join(",\n  ")), &wanted());
    let [first, _, third] = EVENTS;
    let want: Vec<String> = wanted().into_iter().step_by(2).collect();
    check_resumed(&format!("[{first},{third}]"), &want);
}

#[track_caller]
fn check_resumed(text: &str, want: &[String]) {
    let open =
        |offset| LogFile::new(Origin::new("", Some("a"), Vec::new()), FileSettings::in_zone(SEOUL), None, offset);
    for stop in 0..text.len() {
        let mut out = builder();
        let mut first = open(0);
        first.push(text.as_bytes().get(..stop).unwrap(), &mut out);
        let offset = first.written_offset();
        let mut second = open(offset);
        second.learn(text.as_bytes(), out.now());
        second.push(text.as_bytes().get(usize::try_from(offset).unwrap()..).unwrap(), &mut out);
        second.finish(&mut out);
        assert_eq!(logs(out), want, "stopped after {stop} bytes");
    }
}

#[test]
fn what_is_no_object_in_an_array_is_kept() {
    let records = read("/a.json", "[{\"a\":1},\n\"text\",\n{\"b\":\"cut\n{\"c\":3}, {\"d\":", 7);
    assert_eq!(records, ["{a} {\"a\":1}", "{a} \"text\",", "{a} {\"b\":\"cut", "{a} {\"c\":3}", "{a} {\"d\":"]);
}

#[test]
fn the_lines_after_an_array_or_a_printed_list_are_unchanged() {
    let record = "[2027-01-15 16:59:00] ERROR x\n\tat a.B(B.java:1)";
    for (start, kept) in [(r#"[{"id":1}]"#, r#"{"id":1}"#), ("[{'id': 1}]", "[{'id': 1}]")] {
        let records = read("/a.log", &format!("{start}\n{record}\n"), 7);
        assert!(
            matches!(&records[..], [first, second] if first.ends_with(kept) && second.contains(record)),
            "{records:#?}"
        );
    }
}

#[test]
fn an_array_may_hold_the_lines_of_docker() {
    let text = r#"[{"log":"paid","stream":"stdout","time":"2027-01-15T07:59:00Z"}]"#;
    assert_eq!(read("/a.json", text, 7), ["07:59:00Z {a log.iostream=stdout} paid"]);
}
