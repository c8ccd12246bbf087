//! `--format`: everything that matches, straight from the collector's export to the output.

use super::LogsArgs;
use crate::client::api::{ApiClient, decode, encoded};
use crate::failure::Failure;
use crate::output::response::cut_short_text;
use crate::terminal::text::escaped;
use api_types::search::{ExportSummary, SummaryLine};
use http_body_util::BodyExt;
use serde_json::Value;
use std::io::{self, Write};

/// The format of an export.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum Format {
    /// One JSON record per line, as the API returns them.
    Ndjson,
    /// A header row, then one record per line.
    Csv,
}

/// The last line of an export is held back, since it may report that the export is incomplete. Longer lines are
/// records.
const LAST_LINE_BYTES_MAX: usize = 4_096;

/// Writes the whole export.
pub(super) async fn run(args: &LogsArgs, format: Format) -> Result<(), Failure> {
    let mut body =
        ApiClient::from_connection(&args.connection.resolve(), &path(args, format))?.open(&args.query).await?;
    let mut end = End::default();
    let mut stdout = io::stdout().lock();
    while let Some(frame) = body.frame().await {
        let frame = frame.map_err(|error| Failure::unavailable(format!("the export was interrupted: {error}")))?;
        let Some(bytes) = frame.data_ref() else { continue };
        let shown = end.take(bytes, format);
        match stdout.write_all(&shown) {
            Ok(()) => {}
            Err(error) if error.kind() == io::ErrorKind::BrokenPipe => return Ok(()),
            Err(error) => return Err(Failure::unavailable(format!("cannot write to the output: {error}"))),
        }
    }
    match stdout.flush() {
        Err(error) if error.kind() != io::ErrorKind::BrokenPipe => {
            return Err(Failure::unavailable(format!("cannot write to the output: {error}")));
        }
        Ok(()) | Err(_) => {}
    }
    end.verdict(format)
}

fn path(args: &LogsArgs, format: Format) -> String {
    let name = if format == Format::Csv { "csv" } else { "ndjson" };
    let mut path = format!("/api/v1/logs/export?format={name}&q={}", encoded(&args.query));
    let mut parameters = args.times.parameters();
    parameters.extend(args.limit.map(|limit| ("limit", limit.to_string())));
    parameters.extend(args.columns.clone().map(|columns| ("columns", columns)));
    for (name, value) in parameters {
        path.push_str(&format!("&{name}={}", encoded(&value)));
    }
    path
}

/// Holds back the last line, which is not part of the output.
#[derive(Debug, Default)]
struct End {
    /// The bytes after the second-to-last newline, as long as they may be the final status line.
    held: Vec<u8>,
}

impl End {
    /// Adds bytes, and returns those that are certainly records.
    fn take(&mut self, bytes: &[u8], format: Format) -> Vec<u8> {
        self.held.extend_from_slice(bytes);
        let mark: &[u8] = match format {
            Format::Ndjson => b"{\"summary\":",
            Format::Csv => b"# cut short: ",
        };
        // The beginning of the last line, whether or not it is complete.
        let body = self.held.strip_suffix(b"\n").unwrap_or(&self.held);
        let start = body.iter().rposition(|byte| *byte == b'\n').map_or(0, |at| at + 1);
        let line = &self.held[start..];
        let may_be_last = line.len() <= LAST_LINE_BYTES_MAX && (line.starts_with(mark) || mark.starts_with(line));
        let keep = if may_be_last { start } else { self.held.len() };
        self.held.drain(..keep).collect()
    }

    /// Fails unless the last line shows that the export is complete.
    fn verdict(self, format: Format) -> Result<(), Failure> {
        let line = String::from_utf8_lossy(&self.held).trim().to_owned();
        let reason = match format {
            Format::Ndjson => {
                let Ok(last) = serde_json::from_str::<Value>(&line) else {
                    return Err(Failure::unavailable(
                        "the export was interrupted: its last line is missing".to_owned(),
                    ));
                };
                let SummaryLine::<ExportSummary> { summary } = decode(last)?;
                summary.cut_short.map(|reason| cut_short_text(&reason, &summary.missing))
            }
            Format::Csv => line.strip_prefix("# cut short: ").map(|notice| {
                let reason = notice.split(';').next().unwrap_or_default();
                let lacks = notice.split(';').filter(|piece| piece.ends_with("may be missing"));
                lacks.fold(cut_short_text(reason, &[]), |text, lack| text + ";" + &escaped(lack))
            }),
        };
        reason.map_or(Ok(()), |text| Err(Failure::incomplete(text)))
    }
}

#[cfg(test)]
mod tests;
