use super::*;

fn log_object() -> LogObject {
    let entry = |position, body: &'static str| LogEntry { position, kind: 1, body: body.into() };
    LogObject {
        run: 7,
        collector: CollectorId(9),
        written_at: Timestamp(1_800_000_000),
        state: StateName { number: 3, run: 6 },
        is_complete: true,
        is_last: false,
        positions: 10..14,
        entries: vec![entry(10, "first"), entry(11, ""), entry(13, "last")],
    }
}

fn state() -> State {
    let side_files = vec![SideFile::new("tombstones/0000000000000001".to_owned(), b"content")];
    State {
        collector: CollectorId(9),
        tenants: vec![(TenantName::self_tenant(), TenantId::SELF), ("shop".parse().unwrap(), TenantId(16))],
        stores: [StoreState { side_files, ..StoreState::default() }, StoreState::default(), StoreState::default()],
        first_log: 2,
        first_position: 8,
        is_partial: true,
        fences: vec![1, 3],
    }
}

#[test]
fn objects_read_back_and_are_not_taken_for_each_other() {
    assert_eq!(LogObject::decode(&log_object().encode()), Ok(log_object()));
    assert_eq!(State::decode(&state().encode()), Ok(state()));
    assert!(State::decode(&log_object().encode()).is_err());
}

#[test]
fn entries_in_slices_read_back_across_frames_of_zstd() {
    let frame_bytes = crate::limits::ZSTD_FRAME_BYTES;
    // Random bytes, since their frames are longer than their content.
    let random = |length| (0..length).map(|_| service::clock::random_u64().to_le_bytes()[0]).collect::<Bytes>();
    let slices = vec![random(7), random(frame_bytes), Bytes::new(), random(2 * frame_bytes + 1), "end".into()];
    let entries = vec![LogEntry { position: 12, kind: 2, body: slices.concat().into() }];
    let bytes = log_object().encode_with(&[(12, NewEntry { kind: 2, slices })]);
    assert!(LogObject::decode(&bytes) == Ok(LogObject { entries, ..log_object() }));
}

#[test]
fn every_flipped_bit_and_every_cut_is_noticed() {
    let bytes = log_object().encode();
    for at in 0..bytes.len() {
        assert!(LogObject::decode(&bytes[..at]).is_err(), "cut at {at}");
        for bit in 0..8 {
            let mut flipped = bytes.to_vec();
            flipped[at] ^= 1 << bit;
            assert!(LogObject::decode(&flipped).is_err(), "bit {bit} of byte {at}");
        }
    }
}

#[test]
fn wrong_content_under_a_right_checksum_does_not_panic() {
    for plain in [frame::open(LOG_MAGIC, &log_object().encode()), frame::open(STATE_MAGIC, &state().encode())] {
        let plain = plain.unwrap();
        for at in 0..plain.len() {
            fuzz_objects(&plain[..at]);
            for byte in [0, 1, 0x7f, 0xff] {
                let mut changed = plain.to_vec();
                changed[at] = byte;
                fuzz_objects(&changed);
            }
        }
    }
}

#[test]
fn a_state_cannot_name_a_file_outside_its_store_or_give_two_tenants_one_id() {
    for path in ["../tenants", "/etc/passwd", "a//b", ""] {
        let mut state = state();
        state.stores[0].side_files[0].path = path.to_owned();
        assert!(State::decode(&state.encode()).is_err(), "{path}");
    }
    for id in [TenantId(16), TenantId::DEFAULT] {
        let mut state = state();
        state.tenants.push(("other".parse().unwrap(), id));
        assert!(State::decode(&state.encode()).is_err(), "{id}");
    }
}

#[test]
fn entries_outside_the_positions_or_out_of_order_are_refused() {
    for positions in [[10, 11, 14], [9, 11, 13], [11, 11, 13]] {
        let mut object = log_object();
        for (entry, position) in object.entries.iter_mut().zip(positions) {
            entry.position = position;
        }
        assert!(LogObject::decode(&object.encode()).is_err(), "{positions:?}");
    }
}

/// `UPDATE_EXPECT=1` writes a sample that is missing, and its content without the frame as a seed for the fuzzer.
#[test]
fn the_samples_of_version_1_are_read() {
    let tests = std::path::Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../../../tests"));
    let sample = |name: &str, object: Bytes| {
        let path = tests.join("formats/bucket-1").join(name);
        if std::env::var_os("UPDATE_EXPECT").is_some() && !path.exists() {
            let plain = frame::open(*object.first_chunk().unwrap(), &object).unwrap();
            std::fs::write(&path, object).unwrap();
            std::fs::write(tests.join("fuzz/corpus/bucket_object").join(name), plain).unwrap();
        }
        std::fs::read(path).unwrap()
    };
    assert_eq!(LogObject::decode(&sample("log", log_object().encode())), Ok(log_object()));
    assert_eq!(State::decode(&sample("state", state().encode())), Ok(state()));
    assert_eq!(State::decode(&sample("state-retention", state().encode())), Ok(state()));
}

#[test]
fn any_bytes_in_an_object_are_survived() {
    testkit::fuzz_corpus::replay("bucket_object", testkit::fuzz_corpus::Effort::default(), fuzz_objects);
}
