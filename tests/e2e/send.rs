//! `outrigger send`: files, pipes, and following through rotations and restarts.

mod host;

use crate::calls::{ask, logs_at, now_ns};
use crate::endings::{balanced, stopped_cleanly};
use crate::outcomes::joined;
use crate::ways_in::{TRACE, doctor, found, now, start};
use flate2::Compression;
use flate2::write::GzEncoder;
use rustix::process::{Pid, Signal, kill_process};
use serde_json::json;
use std::fs::{self, File};
use std::io::Write;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Duration;
use testkit::api_client::search_all;
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan, binary_path};
use testkit::{DEADLINE, eventually, reserve_address};

/// A running `outrigger send`.
struct Sender(Child);

impl Sender {
    fn start(process: &OutriggerProcess, dir: &Path, arguments: &str) -> Sender {
        let mut command = Command::new(binary_path());
        command.args(["send", "--url", &process.web.to_string()]).args(arguments.split(' ')).current_dir(dir);
        let printed = File::create(dir.join("printed.txt")).unwrap();
        command.env("XDG_STATE_HOME", dir).env("TZ", "Asia/Seoul").stdin(Stdio::piped());
        Sender(command.stdout(printed.try_clone().unwrap()).stderr(printed).spawn().unwrap())
    }

    /// Its exit code, and what it printed.
    fn end(mut self, dir: &Path) -> (i32, String) {
        (self.0.wait().unwrap().code().unwrap(), fs::read_to_string(dir.join("printed.txt")).unwrap())
    }

    #[track_caller]
    fn stop(self, dir: &Path) {
        kill_process(Pid::from_child(&self.0), Signal::TERM).unwrap();
        let (code, printed) = self.end(dir);
        assert_eq!(code, 0, "{printed}");
    }
}

impl Drop for Sender {
    fn drop(&mut self) {
        self.0.kill().and_then(|()| self.0.wait().map(drop)).unwrap_or_default();
    }
}

fn gzip(text: &[u8]) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
    encoder.write_all(text).unwrap();
    encoder.finish().unwrap()
}

#[test]
fn files_keep_their_times_and_old_lines_are_reported() {
    let dir = tempfile::tempdir().unwrap();
    let process = start(dir.path(), "");
    let time = basics::Timestamp::from_seconds(now().0 / 1_000_000_000 - 48 * 3_600);
    let in_seoul = time.saturating_add(Duration::from_secs(9 * 3_600)).to_string().replace('T', " ").replace('Z', "");
    let crash = "Traceback (most recent call last):\n  File \"shop.py\", line 3, in pay\nKeyError: 'card'";
    let shop = format!("2020-01-01 10:00:00,000 INFO old\n{in_seoul},000 INFO [trace_id={TRACE}] served\n{crash}\n");
    fs::write(dir.path().join("shop.log.1.gz"), gzip(shop.as_bytes())).unwrap();
    fs::write(
        dir.path().join("edge.log"),
        r#"{"service":"edge","time":"TIME","method":"GET","status":502}"#.replace("TIME", &time.to_string()),
    )
    .unwrap();

    let (code, printed) = Sender::start(&process, dir.path(), "shop.log.1.gz none.log").end(dir.path());
    assert!(code == 64 && printed.contains("none.log") && balanced(&process).received == 0, "{printed}");
    let (code, printed) =
        Sender::start(&process, dir.path(), "--attribute env=test shop.log.1.gz edge.log").end(dir.path());
    for part in [
        "raise collector.logs.retention",
        "Sent 3 records from 6 lines.",
        "1 rejected: time is older than the retention period",
        "outrigger logs --since 3d",
    ] {
        assert!(code == 3 && printed.contains(part), "{printed}");
    }
    assert!(found(&process, "env=test", 3).iter().all(|record| record["time"] == time.to_string()));
    found(&process, &format!("service=shop level=info trace_id={TRACE}"), 1);
    assert_eq!(found(&process, "service=shop level=error exception.type=KeyError", 1)[0]["body"], crash);
    found(&process, "service=edge level=error body.status>=500", 1);

    fs::write(dir.path().join("latin.log"), b"caf\xe9\n").unwrap();
    assert!(Sender::start(&process, dir.path(), "latin.log").end(dir.path()).1.contains("--encoding"));

    let whole = gzip("whole line\n".repeat(100_000).as_bytes());
    fs::write(dir.path().join("cut.gz"), &whole[..whole.len() / 2]).unwrap();
    let (code, printed) = Sender::start(&process, dir.path(), "cut.gz").end(dir.path());
    assert!(code == 65 && printed.contains("cannot read") && balanced(&process).stored > 1_000, "{printed}");
    stopped_cleanly(process);
}

#[test]
fn an_interrupted_run_sends_no_part_of_a_line_and_begins_no_further_file() {
    let dir = tempfile::tempdir().unwrap();
    let process = start(dir.path(), "");
    // The lines are long, so that nearly every read ends within one.
    let line = format!("{} ends here\n", "x".repeat(9_001));
    fs::write(dir.path().join("first.gz"), gzip(line.repeat(100).as_bytes()).repeat(2_000)).unwrap();
    fs::write(dir.path().join("second.log"), &line).unwrap();
    let sender = Sender::start(&process, dir.path(), "first.gz second.log");
    eventually("the first lines are stored", || {
        ask(&process, "/api/v1/logs/search?q=ends&limit=1")["records"][0].is_object()
    });
    kill_process(Pid::from_child(&sender.0), Signal::TERM).unwrap();
    let (code, printed) = sender.end(dir.path());
    assert!(code == 69 && printed.contains("interrupted"), "{printed}");
    balanced(&process);
    found(&process, "service=second OR -here", 0);
    stopped_cleanly(process);
}

#[test]
fn a_pipe_is_sent_while_it_is_open() {
    let dir = tempfile::tempdir().unwrap();
    let process = start(dir.path(), "");
    let mut sender = Sender::start(&process, dir.path(), "--service job -");
    let mut input = sender.0.stdin.take().unwrap();
    input.write_all(format!("{} INFO the next lines have my time\n", now()).as_bytes()).unwrap();
    for count in 1..=3 {
        input.write_all(b"same line\n").unwrap();
        found(&process, "service=job same", count);
    }
    // Docker's standard error does not wait for its busy standard output.
    let mut write = |stream: &str, text: &str| {
        let line =
            json!({ "log": format!("{text}\n"), "stream": stream, "attrs": { "tag": "a" }, "time": now().to_string() });
        input.write_all(format!("{line}\n").as_bytes()).unwrap();
    };
    write("stderr", "boom");
    eventually("the line of standard error is sent", || {
        write("stdout", "busy");
        search_all(process.web, "boom tag=a").unwrap().records.len() == 1
    });
    drop(input);
    assert_eq!(sender.end(dir.path()).0, 0);
    stopped_cleanly(process);
}

#[test]
fn a_live_line_without_a_time_has_the_time_of_reading() {
    let dir = tempfile::tempdir().unwrap();
    let process = start(dir.path(), "");
    let hours_ago = |hours: u64| now().saturating_sub(Duration::from_secs(hours * 3_600));
    // The second time is beyond the retention.
    for (service, source, started) in [("file", "-f app.log", hours_ago(3)), ("pipe", "-", hours_ago(24 * 400))] {
        let mut file = File::create(dir.path().join("app.log")).unwrap();
        let mut sender = Sender::start(&process, dir.path(), &format!("--service {service} {source}"));
        let mut pipe = sender.0.stdin.take().unwrap();
        let input: &mut dyn Write = if service == "file" { &mut file } else { &mut pipe };
        let before = balanced(&process).received;
        input.write_all(format!("{started} INFO started\n").as_bytes()).unwrap();
        eventually("the first line has arrived", || balanced(&process).received > before);
        let written = now();
        input.write_all(b"panic: cannot pay\n").unwrap();
        let record = found(&process, &format!("service={service} cannot pay"), 1).remove(0);
        let time = basics::Timestamp::parse_rfc3339(record["time"].as_str().unwrap()).unwrap();
        assert!((written..=now()).contains(&time), "{service}: {record}");
        drop(pipe);
    }
    stopped_cleanly(process);
}

/// A program that writes numbered lines to `app.log`.
struct Writer<'d> {
    dir: &'d Path,
    count: usize,
}

impl Writer<'_> {
    fn write_to(&mut self, name: &str) {
        let mut file = File::options().create(true).append(true).open(self.dir.join(name)).unwrap();
        for _ in 0..100 {
            self.count += 1;
            file.write_all(format!("line {} {}\n", self.count, "x".repeat(self.count % 40)).as_bytes()).unwrap();
        }
    }

    fn write(&mut self) {
        self.write_to("app.log");
    }

    /// Rotates as logrotate does with `compress` and `delaycompress`.
    fn rotate(&self, copies: bool) {
        let path = |suffix: &str| self.dir.join(format!("app.log{suffix}"));
        for number in (2..9).rev() {
            fs::rename(path(&format!(".{number}.gz")), path(&format!(".{}.gz", number + 1))).unwrap_or_default();
        }
        if let Ok(text) = fs::read(path(".1")) {
            fs::write(path(".2.gz"), gzip(&text)).unwrap();
            File::open(path(".2.gz"))
                .unwrap()
                .set_modified(path(".1").metadata().unwrap().modified().unwrap())
                .unwrap();
            fs::remove_file(path(".1")).unwrap();
        }
        if copies { fs::copy(path(""), path(".1")).map(drop) } else { fs::rename(path(""), path(".1")) }.unwrap();
        File::create(path("")).unwrap();
        // The order of files is that of their times, whose clock ticks every few milliseconds.
        std::thread::sleep(Duration::from_millis(20));
    }

    /// Waits until each line is stored, and checks that none is stored twice.
    #[track_caller]
    fn check(&self, process: &OutriggerProcess) {
        let mut numbers: Vec<usize> = found(process, "line", self.count)
            .iter()
            .map(|record| record["body"].as_str().unwrap().split(' ').nth(1).unwrap().parse().unwrap())
            .collect();
        numbers.sort_unstable();
        assert!(numbers.into_iter().eq(1..=self.count));
    }
}

#[test]
fn following_loses_and_repeats_nothing_through_renames_and_restarts() {
    check_following(Rotation::Rename);
}

#[test]
fn following_loses_and_repeats_nothing_through_truncations_and_restarts() {
    check_following(Rotation::CopyAndTruncate);
}

#[derive(PartialEq)]
enum Rotation {
    Rename,
    CopyAndTruncate,
}

fn check_following(rotation: Rotation) {
    let copies = rotation == Rotation::CopyAndTruncate;
    let dir = tempfile::tempdir().unwrap();
    let process = start(dir.path(), "");
    let mut writer = Writer { dir: dir.path(), count: 0 };
    let follow = || Sender::start(&process, dir.path(), "-f app.log");
    let sender = follow();
    writer.write();
    writer.check(&process);
    assert_eq!(follow().end(dir.path()).0, 64, "a second follower would repeat everything");
    for _ in 0..2 {
        writer.write();
        writer.rotate(copies);
        if !copies {
            // A worker that has not reopened its file yet.
            writer.write_to("app.log.1");
        }
        writer.write();
        writer.check(&process);
        if !copies {
            // And one that reopens long after the others.
            writer.write_to("app.log.1");
            writer.check(&process);
        }
    }
    sender.stop(dir.path());
    for _ in 0..3 {
        writer.write();
        writer.rotate(copies);
    }
    let sender = follow();
    writer.check(&process);
    writer.write();
    writer.check(&process);
    sender.stop(dir.path());
    writer.write();
    let sender = follow();
    writer.check(&process);
    sender.stop(dir.path());
    stopped_cleanly(process);
}

#[test]
fn files_that_begin_alike_are_told_apart() {
    let dir = tempfile::tempdir().unwrap();
    let process = start(dir.path(), "");
    let mut writer = Writer { dir: dir.path(), count: 0 };
    let run = |writer: &mut Writer<'_>| {
        fs::write(dir.path().join("app.log"), "banner\n".repeat(300)).unwrap();
        writer.write();
    };
    for rotations in [0, 3] {
        for _ in 0..rotations {
            writer.write();
            writer.rotate(false);
            run(&mut writer);
        }
        if rotations == 0 {
            run(&mut writer);
        }
        let sender = Sender::start(&process, dir.path(), "-f app.log");
        writer.check(&process);
        sender.stop(dir.path());
    }
    stopped_cleanly(process);
}

#[test]
fn following_loses_nothing_when_either_side_is_killed() {
    let dir = tempfile::tempdir().unwrap();
    let plan = ProcessPlan { otlp_http: reserve_address().ok(), ..ProcessPlan::in_dir(dir.path()) };
    let process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
    let mut writer = Writer { dir: dir.path(), count: 0 };
    // Only this port stays the same after the restart.
    let arguments = format!("-f app.log --otlp http://{}", process.otlp_http);
    let sender = Sender::start(&process, dir.path(), &arguments);
    writer.write();
    writer.check(&process);
    process.kill().unwrap();
    writer.write();
    eventually("the sender has a batch that it cannot send", || {
        fs::read_to_string(dir.path().join("printed.txt")).unwrap().contains("retrying")
    });
    writer.rotate(false);
    writer.write();
    drop(sender);

    let process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
    let sender = Sender::start(&process, dir.path(), &arguments);
    eventually("all lines are stored", || {
        let records = search_all(process.web, "line").unwrap().records;
        records.iter().map(|record| record["body"].to_string()).collect::<std::collections::BTreeSet<_>>().len()
            == writer.count
    });
    sender.stop(dir.path());
    stopped_cleanly(process);
}

#[cfg(target_os = "linux")]
mod suite_limits {
    use super::*;

    #[test]
    #[ignore = "suite limits"]
    fn a_large_file_is_sent_in_under_64_mib() {
        let dir = tempfile::tempdir().unwrap();
        let process = start(dir.path(), "");
        let mut file = File::create(dir.path().join("large.log")).unwrap();
        let lines: String =
            (0..10_000).map(|order| format!("level=info msg=paid order={order} note={}\n", "x".repeat(60))).collect();
        for _ in 0..200 {
            file.write_all(lines.as_bytes()).unwrap();
        }
        // One line without an end, and then one stack trace without an end.
        file.write_all(&vec![b'y'; 100 << 20]).unwrap();
        for _ in 0..1_000 {
            file.write_all("\n\tat a.B(B.java:1)".repeat(5_000).as_bytes()).unwrap();
        }
        let mut sender = Sender::start(&process, dir.path(), "large.log");
        let mut peak_kib = 0;
        while sender.0.try_wait().unwrap().is_none() {
            let status = fs::read_to_string(format!("/proc/{}/status", sender.0.id())).unwrap_or_default();
            let peak =
                status.lines().find_map(|line| line.strip_prefix("VmHWM:")?.trim().strip_suffix(" kB")?.parse().ok());
            peak_kib = peak.unwrap_or(peak_kib);
            std::thread::sleep(Duration::from_millis(20));
        }
        let (code, printed) = sender.end(dir.path());
        println!("peak: {peak_kib} KiB");
        assert!(code == 0 && (1..64 * 1_024).contains(&peak_kib), "{peak_kib} KiB\n{printed}");
        assert!(balanced(&process).stored > 2_000_000);
        stopped_cleanly(process);
    }
}

#[test]
fn a_file_of_otlp_requests_is_sent_as_it_is() {
    let dir = tempfile::tempdir().unwrap();
    let process = start(dir.path(), "");
    let time = now().0.to_string();
    let resource = json!({ "attributes": [{ "key": "service.name", "value": { "stringValue": "cart" } }] });
    let records = json!([{ "timeUnixNano": time, "body": { "stringValue": "paid" } }, { "timeUnixNano": "1000" }]);
    let logs = json!({ "resourceLogs": [{ "resource": resource, "scopeLogs": [{ "logRecords": records }] }] });
    let metric = json!({ "name": "carts", "gauge": { "dataPoints": [{ "timeUnixNano": time, "asInt": "3" }] } });
    let metrics = json!({ "resourceMetrics": [{ "resource": resource, "scopeMetrics": [{ "metrics": [metric] }] }] });
    let span = json!({ "traceId": TRACE, "spanId": "1".repeat(16), "name": "pay", "startTimeUnixNano": time, "endTimeUnixNano": time });
    let spans = json!({ "resourceSpans": [{ "resource": resource, "scopeSpans": [{ "spans": [span] }] }] });
    fs::write(dir.path().join("lines.jsonl.gz"), gzip(format!("{logs}\n{metrics}\n").as_bytes())).unwrap();
    fs::write(dir.path().join("indented.json"), format!("{spans:#}")).unwrap();

    for arguments in ["-f indented.json", "--service shop indented.json"] {
        let (code, printed) = Sender::start(&process, dir.path(), arguments).end(dir.path());
        assert!(code == 64 && printed.contains("holds OTLP requests"), "{printed}");
    }
    let (code, printed) = Sender::start(&process, dir.path(), "lines.jsonl.gz indented.json").end(dir.path());
    assert!(code == 3 && printed.contains("Sent 3 records from 3 OTLP requests.\n  1 rejected"), "{printed}");
    assert_eq!(found(&process, "service=cart", 1)[0]["body"], "paid");
    assert!(!doctor(&process, dir.path()).contains("no telemetry"));

    let mut sender = Sender::start(&process, dir.path(), "-");
    let piped = format!("{logs:#}\n{metrics}\n").replace("paid", "piped");
    sender.0.stdin.take().unwrap().write_all(piped.as_bytes()).unwrap();
    let (_, printed) = sender.end(dir.path());
    assert!(printed.contains("Sent 2 records from 2 OTLP requests."), "{printed}");
    assert_eq!(found(&process, "service=cart piped", 1)[0]["body"], "piped");

    fs::write(dir.path().join("cut.json"), format!("{metrics}\n{{\"resourceMetrics\":[")).unwrap();
    let (code, printed) = Sender::start(&process, dir.path(), "cut.json").end(dir.path());
    assert!(code == 65 && printed.contains("cannot read") && printed.contains("Sent 1 record"), "{printed}");
    stopped_cleanly(process);
}

#[test]
fn following_goes_on_after_a_rejected_line() {
    let dir = tempfile::tempdir().unwrap();
    let process = start(dir.path(), "");
    let mut file = File::create(dir.path().join("app.log")).unwrap();
    let sender = Sender::start(&process, dir.path(), "-f app.log");
    writeln!(file, "2020-01-01T10:00:00Z INFO old").unwrap();
    eventually("the line is rejected", || balanced(&process).rejected == 1);
    writeln!(file, "{} INFO fresh", now()).unwrap();
    found(&process, "fresh", 1);
    kill_process(Pid::from_child(&sender.0), Signal::TERM).unwrap();
    assert_eq!(sender.end(dir.path()).0, 3);
    stopped_cleanly(process);
}

#[test]
fn a_long_line_is_kept_in_marked_pieces() {
    let dir = tempfile::tempdir().unwrap();
    let process = start(dir.path(), "");
    // Each of these bytes becomes three, so a piece is split once more.
    let line = [b"begin ".as_slice(), &[0xff; 600_000], b" end\nnext\n"].concat();
    fs::write(dir.path().join("app.log"), line).unwrap();
    let (code, printed) = Sender::start(&process, dir.path(), "app.log").end(dir.path());
    assert_eq!(code, 0, "{printed}");
    let (text, marks) = joined(&found(&process, "outrigger.split:*", 4));
    assert!(text == format!("begin {} end", "%FF".repeat(600_000)));
    assert_eq!(marks, ["first", "middle", "middle", "last"]);
    found(&process, "next NOT outrigger.split:*", 1);
    stopped_cleanly(process);
}

#[test]
fn an_otlp_request_beyond_the_collectors_limit_is_divided() {
    let dir = tempfile::tempdir().unwrap();
    // Such a budget holds a request of 6 MiB.
    let plan = ProcessPlan { more_yaml: "memory: { budget: 64MiB }\n".to_owned(), ..ProcessPlan::in_dir(dir.path()) };
    let process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
    let body = "x".repeat(1_000);
    let request = logs_at((0..10_000).map(|_| (now_ns(), body.as_str())));
    fs::write(dir.path().join("large.json"), request.to_string()).unwrap();
    let (code, printed) = Sender::start(&process, dir.path(), "large.json").end(dir.path());
    assert!(code == 0 && balanced(&process).stored == 10_000, "{printed}");
    stopped_cleanly(process);
}
