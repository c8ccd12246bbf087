use super::*;
use crate::formats::manifest::TombstoneId;
use basics::{TenantId, Timestamp};
use testkit::faulty_disk::FaultyDisk;

fn write(disk: &FaultyDisk, path: &Path, sequences: &[u64]) -> Result<u32, basics::StateError> {
    let content = encode_sequences(sequences);
    tombstones::FORMAT.write(disk, path, &[&content]).map(|()| crc32c::crc32c(&content))
}

#[test]
fn a_tombstone_reads_its_own_file_and_no_damaged_foreign_or_missing_one() {
    let disk = FaultyDisk::new(1);
    let path = Path::new("/t");
    let sequences = [0, 5, 6, u64::MAX];
    let tombstone = Tombstone {
        id: TombstoneId(3),
        tenant: TenantId(7),
        time_min: Timestamp(1),
        time_max: Timestamp(2),
        sequence_min: 0,
        sequence_max: u64::MAX,
        created_at: Timestamp(3),
        records: 4,
        settled_at: 9,
        crc: write(&disk, path, &sequences).unwrap(),
    };
    assert_eq!(read(&disk, path, &tombstone).unwrap(), sequences);
    let check = |want: &str| {
        let text = read(&disk, path, &tombstone).unwrap_err().to_string();
        assert!(text.starts_with("tombstone /t ") && text.contains(want) && text.contains("backup"), "{text}");
    };
    disk.flip(path, 40, 1);
    check("the checksum is");
    write(&disk, path, &[0, 5, 7, u64::MAX]).unwrap();
    check("it belongs to another tombstone");
    disk.take_away(path);
    check("it is missing");
}
