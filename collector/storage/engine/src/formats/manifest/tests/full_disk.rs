//! A full disk: what adds is refused without doubt, what makes room is taken.

use super::edits::StoreOperation;
use super::run::{End, Run, Verdict, violation};
use crate::formats::manifest::Edit;
use testkit::faulty_disk::UnsyncedFate;

/// Parts are added until the disk is full; then retention and a quarantine are committed, the process starts again,
/// more goes, and when there is room again parts are added.
pub(super) fn retention_on_a_full_disk() -> Verdict {
    let mut run = Run::new(0);
    run.start()?;
    for _ in 0..3 {
        run.commit(StoreOperation::Seal(2))?;
    }
    run.disk.set_capacity(Some(0));
    while run.commit(StoreOperation::Seal(1))? {}
    let reasons: Vec<Edit> =
        run.truth.parts().take(12).map(|part| Edit::quarantine(part.id, &"x".repeat(600))).collect();
    run.manifest.as_mut().unwrap().commit(&reasons).expect("parts have left the spare bytes free");
    run.truth = run.truth.with(&reasons).unwrap();
    for deed in [StoreOperation::Retire, StoreOperation::Quarantine] {
        if !run.commit(deed)? {
            return violation(format!("{deed:?} needs room on a full disk"));
        }
    }
    if run.manifest.as_ref().is_some_and(|manifest| manifest.is_in_doubt()) {
        return violation("a full disk leaves a commit in doubt");
    }
    for end in [End::Kill, End::PowerCut(UnsyncedFate::Lost)] {
        run.end_and_start(end)?;
    }
    run.commit(StoreOperation::Seal(1))?;
    run.disk.set_capacity(None);
    if !run.commit(StoreOperation::Seal(1))? {
        return violation("there is room again, and a part is refused");
    }
    run.finish()
}

#[test]
fn a_full_disk_refuses_parts_without_doubt_and_lets_retention_make_room() {
    retention_on_a_full_disk().unwrap();
}
