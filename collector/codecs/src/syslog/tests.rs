use super::*;
use crate::limits::LINE_BYTES_MAX;
use crate::tests::translated::{builder, logs, with_ids};
use model::Zone;
use proptest::prelude::*;

#[track_caller]
fn check_in(zone: SenderZone, frame: &str, want: &str) {
    let mut out = builder();
    let mut batch = MessageBatch::default();
    batch.push(with_ids(frame).as_bytes(), [10, 0, 0, 9].into());
    batch.translate(&SenderZones::new(zone), &mut out).unwrap();
    let shown = logs(out).concat().replace("host.name=", "").replace(" {syslog.facility=user}", "");
    assert_eq!(shown.replace("syslog.facility=user ", "").replace(" syslog.facility=user}", "}"), want);
}

#[track_caller]
fn check(frame: &str, want: &str) {
    check_in(SenderZone::Detected(Zone::Utc), frame, want);
}

#[test]
fn the_old_format_is_read_as_senders_write_it() {
    check("<11>Jan 15 07:59:00 web-1 cart[7]: no card\n", "07:59:00Z error {cart web-1} no card {process.pid:7}");
    check(
        "<12>Jan  5 07:50:00 web-1 postfix/smtpd: [INFO] a",
        "2027-01-05T07:50:00Z warn {postfix/smtpd web-1} [INFO] a {syslog.timestamp=Jan  5 07:50:00 outrigger.guessed_zone=+00:00}",
    );
    check(
        "<8>Dec 31 23:59:00 haproxy[17]: no server",
        "2026-12-31T23:59:00Z fatal {haproxy 10.0.0.9} no server {syslog.timestamp=Dec 31 23:59:00 outrigger.guessed_zone=+00:00 process.pid:17}",
    );
    check("<11>Jan 15 07:59:00 web-1 cart[7] failed", "07:59:00Z error {cart web-1} failed {process.pid:7}");
    check("<11>Jan 15 07:59:00 web-1 cart payment: declined", "07:59:00Z error {cart web-1} cart payment: declined");
    check("<11>2027-01-15T16:59:00.25+09:00 web-1 cart: a", "07:59:00.250Z error {cart web-1} a");
}

#[test]
fn a_word_that_may_begin_the_text_stays_in_the_text() {
    for (header, want) in [
        ("payment failed for order 7", "{syslog 10.0.0.9} payment failed for order 7"),
        ("web-1 Connection refused by peer", "{syslog web-1} Connection refused by peer"),
        ("nas ERROR: no disk", "{syslog nas} ERROR: no disk"),
        ("firewall %ASA-6-302013: built", "{syslog firewall} %ASA-6-302013: built"),
        ("web-1 ERROR: no card", "{syslog web-1} ERROR: no card"),
        (r#"web-1 {"order": 7}"#, r#"{syslog web-1} {"order": 7}"#),
        ("core-1 %%01IFNET/4/LINK_STATE(l)[3]: down", "{syslog core-1} %%01IFNET/4/LINK_STATE(l)[3]: down"),
        ("%LINK-3-UPDOWN: down", "{syslog 10.0.0.9} %LINK-3-UPDOWN: down"),
    ] {
        check(&format!("<11>Jan 15 07:59:00 {header}"), &format!("07:59:00Z error {want}"));
    }
}

#[test]
fn only_a_priority_opens_syslog() {
    for start in ["<11>a", "\r\n<191>1 -", "12 <1>"] {
        assert!(is_message(start.as_bytes()), "{start}");
    }
    for start in ["PUT / HTTP/1.1", "PRI * HTTP/2.0", "*1\r\n$4", "SSH-2.0", "\x16\x03\x01", "<html>", "a:1|c", "<1"] {
        assert!(!is_message(start.as_bytes()), "{start}");
    }
    assert_eq!(framing::parse_opening(&[b'\n'; 15]), Opening::Other);
}

#[test]
fn the_stream_goes_on_after_a_message_is_cut() {
    for stream in [&b"12 <11>a\n<12>bc6 <13>de"[..], b"<11>abcdefgh\n<13>de"] {
        for cut_at in 0..stream.len() - 9 {
            let (before, after) = stream.split_at(cut_at);
            let mut framer = Framer::default();
            framer.push(before);
            assert_eq!(framer.next_message(), None);
            let mut first = framer.cut().bytes.to_vec();
            framer.push(after);
            first.extend(framer.next_message().unwrap().bytes);
            assert!(first.starts_with(b"<11>a") && (12..=13).contains(&first.len()), "{}", first.escape_ascii());
            let last = framer.next_message().map(|frame| frame.bytes.to_vec());
            assert_eq!(last.unwrap_or_else(|| framer.rest().bytes.to_vec()), b"<13>de");
        }
    }
}

#[test]
fn without_a_header_the_whole_text_is_the_message() {
    for text in ["payment failed for order 7", "2027-01-15 07:59:00,123 payment failed", "1 of 2 failed"] {
        check(&format!("<11>{text}\0"), &format!("error {{syslog 10.0.0.9}} {text}"));
    }
    check("<999>no priority", "{syslog 10.0.0.9} <999>no priority");
}

#[test]
fn the_new_format_keeps_its_structured_data() {
    check(
        "<11>1 2027-01-15T07:59:00.5Z web-1 cart 7 - -  text\n",
        "07:59:00.500Z error {cart web-1} text {process.pid:7}",
    );
    check("<14>1 - - - - - -", "info {syslog 10.0.0.9} ");
    let want = r#"error {a h} text {syslog.msgid=ID7 a@1.x=1 a@1.http.status=500 a@1.y=C:\new "b" ] flag=true}"#;
    check(r#"<11>1 - h a - ID7 [a@1 x="1" http.status="500" y="C:\new \"b\" \]"][flag] text"#, want);
    check(r#"<11>1 - h a - ID7 [a@1 x="1"][a@1.http status="500"][a@1 y="C:\\new \"b\" \]"][flag] text"#, want);
    check(r#"<11>1 - h a - - [t@1 traceId="TRACE"] a"#, "error {a h} a {trace_id=TRACE} TRACE");
    check("<11>1 - h a - - [not data at all] a", "error {a h} [not data at all] a");
}

#[test]
fn a_line_outranks_the_priority_that_everything_gets() {
    check(r#"<14>{"level":"error"}"#, r#"error {syslog 10.0.0.9} {"level":"error"} {syslog.severity=info}"#);
    check(r#"<12>{"level":"error"}"#, r#"warn {syslog 10.0.0.9} {"level":"error"}"#);
    let line = r#"10.0.0.7:5000 [15/Jan/2027:07:59:00.123] in web/<NOSRV> 0/-1/-1/-1/3 503 217 - - SC-- 1/1/0/0/0 0/0 "GET /a?b HTTP/1.1""#;
    let fields = "syslog.severity=info syslog.facility=local0 status:503 bytes:217 duration_ms:3 method=GET path=/a query=b protocol=HTTP/1.1 remote_addr=10.0.0.7 \
        frontend=in backend=web server=<NOSRV> termination_state=SC--";
    check(&format!("<134>{line}"), &format!("error {{syslog 10.0.0.9}} {line} {{{fields}}}"));
}

#[test]
fn the_line_breaks_of_rsyslog_are_restored() {
    check(
        "<11>failed#012java.io.IOException: full#012#011at a.B(B.java:1)",
        "error {syslog 10.0.0.9} failed\njava.io.IOException: full\n\tat a.B(B.java:1) \
         {exception.type=java.io.IOException exception.message=full stack of 2}",
    );
    check("<11>order #012, PR#012 in color#012abc", "error {syslog 10.0.0.9} order #012, PR#012 in color#012abc");
}

#[test]
fn the_zone_of_a_sender_is_detected_unless_it_is_configured() {
    let guessed = |shown: &str, zone: &str| format!("{{syslog.timestamp={shown} outrigger.guessed_zone={zone}}}");
    for (shown, zone) in [("Jan 15 16:59:30", "+09:00"), ("Jan 14 23:59:30", "-08:00"), ("Jan 15 13:29:30", "+05:30")] {
        check(&format!("<11>{shown} h a: b"), &format!("07:59:30Z error {{a h}} b {}", guessed(shown, zone)));
    }
    let late = "Jan 15 07:20:00";
    check(&format!("<11>{late} h a: late"), &format!("07:20:00Z error {{a h}} late {}", guessed(late, "+00:00")));
    check_in(SenderZone::Fixed(Zone::Fixed(9 * 3600)), "<11>Jan 15 15:59:30 h a: b", "06:59:30Z error {a h} b");
}

fn framed(stream: &[u8], step: usize) -> Vec<String> {
    let mut framer = Framer::default();
    let mut messages = Vec::new();
    for piece in stream.chunks(step) {
        framer.push(piece);
        while let Some(message) = framer.next_message() {
            messages.push(String::from_utf8_lossy(message.bytes).into_owned());
        }
    }
    messages.extend(Some(String::from_utf8_lossy(framer.rest().bytes).into_owned()).filter(|rest| !rest.is_empty()));
    messages
}

#[test]
fn the_three_framings_may_be_mixed_and_arrive_in_any_pieces() {
    let stream = b"plain\n<11>a\n  second line\n12 <11>b\n<12>c\n<13>d\ne\0<14>f\n7 days\n<15>last";
    let want = ["plain\n", "<11>a\n  second line\n", "<11>b\n<12>c\n", "<13>d\ne\0", "<14>f\n7 days\n", "<15>last"];
    for step in 1..=stream.len() {
        assert_eq!(framed(stream, step), want, "in steps of {step}");
    }
}

#[test]
fn a_pause_ends_a_line_but_not_half_a_message() {
    for (stream, want) in [("<11>a\n", Some("<11>a\n")), ("<11>a", None), ("9 <11>a\n", None)] {
        let mut framer = Framer::default();
        framer.push(stream.as_bytes());
        assert_eq!(framer.next_message(), None);
        assert_eq!(framer.after_pause(), want.map(|text| Frame::whole(text.as_bytes())));
    }
}

#[test]
fn an_endless_message_is_cut_into_records() {
    let stream = format!("<11>{}\n<12>next\n", "x".repeat(LINE_BYTES_MAX));
    let lengths: Vec<usize> = framed(stream.as_bytes(), 50_000).iter().map(String::len).collect();
    assert_eq!(lengths, [LINE_BYTES_MAX, 5, 9]);
    let stream = format!("{} <11>{}8 <12>next8 <12>last", 2 * LINE_BYTES_MAX + 4, "x".repeat(2 * LINE_BYTES_MAX));
    let lengths: Vec<usize> = framed(stream.as_bytes(), 50_000).iter().map(String::len).collect();
    assert_eq!(lengths, [LINE_BYTES_MAX, LINE_BYTES_MAX, 4, 8, 8]);
}

proptest! {
    #[test]
    fn pieces_do_not_change_the_messages(stream in "([<>\n\\x00 a]|[0-9]|<1>|4 <1>){0,40}", step in 1..9usize) {
        prop_assert_eq!(framed(stream.as_bytes(), step), framed(stream.as_bytes(), 1_000));
    }
}

#[test]
fn a_network_device_keeps_its_host_and_time_and_its_event_is_no_service() {
    let link = "%LINK-3-UPDOWN: Interface Gi0/1, changed state to down";
    for (frame, host, text) in [
        ("41: sw-1: Jan 15 07:59:00.000: ", "sw-1", link),
        ("1041: sw-1: 000123: Jan 15 2027 16:59:00 KST: ", "sw-1", link),
        ("41: .Jan 15 07:59:00: ", "10.0.0.9", link),
        ("sw-1: 2027 Jan 15 07:59:00 UTC: ", "sw-1", "%ETHPORT-5-IF_DOWN: Interface Ethernet1/1 is down"),
        ("Jan 15 2027 07:59:00 fw-1 : ", "fw-1", "%ASA-3-106014: Deny inbound icmp"),
        ("Jan 15 2027 07:59:00 core-1 ", "core-1", "%%01IFNET/4/LINK_STATE(l)[3]: down"),
        ("Jan 15 07:59:00 2027 core-1 ", "core-1", "%%10IFNET/3/PHY_UPDOWN: down"),
        ("Jan 15 07:59:00 srx-1 ", "srx-1", "RT_FLOW_SESSION_DENY: session denied"),
        ("", "fw-1", r#"date=2027-01-15 time=16:59:00 devname="fw-1" tz="+0900" action="deny""#),
    ] {
        check(&format!("<11>{frame}{text}"), &format!("07:59:00Z error {{syslog {host}}} {text}"));
    }
}

#[test]
fn the_time_of_a_device_whose_clock_was_never_set_stays_in_the_text() {
    let text = "7: sw-1: *Mar  1 00:04:11.272: %SYS-5-CONFIG_I: Configured";
    check(&format!("<11>{text}"), &format!("error {{syslog sw-1}} {text}"));
}

#[test]
fn an_event_in_the_place_of_the_program_is_an_attribute_but_a_name_in_upper_case_is_a_program() {
    let want = "07:59:00Z error {syslog sw-1} down {syslog.msgid=7 syslog.event=IFNET/4/LINK_STATE}";
    check("<11>1 2027-01-15T07:59:00Z sw-1 IFNET/4/LINK_STATE - 7 - down", want);
    check("<11>Jan 15 07:59:00 web-1 ORDER_API: no card", "07:59:00Z error {ORDER_API web-1} no card");
}
