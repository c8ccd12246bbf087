//! The data directories of released versions, in tests/formats/data-VERSION, open and answer as they did.
//!
//! The process gets a clock that starts on the sample's day, so nothing in a sample ever expires.
//! tests/formats/README.md says how the sample of a new version is made.

use crate::usual_ports::{Collector, pages_in};
use basics::{OsDisk, StateFormat, StateLayout};
use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use testkit::DEADLINE;
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan, binary_path};
use tests::environment::{faketime_library, repository, require_program, run};

const OWN_VERSION: &str = env!("CARGO_PKG_VERSION");
const MADE_AT: &str = "2027-01-01 00:00:00";
/// Soon enough for everything that is remembered for minutes only.
const OPENED_AT: &str = "2027-01-01 00:02:00";
const VERSION_FILES: [&str; 3] = ["version", "cache/version", "queue/version"];
const VERSION_FORMAT: StateFormat =
    StateFormat { magic: *b"OTRVERSN", version: 1, bytes_max: 256, layout: StateLayout::Single };

fn folder(version: &str) -> PathBuf {
    repository().join(format!("tests/formats/data-{version}"))
}

fn released_versions() -> Vec<String> {
    let entries = fs::read_dir(repository().join("tests/formats")).unwrap();
    entries.filter_map(|entry| Some(entry.unwrap().file_name().to_str()?.strip_prefix("data-")?.to_owned())).collect()
}

fn text(path: &Path) -> &str {
    path.to_str().unwrap()
}

fn start_at(time: &str, dir: &Path) -> Collector {
    let library = faketime_library();
    let clock = format!("TZ=UTC FAKETIME='@{time}' FAKETIME_DONT_FAKE_MONOTONIC=1 LD_PRELOAD='{}'", library.display());
    Collector::start(dir, &clock)
}

/// A directory with the configuration of a sample.
fn configured(version: &str) -> tempfile::TempDir {
    let dir = tempfile::tempdir().unwrap();
    for file in fs::read_dir(folder(version).join("configuration")).unwrap().map(Result::unwrap) {
        let copy = dir.path().join(file.file_name());
        fs::copy(file.path(), &copy).unwrap();
        // A token file that others may write is refused, and a checkout may have any mode.
        fs::set_permissions(copy, fs::Permissions::from_mode(0o600)).unwrap();
    }
    dir
}

fn unpacked(version: &str) -> tempfile::TempDir {
    let dir = configured(version);
    let archive = fs::File::open(folder(version).join("data.tar.gz")).unwrap();
    tar::Archive::new(flate2::read::GzDecoder::new(archive)).unpack(dir.path()).unwrap();
    dir
}

/// Runs `make.sh` against a new process, kills that, and packs what it leaves.
fn make_sample(version: &str) {
    let dir = configured(version);
    let process = start_at(MADE_AT, dir.path());
    let script = fs::read_to_string(folder(version).join("make.sh")).unwrap();
    let output = process.shell(&script).current_dir(dir.path()).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    drop(process);
    let archive = folder(version).join("data.tar.gz");
    let options = ["--sort=name", "--owner=0", "--group=0", "--numeric-owner", "-czf", text(&archive)];
    let names = ["data", "cookie"].into_iter().filter(|name| dir.path().join(name).exists());
    let arguments: Vec<&str> = options.into_iter().chain(["-C", text(dir.path())]).chain(names).collect();
    run("tar", &arguments).unwrap();
}

fn noted_versions(dir: &Path) -> [String; 3] {
    VERSION_FILES.map(|file| {
        let noted = VERSION_FORMAT.read(&OsDisk, &dir.join("data").join(file)).unwrap();
        String::from_utf8(noted.unwrap_or_else(|| panic!("{file} is missing"))).unwrap()
    })
}

#[track_caller]
fn check_data(dir: &Path) {
    run(text(&binary_path()), &["data", "check", text(&dir.join("data"))]).unwrap();
}

fn all_files(dir: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut files = BTreeMap::new();
    for path in fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path()) {
        let bytes = if path.is_dir() {
            files.append(&mut all_files(&path));
            Vec::new()
        } else {
            fs::read(&path).unwrap()
        };
        files.insert(path, bytes);
    }
    files
}

#[test]
fn data_of_a_later_version_is_refused_and_no_byte_of_it_changes() {
    let dir = unpacked("0.1.0");
    let plan = ProcessPlan::in_dir(dir.path());
    for file in VERSION_FILES {
        let path = plan.data_dir.join(file);
        let original = fs::read(&path).unwrap();
        VERSION_FORMAT.write(&OsDisk, &path, &[b"99.0.0"]).unwrap();
        let before = all_files(&plan.data_dir);
        let mut process = OutriggerProcess::start(&plan).unwrap();
        let status = process.wait_end(DEADLINE).unwrap_or_else(|error| panic!("{error}"));
        let printed = process.printed();
        assert_eq!(status.code(), Some(78), "{file}: {printed}");
        assert!(printed.contains("written by version 99.0.0") && printed.contains("a backup"), "{file}: {printed}");
        let is_unchanged = all_files(&plan.data_dir) == before;
        assert!(is_unchanged, "a start that {file} refused has changed the data");
        fs::write(&path, original).unwrap();
    }
}

/// A row of the table is: a link to the page, links to samples, and a link to the test. Tidy checks that links lead somewhere.
#[test]
fn every_format_has_a_sample_and_a_test_that_reads_it() {
    let table = fs::read_to_string(repository().join("tests/formats/README.md")).unwrap();
    for page in pages_in("docs/formats").into_iter().filter(|page| !page.ends_with("/README.md")) {
        let link = format!("](../../{page})");
        let rows = table.lines().map(|line| line.split('|').skip(1).collect::<Vec<_>>());
        let is_listed = rows.into_iter().any(|cells| match cells[..] {
            [format, sample, test, ..] => format.contains(&link) && sample.contains("](") && test.contains(".rs)"),
            _ => false,
        });
        assert!(is_listed, "{page} has no sample: add one with a test, and a row in tests/formats/README.md");
    }
}

mod suite_faults {
    use super::*;

    #[test]
    #[ignore = "suite faults"]
    fn the_data_of_every_release_opens_and_answers() {
        require_program("redis-cli");
        let versions = released_versions();
        assert!(!versions.is_empty());
        for version in versions {
            // A sample that exists is never made again.
            if !folder(&version).join("data.tar.gz").exists() && std::env::var_os("UPDATE_EXPECT").is_some() {
                make_sample(&version);
            }
            let dir = unpacked(&version);
            let number = version.split('-').next().unwrap();
            assert_eq!(noted_versions(dir.path()), [number; 3]);
            check_data(dir.path());
            let process = start_at(OPENED_AT, dir.path());
            assert!(process.run_page(&format!("tests/formats/data-{version}/answers.md"), dir.path()) > 0);
            drop(process);
            let log = fs::read_to_string(dir.path().join("log")).unwrap().replace(" damages=0", "");
            for word in ["ERROR", "damage", "corrupt", "quarantin", "checksum", "cannot"] {
                assert!(!log.contains(word), "the log says {word:?} about the data of {version}:\n{log}");
            }
            assert_eq!(noted_versions(dir.path()), [OWN_VERSION; 3], "no service removes the file as a left-over");
            check_data(dir.path());
        }
    }

    #[test]
    #[ignore = "suite faults"]
    fn an_upgrade_without_the_configured_retention_keeps_old_data() {
        require_program("redis-cli");
        let version = "0.1.0-f7b8d6de";
        let dir = unpacked(version);
        let config = dir.path().join("outrigger.yaml");
        let settings = fs::read_to_string(&config).unwrap();
        let others: Vec<&str> = settings.lines().filter(|line| !line.contains("retention")).collect();
        fs::write(&config, others.join("\n")).unwrap();
        let process = start_at(OPENED_AT, dir.path());
        testkit::eventually("maintenance has looked at expiry", || {
            let log = fs::read_to_string(dir.path().join("log")).unwrap();
            log.contains("expiry is held back") || log.contains("parts expired")
        });
        assert!(process.run_page(&format!("tests/formats/data-{version}/answers.md"), dir.path()) > 0);
    }
}
