//! Serves the pages of a scan that reads all its records from one response.
//!
//! That response is only a shortcut. After any failure, such as a server that tires of a slow reader, each further page gets a statement of
//! its own.

use super::View;
use crate::client::{Rows, Shards};
use crate::limits::{ERROR_MARGIN_BYTES, PORTION_BYTES};
use crate::row_binary::RowReader;
use crate::rows::Row;
use crate::statement::Statement;
use model::{RecordPosition, Signal};
use record_store::{FetchWatch, PageRequest};

/// How far the one response of a selection has been read.
#[derive(Debug, Default)]
pub(super) enum OpenResponse {
    #[default]
    NotBegun,
    /// Its unread rows are those before a position.
    Before(RecordPosition, Rows),
    Ended,
}

/// The encoded rows of a page.
pub(super) struct PageRows {
    pub(super) bytes: Vec<u8>,
    /// Whether the response had more. The last row may then be cut.
    pub(super) has_more: bool,
}

impl OpenResponse {
    /// Reads a page, and returns it with what is left. `statement` must select all records from that page on.
    pub(super) fn next_page(
        self,
        view: &View,
        signal: Signal,
        statement: &Statement,
        request: PageRequest,
        watch: &dyn FetchWatch,
    ) -> Option<(PageRows, OpenResponse)> {
        let client = view.client();
        let mut response = match self {
            OpenResponse::NotBegun => {
                view.optional(client.select(statement, Shards::All, watch.time_left()?, 0), watch)?
            }
            OpenResponse::Before(position, response) if request.before == Some(position) => response,
            OpenResponse::Before(..) | OpenResponse::Ended => return None,
        };
        let mut length = 0;
        let mut count = 0;
        loop {
            // ClickHouse appends the text of an error to its rows, and that text must not complete a row.
            let margin = if response.rest.is_some() { ERROR_MARGIN_BYTES } else { 0 };
            let end = response.bytes.len().saturating_sub(margin).max(length);
            let mut input = RowReader(&response.bytes[length..end]);
            while let Some(row) = Row::read(&mut input, signal) {
                length = end - input.0.len();
                count += 1;
                if (count == request.records_max || length as u64 >= request.bytes_max) && length < response.bytes.len()
                {
                    let position = row.position();
                    let left = Rows { bytes: response.bytes.split_off(length), rest: response.rest };
                    return Some((
                        PageRows { bytes: response.bytes, has_more: true },
                        OpenResponse::Before(position, left),
                    ));
                }
            }
            let Some(rest) = response.rest else {
                return Some((PageRows { bytes: response.bytes, has_more: false }, OpenResponse::Ended));
            };
            // A record that is larger than a page gets a statement of its own.
            if (end - length) as u64 > request.bytes_max {
                return None;
            }
            let wanted = response.bytes.len() as u64 + PORTION_BYTES.min(request.bytes_max / 2);
            response = view.optional(client.read(rest, response.bytes, wanted), watch)?;
        }
    }
}
