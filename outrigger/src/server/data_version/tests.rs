use super::*;
use basics::OsDisk;

/// What a start of `running` says after `before` has run.
fn refusal_of(before: &str, running: &str, downgrade: Downgrade) -> Option<String> {
    let folder = tempfile::tempdir().unwrap();
    let dirs = [folder.path().to_owned()];
    record(&OsDisk, &dirs, before);
    let failure = refuse_newer(&OsDisk, &dirs, running, downgrade).err()?;
    assert_eq!(failure.exit_code, 78);
    Some(failure.message.replace(folder.path().to_str().unwrap(), "DIR"))
}

#[test]
fn data_of_the_same_or_an_older_version_is_used() {
    for (before, running) in [("0.1.0", "0.1.0"), ("0.1.0", "0.1.1"), ("0.9.0", "0.10.0"), ("0.2.0", "0.2.0-rc.1")] {
        assert_eq!(refusal_of(before, running, Downgrade::Refused), None, "{before} to {running}");
    }
}

#[test]
fn data_of_a_later_patch_release_is_used_only_on_request() {
    let want = "the data in DIR was written by version 0.1.1 of Outrigger, and this is 0.1.0; use that version, or a backup from \
                before the upgrade; both use the same formats, so it is also safe to start with --allow-downgrade";
    assert_eq!(refusal_of("0.1.1", "0.1.0", Downgrade::Refused).as_deref(), Some(want));
    assert_eq!(refusal_of("0.1.1", "0.1.0", Downgrade::Allowed), None);
}

#[test]
fn data_of_a_later_minor_release_is_never_used() {
    for before in ["0.10.0", "1.9.0"] {
        let message = refusal_of(before, "0.9.3", Downgrade::Allowed).unwrap();
        assert!(message.contains(before) && !message.contains("--allow-downgrade"), "{message}");
    }
}

#[test]
fn a_file_of_an_unknown_layout_is_refused_and_a_damaged_one_is_replaced() {
    let folder = tempfile::tempdir().unwrap();
    let dirs = [folder.path().to_owned()];
    let path = folder.path().join(FILE_NAME);
    StateFormat { version: 2, ..FORMAT }.write(&OsDisk, &path, &[b"anything"]).unwrap();
    assert!(refuse_newer(&OsDisk, &dirs, "0.1.0", Downgrade::Allowed).is_err());

    std::fs::write(&path, "torn").unwrap();
    refuse_newer(&OsDisk, &dirs, "0.2.0", Downgrade::Refused).unwrap();
    record(&OsDisk, &dirs, "0.2.0");
    assert!(refuse_newer(&OsDisk, &dirs, "0.1.0", Downgrade::Refused).is_err());
}

#[test]
fn services_that_share_a_directory_are_upgraded_one_by_one() {
    let folder = tempfile::tempdir().unwrap();
    let of = |chosen| directories(folder.path(), chosen);
    record(&OsDisk, &of(ServiceSelection { collector: true, ..ServiceSelection::NONE }), "0.2.0");
    let bridges = ServiceSelection { collector: false, ..ServiceSelection::ALL };
    refuse_newer(&OsDisk, &of(bridges), "0.1.0", Downgrade::Refused).unwrap();
    assert!(refuse_newer(&OsDisk, &of(ServiceSelection::ALL), "0.1.0", Downgrade::Refused).is_err());
}
