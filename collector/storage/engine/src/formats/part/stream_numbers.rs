//! Numbers for the streams of a part.

use crate::formats::batch::Batch;
use crate::formats::part::index_file::number;
use crate::formats::part::stream_text::{self, StreamTexts};
use crate::formats::part::write::RowAt;
use model::{ServiceId, Stream};
use std::collections::HashMap;
use std::sync::Arc;

/// The distinct streams of a part, numbered in order of appearance. Two are equal when their texts are.
#[derive(Debug, Default)]
pub(crate) struct StreamNumbers {
    by_address: HashMap<usize, u32>,
    by_text: HashMap<StreamTexts, u32>,
    /// Held, so that no other stream gets the address of one of them.
    held: Vec<Arc<Stream>>,
    /// By number.
    texts: Vec<StreamTexts>,
    streams: Vec<Arc<Stream>>,
    /// By number: the number of the first stream of the same service.
    firsts: Vec<u32>,
    by_service: HashMap<Option<Box<str>>, u32>,
}

/// Unpacked, a list of streams is no longer than this.
const STREAMS_BYTES_MAX: usize = 1 << 30;
const COUNT_BYTES: usize = 8;

impl StreamNumbers {
    pub(crate) fn number(&mut self, stream: &Arc<Stream>) -> u32 {
        if let Some(number) = self.by_address.get(&Arc::as_ptr(stream).addr()) {
            return *number;
        }
        let texts = stream_text::write(stream);
        let next = u32::try_from(self.texts.len()).expect("a part has fewer streams than records");
        let number = *self.by_text.entry(texts.clone()).or_insert(next);
        if number == next {
            self.texts.push(texts);
            self.firsts.push(*self.by_service.entry(stream.service().map(Box::from)).or_insert(next));
            self.streams.push(stream.clone());
        }
        self.by_address.insert(Arc::as_ptr(stream).addr(), number);
        self.held.push(stream.clone());
        number
    }

    /// The number of a stream whose batch [`StreamNumbers::in_stream_order`] has seen.
    pub(crate) fn known_number(&self, stream: &Arc<Stream>) -> u32 {
        self.by_address[&Arc::as_ptr(stream).addr()]
    }

    /// Sorts the records of a row group by service, then by stream: the instances of a service log the same messages,
    /// and should share pages. The sort is stable.
    pub(crate) fn in_stream_order(&mut self, batches: &[Arc<Batch>], rows: &[RowAt]) -> Vec<RowAt> {
        let mut maps: Vec<Option<Vec<u32>>> = vec![None; batches.len()];
        let mut numbered: Vec<(u32, RowAt)> = Vec::with_capacity(rows.len());
        for at in rows {
            let batch = &batches[at.batch()];
            let map = maps[at.batch()]
                .get_or_insert_with(|| batch.streams().iter().map(|stream| self.number(stream)).collect());
            numbered.push((map[batch.stream_indexes()[at.row()] as usize], *at));
        }
        numbered.sort_by_key(|(stream, _)| u64::from(self.firsts[*stream as usize]) << 32 | u64::from(*stream));
        numbered.into_iter().map(|(_, at)| at).collect()
    }

    pub(crate) fn texts(&self, number: u32) -> &StreamTexts {
        &self.texts[number as usize]
    }

    pub(crate) fn service(&self, number: u32) -> Option<&str> {
        self.streams[number as usize].service()
    }

    pub(crate) fn service_id(&self, number: u32) -> ServiceId {
        self.streams[number as usize].service_id()
    }

    /// The streams so far, by number.
    pub(crate) fn streams(&self) -> Arc<[Arc<Stream>]> {
        self.streams.as_slice().into()
    }

    /// The stored form: the count, the unpacked length, then the length-prefixed texts, compressed.
    pub(crate) fn encode(&self, zstd_level: i32) -> Vec<u8> {
        let mut plain = Vec::new();
        for texts in &self.texts {
            for text in [&texts.resource, &texts.scope] {
                let length = u32::try_from(text.len()).expect("a stream is shorter than a request");
                plain.extend(length.to_le_bytes());
                plain.extend(text.as_bytes());
            }
        }
        let mut out = stored_length(self.texts.len()).to_le_bytes().to_vec();
        out.extend(stored_length(plain.len()).to_le_bytes());
        out.extend(zstd::bulk::compress(&plain, zstd_level).expect("packing into memory does not fail"));
        out
    }
}

/// For records in [stream order](StreamNumbers::in_stream_order), the number of each one's service, counted from 0.
pub(crate) fn service_numbers(batches: &[Arc<Batch>], rows: &[RowAt]) -> Vec<u32> {
    let stream_indexes: Vec<&[u32]> = batches.iter().map(|batch| batch.stream_indexes()).collect();
    let mut numbers = Vec::with_capacity(rows.len());
    let mut number = 0;
    let mut previous: Option<&Arc<Stream>> = None;
    for at in rows {
        let stream = &batches[at.batch()].streams()[stream_indexes[at.batch()][at.row()] as usize];
        if previous.is_some_and(|previous| !Arc::ptr_eq(previous, stream) && previous.service() != stream.service()) {
            number += 1;
        }
        previous = Some(stream);
        numbers.push(number);
    }
    numbers
}

/// Converts a length to the width of the section's header.
fn stored_length(length: usize) -> u32 {
    u32::try_from(length).expect("a part's streams are shorter than 4 GiB")
}

/// Decodes streams, or says what is wrong with the bytes.
pub(crate) fn decode(bytes: &[u8]) -> Result<Vec<Arc<Stream>>, &'static str> {
    if bytes.len() < COUNT_BYTES {
        return Err("the list of streams is truncated");
    }
    let length = usize::try_from(number(bytes, 4)).unwrap_or(usize::MAX);
    if length > STREAMS_BYTES_MAX {
        return Err("the list of streams is too long");
    }
    let plain = zstd::bulk::decompress(&bytes[COUNT_BYTES..], length)
        .map_err(|_| "the list of streams cannot be decompressed")?;
    let mut rest = plain.as_slice();
    let mut streams = Vec::new();
    while !rest.is_empty() {
        let resource = take_text(&mut rest).ok_or("a stream's resource is truncated")?;
        let scope = take_text(&mut rest).ok_or("a stream's scope is truncated")?;
        let stream = stream_text::read(resource, scope).ok_or("the text of a stream cannot be parsed")?;
        streams.push(Arc::new(stream));
    }
    if streams.len() == number(bytes, 0) as usize {
        Ok(streams)
    } else {
        Err("the number of streams does not match the list")
    }
}

fn take_text<'a>(rest: &mut &'a [u8]) -> Option<&'a str> {
    let (length, behind) = rest.split_first_chunk::<4>()?;
    let (text, behind) = behind.split_at_checked(u32::from_le_bytes(*length) as usize)?;
    *rest = behind;
    std::str::from_utf8(text).ok()
}
