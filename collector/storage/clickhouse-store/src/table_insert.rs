//! Sends encoded rows to a table.
//!
//! An insert names its columns, so a table may have further ones. It is split into several requests once a proxy has refused a large
//! one. The refused insert itself fails, because some of its rows may have been passed on.

use crate::client::Client;
use crate::error::ClickHouseError;
use crate::row_binary::RowReader;
use bytes::Bytes;
use std::sync::atomic::Ordering;

/// Fewer bytes are compressed within a fraction of a millisecond.
const INLINE_BYTES_MAX: usize = 64 * 1024;

/// Where rows go, and what they consist of.
pub(crate) struct TableInsert<'a> {
    pub(crate) table: &'a str,
    /// The name and the type of each encoded column.
    pub(crate) columns: Vec<(&'a str, &'a str)>,
    /// The name and the SQL of each further column.
    pub(crate) computed: Vec<(&'a str, String)>,
}

impl<'a> TableInsert<'a> {
    /// `columns` is a list such as `name String, seen UInt32`, whose types have no commas.
    pub(crate) fn new(table: &'a str, columns: &'a str) -> TableInsert<'a> {
        let columns = columns.split(',').filter_map(|column| column.trim().split_once(' ')).collect();
        TableInsert { table, columns, computed: Vec::new() }
    }

    pub(crate) fn with(mut self, column: &'a str, sql: &str) -> TableInsert<'a> {
        self.computed.push((column, sql.to_owned()));
        self
    }

    /// Inserts the rows into a small table on every shard.
    pub(crate) async fn send_copies(self, client: &Client, rows: &[u8]) -> Result<(), ClickHouseError> {
        // These tables are sharded by `copy`. Each row is repeated for every number in the view `copies`, so that every
        // shard receives it.
        let copy = format!("arrayJoin(assumeNotNull((SELECT groupArray(copy) FROM {})))", client.table("copies"));
        self.with("copy", &copy).send(client, rows).await
    }

    pub(crate) async fn send(self, client: &Client, rows: &[u8]) -> Result<(), ClickHouseError> {
        let sql = self.statement(client);
        let mut pending = if rows.is_empty() { Vec::new() } else { vec![rows] };
        while let Some(rows) = pending.pop() {
            let body = if rows.len() <= INLINE_BYTES_MAX {
                compressed(rows)
            } else {
                tokio::task::block_in_place(|| compressed(rows))
            };
            if body.len() > client.request_bytes_max.load(Ordering::Relaxed)
                && let Some((first, second)) = self.halve(rows)
            {
                pending.extend([second, first]);
            } else {
                client.execute(&sql, Some(body)).await?;
            }
        }
        Ok(())
    }

    fn statement(&self, client: &Client) -> String {
        let mut names = Vec::new();
        let mut structure = Vec::new();
        for (name, kind) in &self.columns {
            names.push(*name);
            structure.push(format!("{name} {}", kind.replace('\'', "\\'")));
        }
        let mut values = vec!["*"];
        for (name, sql) in &self.computed {
            names.push(name);
            values.push(sql);
        }
        format!(
            "INSERT INTO {} ({}) SELECT {} FROM input('{}') FORMAT RowBinary",
            client.table(self.table),
            names.join(", "),
            values.join(", "),
            structure.join(", ")
        )
    }

    /// Splits rows near their middle; `None` for a single row.
    fn halve<'r>(&self, rows: &'r [u8]) -> Option<(&'r [u8], &'r [u8])> {
        let mut input = RowReader(rows);
        let mut middle = 0;
        while middle < rows.len() / 2 {
            for (_, kind) in &self.columns {
                input.skip(kind)?;
            }
            if input.0.is_empty() {
                break;
            }
            middle = rows.len() - input.0.len();
        }
        (middle > 0).then(|| rows.split_at(middle))
    }
}

pub(crate) fn compressed(rows: &[u8]) -> Bytes {
    zstd::bulk::compress(rows, 1).expect("compression into memory does not fail").into()
}
