use super::*;
use std::cell::Cell;
use std::fs;
use std::io::Write;

/// One watched file, and a clock that only the test advances.
struct Watched {
    folder: tempfile::TempDir,
    reload: Reload,
    now: Cell<Instant>,
}

impl Watched {
    fn new(text: &str) -> Watched {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("file");
        fs::write(&path, text).unwrap();
        Watched { reload: Reload::in_use(&[&path]), folder, now: Cell::new(Instant::now()) }
    }

    fn path(&self) -> PathBuf {
        self.folder.path().join("file")
    }

    fn append(&self, text: &str) {
        fs::File::options().append(true).open(self.path()).unwrap().write_all(text.as_bytes()).unwrap();
    }

    /// Checks the file as often as the product does, and returns the versions that were loaded.
    fn loaded_within(&self, duration: Duration) -> Vec<String> {
        let path = self.path();
        let end = self.now.get() + duration;
        let mut loaded = Vec::new();
        while self.now.get() < end {
            let read = || fs::read_to_string(&path);
            loaded.extend(self.reload.check_at(self.now.get(), &[&path], Settling::CONFIGURATION, read).unwrap());
            self.now.set(self.now.get() + RELOAD_INTERVAL);
        }
        loaded
    }

    fn check(&self, response: Result<&'static str, &'static str>) -> Result<Option<&'static str>, &'static str> {
        self.reload.check(&[&self.path()], Settling::NONE, || response)
    }
}

const NOTHING: [&str; 0] = [];

fn seconds(count: u64) -> Duration {
    Duration::from_secs(count)
}

#[test]
fn a_file_that_could_not_be_read_for_a_moment_is_read_at_the_next_check() {
    let file = Watched::new("old");
    assert_eq!(file.check(Ok("unasked")), Ok(None));
    fs::write(file.path(), "newer").unwrap();
    assert_eq!(file.check(Err("too many open files")), Err("too many open files"));
    assert_eq!(file.check(Err("too many open files")), Ok(None), "told once");
    assert_eq!(file.check(Err("input/output error")), Err("input/output error"), "another error");
    assert_eq!(file.check(Ok("newer")), Ok(Some("newer")), "tried again though nothing changed");
    assert_eq!(file.check(Ok("unasked")), Ok(None));
}

#[test]
fn a_version_of_the_same_time_and_length_is_noticed() {
    let file = Watched::new("old");
    let modified = fs::metadata(file.path()).unwrap().modified().unwrap();
    let beside = file.folder.path().join("beside");
    fs::write(&beside, "new").unwrap();
    fs::File::options().write(true).open(&beside).unwrap().set_modified(modified).unwrap();
    fs::rename(&beside, file.path()).unwrap();
    assert_eq!(file.check(Ok("new")), Ok(Some("new")));
}

#[test]
fn a_file_that_is_written_in_several_appends_is_loaded_whole() {
    let file = Watched::new("old");
    fs::write(file.path(), "a").unwrap();
    for _ in 0..9 {
        assert_eq!(file.loaded_within(seconds(5)), NOTHING);
        file.append("a");
    }
    assert_eq!(file.loaded_within(seconds(10)), ["aaaaaaaaaa"]);
}

#[test]
fn a_version_that_changes_while_it_is_read_is_discarded() {
    let file = Watched::new("old");
    fs::write(file.path(), "first half").unwrap();
    let read = || fs::write(file.path(), "first half, second half").map(|()| "first half");
    assert_eq!(file.reload.check(&[&file.path()], Settling::NONE, read).unwrap(), None);
    assert_eq!(file.check(Ok("whole")), Ok(Some("whole")));
}

#[test]
fn a_file_that_is_rewritten_too_often_to_settle_is_loaded_whole() {
    let file = Watched::new("old");
    // The second version is shorter, and the half lasts longer than the whole.
    for second_half in [" and a long end", " and end"] {
        let mut loaded = BTreeSet::new();
        for _ in 0..15 {
            fs::write(file.path(), "start").unwrap();
            loaded.extend(file.loaded_within(seconds(2)));
            file.append(second_half);
            loaded.extend(file.loaded_within(seconds(1)));
        }
        assert_eq!(Vec::from_iter(loaded), [format!("start{second_half}")]);
    }
}

#[test]
fn a_link_that_points_elsewhere_is_followed_at_once() {
    let file = Watched::new("old");
    let folder = file.folder.path();
    for version in ["one", "two"] {
        fs::create_dir(folder.join(version)).unwrap();
        fs::write(folder.join(version).join("file"), version).unwrap();
    }
    std::os::unix::fs::symlink("one", folder.join("..data")).unwrap();
    fs::remove_file(file.path()).unwrap();
    std::os::unix::fs::symlink("..data/file", file.path()).unwrap();
    assert_eq!(file.loaded_within(seconds(10)), ["one"]);
    std::os::unix::fs::symlink("two", folder.join("..data_tmp")).unwrap();
    fs::rename(folder.join("..data_tmp"), folder.join("..data")).unwrap();
    assert_eq!(file.loaded_within(RELOAD_INTERVAL), ["two"]);
}

#[test]
fn the_files_of_a_set_come_and_go_once_they_have_settled() {
    let folder = tempfile::tempdir().unwrap();
    let both = [folder.path().join("a"), folder.path().join("b")];
    let mut set = FileSet::new(vec![folder.path().to_owned()]);
    let start = Instant::now();
    let read = |path: &Path| fs::read_to_string(path).map_err(|error| error.to_string());
    let mut changes = |at, listed| set.changes_at(start + seconds(at), listed, Settling::CONFIGURATION, &read);
    let text = |index: usize, text: &str| (both[index].clone(), FileChange::Read(Ok(text.to_owned())));
    fs::write(&both[0], "first").unwrap();
    assert_eq!(changes(0, &both[..1]), [text(0, "first")], "the first read does not wait");

    fs::remove_file(&both[0]).unwrap();
    fs::write(&both[1], "new").unwrap();
    assert_eq!(changes(1, &both[1..]), []);
    fs::write(&both[0], "back again").unwrap();
    assert_eq!(changes(5, &both), []);
    assert_eq!(changes(8, &both), [text(1, "new")], "one file does not wait for another");
    assert_eq!(changes(12, &both), [text(0, "back again")]);

    fs::remove_file(&both[1]).unwrap();
    assert_eq!(changes(13, &both[..1]), []);
    assert_eq!(changes(20, &both[..1]), [(both[1].clone(), FileChange::Removed)]);
    assert_eq!(changes(30, &both[..1]), []);
}

#[cfg(target_os = "linux")]
mod linux {
    use super::*;

    #[test]
    fn a_renamed_file_is_loaded_at_once() {
        let file = Watched::new("old");
        for version in ["one", "two"] {
            let beside = file.folder.path().join("beside");
            fs::write(&beside, version).unwrap();
            fs::rename(&beside, file.path()).unwrap();
            assert_eq!(file.loaded_within(RELOAD_INTERVAL), [version]);
        }
    }

    #[test]
    fn a_file_is_not_loaded_while_its_writer_has_it_open() {
        for is_removed_first in [false, true] {
            let file = Watched::new("old");
            if is_removed_first {
                fs::remove_file(file.path()).unwrap();
            }
            let mut writer = fs::File::create(file.path()).unwrap();
            assert_eq!(file.loaded_within(seconds(120)), NOTHING);
            writer.write_all(b"first half").unwrap();
            assert_eq!(file.loaded_within(seconds(120)), NOTHING);
            writer.write_all(b", second half").unwrap();
            drop(writer);
            assert_eq!(file.loaded_within(seconds(10)), ["first half, second half"]);
        }
    }

    #[test]
    fn a_writer_that_never_closes_its_file_delays_the_change_only_for_a_while() {
        let file = Watched::new("old");
        let mut writer = fs::File::create(file.path()).unwrap();
        writer.write_all(b"newer").unwrap();
        assert_eq!(file.loaded_within(FILE_OPEN_WAIT_MAX + seconds(1)), ["newer"]);
    }
}
