use super::*;

#[test]
fn a_rotated_file_has_a_number_or_a_date() {
    let is = |name: &str| is_rotated(Path::new("/log/app.log"), &Path::new("/log").join(name));
    for name in [
        "app.log.1",
        "app.1.log",
        "app.log.12.gz",
        "app.log-20261229",
        "app.2026-12-29.0.log.gz",
        "app-2026-12-29T10-00-00.000.log",
    ] {
        assert!(is(name), "{name}");
    }
    for name in ["app.log", "app.log.gz", "app-2.log", "app.log.err", "app-error.log.1", "old/app.log.1"] {
        assert!(!is(name), "{name}");
    }
}

#[test]
fn rotated_files_with_equal_times_are_ordered_by_their_names() {
    for oldest_first in [
        ["app.log.10.gz", "app.log.9", "app.log.1"],
        ["app.log-20261230.gz", "app.log-20261231", "app.log-20270101"],
        ["app.2026-12-31.9.log", "app.2026-12-31.10.log", "app.2027-01-01.0.log"],
    ] {
        let dir = tempfile::tempdir().unwrap();
        let dir = dir.path().canonicalize().unwrap();
        for name in oldest_first {
            std::fs::File::create(dir.join(name)).unwrap().set_modified(std::time::UNIX_EPOCH).unwrap();
        }
        assert_eq!(rotated_files(&dir.join("app.log")), oldest_first.map(|name| dir.join(name)));
    }
}
