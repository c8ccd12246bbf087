//! For libFuzzer and the ordinary tests: no records cause a panic, and the keys that they leave can be logged again.

use crate::journal::record::Record;
use crate::settings::EngineSettings;
use crate::{Engine, Replay, SharedMemory, limits::DATABASES};
use basics::{MIB, MemoryBudget};

fn restore(records: &[u8]) -> (Engine, bool) {
    let memory = SharedMemory::new(MemoryBudget::new(64 * MIB), 32 * MIB, true);
    let mut engine = Engine::new(&EngineSettings { memory, namespaces: Vec::new(), seed: 7 });
    for database in 0..DATABASES {
        engine.make_durable(database);
    }
    let mut replay = Replay::default();
    replay.note_damage();
    let is_whole = engine.replay(records, &mut replay);
    engine.end_replay(replay);
    engine.clear_records();
    (engine, is_whole)
}

/// Replays any bytes as records, and then a rewrite of what they left.
#[doc(hidden)]
pub fn fuzz_records(input: &[u8]) {
    /// A few bytes may state a list of this length or more, which is valid and only takes long.
    const ELEMENTS_MAX: usize = 1_000;
    let mut rest = input;
    while let Some(record) = Record::read(&mut rest) {
        if matches!(record, Record::Outline { elements: ELEMENTS_MAX.., .. }) {
            return;
        }
    }
    let (mut engine, _) = restore(input);
    if engine.counts().bytes > MIB {
        return;
    }
    engine.begin_rewrite();
    while !engine.rewrite(64) {}
    let (again, is_whole) = restore(engine.records());
    assert!(is_whole);
    assert_eq!(again.key_counts(), engine.key_counts());
}
