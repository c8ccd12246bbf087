use super::*;
use testkit::faulty_disk::{FaultyDisk, UnsyncedFate};

#[test]
fn a_data_directory_keeps_its_id_through_a_power_cut_and_a_flipped_bit() {
    let disk = FaultyDisk::new(1);
    let dir = Path::new("/");
    let id = open_collector_id(&disk, dir, 1).unwrap();
    assert_ne!(open_collector_id(&FaultyDisk::new(1), dir, 2).unwrap(), id, "another directory");
    disk.cut_power(UnsyncedFate::Lost);
    disk.flip(&dir.join(COLLECTOR_ID_FILE), 3, 0);
    assert_eq!(open_collector_id(&disk, dir, 2).unwrap(), id);
}
