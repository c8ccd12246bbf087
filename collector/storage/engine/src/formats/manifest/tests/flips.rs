//! Every byte of a small manifest is damaged in turn; and records of another history are put in.

use super::edits::{StoreOperation, add};
use super::run::{DIR, Verdict, during, open, violation};
use crate::formats::manifest::{Edit, Manifest, ManifestError, ManifestState};
use basics::{ErrorClass, TenantId};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use testkit::faulty_disk::{Fault, FaultyDisk, UnsyncedFate};

const PAGE: usize = 4096;

pub(super) fn path() -> PathBuf {
    Path::new(DIR).join("manifest")
}

/// A manifest with a few commits.
pub(super) fn small() -> (FaultyDisk, ManifestState) {
    let disk = FaultyDisk::new(0);
    let mut manifest = open(&disk);
    for deed in [StoreOperation::Seal(2), StoreOperation::Hide(5_000), StoreOperation::Merge(2)] {
        let edits = deed.edits(manifest.state());
        manifest.commit(&edits).unwrap();
    }
    disk.cut_power(UnsyncedFate::Lost);
    let mut truth = (**manifest.state()).clone();
    truth.close_open_ids();
    (disk, truth)
}

/// What a damaged manifest may say: the truth, or an error that names the file.
fn evaluate(disk: &FaultyDisk, truth: &ManifestState) -> Verdict<bool> {
    match Manifest::read(disk, Path::new(DIR)) {
        Ok(Some(mut state)) => {
            state.close_open_ids();
            if state != *truth {
                return violation(format!("says {state:?} in place of {truth:?}"));
            }
            Ok(false)
        }
        Ok(None) => violation("there is no manifest"),
        Err(error @ ManifestError::Corrupt { .. }) => {
            let text = error.to_string();
            let is_clear = text.contains("data/logs/manifest") && text.contains("at byte") && text.contains("backup");
            if !is_clear || error.class() != ErrorClass::Corrupt {
                return violation(format!("an unclear error: {text}"));
            }
            Ok(true)
        }
        Err(error) => violation(format!("another error: {error}")),
    }
}

/// Each byte, with one bit flipped and with all of them.
pub(super) fn flips() -> Verdict<usize> {
    let (disk, truth) = small();
    let bytes = disk.bytes(&path());
    let mut found = 0;
    // Behind the first kibibyte of each copy there are only zeroes.
    for at in (0..bytes.len()).filter(|at| at % (bytes.len() / 2) < 1_024 || at % 61 == 0) {
        for bits in [1u8 << (at % 8), 0xff] {
            let mut damaged = bytes.clone();
            damaged[at] ^= bits;
            disk.put(&path(), &damaged);
            found += usize::from(evaluate(&disk, &truth).map_err(during(|| format!("byte {at} ^ {bits:02x}")))?);
        }
    }
    Ok(found)
}

/// A bit that flips on its way from the disk, at many places by lot.
pub(super) fn misreads() -> Verdict {
    let (disk, truth) = small();
    let bytes = disk.bytes(&path());
    for seed in 0..200 {
        let disk = FaultyDisk::new(seed);
        disk.put(&path(), &bytes);
        // The file is opened and measured, and then read in six steps.
        disk.fail_at(2 + usize::try_from(seed % 6).unwrap(), Fault::FlippedRead);
        if evaluate(&disk, &truth)? {
            return violation(format!("a misread bit is called damage, seed {seed}"));
        }
        assert_eq!(disk.faults().len(), 1);
    }
    Ok(())
}

/// Pages that are lost, moved, or hold what another file of the same generation holds there.
pub(super) fn splices() -> Verdict {
    let (disk, truth) = small();
    let bytes = disk.bytes(&path());
    let other = FaultyDisk::new(0);
    let mut manifest = open(&other);
    for edits in [vec![Edit::LedgerBase { tenant: TenantId(3), stored: 5 }], vec![add(9)], vec![Edit::Sealed(500)]] {
        manifest.commit(&edits).unwrap();
    }
    let others = other.bytes(&path());
    for page in 0..bytes.len() / PAGE {
        let mut gone = bytes.clone();
        gone[page * PAGE..][..PAGE].fill(0);
        let mut left_out = bytes.clone();
        left_out.drain(page * PAGE..(page + 1) * PAGE);
        let mut twice = bytes.clone();
        twice.copy_within(page * PAGE.., 0);
        let mut foreign = bytes.clone();
        foreign[page * PAGE..][..PAGE].copy_from_slice(&others[page * PAGE..][..PAGE]);
        for (what, damaged) in [("gone", gone), ("left out", left_out), ("moved", twice), ("foreign", foreign)] {
            disk.put(&path(), &damaged);
            evaluate(&disk, &truth).map_err(during(|| format!("page {page} {what}")))?;
        }
    }
    Ok(())
}

#[test]
fn no_flipped_bit_of_a_manifest_makes_another_state_of_it() {
    assert_eq!(flips().unwrap(), 0, "the other copy is read");
}

#[test]
fn a_bit_that_flips_on_its_way_from_the_disk_is_no_damage() {
    misreads().unwrap();
}

#[test]
fn a_record_of_another_history_is_damage() {
    splices().unwrap();
}

#[test]
fn damage_to_both_copies_is_named_with_place_and_what_to_do() {
    let (disk, truth) = small();
    disk.flip(&path(), 60, 3);
    disk.flip(&path(), disk.bytes(&path()).len() as u64 / 2 + 90, 3);
    let before = disk.bytes(&path());
    let error = Manifest::open(Arc::new(disk.clone()), Path::new(DIR)).err().unwrap();
    assert_eq!(error.class(), ErrorClass::Corrupt);
    assert!(evaluate(&disk, &truth).unwrap());
    assert_eq!(disk.bytes(&path()), before, "evidence is left alone");
}
