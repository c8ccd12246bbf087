//! `outrigger send` as the only shipper of a host: patterns, many files, files that come and go, archives, and dry runs.

use super::{Sender, Writer, gzip};
use crate::endings::{balanced, stopped_cleanly};
use crate::ways_in::{found, now, start};
use std::fs::{self, File};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, SystemTime};
use testkit::eventually;
use testkit::outrigger_process::binary_path;
use tests::environment::{rounds, series_seed};

/// Runs `outrigger send` without a collector, and returns its exit code and all that it printed.
fn send_alone(dir: &Path, arguments: &str) -> (i32, String) {
    let mut command = Command::new(binary_path());
    command.args(["send", "--url", "127.0.0.1:1"]).args(arguments.split(' '));
    let output = command.current_dir(dir).env("TZ", "Asia/Seoul").stdin(Stdio::null()).output().unwrap();
    (output.status.code().unwrap(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
}

#[test]
fn from_end_skips_only_what_the_files_hold_at_the_first_run() {
    let dir = tempfile::tempdir().unwrap();
    let process = start(dir.path(), "");
    fs::write(dir.path().join("app.2026-12-30.log"), "history\n".repeat(50)).unwrap();
    let mut writer = Writer { dir: dir.path(), count: 0 };
    let follow = || Sender::start(&process, dir.path(), "-f --from-end --exclude gc.* --exclude outrigger.log *.log");
    let sender = follow();
    eventually("the first run has begun", || {
        let positions = fs::read_dir(dir.path().join("outrigger/send")).into_iter().flatten().flatten();
        positions.filter(|file| file.path().extension().is_some_and(|end| end == "begun")).count() == 1
    });
    fs::write(dir.path().join("gc.log"), "history\n").unwrap();
    writer.write_to("app.2026-12-30.log");
    writer.write_to("app.2026-12-31.log");
    writer.check(&process);
    sender.stop(dir.path());
    writer.write_to("app.2026-12-31.log");
    writer.write_to("app.2027-01-01.log");
    let sender = follow();
    writer.check(&process);
    sender.stop(dir.path());
    assert_eq!(balanced(&process).stored, writer.count as u64);
    stopped_cleanly(process);
}

#[test]
fn files_that_come_go_and_are_replaced_in_a_random_order_are_sent_once() {
    let mut random = fastrand::Rng::with_seed(series_seed("OUTRIGGER_SOAK_SEED", 76));
    let dir = tempfile::tempdir().unwrap();
    let process = start(dir.path(), "");
    let mut writer = Writer { dir: dir.path(), count: 0 };
    let follow = || Sender::start(&process, dir.path(), "-f logs/**/*.log");
    let mut sender = follow();
    let mut names: Vec<String> = Vec::new();
    for step in 0..rounds(14, 200) {
        let name = random.choice(&names).cloned();
        let path = dir.path().join(name.as_deref().unwrap_or(""));
        match (name, random.u8(..6)) {
            (None, _) | (_, 0) => {
                fs::create_dir_all(dir.path().join(format!("logs/pod-{step}"))).unwrap();
                names.push(format!("logs/pod-{step}/app.log"));
                writer.write_to(names.last().unwrap());
            }
            (Some(name), 1) => writer.write_to(&name),
            (Some(_), 2) => {
                fs::copy(&path, dir.path().join("copy")).unwrap();
                writer.write_to("copy");
                fs::rename(dir.path().join("copy"), &path).unwrap();
            }
            (Some(name), 3) => {
                // The new name matches the pattern too.
                fs::rename(&path, path.with_file_name(format!("before-{step}.log"))).unwrap();
                writer.write_to(&name);
            }
            (Some(name), 4) => {
                fs::remove_file(&path).unwrap();
                writer.write_to(&name);
            }
            (Some(name), _) => {
                sender.stop(dir.path());
                writer.write_to(&name);
                sender = follow();
            }
        }
        writer.check(&process);
    }
    sender.stop(dir.path());
    assert_eq!(balanced(&process).stored, writer.count as u64);
    stopped_cleanly(process);
}

#[test]
fn a_rotation_through_names_that_are_all_followed_repeats_nothing() {
    let dir = tempfile::tempdir().unwrap();
    let process = start(dir.path(), "");
    let mut writer = Writer { dir: dir.path(), count: 0 };
    let follow = || Sender::start(&process, dir.path(), "-f app*.log");
    let mut sender = follow();
    for round in 0..5 {
        writer.write();
        writer.check(&process);
        writer.write();
        let is_stopped = round == 3;
        if is_stopped {
            sender.stop(dir.path());
            sender = Sender(Command::new("true").spawn().unwrap());
        }
        // Log4j 2 names its files like this.
        for (from, to) in [("app-2.log", "app-3.log"), ("app-1.log", "app-2.log"), ("app.log", "app-1.log")] {
            fs::rename(dir.path().join(from), dir.path().join(to)).unwrap_or_default();
        }
        writer.write();
        if is_stopped {
            sender = follow();
        }
        writer.check(&process);
    }
    sender.stop(dir.path());
    assert_eq!(balanced(&process).stored, writer.count as u64);
    stopped_cleanly(process);
}

#[test]
fn a_restart_while_the_live_file_is_absent_finishes_its_rotated_file() {
    let dir = tempfile::tempdir().unwrap();
    let process = start(dir.path(), "");
    let mut writer = Writer { dir: dir.path(), count: 0 };
    let follow = || Sender::start(&process, dir.path(), "-f app.log*");
    writer.write();
    let sender = follow();
    writer.check(&process);
    sender.stop(dir.path());
    writer.write();
    fs::rename(dir.path().join("app.log"), dir.path().join("app.log.1")).unwrap();
    let sender = follow();
    writer.check(&process);
    writer.write();
    writer.rotate(false);
    writer.write();
    writer.check(&process);
    sender.stop(dir.path());
    assert_eq!(balanced(&process).stored, writer.count as u64);
    stopped_cleanly(process);
}

#[test]
fn a_file_that_is_renamed_between_two_runs_goes_on_at_its_position() {
    let dir = tempfile::tempdir().unwrap();
    let process = start(dir.path(), "");
    let mut writer = Writer { dir: dir.path(), count: 0 };
    writer.write_to("app-running.log");
    for name in ["app-done.log", "app-filed.log", "app-running.log"] {
        let sender = Sender::start(&process, dir.path(), "-f app-*.log");
        writer.check(&process);
        sender.stop(dir.path());
        for earlier in
            ["app-running.log", "app-done.log", "app-filed.log"].into_iter().filter(|earlier| *earlier != name)
        {
            fs::rename(dir.path().join(earlier), dir.path().join(name)).unwrap_or_default();
        }
        writer.write_to(name);
    }
    let sender = Sender::start(&process, dir.path(), "-f app-*.log");
    writer.check(&process);
    sender.stop(dir.path());
    assert_eq!(balanced(&process).stored, writer.count as u64);
    stopped_cleanly(process);
}

#[test]
fn a_late_line_in_a_renamed_file_is_sent_once_across_a_restart() {
    let dir = tempfile::tempdir().unwrap();
    let process = start(dir.path(), "");
    let mut writer = Writer { dir: dir.path(), count: 0 };
    let follow = || Sender::start(&process, dir.path(), "-f app.log");
    writer.write();
    let sender = follow();
    writer.check(&process);
    writer.rotate(false);
    writer.write();
    writer.check(&process);
    writer.write_to("app.log.1");
    writer.check(&process);
    sender.stop(dir.path());
    writer.write_to("app.log.1");
    fs::rename(dir.path().join("app.log.1"), dir.path().join("app.log.2")).unwrap();
    fs::rename(dir.path().join("app.log"), dir.path().join("app.log.1")).unwrap();
    writer.write();
    let sender = follow();
    writer.check(&process);
    sender.stop(dir.path());
    assert_eq!(balanced(&process).stored, writer.count as u64);
    stopped_cleanly(process);
}

#[test]
fn a_problem_that_returns_after_a_recovery_is_reported_again() {
    let dir = tempfile::tempdir().unwrap();
    let process = start(dir.path(), "");
    let path = dir.path().join("app.log");
    let warnings =
        || fs::read_to_string(dir.path().join("printed.txt")).unwrap().matches("warning: cannot read").count();
    let sender = Sender::start(&process, dir.path(), "-f app.log");
    for round in 1..=2 {
        // The signature of xz, which is refused by name.
        replace(&path, b"\xfd7zXZ\0 and so on\n");
        eventually("the file is refused", || warnings() == round);
        replace(&path, format!("round {round} is readable\n").as_bytes());
        found(&process, "readable", round);
    }
    sender.stop(dir.path());
    stopped_cleanly(process);
}

fn replace(path: &Path, content: &[u8]) {
    let temporary = path.with_file_name("next");
    fs::write(&temporary, content).unwrap();
    fs::rename(temporary, path).unwrap();
}

#[test]
fn a_file_that_is_only_named_like_a_rotated_one_is_followed() {
    let dir = tempfile::tempdir().unwrap();
    let process = start(dir.path(), "");
    let mut writer = Writer { dir: dir.path(), count: 0 };
    let rotated = dir.path().join("app.2026-12-01.log");
    fs::write(&rotated, "history\n").unwrap();
    File::open(&rotated).unwrap().set_modified(SystemTime::now() - Duration::from_secs(86_400)).unwrap();
    writer.write();
    let sender = Sender::start(&process, dir.path(), "-f app*.log");
    writer.check(&process);
    // The program has switched to files that are named by date.
    eventually("the new file is followed", || {
        writer.write_to("app.2027-01-01.log");
        balanced(&process).stored > 100
    });
    writer.rotate(false);
    writer.write();
    writer.check(&process);
    sender.stop(dir.path());
    assert_eq!(balanced(&process).stored, writer.count as u64);
    stopped_cleanly(process);
}

#[test]
fn more_files_than_descriptors_are_all_followed() {
    const FILES: usize = 600;
    let dir = tempfile::tempdir().unwrap();
    let process = start(dir.path(), "");
    let mut command = Command::new("sh");
    command.args(["-c", r#"ulimit -n 128 && exec "$0" send -f 'pod*.log' --state-dir state --url "$1""#]);
    command.arg(binary_path()).arg(process.web.to_string()).current_dir(dir.path());
    let printed = File::create(dir.path().join("printed.txt")).unwrap();
    let sender = Sender(command.stdout(printed.try_clone().unwrap()).stderr(printed).spawn().unwrap());
    for round in 1..=2 {
        for number in 0..FILES {
            let path = dir.path().join(format!("pod{number}.log"));
            let mut file = File::options().create(true).append(true).open(path).unwrap();
            std::io::Write::write_all(&mut file, format!("round {round} of file {number}\n").as_bytes()).unwrap();
        }
        found(&process, "round", round * FILES);
    }
    sender.stop(dir.path());
    assert_eq!(balanced(&process).stored, 2 * FILES as u64);
    stopped_cleanly(process);
}

#[cfg(target_os = "linux")]
#[test]
fn a_deleted_file_is_read_to_its_end_and_closed() {
    let dir = tempfile::tempdir().unwrap();
    let process = start(dir.path(), "");
    let mut writer = Writer { dir: dir.path(), count: 0 };
    let sender = Sender::start(&process, dir.path(), "-f app.log");
    writer.write();
    writer.check(&process);
    writer.write();
    fs::remove_file(dir.path().join("app.log")).unwrap();
    writer.check(&process);
    eventually("the file is closed", || {
        let descriptors = fs::read_dir(format!("/proc/{}/fd", sender.0.id())).unwrap().flatten();
        let mut targets = descriptors.filter_map(|descriptor| fs::read_link(descriptor.path()).ok());
        !targets.any(|target| target.to_string_lossy().ends_with("app.log (deleted)"))
    });
    sender.stop(dir.path());
    stopped_cleanly(process);
}

#[test]
fn the_members_of_an_archive_are_files_and_other_formats_are_refused_by_name() {
    let dir = tempfile::tempdir().unwrap();
    let process = start(dir.path(), "");
    let line = format!("{} ERROR cannot pay\n", now()).into_bytes();
    let mut archive = tar::Builder::new(Vec::new());
    let members = [("cart.log", line.clone()), ("old/bank.log.1.gz", gzip(&line)), ("a.zip", b"PK\x03\x04".to_vec())];
    for (name, content) in members {
        let mut header = tar::Header::new_gnu();
        header.set_size(content.len() as u64);
        archive.append_data(&mut header, name, content.as_slice()).unwrap();
    }
    let packed = zstd::encode_all(archive.into_inner().unwrap().as_slice(), 1).unwrap();
    fs::write(dir.path().join("logs.tar.zst"), packed).unwrap();
    let (code, printed) = Sender::start(&process, dir.path(), "logs.tar.zst").end(dir.path());
    assert!(code == 0 && printed.contains("a.zip: it is a ZIP archive"), "{printed}");
    let records = found(&process, "level=error service in (cart, bank)", 2);
    assert!(records.iter().all(|record| record["body"].as_str().unwrap().as_bytes() == line.trim_ascii()));

    fs::write(dir.path().join("a.log.xz"), b"\xfd7zXZ\0").unwrap();
    let (code, printed) = Sender::start(&process, dir.path(), "a.log.xz").end(dir.path());
    assert!(code == 64 && printed.contains("xzcat FILE"), "{printed}");
    assert_eq!(balanced(&process).received, 2);
    stopped_cleanly(process);
}

#[test]
fn a_dry_run_shows_what_was_understood_without_a_collector() {
    let dir = tempfile::tempdir().unwrap();
    // The last word is 결제 in EUC-KR.
    let text = b"26/03/01 19:00:00 INFO paid won=7\n26/03/02 19:00:01 ERROR cannot run\nselect \xb0\xe1\xc1\xa6\n";
    fs::write(dir.path().join("spark.log"), text).unwrap();
    let rule = r"rules: [{ name: won, query: '*', steps: [parse: 'regex /won=(?<won>\d+)/'] }]";
    fs::write(dir.path().join("rules.yaml"), rule).unwrap();
    let (code, printed) = send_alone(dir.path(), "--dry-run --encoding cp949 --rules rules.yaml spark.log");
    for part in [
        "2, of which 1 with several lines",
        "2026-03-01T10:00:00Z to 2026-03-02T10:00:01Z",
        "yy/MM/dd HH:mm:ss",
        "error 1, info 1",
        "select 결제",
        "-> won=7",
        "won failed because the pattern does not match",
    ] {
        assert!(code == 0 && printed.contains(part), "{part}:\n{printed}");
    }
    assert!(send_alone(dir.path(), "--dry-run spark.log").1.contains("--encoding euc-kr"));
}
