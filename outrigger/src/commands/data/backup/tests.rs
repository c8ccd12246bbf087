use super::*;
use crate::server::unfinished::refuse_unfinished;
use std::os::unix::fs::MetadataExt;

const FILES: [(&str, &str); 8] = [
    ("lock", "1"),
    ("sessions", "encrypted"),
    ("tenants", "t"),
    ("logs/manifest", "m"),
    ("logs/parts/01/index", "i"),
    ("spans/parts/01/index", "s"),
    ("metrics/parts/a-name-that-is-longer-than-the-hundred-bytes-which-the-header-of-a-tar-archive-has-room-for", "x"),
    ("backups/b/tenants", "old"),
];

fn entries_in(dir: &Path) -> Vec<files::Entry> {
    for (path, text) in FILES {
        fs::create_dir_all(dir.join(path).parent().unwrap()).unwrap();
        fs::write(dir.join(path), text).unwrap();
    }
    files::list(dir, Path::new(""), &[]).unwrap()
}

#[test]
fn a_path_that_leads_out_of_the_data_directory_is_not_followed() {
    assert!(files::is_inside(Path::new("backups/one")));
    for bad in ["", "/etc", "../x", "backups/../../x", "."] {
        assert!(!files::is_inside(Path::new(bad)), "{bad}");
    }
}

#[test]
fn files_that_never_change_get_a_second_name_and_all_others_are_copied() {
    let dir = tempfile::tempdir().unwrap();
    let from = dir.path().join("data");
    let to = dir.path().join("copy");
    write_directory(&entries_in(&from), &to).unwrap();
    let inode = |path: PathBuf| fs::metadata(path).unwrap().ino();
    for unchanging in ["logs/parts/01/index", "spans/parts/01/index"] {
        assert_eq!(inode(from.join(unchanging)), inode(to.join(unchanging)), "{unchanging}");
    }
    assert_ne!(inode(from.join("logs/manifest")), inode(to.join("logs/manifest")), "the manifest is written to");
    assert_eq!(fs::read(to.join("tenants")).unwrap(), b"t");
    assert_eq!(files::names(&to).unwrap(), ["logs", "metrics", "spans", "tenants"], "no lock, sessions or backups");
    assert!(refuse_used(&to).unwrap_err().message.contains("not empty"));
    assert!(refuse_used(&dir.path().join("new")).is_ok());
    assert!(refuse_used(Path::new("new.tar")).unwrap_err().message.contains("backup - > new.tar"));
}

#[test]
fn a_backup_that_fails_half_way_leaves_nothing_and_an_interrupted_one_is_refused() {
    let dir = tempfile::tempdir().unwrap();
    let from = dir.path().join("data");
    let to = dir.path().join("copy");
    let entries = entries_in(&from);
    fs::remove_file(from.join("tenants")).unwrap();
    let error = write_directory(&entries, &to).unwrap_err();
    assert!(error.message.contains("cannot write the backup"), "{}", error.message);
    assert!(!to.exists());
    files::while_unfinished(&from, || Err(io::ErrorKind::Interrupted.into())).unwrap_err();
    assert!(refuse_unfinished(&from).unwrap_err().message.contains("incomplete"));
}

#[test]
fn an_archive_is_refused_wherever_it_is_cut_and_whichever_file_is_altered() {
    let dir = tempfile::tempdir().unwrap();
    let mut whole = Vec::new();
    archive::write(&entries_in(&dir.path().join("data")), &mut whole).unwrap();
    let read =
        |mut bytes: &[u8]| archive::read(&mut bytes, tempfile::tempdir().unwrap().path()).map_err(|error| error.kind());
    assert_eq!(read(&whole), Ok(()));
    let end = whole.iter().rposition(|byte| *byte != 0).unwrap();
    for length in (0..end).step_by(256) {
        assert_eq!(read(&whole[..length]), Err(io::ErrorKind::InvalidData), "cut at {length}");
    }
    for block in (0..end).step_by(512) {
        let mut altered = whole.clone();
        altered[block] ^= 1;
        assert!(read(&altered).is_err(), "altered at {block}");
    }
}
