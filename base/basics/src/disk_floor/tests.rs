use super::*;
use crate::size::GIB;

#[test]
fn the_floors_shrink_together_on_a_small_disk() {
    let floors = [DiskFloor::NEW_TELEMETRY, DiskFloor::TELEMETRY_FILES, DiskFloor::PUBLISHES, DiskFloor::LOGS];
    let in_mib = |total_bytes| floors.map(|floor| floor.bytes_within(total_bytes) / MIB);
    assert_eq!(in_mib(u64::MAX), [768, 512, 256, 64]);
    assert_eq!(in_mib(3 * GIB), [768, 512, 256, 64]);
    assert_eq!(in_mib(GIB), [256, 170, 85, 21]);
    assert_eq!(in_mib(256 * MIB), [64, 42, 21, 5]);
}
