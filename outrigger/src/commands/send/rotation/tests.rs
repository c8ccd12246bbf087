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
