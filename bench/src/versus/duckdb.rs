//! DuckDB in a Python process, reading the parts that Outrigger wrote.

use crate::harness::package_dir;
use basics::Timestamp;
use std::io::{self, BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Child, Command, Stdio};

/// The running process. Dropping it closes its input, which ends it.
pub(super) struct DuckDb(Child);

impl DuckDb {
    /// Opens the parts of a store that are older than `end`.
    pub(super) fn start(store: &Path, end: Timestamp) -> io::Result<DuckDb> {
        let mut command = Command::new(testkit::real_input_dir().join("venv/bin/python"));
        command.arg(package_dir().join("versus/query_parts.py")).arg(store).arg(end.0.to_string());
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().map(DuckDb)
    }

    pub(super) fn id(&self) -> u32 {
        self.0.id()
    }

    /// Returns the response. After an error it is empty, and Python has printed the cause.
    pub(super) fn query(&mut self, sql: &str) -> io::Result<String> {
        writeln!(self.0.stdin.as_mut().expect("the input is piped"), "{sql}")?;
        let mut response = String::new();
        BufReader::new(self.0.stdout.as_mut().expect("the output is piped")).read_line(&mut response)?;
        Ok(response)
    }
}

impl Drop for DuckDb {
    fn drop(&mut self) {
        basics::ignore_error(self.0.wait(), "the process has been waited for already");
    }
}
