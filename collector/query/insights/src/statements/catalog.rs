//! Tells which statement a span has run, and remembers that for texts that come again.

use super::normal_form::{normal_form, normal_form_of_start};
use crate::text_attributes::TextAttributes;
use basics::TextHash;
use executor::QueryGuard;
use executor::scanning::{ENTRY_BYTES, Held, Stop};
use model::{AddedAttribute, PEER_KEYS, Peer, PeerKind};
use record_store::{AddedColumn, RecordColumns};
use std::collections::{HashMap, VecDeque};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;

/// The attributes with a statement: the current one and the former one.
pub(super) const TEXT_KEYS: [&str; 2] = ["db.query.text", "db.statement"];
/// Those, and then the first of [`PEER_KEYS`], which name a database.
const KEYS: [&str; 6] = [TEXT_KEYS[0], TEXT_KEYS[1], PEER_KEYS[0], PEER_KEYS[1], PEER_KEYS[2], PEER_KEYS[3]];
/// A longer statement is known by its beginning.
const TEXT_BYTES_MAX: usize = 8 * 1_024;
/// The texts that are remembered. Those with values in them may be countless.
const REMEMBERED_BYTES_MAX: usize = 1 << 20;
/// The latest databases whose names are remembered.
const DATABASES_REMEMBERED: usize = 8;

/// A statement in its normal form, at one database.
#[derive(Debug, Clone)]
pub(super) struct Entry {
    /// Equal in all queries.
    pub(super) id: u64,
    pub(super) database: Box<str>,
    pub(super) text: Box<str>,
    /// How it was first sent: the value of each of its attributes.
    pub(super) sent: [Box<str>; KEYS.len()],
    /// It was sent in other ways too, or is cut.
    pub(super) is_varied: bool,
    /// Which of [`TEXT_KEYS`] have held it.
    pub(super) uses_key: [bool; 2],
}

/// The attributes that name a database, and its name; `None` for a cache.
type KnownDatabase = (Vec<Box<str>>, Option<Arc<str>>);

/// The statements that one worker has seen, by number.
#[derive(Default)]
pub(super) struct Catalog {
    pub(super) entries: Vec<Entry>,
    by_id: HashMap<u64, usize, TextHash>,
    /// `None` for the command of a cache.
    by_sent: HashMap<Box<[u8]>, Option<usize>, TextHash>,
    remembered_bytes: usize,
    databases: VecDeque<KnownDatabase>,
    key: Vec<u8>,
}

/// The columns that [`Catalog::number_of`] reads.
pub(super) struct StatementColumns<'a> {
    attributes: TextAttributes<'a, { KEYS.len() }>,
    uncounted: Option<AddedColumn<'a>>,
}

impl<'a> StatementColumns<'a> {
    pub(super) fn of(columns: RecordColumns<'a>) -> StatementColumns<'a> {
        let uncounted = columns.spans().map(|spans| spans.added(AddedAttribute::Uncounted));
        StatementColumns { attributes: TextAttributes::of(columns.batch(), KEYS), uncounted }
    }
}

impl Catalog {
    /// `None` for a span without a statement, and for one that repeats what another span reports.
    pub(super) fn number_of(
        &mut self,
        columns: &StatementColumns<'_>,
        row: usize,
        held: &mut Held<'_>,
        guard: &QueryGuard,
    ) -> Result<Option<usize>, Stop> {
        let sent = columns.attributes.texts(row).map(|text| &text[..text.floor_char_boundary(TEXT_BYTES_MAX)]);
        let Some(text_key) = sent[..TEXT_KEYS.len()].iter().position(|text| !text.is_empty()) else { return Ok(None) };
        if columns.uncounted.as_ref().is_some_and(|uncounted| uncounted.text(row).is_some()) {
            return Ok(None);
        }
        self.key.clear();
        for text in sent {
            self.key.extend_from_slice(text.as_bytes());
            self.key.push(0xff);
        }
        if let Some(number) = self.by_sent.get(&*self.key) {
            return Ok(*number);
        }
        guard.spend(8 * self.key.len())?;
        let number = self.add(sent, text_key, held)?;
        if self.remembered_bytes < REMEMBERED_BYTES_MAX {
            held.take(ENTRY_BYTES + self.key.len() as u64)?;
            self.remembered_bytes += 64 + self.key.len();
            self.by_sent.insert(self.key.as_slice().into(), number);
        }
        Ok(number)
    }

    fn add(&mut self, sent: [&str; KEYS.len()], text_key: usize, held: &mut Held<'_>) -> Result<Option<usize>, Stop> {
        let Some(database) = self.database_of(&sent[TEXT_KEYS.len()..]) else { return Ok(None) };
        let is_cut = sent[text_key].len() + 4 > TEXT_BYTES_MAX;
        let text = if is_cut { normal_form_of_start(sent[text_key]) } else { normal_form(sent[text_key]) };
        let mut hasher = DefaultHasher::new();
        (&database, &text).hash(&mut hasher);
        let (id, next) = (hasher.finish(), self.entries.len());
        let number = *self.by_id.entry(id).or_insert(next);
        if number == next {
            held.take(8 * ENTRY_BYTES + 3 * self.key.len() as u64)?;
            let (text, sent) = (text.into(), sent.map(Box::from));
            self.entries.push(Entry {
                id,
                database: Box::from(&*database),
                text,
                sent,
                is_varied: is_cut,
                uses_key: [false; 2],
            });
        }
        let entry = &mut self.entries[number];
        entry.is_varied |= entry.sent_text() != sent[text_key];
        entry.uses_key[text_key] = true;
        Ok(Some(number))
    }

    /// `None` for a cache.
    fn database_of(&mut self, sent: &[&str]) -> Option<Arc<str>> {
        let is_same = |(known, _): &&KnownDatabase| known.iter().map(|text| &**text).eq(sent.iter().copied());
        if let Some((_, database)) = self.databases.iter().find(is_same) {
            return database.clone();
        }
        let value_of = |number: usize| sent.get(number).filter(|text| !text.is_empty()).map(|text| Box::from(*text));
        let database = match Peer::named_by(&mut std::array::from_fn(value_of)) {
            Some(peer) => (peer.kind != PeerKind::Cache).then(|| peer.name.into()),
            None => Some(Arc::default()),
        };
        self.databases.truncate(DATABASES_REMEMBERED - 1);
        self.databases.push_front((sent.iter().map(|text| Box::from(*text)).collect(), database.clone()));
        database
    }
}

impl Entry {
    /// The text as it was first sent.
    pub(super) fn sent_text(&self) -> &str {
        self.sent[..TEXT_KEYS.len()].iter().find(|text| !text.is_empty()).map_or("", |text| text)
    }

    /// The name of its database within the server, as it was first sent.
    pub(super) fn namespace(&self) -> Option<&str> {
        self.sent[KEYS.len() - 2..].iter().map(|name| &**name).find(|name| !name.is_empty())
    }

    pub(super) fn absorb(&mut self, other: &Entry) {
        self.is_varied |= other.is_varied || self.sent_text() != other.sent_text();
        self.uses_key = [0, 1].map(|key| self.uses_key[key] || other.uses_key[key]);
    }
}
