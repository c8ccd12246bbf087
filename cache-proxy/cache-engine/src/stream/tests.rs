use super::*;
use crate::recorder::RecordedCollection;
use crate::value::Kind;
use crate::weight::Weigh;
use crate::{dump, limits};
use fastrand::Rng;

type Model = BTreeMap<Id, Vec<Vec<u8>>>;

fn contents<'s>(entries: impl Iterator<Item = Entry<'s>>) -> Vec<(Id, Vec<Vec<u8>>)> {
    entries.map(|entry| (entry.id, entry.words().map(<[u8]>::to_vec).collect())).collect()
}

fn encoded(stream: &Stream) -> Vec<u8> {
    let mut out = Vec::new();
    stream.encode(&mut out);
    out
}

fn any_id(rng: &mut Rng) -> Id {
    Id { ms: 1 + rng.usize(..400) as u64, sequence: [0, 1, u64::MAX][rng.usize(..3)] }
}

/// A change that may or may not fit the stream. The model follows those of entries.
fn any_change(rng: &mut Rng, model: &mut Model) -> StreamChange {
    let id = any_id(rng);
    let group = Name::from(&b"gh"[rng.usize(..2)..]);
    let consumer = Name::from(&b"ab"[rng.usize(..2)..]);
    match rng.usize(..200) {
        0 => {
            let last = Id { ms: id.ms / 4, ..id };
            model.retain(|other, _| *other > last);
            StreamChange::Trim(last)
        }
        1..3 => StreamChange::Group(group, (rng.usize(..4) > 0).then(Box::default)),
        3..12 => {
            StreamChange::Consumer { group, consumer, activity: Some(Activity { seen_ms: 5, active_ms: Some(5) }) }
        }
        12..60 => {
            let delivery = Delivery { consumer: Some(consumer), at_ms: id.ms, count: 2 };
            StreamChange::Pending { group, id, delivery: (rng.usize(..4) > 0).then_some(delivery) }
        }
        60..90 => {
            model.remove(&id);
            StreamChange::Remove(id)
        }
        _ => {
            let pair = [vec![b'f'; rng.usize(..2)], vec![b'7'; [0, 1, 9, 9, 9, 9, 70, 200, 5_000][rng.usize(..9)]]];
            let words: Vec<Vec<u8>> = pair.iter().cycle().take(2 + 2 * rng.usize(..2)).cloned().collect();
            let fields = Fields::from_words(words.iter().map(Vec::as_slice));
            model.entry(id).or_insert(words);
            StreamChange::Insert(id, fields)
        }
    }
}

fn any_stream(rng: &mut Rng) -> (Stream, Model) {
    let mut stream = Stream::default();
    let mut model = Model::new();
    stream.change(StreamChange::Counters(Counters { last: Id::MAX, deleted_max: Id::MIN, added: 9_000 }));
    for _ in 0..1_500 {
        stream.apply(any_change(rng, &mut model));
    }
    (stream, model)
}

#[test]
fn entries_are_found_in_both_directions_wherever_they_were_inserted() {
    for seed in 1..20 {
        let rng = &mut Rng::with_seed(seed);
        let (stream, model) = any_stream(rng);
        let id = any_id(rng);
        let owned = |(id, words): (&Id, &Vec<Vec<u8>>)| (*id, words.clone());
        assert_eq!(contents(stream.entries().from(id)), model.range(id..).map(owned).collect::<Vec<_>>());
        assert_eq!(contents(stream.entries().down_from(id)), model.range(..=id).rev().map(owned).collect::<Vec<_>>());
        assert_eq!(stream.len(), model.len());
    }
}

#[test]
fn inverses_undo_changes_and_leave_no_memory_behind() {
    for seed in 1..20 {
        let rng = &mut Rng::with_seed(seed);
        let mut stream = Stream::default();
        let inverses: Vec<_> = (0..1_500).filter_map(|_| stream.apply(any_change(rng, &mut Model::new()))).collect();
        for inverse in inverses.into_iter().rev() {
            assert!(stream.apply(inverse).is_some(), "seed {seed}");
        }
        assert_eq!((encoded(&stream), stream.bytes()), (encoded(&Stream::default()), 0), "seed {seed}");
    }
}

#[test]
fn a_stream_that_changes_while_it_is_copied_in_pieces_arrives_whole() {
    for seed in 1..20 {
        let rng = &mut Rng::with_seed(seed);
        let (mut stream, mut model) = any_stream(rng);
        let mut copy = stream.begin_copy();
        let mut log = Vec::new();
        let mut cursor = Some(0);
        while let Some(at) = cursor {
            cursor = stream.copy_piece(at, 500, &mut log);
            let change = any_change(rng, &mut model);
            if stream.apply(change.clone()).is_some() {
                change.encode(&mut log);
            }
        }
        let mut rest = log.as_slice();
        while !rest.is_empty() {
            RecordedCollection::apply(&mut copy, &mut rest).unwrap();
        }
        assert!(encoded(&copy) == encoded(&stream), "seed {seed}");
    }
}

#[test]
fn an_entry_takes_little_more_than_its_values() {
    let mut stream = Stream::default();
    for ms in 0..100_000 {
        let fields = Fields::from_words([&b"event"[..], b"completed", b"jobId", b"1234567"].into_iter());
        stream.change(StreamChange::Insert(Id { ms: 1_800_000_000_000 + ms, sequence: 0 }, fields));
    }
    assert!((21..26).contains(&(stream.bytes() / stream.len())), "{}", stream.bytes());
    assert_eq!(stream.entries().blocks().len(), 100_000 / limits::STREAM_BLOCK_ENTRIES);
}

mod suite_proofs {
    use super::*;

    #[test]
    #[ignore = "suite proofs"]
    fn a_dump_is_restored_within_its_measure_and_a_damaged_one_causes_no_panic() {
        for seed in 1..8 {
            let rng = &mut Rng::with_seed(seed);
            let (stream, _) = any_stream(rng);
            let bytes = encoded(&stream);
            let payload = dump::encode(&stream.wrap());
            let body = dump::checked(&payload).unwrap();
            let restored = dump::decode(body, 7).unwrap();
            assert!(encoded(Stream::from_value(&restored).unwrap()) == bytes, "seed {seed}");
            assert!(restored.weight() < dump::measure(body).unwrap() * 11 / 10, "seed {seed}");
            for _ in 0..20 {
                let mut damaged = body.to_vec();
                let index = rng.usize(..400);
                damaged[if index.is_multiple_of(2) { index } else { body.len() - index }] ^= 1 << rng.usize(..8);
                dump::fuzz(&damaged);
            }
        }
    }
}
