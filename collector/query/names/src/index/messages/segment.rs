//! Indexes a run of wordings, with one document for each pattern and each exception group.
//!
//! Start at [`Segment::new`].

use super::catalog::WordingCatalog;
use super::terms::{Analyzer, QueryWord};
use super::vocabulary::Vocabulary;
use crate::limits::{INDEX_BUILD_STEP, WORDING_ENTRY_BYTES};
use crate::name_index::{NameIndexError, open_segment, segment_writer};
use executor::QueryGuard;
use executor::scanning::group_shapes;
use model::ServiceId;
use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;
use tantivy::directory::RamDirectory;
use tantivy::schema::{Field, IndexRecordOption};
use tantivy::{InvertedIndexReader, TantivyDocument, Term};

const TEXT: Field = Field::from_field_id(0);
const SERVICE: Field = Field::from_field_id(1);
const FIELD_NAMES: [&str; 2] = ["text", "service"];

/// A tantivy segment in memory, which never changes.
pub(super) struct Segment {
    /// The numbers of its wordings in the catalog. It has one at least.
    pub(super) wordings: Range<usize>,
    pub(super) documents: Vec<Document>,
    pub(super) vocabulary: Vocabulary,
    texts: Arc<InvertedIndexReader>,
    services: Arc<InvertedIndexReader>,
}

/// A pattern, or an exception group.
pub(super) struct Document {
    pub(super) text: Arc<str>,
    /// The shapes that the pattern joins, or the group. All are of one service.
    pub(super) wordings: Box<[usize]>,
    pub(super) word_count: usize,
}

impl Segment {
    /// Returns `None` when the memory of queries is too small for the writer.
    ///
    /// The build yields to other queries but ignores cancellation, as that of the names does.
    pub(super) fn new(
        catalog: &WordingCatalog,
        wordings: Range<usize>,
        guard: &QueryGuard,
    ) -> Result<Option<Segment>, NameIndexError> {
        let Ok(mut memory) = guard.reserve(0) else { return Ok(None) };
        let mut documents = join_wordings(catalog, wordings.clone(), guard);
        let mut writer = segment_writer(&FIELD_NAMES, RamDirectory::create())?;
        let mut analyzer = Analyzer::new();
        let analyzer_bytes = wordings.len() as u64 * WORDING_ENTRY_BYTES;
        for step in documents.chunks_mut(INDEX_BUILD_STEP) {
            guard.may_continue();
            for document in step {
                writer.add_document(analyze(document, catalog, &mut analyzer))?;
            }
            if !memory.try_grow_to(writer.mem_usage() as u64 + analyzer_bytes) {
                return Ok(None);
            }
        }
        let reader = open_segment(writer)?.expect("a segment has one wording at least");
        let vocabulary = Vocabulary::new(&analyzer.all_terms());
        let texts = reader.inverted_index(TEXT)?;
        let services = reader.inverted_index(SERVICE)?;
        Ok(Some(Segment { wordings, documents, vocabulary, texts, services }))
    }

    /// Raises the quality of each document to that of the best term by which its text matches the word.
    pub(super) fn match_texts(
        &self,
        word: &QueryWord,
        is_known: bool,
        qualities: &mut [f32],
    ) -> Result<(), NameIndexError> {
        for (term, quality) in self.vocabulary.similar_terms(word, is_known) {
            raise(&self.texts, &Term::from_field_text(TEXT, term), quality, qualities)?;
        }
        Ok(())
    }

    /// Raises the quality of each document whose service has the word in its name.
    pub(super) fn match_services(
        &self,
        word: &QueryWord,
        quality: f32,
        qualities: &mut [f32],
    ) -> Result<(), NameIndexError> {
        Ok(raise(&self.services, &Term::from_field_text(SERVICE, &word.stem), quality, qualities)?)
    }
}

/// Joins the shapes of each service into patterns. The documents have no word counts yet.
fn join_wordings(catalog: &WordingCatalog, wordings: Range<usize>, guard: &QueryGuard) -> Vec<Document> {
    let mut documents = Vec::new();
    let mut by_service: BTreeMap<&ServiceId, Vec<usize>> = BTreeMap::new();
    for number in wordings {
        let wording = catalog.wording(number);
        match wording.exception {
            Some(_) => {
                documents.push(Document { text: wording.text.clone(), wordings: [number].into(), word_count: 0 })
            }
            None => by_service.entry(&wording.service).or_default().push(number),
        }
    }
    for numbers in by_service.into_values() {
        let shapes: Vec<&str> = numbers.iter().map(|number| &*catalog.wording(*number).text).collect();
        for joined in group_shapes(&shapes, guard) {
            let wordings: Box<[usize]> = joined.shapes.iter().map(|index| numbers[*index]).collect();
            let text = match *wordings {
                [only] => catalog.wording(only).text.clone(),
                _ => joined.pattern.into(),
            };
            documents.push(Document { text, wordings, word_count: 0 });
        }
    }
    documents
}

/// Counts the words of a document, and returns its terms.
fn analyze(document: &mut Document, catalog: &WordingCatalog, analyzer: &mut Analyzer) -> TantivyDocument {
    let mut text_terms = String::new();
    // A pattern hides the words in which its shapes differ, and users remember those too.
    for number in &document.wordings {
        document.word_count = analyzer.message_terms(&catalog.wording(*number).text, &mut text_terms);
    }
    let mut service_terms = String::new();
    analyzer.message_terms(&catalog.wording(document.wordings[0]).service.name, &mut service_terms);
    let mut indexed = TantivyDocument::default();
    indexed.add_text(TEXT, text_terms);
    indexed.add_text(SERVICE, service_terms);
    indexed
}

/// Raises the quality of each document that has the term.
fn raise(index: &InvertedIndexReader, term: &Term, quality: f32, qualities: &mut [f32]) -> tantivy::Result<()> {
    let Some(mut postings) = index.read_block_postings(term, IndexRecordOption::Basic)? else { return Ok(()) };
    while !postings.docs().is_empty() {
        for number in postings.docs() {
            let known = &mut qualities[*number as usize];
            *known = quality.max(*known);
        }
        postings.advance();
    }
    Ok(())
}
