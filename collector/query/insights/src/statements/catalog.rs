//! Tells which statement a span has run, and remembers that for texts that come again.

use super::normal_form::{NormalForm, normal_form, normal_form_of_start, numbers_in};
use super::quoting::Dialect;
use crate::text_attributes::TextAttributes;
use basics::TextHash;
use executor::QueryGuard;
use executor::scanning::{ENTRY_BYTES, HeldMemory, Stop};
use model::{AddedAttribute, PEER_KEYS, Peer, PeerKind};
use record_store::{AddedColumn, RecordColumns};
use std::cell::Cell;
use std::collections::{HashMap, VecDeque};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;

/// The attributes with a statement: the current one and the former one.
pub(super) const TEXT_KEYS: [&str; 2] = ["db.query.text", "db.statement"];
/// The first of [`PEER_KEYS`], which name a database.
pub(super) const DATABASE_KEYS: [&str; 4] = [PEER_KEYS[0], PEER_KEYS[1], PEER_KEYS[2], PEER_KEYS[3]];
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
    pub(super) form: NormalForm,
    /// The text as it was first sent.
    pub(super) sent_text: Box<str>,
    /// The name of its database within the server, as it was first sent.
    pub(super) namespace: Option<Box<str>>,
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
    /// By the attributes as sent, without the numbers in the text; `None` for the command of a cache.
    by_sent: HashMap<Box<[u8]>, Option<usize>, TextHash>,
    remembered_bytes: usize,
    databases: VecDeque<KnownDatabase>,
    key: Vec<u8>,
}

/// The columns that [`Catalog::number`] reads.
pub(super) struct StatementColumns<'a> {
    texts: TextAttributes<'a, { TEXT_KEYS.len() }>,
    databases: TextAttributes<'a, { DATABASE_KEYS.len() }>,
    uncounted: Option<AddedColumn<'a>>,
    /// The spans of one statement are neighbours in a row group, where their texts are the same entries of dictionaries.
    previous: Cell<Option<(SentTexts<'a>, Option<usize>)>>,
}

/// The attributes that decide the statement of a span.
#[derive(Clone, Copy)]
struct SentTexts<'a> {
    text_key: usize,
    text: &'a str,
    database: [&'a str; DATABASE_KEYS.len()],
}

impl SentTexts<'_> {
    /// True when both are the same texts in memory. Equal ones at other addresses do not count.
    fn is_same_as(&self, other: &SentTexts<'_>) -> bool {
        let mut names = self.database.iter().zip(other.database);
        self.text_key == other.text_key
            && std::ptr::eq(self.text, other.text)
            && names.all(|(name, other)| std::ptr::eq(*name, other))
    }
}

impl<'a> StatementColumns<'a> {
    pub(super) fn new(columns: RecordColumns<'a>) -> StatementColumns<'a> {
        let uncounted = columns.spans().map(|spans| spans.added(AddedAttribute::Uncounted));
        let batch = columns.batch();
        StatementColumns {
            texts: TextAttributes::new(batch, TEXT_KEYS),
            databases: TextAttributes::new(batch, DATABASE_KEYS),
            uncounted,
            previous: Cell::default(),
        }
    }
}

impl Catalog {
    /// `None` for a span without a statement, and for one that repeats what another span reports.
    pub(super) fn number(
        &mut self,
        columns: &StatementColumns<'_>,
        row: usize,
        held: &mut HeldMemory<'_>,
        guard: &QueryGuard,
    ) -> Result<Option<usize>, Stop> {
        let texts = columns.texts.texts(row);
        let Some(text_key) = texts.iter().position(|text| !text.is_empty()) else { return Ok(None) };
        if columns.uncounted.as_ref().is_some_and(|uncounted| uncounted.text(row).is_some()) {
            return Ok(None);
        }
        let sent = SentTexts { text_key, text: texts[text_key], database: columns.databases.texts(row) };
        if let Some((previous, number)) = columns.previous.get()
            && previous.is_same_as(&sent)
        {
            return Ok(number);
        }
        let number = self.look_up(sent, held, guard)?;
        columns.previous.set(Some((sent, number)));
        Ok(number)
    }

    fn look_up(
        &mut self,
        sent: SentTexts<'_>,
        held: &mut HeldMemory<'_>,
        guard: &QueryGuard,
    ) -> Result<Option<usize>, Stop> {
        let text = cut(sent.text);
        let database = sent.database.map(cut);
        self.key.clear();
        self.key.push(is_cut(text).into());
        push_without_numbers(&mut self.key, text);
        for name in database {
            self.key.push(0xff);
            self.key.extend_from_slice(name.as_bytes());
        }
        let number = match self.by_sent.get(&*self.key) {
            Some(number) => *number,
            None => {
                guard.spend(8 * self.key.len())?;
                let number = self.add(text, database, held)?;
                // A number in a quoted name is no value, so statements that differ in it must stay apart.
                let has_number =
                    number.is_some_and(|number| numbers_in(&self.entries[number].form.text).next().is_some());
                if self.remembered_bytes < REMEMBERED_BYTES_MAX && !has_number {
                    held.take(ENTRY_BYTES + self.key.len() as u64)?;
                    self.remembered_bytes += 64 + self.key.len();
                    self.by_sent.insert(self.key.as_slice().into(), number);
                }
                number
            }
        };
        if let Some(entry) = number.map(|number| &mut self.entries[number]) {
            entry.is_varied = entry.is_varied || *entry.sent_text != *text;
            entry.uses_key[sent.text_key] = true;
        }
        Ok(number)
    }

    fn add(
        &mut self,
        sent: &str,
        names: [&str; DATABASE_KEYS.len()],
        held: &mut HeldMemory<'_>,
    ) -> Result<Option<usize>, Stop> {
        let Some(database) = self.database(&names) else { return Ok(None) };
        let dialect = Dialect::from_system(if names[0].is_empty() { names[1] } else { names[0] });
        let form = if is_cut(sent) { normal_form_of_start(sent, dialect) } else { normal_form(sent, dialect) };
        let mut hasher = DefaultHasher::new();
        (&database, &form.text).hash(&mut hasher);
        let id = hasher.finish();
        let next = self.entries.len();
        let number = *self.by_id.entry(id).or_insert(next);
        if number == next {
            held.take(8 * ENTRY_BYTES + 3 * (self.key.len() + sent.len()) as u64)?;
            self.entries.push(Entry {
                id,
                database: Box::from(&*database),
                form,
                sent_text: sent.into(),
                namespace: names[2..].iter().find(|name| !name.is_empty()).map(|name| Box::from(*name)),
                is_varied: is_cut(sent),
                uses_key: [false; 2],
            });
        } else {
            self.entries[number].form.has_inner_comment |= form.has_inner_comment;
        }
        Ok(Some(number))
    }

    /// `None` for a cache.
    fn database(&mut self, sent: &[&str]) -> Option<Arc<str>> {
        if let Some((_, database)) = self
            .databases
            .iter()
            .find(|(known, _): &&KnownDatabase| known.iter().map(|text| &**text).eq(sent.iter().copied()))
        {
            return database.clone();
        }
        let database = match Peer::named_by(&mut std::array::from_fn(|number: usize| {
            sent.get(number).filter(|text| !text.is_empty()).map(|text| Box::from(*text))
        })) {
            Some(peer) => (peer.kind != PeerKind::Cache).then(|| peer.name.into()),
            None => Some(Arc::default()),
        };
        self.databases.truncate(DATABASES_REMEMBERED - 1);
        self.databases.push_front((sent.iter().map(|text| Box::from(*text)).collect(), database.clone()));
        database
    }
}

impl Entry {
    pub(super) fn absorb(&mut self, other: &Entry) {
        self.is_varied |= other.is_varied || self.sent_text != other.sent_text;
        self.form.has_inner_comment |= other.form.has_inner_comment;
        self.uses_key = [0, 1].map(|key| self.uses_key[key] || other.uses_key[key]);
    }
}

fn cut(text: &str) -> &str {
    &text[..text.floor_char_boundary(TEXT_BYTES_MAX)]
}

fn is_cut(text: &str) -> bool {
    text.len() + 4 > TEXT_BYTES_MAX
}

/// Writes a byte that no text has in the place of each number.
fn push_without_numbers(key: &mut Vec<u8>, text: &str) {
    let mut from = 0;
    for number in numbers_in(text) {
        key.extend_from_slice(&text.as_bytes()[from..number.start]);
        key.push(0xfe);
        from = number.end;
    }
    key.extend_from_slice(&text.as_bytes()[from..]);
}
