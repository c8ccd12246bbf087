//! Finds a command by name, ignoring case. This runs for every request, so it does not allocate.

use super::Command;
use std::sync::LazyLock;

/// At least twice as many slots as commands, so that most are found at the first probe.
const POSITIONS: usize = 1024;
const _: () = assert!(Command::ALL.len() * 2 <= POSITIONS);

/// Commands by the hash of their name, with linear probing.
static TABLE: LazyLock<[Option<Command>; POSITIONS]> = LazyLock::new(|| {
    let mut table = [None; POSITIONS];
    for command in Command::ALL {
        let mut index = hash(command.name().as_bytes());
        while let Some(Some(_)) = table.get(index % POSITIONS) {
            index += 1;
        }
        if let Some(free) = table.get_mut(index % POSITIONS) {
            *free = Some(*command);
        }
    }
    table
});

impl Command {
    /// The command with this name.
    pub fn find(name: &[u8]) -> Option<Command> {
        let table = &*TABLE;
        let mut index = hash(name);
        loop {
            let command = (*table.get(index % POSITIONS)?)?;
            if command.name().as_bytes().eq_ignore_ascii_case(name) {
                return Some(command);
            }
            index += 1;
        }
    }
}

/// Ignores the case of letters: bit 5 is what tells them apart.
fn hash(name: &[u8]) -> usize {
    name.iter().fold(name.len(), |hash, byte| hash.wrapping_mul(31).wrapping_add(usize::from(byte | 0x20))) % POSITIONS
}
