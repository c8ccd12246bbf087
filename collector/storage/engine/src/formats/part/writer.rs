//! Writes both files of a part from row groups that are gathered or copied.
//!
//! Start at [`PartWriter::add`].

use crate::formats::attributes::{RestColumn, TypedKey};
use crate::formats::batch::Batch;
use crate::formats::layout::Layout;
use crate::formats::name_set::NameSet;
use crate::formats::part::attribute_directory;
use crate::formats::part::column_characters::ColumnCharacters;
use crate::formats::part::error::PartError;
use crate::formats::part::gather::Group;
use crate::formats::part::group_facts::{self, GroupFacts};
use crate::formats::part::index_file::{IndexWriter, Section};
use crate::formats::part::inventory::Inventory;
use crate::formats::part::pack::form::Choice;
use crate::formats::part::records_file::{Column, RecordsWriter};
use crate::formats::part::rollup::{CountedColumns, RollupCounter, StoredCounts};
use crate::formats::part::schema::{ColumnKeys, FileLayout, arrow_schema, properties};
use crate::formats::part::splice::SplicedGroup;
use crate::formats::part::stream_numbers::StreamNumbers;
use crate::formats::part::summary::SummaryWriter;
use crate::formats::part::table::packed;
use crate::formats::part::words::{GroupRows, GroupWords};
use crate::formats::part::write::{PartFiles, PartSettings, WrittenPart};
use crate::formats::part::{INDEX_FILE, RECORDS_FILE};
use crate::formats::shred::{BodyKey, ReferencedColumns, ShreddedColumns, shred};
use crate::formats::workers::Workers;
use arrow_array::cast::AsArray;
use arrow_array::types::TimestampNanosecondType;
use basics::Disk;
use std::path::Path;
use std::sync::Arc;
use text_index::{ShapeForms, ShapeIndex};

/// The columns of a file that hold times and numbers of streams.
const TIME: usize = 0;
const STREAM: usize = 2;

/// A part that is being written, row group by row group.
pub(crate) struct PartWriter<'a> {
    layout: &'a Layout,
    /// The texts of its shapes, by number.
    shapes: &'a [&'a str],
    pub(crate) typed: Vec<TypedKey>,
    pub(crate) body: Vec<BodyKey>,
    records: RecordsWriter,
    index: IndexWriter,
    groups: Vec<GroupFacts>,
    rollups: RollupCounter,
    summaries: Option<SummaryWriter>,
    /// The counted columns of the layout, by their position in the file.
    counted: Vec<usize>,
    /// The first column of an attribute.
    first_typed: usize,
    zstd_level: i32,
    workers: Workers,
}

/// What is needed to prepare a row group, apart from all others.
struct GroupPreparer<'a> {
    layout: &'a Layout,
    body: &'a [BodyKey],
    counted: &'a [usize],
    first_typed: usize,
    zstd_level: i32,
}

/// What a row group adds to the index.
struct IndexEntries {
    sections: Vec<(Section, Vec<u8>)>,
    counted: CountedColumns,
}

/// The work on one of the two files.
type FileJob<'j> = Box<dyn FnOnce() -> Result<(), PartError> + Send + 'j>;

impl<'a> PartWriter<'a> {
    /// Begins both files.
    pub(crate) fn create(
        disk: &dyn Disk,
        dir: &Path,
        layout: &'a Layout,
        keys: ColumnKeys,
        shapes: &'a [&'a str],
        settings: &PartSettings,
    ) -> Result<PartWriter<'a>, PartError> {
        let schema = Arc::new(arrow_schema(layout, &keys));
        let properties = properties(layout, &keys, settings.zstd_level);
        let ColumnKeys { typed, body } = keys;
        let file_layout = FileLayout::new(layout);
        let first_typed = file_layout.first_typed();
        // Nearly every query reads the times, and their differences are the fastest to unpack.
        let adaptive = TIME + 1..schema.fields().len();
        let first_body = schema.fields().len() - body.len();
        let mut records = RecordsWriter::create(disk, &dir.join(RECORDS_FILE), schema, properties, adaptive)?;
        for (column, _) in (first_body..).zip(&body).filter(|(_, key)| key.path().is_none()) {
            records.choose_forms(column, Choice::SHARED);
        }
        Ok(PartWriter {
            layout,
            shapes,
            records,
            index: IndexWriter::create(disk, &dir.join(INDEX_FILE))?,
            groups: Vec::new(),
            rollups: RollupCounter::new(typed.len()),
            summaries: layout.summaries().map(|summaries| SummaryWriter::new(summaries, settings)),
            counted: layout.counted().map(|number| file_layout.own(number)).collect(),
            typed,
            body,
            first_typed,
            zstd_level: settings.zstd_level,
            workers: settings.workers,
        })
    }

    /// Notes that row groups will have few streams and long time ranges, so they are counted in more time slots.
    pub(crate) fn expect_clusters(&mut self) {
        self.rollups.use_more_slots();
        // Neighbouring records are far apart in time, so differences may not be the smallest form.
        self.records.choose_forms(TIME, Choice::default());
    }

    /// Adds consecutive row groups, which were gathered from `sources`. `streams` has the numbers of their streams.
    pub(crate) fn add(
        &mut self,
        groups: &[Group],
        sources: &[GroupRows],
        streams: &StreamNumbers,
    ) -> Result<(), PartError> {
        let workers = self.workers;
        let layout = self.layout;
        let preparer = GroupPreparer {
            layout,
            body: &self.body,
            counted: &self.counted,
            first_typed: self.first_typed,
            zstd_level: self.zstd_level,
        };
        let pairs = groups.iter().zip(sources).collect();
        let prepared = workers.map(pairs, |(group, source)| preparer.prepare(group, &source.words));
        let (columns, entries): (Vec<Vec<Column>>, Vec<IndexEntries>) = prepared.into_iter().unzip();
        let first_number = u32::try_from(self.groups.len()).expect("a part has fewer than 2^32 row groups");
        let records = &mut self.records;
        let write_records: FileJob<'_> = Box::new(move || {
            let columns: Vec<&[Column]> = columns.iter().map(Vec::as_slice).collect();
            records.write_groups(&columns, workers)
        });
        let write_index: FileJob<'_> = Box::new(|| {
            for ((number, group), entries) in (first_number..).zip(groups).zip(entries) {
                for (section, bytes) in entries.sections {
                    self.index.add(section, number, &bytes)?;
                }
                self.rollups.add(&entries.counted, streams);
                if let Some(summaries) = &mut self.summaries {
                    let batch = Batch::written(layout, group, &self.typed, streams.streams());
                    summaries.add(&batch, self.shapes, &mut self.index)?;
                }
            }
            Ok(())
        });
        for written in workers.map(vec![write_records, write_index], |job| job()) {
            written?;
        }
        for (group, GroupRows { words, .. }) in groups.iter().zip(sources) {
            self.groups.push(GroupFacts {
                has_other_messages: words.has_other_messages,
                has_unshaped: words.has_unshaped,
                message_keys: u32::try_from(words.message_words.count).unwrap_or(u32::MAX),
                value_keys: u32::try_from(words.value_words.count).unwrap_or(u32::MAX),
                ..group.facts
            });
        }
        Ok(())
    }

    /// True for a typed column whose values are counted.
    pub(crate) fn counts(&self, typed: usize) -> bool {
        self.rollups.counts(typed)
    }

    /// Adds a row group from another part without repacking it. `batch` is that row group; it gets the stream and shape
    /// numbers of this part, and the caller must check it for damage afterwards.
    pub(crate) fn add_spliced(
        &mut self,
        group: &SplicedGroup,
        batch: &mut Batch,
        streams: &StreamNumbers,
    ) -> Result<(), PartError> {
        if let Some(summaries) = &mut self.summaries {
            batch.renumber(streams.streams(), group.counted.stream.clone(), group.shapes.as_ref());
            summaries.add(batch, self.shapes, &mut self.index)?;
        }
        self.rollups.add(&group.counted, streams);
        self.records.write_columns(&group.columns)?;
        let number = u32::try_from(self.groups.len()).expect("a part has fewer than 2^32 row groups");
        for (section, bytes) in &group.words {
            self.index.add(*section, number, bytes)?;
        }
        self.groups.push(group.facts);
        Ok(())
    }

    /// Ends both files. `forms` are those of the shapes' variables.
    pub(crate) fn finish(
        mut self,
        streams: &StreamNumbers,
        forms: &ShapeForms,
        settings: &PartSettings,
    ) -> Result<WrittenPart, PartError> {
        let records = self.records.finish()?;
        let shapes = self.shapes;
        if let Some(summaries) = self.summaries {
            summaries.finish(&mut self.index)?;
        }
        self.index.add(Section::Groups, 0, &group_facts::encode(&self.groups))?;
        self.index.add(Section::Streams, 0, &streams.encode(settings.zstd_level))?;
        self.index.add(Section::Shapes, 0, &ShapeIndex::encode(shapes, settings.zstd_level))?;
        if !shapes.is_empty() {
            let count = u32::try_from(shapes.len()).expect("a part has fewer shapes than records");
            self.index.add(Section::VariableForms, 0, &forms.encode(count, settings.zstd_level))?;
        }
        let StoredCounts { rollups, keys } = self.rollups.finish(settings.zstd_level);
        for (number, bytes) in &rollups {
            self.index.add(Section::Rollup, *number, bytes)?;
        }
        if let Some(keys) = keys {
            self.index.add(Section::OtherKeys, 0, &keys)?;
        }
        let index = self.index.finish()?;
        let (times, sequences) = group_facts::ranges(&self.groups).expect("a part has a row group");
        Ok(WrittenPart {
            records: self.groups.iter().map(|group| u64::from(group.records)).sum(),
            text_bytes: self.groups.iter().map(|group| group.text_bytes).sum(),
            times,
            overhang: group_facts::overhang(&self.groups),
            sequences,
            groups: u32::try_from(self.groups.len()).expect("a part has fewer than 2^32 row groups"),
            files: PartFiles { records, index },
        })
    }
}

impl GroupPreparer<'_> {
    /// The columns of a row group as the file has them, and its entries in the index.
    fn prepare(&self, group: &Group, words: &GroupWords) -> (Vec<Column>, IndexEntries) {
        let mut columns: Vec<Column> = group.columns.iter().cloned().map(Column::New).collect();
        let mut sections = Vec::new();
        let other_paths = self.shred_lines(group, &mut columns, &mut sections);
        let sets = [(Section::MessageWordSet, &words.message_words), (Section::ValueWordSet, &words.value_words)];
        for (section, set) in sets {
            sections.extend(set.bytes.clone().map(|bytes| (section, bytes)));
        }
        sections.push((Section::Letters, words.letters.encode()));
        sections.push((Section::ValueLetters, words.value_letters.encode()));
        let (untyped, typed) = group.columns.split_at(self.first_typed);
        let rest = untyped.last().expect("the list of rare attributes comes before the typed ones");
        sections.push((Section::Characters, ColumnCharacters::new(rest, typed).encode()));
        let counted = CountedColumns {
            time: untyped[TIME].clone(),
            stream: untyped[STREAM].clone(),
            own: self.counted.iter().map(|index| untyped[*index].clone()).collect(),
            typed: typed.iter().cloned().map(Some).collect(),
            rest: rest.clone(),
        };
        sections.push((Section::Inventory, Inventory::new(&counted, other_paths).encode()));
        if let Some(directory) = attribute_directory::encode(&RestColumn::new(&**rest), rest.len()) {
            sections.push((Section::AttributeDirectory, packed(&directory, self.zstd_level)));
        }
        (columns, IndexEntries { sections, counted })
    }

    /// Shreds the lines, if some of their fields have columns. Returns the paths that have a value outside of their named columns.
    fn shred_lines(&self, group: &Group, columns: &mut Vec<Column>, sections: &mut Vec<(Section, Vec<u8>)>) -> NameSet {
        let layout = self.layout;
        let file = FileLayout::new(layout);
        let own_column = |column: usize| &*group.columns[file.own(column)];
        let (bodies, message) = match layout.bodies(own_column).zip(layout.message()) {
            Some(found) if !self.body.is_empty() => found,
            _ => return NameSet::ANY,
        };
        let times = || &**group.columns[TIME].as_primitive::<TimestampNanosecondType>().values();
        let ids = |width| layout.ids(width, own_column);
        let ShreddedColumns { kept, skeletons, columns: fields, spellings, other_paths, directory } =
            shred(bodies, self.body, ReferencedColumns::new(&times, &ids));
        columns[file.own(message.text)] = Column::New(kept);
        columns.push(Column::New(skeletons));
        columns.extend(fields.into_iter().map(|(values, present)| Column::Sparse(values, present)));
        sections.push((Section::Spellings, spellings));
        if let Some(directory) = directory {
            sections.push((Section::FieldDirectory, packed(&directory, self.zstd_level)));
        }
        other_paths
    }
}
