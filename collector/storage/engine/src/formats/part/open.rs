//! Reads a part.
//!
//! Its footer and its index are read on demand and cached ([`IndexCache`]). An index is open only during a read. A file of
//! records is open while one of its row groups is open or a merge reads it. So the number of open files depends on the
//! number of readers, not of parts.

use crate::formats::attributes::TypedKey;
use crate::formats::layout::Layout;
use crate::formats::part::column_characters::ColumnCharacters;
use crate::formats::part::error::PartError;
use crate::formats::part::footer::{ChunkEntry, ChunkTable, FileSchema, Footer};
use crate::formats::part::group::StoredGroup;
use crate::formats::part::group_facts::{self, GroupFacts};
use crate::formats::part::index_cache::{CachedValue, IndexCache};
use crate::formats::part::index_file::{IndexReader, Section, check, read_at};
use crate::formats::part::inventory::Inventory;
use crate::formats::part::records_file::FileFacts;
use crate::formats::part::rollup::{KeyLocation, OtherKeys, Rollup};
use crate::formats::part::schema::{ColumnKeys, FileLayout};
use crate::formats::part::stream_numbers;
use crate::formats::part::summary::{StoredPiece, decode_pieces};
use crate::formats::part::table::unpacked;
use crate::formats::part::write::PartFiles;
use crate::formats::part::{INDEX_FILE, RECORDS_FILE};
use crate::formats::shred::{BodyKey, FieldDirectory};
use crate::limits::{GROUP_RECORDS_MAX, SHAPE_LIST_BYTES_MAX};
use basics::{Disk, DiskFile, ErrorClass, OpenMode, error_chain};
use bytes::{Buf, Bytes};
use model::Stream;
use parking_lot::Mutex;
use parquet::errors::ParquetError;
use parquet::file::metadata::ParquetMetaData;
use parquet::file::reader::{ChunkReader, Length};
use std::collections::HashMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock, Weak};
use text_index::{LetterTrigrams, ShapeForms, ShapeIndex, ShapeList, WordSet};

/// A part on disk. It is read on demand, and its footer and index are cached.
pub struct Part {
    disk: Arc<dyn Disk>,
    dir: PathBuf,
    layout: Arc<Layout>,
    files: PartFiles,
    cache: Arc<IndexCache>,
    contents: CachedValue<Contents>,
    /// Damage to a section of the index that queries can do without.
    index_damage: Arc<OnceLock<String>>,
}

/// What a part holds beside its records.
pub(crate) struct Contents {
    pub(crate) path: PathBuf,
    disk: Arc<dyn Disk>,
    pub(crate) file: FileFacts,
    pub(crate) schema: FileSchema,
    pub(crate) file_layout: FileLayout,
    pub(crate) typed: Arc<[TypedKey]>,
    pub(crate) body: Arc<[BodyKey]>,
    pub(crate) streams: Arc<[Arc<Stream>]>,
    pub(crate) groups: Vec<GroupFacts>,
    /// Its row groups are not in time order.
    pub(crate) is_clustered: bool,
    /// By row group, how many columns of fields have values. Every query needs that, and the footer is slow to walk.
    pub(crate) used_body_columns: Vec<OnceLock<usize>>,
    pub(crate) index: IndexReader,
    /// The cache may hold this value, so a strong reference would form a cycle.
    cache: Weak<IndexCache>,
    index_damage: Arc<OnceLock<String>>,
    chunk_table: CachedValue<ChunkTable>,
    metadata: CachedValue<ParquetMetaData>,
    shapes: CachedValue<ShapeIndex>,
    shape_list: CachedValue<ShapeList>,
    forms: CachedValue<Option<ShapeForms>>,
    /// By stream, then for each typed column.
    rollups: Vec<CachedValue<Option<Rollup>>>,
    other_keys: CachedValue<Option<OtherKeys>>,
    summary_pieces: CachedValue<Vec<StoredPiece>>,
    /// The locations of the keys that were looked up.
    key_locations: Mutex<HashMap<Box<str>, KeyLocation>>,
    group_words: Vec<GroupWords>,
}

/// The cached word sets of a row group.
#[derive(Default)]
struct GroupWords {
    messages: CachedValue<Option<WordSet>>,
    values: CachedValue<Option<WordSet>>,
    letters: CachedValue<Option<LetterTrigrams>>,
    value_letters: CachedValue<Option<LetterTrigrams>>,
    characters: CachedValue<Option<ColumnCharacters>>,
    spellings: CachedValue<Vec<u8>>,
    inventory: CachedValue<Option<Inventory>>,
    field_directory: CachedValue<FieldDirectory>,
    attribute_directory: CachedValue<FieldDirectory>,
}

impl std::fmt::Debug for Part {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.debug_struct("Part").field("dir", &self.dir).field("files", &self.files).finish_non_exhaustive()
    }
}

impl std::fmt::Debug for Contents {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.debug_struct("Contents")
            .field("path", &self.path)
            .field("groups", &self.groups.len())
            .finish_non_exhaustive()
    }
}

impl Part {
    /// The part in a directory, whose files are as the manifest says.
    pub(crate) fn open(
        disk: Arc<dyn Disk>,
        dir: PathBuf,
        layout: Arc<Layout>,
        files: PartFiles,
        cache: Arc<IndexCache>,
    ) -> Part {
        Part { disk, dir, layout, files, cache, contents: CachedValue::default(), index_damage: Arc::default() }
    }

    /// The directory.
    pub fn dir(&self) -> &Path {
        &self.dir
    }

    /// The collector that took its records in.
    pub fn collector(&self) -> model::CollectorId {
        self.layout.collector()
    }

    /// The row groups, oldest first unless they are [clustered](StoredGroup::is_clustered).
    /// Reads the footer and the index unless they are cached.
    pub fn groups(&self) -> Result<Vec<StoredGroup>, PartError> {
        let contents = self.contents()?;
        let count = contents.groups.len();
        // They share one file handle, for callers that read them in turn.
        let file = Arc::<OpenFile>::default();
        Ok((0..count)
            .map(|number| StoredGroup::new(contents.clone(), self.layout.clone(), number, file.clone()))
            .collect())
    }

    /// The names of the columns of its Parquet file, in order.
    pub fn column_names(&self) -> Result<Vec<String>, PartError> {
        Ok(self.contents()?.schema.arrow.fields().iter().map(|field| field.name().clone()).collect())
    }

    /// The distinct streams of its records.
    pub fn streams(&self) -> Result<Arc<[Arc<Stream>]>, PartError> {
        Ok(self.contents()?.streams.clone())
    }

    /// Precomputed counts of records by stream, or by the typed column of this number. `None` when the records were too
    /// varied to count.
    pub fn rollup(&self, typed: Option<usize>) -> Result<Arc<Option<Rollup>>, PartError> {
        self.contents()?.rollup(&self.layout, typed)
    }

    /// Where the values of an attribute key are stored.
    pub fn key_location(&self, key: &str) -> Result<KeyLocation, PartError> {
        self.contents()?.key_location(key)
    }

    /// Passes the keys of its records' own attributes to `each`. False when they were too many to be listed, so that
    /// some are missing.
    pub fn for_each_key(&self, each: &mut dyn FnMut(&str)) -> Result<bool, PartError> {
        for typed in self.contents()?.typed.iter() {
            each(&typed.key);
        }
        self.for_each_rest_key(each)
    }

    /// Like [`Part::for_each_key`], for the keys that some record has outside of the typed columns.
    pub fn for_each_rest_key(&self, each: &mut dyn FnMut(&str)) -> Result<bool, PartError> {
        let others = self.contents()?.other_keys()?;
        for key in others.iter().flat_map(OtherKeys::iter) {
            each(key);
        }
        Ok(others.is_some())
    }

    /// Reads which attributes have columns. It caches nothing, because its caller passes over all parts.
    pub(crate) fn read_typed_keys(&self) -> Result<Vec<TypedKey>, PartError> {
        let (_, keys) = self.read_schema(&self.dir.join(RECORDS_FILE))?;
        Ok(keys.typed)
    }

    /// Calls `each` with the text of every shape, in the order of their numbers.
    pub(crate) fn for_each_shape(&self, each: &mut dyn FnMut(&str)) -> Result<(), PartError> {
        let contents = self.contents()?;
        let shapes = contents.shapes()?;
        contents.stored(shapes.for_each(&mut |_, shape| each(shape)))
    }

    /// What the variables of each shape have in common.
    pub(crate) fn forms(&self) -> Result<Arc<Option<ShapeForms>>, PartError> {
        self.contents()?.forms()
    }

    /// Length of the index.
    pub(crate) fn index_bytes(&self) -> u64 {
        self.files.index.bytes
    }

    /// Loads the whole index, and returns its size in memory. Damage is recorded, and queries do without the damaged
    /// sections.
    pub(crate) fn read_ahead(&self) -> Result<u64, PartError> {
        let contents = self.contents()?;
        let letters = 2 * contents.groups.len() * LetterTrigrams::MEMORY_BYTES;
        let mut bytes = contents.memory_bytes() + self.files.index.bytes + letters as u64;
        bytes += contents.chunk_table()?.memory_bytes();
        // An error in one section is recorded for maintenance; the others are still read.
        for group in 0..contents.groups.len() {
            drop(contents.message_words(group));
            drop(contents.value_words(group));
            drop(contents.letters(group));
            drop(contents.value_letters(group));
            drop(contents.characters(group));
            drop(contents.spellings(group));
            drop(contents.inventory(group));
        }
        // Rollups by attribute are quick to read on demand, and would evict word sets.
        if let Ok(rollup) = contents.rollup(&self.layout, None) {
            bytes += rollup.as_ref().as_ref().map_or(0, Rollup::memory_bytes);
        }
        // Many shapes take megabytes when unpacked, and searches for words and phrases do without both.
        if let Ok(Some(list)) = contents.small_shape_list() {
            bytes += list.memory_bytes() as u64;
            if let Ok(forms) = contents.forms() {
                bytes += forms.as_ref().as_ref().map_or(0, |forms| forms.memory_bytes() as u64);
            }
        }
        Ok(bytes)
    }

    /// Reads every byte of both files and compares every checksum.
    pub fn verify(&self) -> Result<(), PartError> {
        let contents = self.contents()?;
        contents.index.verify()?;
        let file = OpenFile::default();
        for entry in contents.chunk_table()?.entries() {
            contents.read_chunk(&file, entry)?;
        }
        Ok(())
    }

    /// Like [`Part::verify`], and also decodes each section of the index that has a version. A section of another version
    /// has the right checksum, but is of no use.
    pub(crate) fn verify_with_versions(&self) -> Result<(), PartError> {
        self.verify()?;
        let contents = self.contents()?;
        contents.shapes()?;
        contents.forms()?;
        for group in 0..contents.groups.len() {
            contents.message_words(group)?;
            contents.value_words(group)?;
            contents.letters(group)?;
            contents.value_letters(group)?;
        }
        Ok(())
    }

    /// Damage to the index that queries can work around: they take longer and return the same results.
    pub fn index_damage(&self) -> Option<&str> {
        self.index_damage.get().map(String::as_str)
    }

    pub(crate) fn contents(&self) -> Result<Arc<Contents>, PartError> {
        self.contents.get(&self.cache, || {
            let contents = self.read_contents()?;
            let bytes = contents.memory_bytes();
            Ok((contents, bytes))
        })
    }

    /// How many records each row group has, by the records' own footer.
    pub(crate) fn record_counts(&self) -> Result<Vec<u32>, PartError> {
        let path = self.dir.join(RECORDS_FILE);
        let metadata = Footer::read(&*self.disk, &path, self.files.records)?.metadata()?;
        let counts = metadata.row_groups().iter().map(|group| checked_group_length(group.num_rows()));
        counts
            .collect::<Option<Vec<u32>>>()
            .ok_or_else(|| PartError::malformed(&path, "a row group has an impossible length"))
    }

    fn read_schema(&self, path: &Path) -> Result<(FileSchema, ColumnKeys), PartError> {
        let schema = Footer::read(&*self.disk, path, self.files.records)?.schema(&self.layout)?;
        let first_typed = FileLayout::new(&self.layout).first_typed();
        let keys = schema.arrow.fields().get(first_typed..).and_then(ColumnKeys::from_fields);
        let keys = keys.ok_or_else(|| PartError::malformed(path, "its columns are not those of this signal"))?;
        Ok((schema, keys))
    }

    fn read_contents(&self) -> Result<Contents, PartError> {
        let path = self.dir.join(RECORDS_FILE);
        let (schema, ColumnKeys { typed, body }) = self.read_schema(&path)?;
        let file_layout = FileLayout::new(&self.layout);
        let index = IndexReader::open(&self.disk, &self.dir.join(INDEX_FILE), self.files.index)?;
        let groups = group_facts::decode(&index.required(Section::Groups, 0)?)
            .ok_or_else(|| PartError::malformed(index.path(), "its list of row groups is truncated"))?;
        if groups.iter().any(|facts| facts.records > GROUP_RECORDS_MAX) {
            return Err(PartError::malformed(index.path(), "a row group has more records than a reader accepts"));
        }
        if groups.iter().any(|facts| facts.records == 0) {
            return Err(PartError::malformed(index.path(), "a row group has no records"));
        }
        let streams = stream_numbers::decode(&index.required(Section::Streams, 0)?)
            .map_err(|what| PartError::malformed(index.path(), what))?;
        let rollups = std::iter::repeat_with(CachedValue::default).take(typed.len() + 1).collect();
        Ok(Contents {
            path,
            disk: self.disk.clone(),
            file: self.files.records,
            schema,
            file_layout,
            typed: typed.into(),
            body: body.into(),
            streams: streams.into(),
            group_words: groups.iter().map(|_| GroupWords::default()).collect(),
            used_body_columns: vec![OnceLock::new(); groups.len()],
            is_clustered: !groups.is_sorted_by(|current, next| current.last_time <= next.first_time),
            groups,
            index,
            cache: Arc::downgrade(&self.cache),
            index_damage: self.index_damage.clone(),
            chunk_table: CachedValue::default(),
            metadata: CachedValue::default(),
            shapes: CachedValue::default(),
            shape_list: CachedValue::default(),
            forms: CachedValue::default(),
            rollups,
            other_keys: CachedValue::default(),
            summary_pieces: CachedValue::default(),
            key_locations: Mutex::default(),
        })
    }
}

/// Returns the length of a row group if it is within the limit.
fn checked_group_length(rows: i64) -> Option<u32> {
    u32::try_from(rows).ok().filter(|rows| *rows <= GROUP_RECORDS_MAX)
}

/// Most cached key locations; beyond it, all are forgotten.
const KEY_LOCATIONS_MAX: usize = 256;

impl Contents {
    /// The cache for further reads; one without capacity when the store is gone.
    fn cache(&self) -> Arc<IndexCache> {
        self.cache.upgrade().unwrap_or_else(|| Arc::new(IndexCache::new(0)))
    }

    /// Where its column chunks are.
    pub(crate) fn chunk_table(&self) -> Result<Arc<ChunkTable>, PartError> {
        self.chunk_table.get(&self.cache(), || {
            let table = self.read_footer()?.chunk_table(&self.schema, &self.groups, self.file.bytes)?;
            let bytes = table.memory_bytes();
            Ok((table, bytes))
        })
    }

    /// The footer in the form of the Parquet library. A caller that needs it for many row groups holds on to it.
    pub(crate) fn metadata(&self) -> Result<Arc<ParquetMetaData>, PartError> {
        self.metadata.get_bulky(&self.cache(), || {
            // This proves that the footer has the row groups and columns that callers ask for.
            self.chunk_table()?;
            let metadata = self.read_footer()?.metadata()?;
            let bytes = metadata.memory_size() as u64;
            Ok((metadata, bytes))
        })
    }

    fn read_footer(&self) -> Result<Footer<'_>, PartError> {
        Footer::read(&*self.disk, &self.path, self.file)
    }

    /// The bytes of a column chunk, checked.
    pub(crate) fn read_chunk(&self, file: &OpenFile, entry: &ChunkEntry) -> Result<Bytes, PartError> {
        let bytes = read_at(file.get(self)?, &self.path, entry.start, entry.bytes as usize)?;
        check(&self.path, "column chunk", entry.start, &bytes, entry.crc32c)?;
        Ok(bytes.into())
    }

    /// The words of a row group's messages that are in no shape; `None` when there are too many to be kept.
    pub(crate) fn message_words(&self, group: usize) -> Result<Arc<Option<WordSet>>, PartError> {
        self.group_words[group].messages.get_bulky(&self.cache(), || self.read_words(Section::MessageWordSet, group))
    }

    /// The words of a row group's attributes and ids; `None` when there are too many to be kept.
    pub(crate) fn value_words(&self, group: usize) -> Result<Arc<Option<WordSet>>, PartError> {
        self.group_words[group].values.get_bulky(&self.cache(), || self.read_words(Section::ValueWordSet, group))
    }

    fn read_words(&self, section: Section, group: usize) -> Result<(Option<WordSet>, u64), PartError> {
        let number = u32::try_from(group).unwrap_or(u32::MAX);
        let Some(bytes) = self.note_damage(self.index.section(section, number))? else { return Ok((None, 0)) };
        let length = bytes.len() as u64;
        Ok((Some(self.stored(WordSet::read(bytes))?), length))
    }

    /// The letters of a row group's variables.
    pub(crate) fn letters(&self, group: usize) -> Result<Arc<Option<LetterTrigrams>>, PartError> {
        self.group_words[group].letters.get_bulky(&self.cache(), || self.read_letters(Section::Letters, group))
    }

    /// The letters of a row group's attributes.
    pub(crate) fn value_letters(&self, group: usize) -> Result<Arc<Option<LetterTrigrams>>, PartError> {
        self.group_words[group]
            .value_letters
            .get_bulky(&self.cache(), || self.read_letters(Section::ValueLetters, group))
    }

    fn read_letters(&self, section: Section, group: usize) -> Result<(Option<LetterTrigrams>, u64), PartError> {
        match self.note_damage(self.index.section(section, u32::try_from(group).unwrap_or(u32::MAX)))? {
            Some(bytes) => Ok((Some(self.stored(LetterTrigrams::read(&bytes))?), LetterTrigrams::MEMORY_BYTES as u64)),
            None => Ok((None, 0)),
        }
    }

    /// Which characters the strings of a row group's attributes hold. Older parts lack this.
    pub(crate) fn characters(&self, group: usize) -> Result<Arc<Option<ColumnCharacters>>, PartError> {
        self.group_words[group].characters.get(&self.cache(), || {
            let bytes = self.index.section(Section::Characters, u32::try_from(group).unwrap_or(u32::MAX));
            let Some(bytes) = self.note_damage(bytes)? else { return Ok((None, 0)) };
            let characters = ColumnCharacters::decode(&bytes, self.typed.len());
            let characters = self.require_decoded(characters, "its character sets do not match its columns")?;
            Ok((Some(characters), bytes.len() as u64))
        })
    }

    /// The number of the spelling of each column of a row group's bodies; empty where the index lacks them.
    pub(crate) fn spellings(&self, group: usize) -> Result<Arc<Vec<u8>>, PartError> {
        self.group_words[group].spellings.get(&self.cache(), || {
            let bytes =
                self.note_damage(self.index.section(Section::Spellings, u32::try_from(group).unwrap_or(u32::MAX)))?;
            let length = bytes.as_ref().map_or(0, Vec::len) as u64;
            Ok((bytes.unwrap_or_default(), length))
        })
    }

    /// What a row group holds. Older parts lack this.
    pub(crate) fn inventory(&self, group: usize) -> Result<Arc<Option<Inventory>>, PartError> {
        self.group_words[group].inventory.get(&self.cache(), || {
            let bytes = self.index.section(Section::Inventory, u32::try_from(group).unwrap_or(u32::MAX));
            let Some(bytes) = self.note_damage(bytes)? else { return Ok((None, 0)) };
            let inventory = Inventory::decode(&bytes, self.streams.len());
            let inventory = self.require_decoded(inventory, "the inventory of a row group cannot be read")?;
            let memory_bytes = size_of::<Inventory>() + bytes.len() + size_of_val(inventory.streams.as_slice());
            Ok((Some(inventory), memory_bytes as u64))
        })
    }

    /// Where the rare fields of a row group are. It is empty where the index has none.
    pub(crate) fn field_directory(&self, group: usize) -> Result<Arc<FieldDirectory>, PartError> {
        let cached = &self.group_words[group].field_directory;
        cached.get_bulky(&self.cache(), || self.read_directory(Section::FieldDirectory, group))
    }

    /// Like [`Contents::field_directory`], for the attributes without a column.
    pub(crate) fn attribute_directory(&self, group: usize) -> Result<Arc<FieldDirectory>, PartError> {
        let cached = &self.group_words[group].attribute_directory;
        cached.get_bulky(&self.cache(), || self.read_directory(Section::AttributeDirectory, group))
    }

    /// Returns a directory and its bytes of memory.
    fn read_directory(&self, section: Section, group: usize) -> Result<(FieldDirectory, u64), PartError> {
        let bytes = self.index.section(section, u32::try_from(group).unwrap_or(u32::MAX));
        let Some(bytes) = self.note_damage(bytes)? else { return Ok((FieldDirectory::default(), 0)) };
        let records = self.groups[group].records;
        let directory = unpacked(&bytes).and_then(|plain| FieldDirectory::decode(&plain, &self.body, records));
        let directory = self.require_decoded(directory, "a directory of a row group cannot be read")?;
        let bytes = directory.memory_bytes();
        Ok((directory, bytes))
    }

    /// The distinct shapes.
    pub(crate) fn shapes(&self) -> Result<Arc<ShapeIndex>, PartError> {
        self.shapes.get_bulky(&self.cache(), || {
            let bytes = self.note_damage(self.index.required(Section::Shapes, 0))?;
            let length = bytes.len() as u64;
            Ok((self.stored(ShapeIndex::open(bytes))?, length))
        })
    }

    /// The texts of the distinct shapes, unpacked.
    pub(crate) fn shape_list(&self) -> Result<Arc<ShapeList>, PartError> {
        self.shape_list.get_bulky(&self.cache(), || {
            let list = self.stored(self.shapes()?.unpack())?;
            let bytes = list.memory_bytes() as u64;
            Ok((list, bytes))
        })
    }

    /// The unpacked shapes, if they are few enough to be cached.
    pub(crate) fn small_shape_list(&self) -> Result<Option<Arc<ShapeList>>, PartError> {
        (self.shapes()?.text_bytes() <= SHAPE_LIST_BYTES_MAX).then(|| self.shape_list()).transpose()
    }

    /// The list of pieces; empty for a part without summaries.
    pub(crate) fn summary_pieces(&self) -> Result<Arc<Vec<StoredPiece>>, PartError> {
        self.summary_pieces.get(&self.cache(), || {
            let Some(bytes) = self.note_damage(self.index.section(Section::SummaryPieces, 0))? else {
                return Ok((Vec::new(), 0));
            };
            let pieces = decode_pieces(&bytes, self.groups.len());
            let pieces = self.require_decoded(pieces, "its summaries do not match its row groups")?;
            let bytes = size_of_val(pieces.as_slice()) as u64;
            Ok((pieces, bytes))
        })
    }

    /// What the variables of each shape have in common. Older parts lack this.
    pub(crate) fn forms(&self) -> Result<Arc<Option<ShapeForms>>, PartError> {
        self.forms.get_bulky(&self.cache(), || {
            let Some(bytes) = self.note_damage(self.index.section(Section::VariableForms, 0))? else {
                return Ok((None, 0));
            };
            let shapes = self.shapes()?;
            let mut forms = self.stored(ShapeForms::read(&bytes, shapes.count()))?;
            self.stored(shapes.for_each(&mut |number, text| forms.keep_fitting(number, text)))?;
            let length = forms.memory_bytes() as u64;
            Ok((Some(forms), length))
        })
    }

    fn rollup(&self, layout: &Layout, typed: Option<usize>) -> Result<Arc<Option<Rollup>>, PartError> {
        let number = typed.map_or(0, |typed| typed + 1);
        let kept = self.rollups.get(number);
        let kept = kept.ok_or_else(|| PartError::malformed(&self.path, format!("it has no typed column {number}")))?;
        kept.get(&self.cache(), || {
            let bytes =
                self.note_damage(self.index.section(Section::Rollup, u32::try_from(number).unwrap_or(u32::MAX)))?;
            let Some(bytes) = bytes else { return Ok((None, 0)) };
            let typed = typed.and_then(|typed| self.typed.get(typed));
            let rollup = Rollup::decode(&bytes, layout, typed, &self.streams, &self.groups);
            let rollup = self.require_decoded(rollup, "its counts of records do not match its row groups")?;
            let bytes = rollup.memory_bytes();
            Ok((Some(rollup), bytes))
        })
    }

    /// Where the values of a key are stored. The result is cached, since each row group asks.
    pub(crate) fn key_location(&self, key: &str) -> Result<KeyLocation, PartError> {
        if let Some(known) = self.key_locations.lock().get(key) {
            return Ok(*known);
        }
        let other_keys = self.other_keys()?;
        let is_elsewhere = other_keys.as_ref().as_ref().is_none_or(|keys| keys.may_name(key));
        let mut columns =
            self.typed.iter().enumerate().filter(|(_, typed)| *typed.key == *key).map(|(number, _)| number);
        let index = match (columns.next(), columns.next()) {
            _ if is_elsewhere => KeyLocation::Anywhere,
            (None, _) => KeyLocation::Streams,
            (Some(number), None)
                if !self.streams.iter().any(|stream: &Arc<Stream>| {
                    stream.attribute(key).is_some() || !stream.values_at(key).is_empty()
                }) =>
            {
                KeyLocation::Column(number)
            }
            (Some(_), _) => KeyLocation::Anywhere,
        };
        let mut known = self.key_locations.lock();
        if known.len() >= KEY_LOCATIONS_MAX {
            known.clear();
        }
        known.insert(key.into(), index);
        Ok(index)
    }

    /// The keys without a column; `None` when they were too many to be listed.
    pub(crate) fn other_keys(&self) -> Result<Arc<Option<OtherKeys>>, PartError> {
        self.other_keys.get(&self.cache(), || {
            let Some(bytes) = self.note_damage(self.index.section(Section::OtherKeys, 0))? else {
                return Ok((None, 0));
            };
            let keys = self.require_decoded(OtherKeys::decode(&bytes), "its keys without a column cannot be read")?;
            let bytes = keys.memory_bytes();
            Ok((Some(keys), bytes))
        })
    }

    /// Returns a decoded section of the index, or notes the damage if decoding failed.
    fn require_decoded<T>(&self, decoded: Option<T>, reason: &str) -> Result<T, PartError> {
        self.note_damage(decoded.ok_or_else(|| PartError::malformed(self.index.path(), reason)))
    }

    /// Its memory, without the cached sections of its index.
    fn memory_bytes(&self) -> u64 {
        let groups = self.groups.len() * (size_of::<GroupFacts>() + size_of::<GroupWords>());
        let streams: usize = self.streams.iter().map(|stream| stream_bytes(stream)).sum();
        (self.schema.memory_bytes() + self.index.memory_bytes() + groups + streams) as u64
    }

    /// Adds the file's path to a decoding error.
    pub(crate) fn stored<T>(&self, read: Result<T, text_index::StoredError>) -> Result<T, PartError> {
        self.note_damage(read.map_err(|error| PartError::malformed(self.index.path(), error.to_string())))
    }

    /// Records damage to the index, for maintenance.
    pub(crate) fn note_damage<T>(&self, read: Result<T, PartError>) -> Result<T, PartError> {
        if let Err(error) = &read
            && error.class() == ErrorClass::Corrupt
        {
            self.index_damage.get_or_init(|| error_chain(error));
        }
        read
    }
}

/// A part's file of records, opened at the first read and closed when this is dropped.
#[derive(Default)]
pub(crate) struct OpenFile(OnceLock<Box<dyn DiskFile>>);

impl std::fmt::Debug for OpenFile {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.debug_struct("OpenFile").field("is_open", &self.0.get().is_some()).finish()
    }
}

impl OpenFile {
    fn get(&self, contents: &Contents) -> Result<&dyn DiskFile, PartError> {
        if let Some(file) = self.0.get() {
            return Ok(&**file);
        }
        let path = &contents.path;
        let file = contents.disk.open(path, OpenMode::Read).map_err(PartError::disk("open", path))?;
        // A thread that won the race has opened the same file.
        Ok(&**self.0.get_or_init(|| file))
    }
}

/// Estimates the memory of a stream.
fn stream_bytes(stream: &Stream) -> usize {
    size_of::<Stream>() + (1 + stream.resource.len() + stream.scope.len()) * ATTRIBUTE_BYTES
}

/// An attribute of a resource takes about this much memory, with its key and its value.
const ATTRIBUTE_BYTES: usize = 144;

/// Some bytes of a file, as the Parquet library reads them. It never reads others.
pub(crate) struct Ranges {
    pub(crate) file_bytes: u64,
    pub(crate) ranges: Vec<(u64, Bytes)>,
}

impl Length for Ranges {
    fn len(&self) -> u64 {
        self.file_bytes
    }
}

impl Ranges {
    fn behind(&self, start: u64) -> parquet::errors::Result<Bytes> {
        let found = self.ranges.iter().find_map(|(first, bytes)| {
            let skipped = usize::try_from(start.checked_sub(*first)?).ok()?;
            (skipped < bytes.len()).then(|| bytes.slice(skipped..))
        });
        found.ok_or_else(|| ParquetError::General(format!("byte {start} is outside of what was read")))
    }
}

impl ChunkReader for Ranges {
    type T = bytes::buf::Reader<Bytes>;

    fn get_read(&self, start: u64) -> parquet::errors::Result<Self::T> {
        Ok(self.behind(start)?.reader())
    }

    fn get_bytes(&self, start: u64, length: usize) -> parquet::errors::Result<Bytes> {
        let bytes = self.behind(start)?;
        if length <= bytes.len() {
            Ok(bytes.slice(..length))
        } else {
            Err(ParquetError::EOF(format!("{length} bytes at {start} are more than were read")))
        }
    }
}
