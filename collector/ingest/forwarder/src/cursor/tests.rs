use super::PositionFile;
use basics::OsDisk;
use std::path::PathBuf;
use std::sync::Arc;

/// The file of a destination that has come to 90, and the log that it is opened with later.
struct Case {
    _dir: tempfile::TempDir,
    path: PathBuf,
}

impl Case {
    fn at_90() -> Case {
        let dir = tempfile::tempdir().unwrap();
        let case = Case { path: dir.path().join("forward/central-logs"), _dir: dir };
        let (mut cursor, position) = case.open(1, 70);
        assert_eq!(position, 70, "a new destination begins with what comes now");
        cursor.save(90).unwrap();
        case
    }

    fn open(&self, first: u64, next: u64) -> (PositionFile, u64) {
        PositionFile::open(Arc::new(OsDisk), &self.path, first..next)
    }
}

#[test]
fn a_destination_goes_on_where_it_was() {
    let case = Case::at_90();
    assert_eq!(case.open(10, 200).1, 90);
}

#[test]
fn a_position_behind_the_end_of_the_log_sends_again_rather_than_skips() {
    let case = Case::at_90();
    assert_eq!(case.open(10, 50).1, 10);
}

#[test]
fn a_damaged_position_sends_again_rather_than_skips() {
    let whole = std::fs::read(&Case::at_90().path).unwrap();
    let cut = |bytes: usize| whole.get(..bytes).unwrap().to_vec();
    let flipped = |index: usize| {
        let mut bytes = whole.clone();
        // Both slots.
        for at in [index, whole.len() / 2 + index] {
            *bytes.get_mut(at).unwrap() ^= 1;
        }
        bytes
    };
    for damaged in [b"x90\n".to_vec(), Vec::new(), cut(20), flipped(3), flipped(21), flipped(24), flipped(31)] {
        let case = Case::at_90();
        std::fs::write(&case.path, damaged).unwrap();
        assert_eq!(case.open(10, 200).1, 10);
        let (mut again, position) = case.open(10, 200);
        again.save(position).unwrap();
        assert_eq!(case.open(5, 200).1, 10, "it is written down, and not said again at the next start");
    }
}
