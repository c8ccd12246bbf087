//! The lines of pods, as kubectl prints them and as runtimes cut them.

use super::*;

const STAMP: &str = "2027-01-15T07:59:00.000000000Z";
const SAMPLES: [&str; 4] = [
    "2027-01-15T07:59:00.000Z ERROR 1 --- [main] a.Pay : failed\n\njava.io.IOException: no card\n\tat a.Pay.go(Pay.java:1)\n\
     2027-01-15T07:59:00.000Z  INFO 1 --- [main] a.Pay : next",
    r#"{"level":"error","time":"2027-01-15T07:59:00Z","order":7,"error":"no card"}"#,
    r#"192.0.2.7 - - [15/Jan/2027:07:59:00 +0000] "GET /pay/7 HTTP/1.1" 502 157"#,
    "time=2027-01-15T07:59:00Z level=warn msg=slow",
];

fn prefixed(prefix: &str, text: &str) -> String {
    text.lines().map(|line| format!("{prefix} {line}\n")).collect()
}

#[test]
fn the_times_of_kubectl_change_no_record() {
    for sample in SAMPLES {
        for stamp in [STAMP, "2027-01-15T16:59:00.000000000+09:00"] {
            assert_eq!(read("/cart.log", &prefixed(stamp, sample), 7), read("/cart.log", sample, 7));
        }
    }
}

#[test]
fn the_prefix_of_kubectl_names_the_pod_and_changes_nothing_else() {
    let pod = "{cart k8s.pod.name=cart-69896f56cb-bg95w k8s.container.name=app k8s.deployment.name=cart}";
    for sample in SAMPLES {
        let want: Vec<String> = read("/a.log", sample, 7).iter().map(|record| record.replace("{a}", pod)).collect();
        for prefix in ["[pod/cart-69896f56cb-bg95w/app]", &format!("[pod/cart-69896f56cb-bg95w/app] {STAMP}")] {
            assert_eq!(read("/a.log", &prefixed(prefix, sample), 7), want);
        }
    }
}

#[test]
fn an_indented_line_shows_the_times_of_kubectl_where_lines_begin_with_a_level() {
    let crash = "Traceback (most recent call last):\n  File \"a.py\", line 1, in a\nKeyError: 'card'";
    let records = read("/a.log", &prefixed(STAMP, &format!("INFO:     Started\n{crash}")), 1 << 20);
    assert!(records.iter().any(|record| record.contains(crash)), "{records:#?}");
    assert!(!records.concat().contains(STAMP), "{records:#?}");
}

#[test]
fn each_pod_continues_its_own_records() {
    let text = "[pod/a-0/app] 2027-01-15 16:59:00 ERROR cannot run\n[pod/a-1/app] 2027-01-15 16:59:00 INFO up\n[pod/a-0/app] select 1\n";
    let records = read("/a.log", text, 7);
    assert!(matches!(&records[..], [first, _] if first.ends_with("cannot run\nselect 1")), "{records:#?}");
}

#[test]
fn a_loggers_own_time_with_nine_decimals_stays_in_its_line() {
    let lines =
        [format!("{STAMP}  INFO started"), format!("{STAMP} WARN 10.0.0.7:80 is slow"), format!("{STAMP} {{\"a\":1}}")];
    let records = read("/a.log", &lines.join("\n"), 7);
    assert_eq!(records.len(), 3);
    assert!(records.iter().zip(&lines).all(|(record, line)| record.ends_with(line)), "{records:#?}");
}

#[test]
fn a_character_that_a_runtime_has_cut_is_whole_again() {
    for (encoding, text) in [(None, "a결b".as_bytes()), (Encoding::for_label(b"euc-kr"), b"a\xb0\xe1b")] {
        for cut in 0..=text.len() {
            let (start, end) = text.split_at(cut);
            let header = |rest: &str| format!("{STAMP} {rest}").into_bytes();
            let lines =
                [&header("stdout P "), start, b"\n", &header("stderr F other\n"), &header("stdout F "), end, b"\n"];
            let settings = FileSettings { encoding, ..FileSettings::in_zone(SEOUL) };
            let mut file = LogFile::new(Origin::new("", Some("a"), Vec::new()), settings, None, 0);
            let mut out = builder();
            file.push(&lines.concat(), &mut out);
            file.finish(&mut out);
            let records = logs(out);
            assert!(records.iter().any(|record| record.ends_with("stdout} a결b")), "{records:#?}");
            assert_eq!(file.take_counts().undecodable, 0);
        }
    }
}
