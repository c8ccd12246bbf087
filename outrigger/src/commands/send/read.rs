//! Reads inputs into batches of records.

use super::otlp_file::{self, Signal};
use super::positions::Position;
use crate::failure::Failure;
use basics::{Clock, Timestamp};
use collector::client::{Coding, Counts, LogFile, Origin, RequestBuilder, Zone, deflate};
use flate2::bufread::MultiGzDecoder;
use indicatif::ProgressBar;
use service::{Shutdown, SystemClock, Tasks, ThreadKind};
use std::fs::File;
use std::io::{self, BufRead, BufReader, Cursor, ErrorKind, Read};
use std::path::{Path, PathBuf};
use std::sync::mpsc::{Receiver, RecvTimeoutError, sync_channel};
use std::time::{Duration, Instant, UNIX_EPOCH};
use tokio::sync::mpsc;

/// The most bytes that one read returns.
pub(super) const CHUNK_BYTES: usize = 64 * 1024;
/// A batch is handed over once it has this size, which bounds the memory of the batches that await upload.
const BATCH_BYTES: usize = 512 * 1024;
/// A smaller batch is handed over at this age, so that the lines of a quiet input are not kept waiting.
const BATCH_AGE: Duration = Duration::from_millis(250);
/// A writer that pauses for this long has ended its stack trace.
/// A shorter pause would split more stack traces, and a longer one would delay the last record before each silence.
pub(super) const PAUSE: Duration = Duration::from_millis(500);
/// A line of a pipe was written later than the lines before it once we have waited this long for input after a line break.
/// A program that passes on a file, such as `zcat`, rarely stalls there.
const LIVE_WAIT: Duration = Duration::from_millis(50);
const GZIP_MAGIC: [u8; 2] = [0x1f, 0x8b];

const UTF_16: &str = "it is UTF-16; use `iconv -f UTF-16 FILE | outrigger send -`";
/// How files begin that are not text, and what to do with them.
const OTHER_FORMATS: [(&[u8], &str); 7] = [
    (b"\xff\xfe", UTF_16),
    (b"\xfe\xff", UTF_16),
    (b"\x28\xb5\x2f\xfd", "it is compressed with zstd; use `zstdcat FILE | outrigger send -`"),
    (b"\xfd7zXZ\0", "it is compressed with xz; use `xzcat FILE | outrigger send -`"),
    (b"BZh91AY", "it is compressed with bzip2; use `bzcat FILE | outrigger send -`"),
    (b"PK\x03\x04", "it is a ZIP archive; use `unzip -p FILE | outrigger send -`"),
    (b"LPKSHHRH", "it is a binary journal; use `journalctl --file FILE --all -o json | outrigger send -`"),
];

/// A file or a pipe, as the user named it.
pub(super) struct Source {
    /// Absolute; empty for standard input.
    pub(super) path: PathBuf,
    origin: Origin,
    zone: Zone,
}

/// An OTLP request.
pub(super) struct Request {
    /// Compressed with zstd.
    pub(super) body: Vec<u8>,
    pub(super) records: usize,
    /// The signal of a request in JSON that a file had. Translated lines are logs in protobuf.
    pub(super) json_signal: Option<&'static Signal>,
}

/// A request, and what is true once it is acknowledged.
pub(super) struct Batch {
    /// `None` if there are no records.
    pub(super) request: Option<Request>,
    /// One for each followed file.
    pub(super) positions: Vec<Option<Position>>,
    pub(super) counts: Counts,
    /// Why inputs could not be read.
    pub(super) errors: Vec<String>,
}

/// Collects records, and hands them to the uploader.
pub(super) struct Batcher {
    pub(super) records: RequestBuilder,
    pub(super) counts: Counts,
    pub(super) errors: Vec<String>,
    pub(super) progress: ProgressBar,
    begun: Instant,
    tx: mpsc::Sender<Batch>,
    stop: Shutdown,
}

impl Request {
    /// `None` without records.
    pub(super) fn compressed(body: &[u8], records: usize, json_signal: Option<&'static Signal>) -> Option<Request> {
        if records == 0 {
            return None;
        }
        Some(Request { body: deflate(Coding::Zstd, body)?, records, json_signal })
    }
}

impl Source {
    pub(super) fn new(
        path: &Path,
        service: Option<&str>,
        attributes: &[(String, String)],
        zone: Zone,
    ) -> Result<Source, Failure> {
        let absolute = if path == Path::new("-") { Ok(PathBuf::new()) } else { std::path::absolute(path) };
        let path = absolute.map_err(|error| Failure::usage(format!("cannot read {path:?}: {error}")))?;
        // The name of a pipe, such as /dev/fd/63, says nothing.
        let name = if path.starts_with("/dev") { "".into() } else { path.to_string_lossy() };
        Ok(Source { origin: Origin::new(&name, service, attributes.to_vec()), path, zone })
    }

    pub(super) fn is_pipe(&self) -> bool {
        self.path.as_os_str().is_empty() || self.path.metadata().is_ok_and(|file| !file.is_file() && !file.is_dir())
    }

    /// Its length; `None` for a pipe.
    pub(super) fn bytes(&self) -> Option<u64> {
        self.path.metadata().ok().filter(|file| file.is_file()).map(|file| file.len())
    }

    /// Finds a wrong name before anything is sent, since a second run would send the other files again.
    pub(super) fn check_readable(&self) -> Result<(), Failure> {
        if self.is_pipe() {
            return Ok(());
        }
        File::open(&self.path).and_then(decoded).map(drop).map_err(|error| Failure::usage(self.cannot_read(&error)))
    }

    pub(super) fn cannot_read(&self, error: &io::Error) -> String {
        let name = if self.path.as_os_str().is_empty() { Path::new("standard input") } else { &self.path };
        match error.kind() {
            ErrorKind::IsADirectory => format!("{0} is a directory; name its files, such as {0}/*.log", name.display()),
            _ => format!("cannot read {}: {error}", name.display()),
        }
    }

    /// The translation of its lines from `offset` on.
    pub(super) fn lines(&self, modified: Option<Timestamp>, offset: u64) -> LogFile {
        LogFile::new(self.origin.clone(), self.zone, modified, offset)
    }

    /// Reads it to its end, or until the stop.
    pub(super) fn read_all(&self, out: &mut Batcher) {
        if otlp_file::has_requests(&self.path) {
            if let Err(error) = otlp_file::read(&self.path, out) {
                out.errors.push(self.cannot_read(&error));
            }
            return;
        }
        let modified = self.path.metadata().ok().filter(|file| file.is_file()).map(|file| modified(&file));
        let mut lines = self.lines(modified, 0);
        if let Err(error) = self.read_into(&mut lines, out) {
            out.errors.push(self.cannot_read(&error));
        }
        lines.finish(&mut out.records);
        out.counts.add(lines.take_counts());
    }

    fn read_into(&self, lines: &mut LogFile, out: &mut Batcher) -> io::Result<()> {
        let raw: Box<dyn Read + Send> =
            if self.path.as_os_str().is_empty() { Box::new(io::stdin()) } else { Box::new(File::open(&self.path)?) };
        let chunks = read_chunks(out.progress.wrap_read(raw))?;
        let mut stopped_at = None;
        let mut flushed_at = Instant::now();
        let is_pipe = self.is_pipe();
        // How long we have waited for input since the last line with a time.
        let mut waited = Duration::ZERO;
        let mut has_read = false;
        // Ctrl-C also reaches the writer of a pipe, so reading continues for a moment to get its last lines.
        while stopped_at.is_none_or(|at: Instant| is_pipe && at.elapsed() < PAUSE) {
            let began = Instant::now();
            let received = chunks.recv_timeout(PAUSE);
            // A short wait in the middle of a line does not count, since a program that copies a file stalls there too.
            // A full timeout counts anywhere, because a live writer with a buffer also stops in the middle of a line.
            if !lines.is_within_line() || received.is_err() {
                waited += began.elapsed();
            }
            match received {
                Ok(chunk) => {
                    // A line without a timestamp takes that of the line before it, unless it was written later: a crash
                    // may follow hours of silence. The wait for the first chunk is only the writer's start-up.
                    if is_pipe && has_read && waited >= LIVE_WAIT {
                        lines.note_later_write(SystemClock::new().now());
                    }
                    let timed_before = lines.timed_lines();
                    lines.push(&chunk?, &mut out.records);
                    if !has_read || lines.timed_lines() > timed_before {
                        waited = Duration::ZERO;
                    }
                    has_read = true;
                }
                // The writer has paused, so the record that was held back for a possible stack trace is complete.
                Err(RecvTimeoutError::Timeout) => lines.flush(&mut out.records),
                Err(RecvTimeoutError::Disconnected) => break,
            }
            flush_quiet(lines, &mut flushed_at, out);
            out.counts.add(lines.take_counts());
            if out.is_due() {
                out.hand_over(Vec::new());
            }
            stopped_at = stopped_at.or_else(|| out.is_stopped().then(Instant::now));
        }
        Ok(())
    }
}

impl Batcher {
    pub(super) fn new(tx: mpsc::Sender<Batch>, stop: Shutdown, progress: ProgressBar) -> Batcher {
        Batcher {
            records: builder(),
            counts: Counts::default(),
            errors: Vec::new(),
            progress,
            begun: Instant::now(),
            tx,
            stop,
        }
    }

    pub(super) fn is_stopped(&self) -> bool {
        self.stop.is_requested() || self.tx.is_closed()
    }

    pub(super) fn is_due(&self) -> bool {
        self.records.bytes() >= BATCH_BYTES || self.begun.elapsed() >= BATCH_AGE
    }

    /// Waits until the uploader takes the batch.
    pub(super) fn hand_over(&mut self, positions: Vec<Option<Position>>) {
        let records = std::mem::replace(&mut self.records, builder());
        let count = records.record_count();
        self.send(Request::compressed(&records.finish(), count, None), positions);
        // Lines without a time get the time at which their batch began.
        self.records = builder();
        self.begun = Instant::now();
    }

    /// Like [`Batcher::hand_over`], for a request that is complete already.
    pub(super) fn hand_over_request(&mut self, request: Option<Request>) {
        self.send(request, Vec::new());
    }

    fn send(&mut self, request: Option<Request>, positions: Vec<Option<Position>>) {
        let batch = Batch {
            request,
            positions,
            counts: std::mem::take(&mut self.counts),
            errors: std::mem::take(&mut self.errors),
        };
        basics::ignore_error(self.tx.blocking_send(batch), "the uploader has failed, and says why");
    }
}

/// The text of an input, and whether it is compressed.
pub(super) fn decoded(mut raw: impl Read + Send + 'static) -> io::Result<(Box<dyn Read + Send>, bool)> {
    let mut magic = Vec::new();
    raw.by_ref().take(GZIP_MAGIC.len() as u64).read_to_end(&mut magic)?;
    let is_gzip = magic == GZIP_MAGIC;
    // One read, so that a pipe's first line is not kept waiting for more.
    let mut rest = BufReader::with_capacity(CHUNK_BYTES, raw);
    let start = [&magic[..], if magic.ends_with(b"\n") { &[] } else { rest.fill_buf()? }].concat();
    if let Some((_, advice)) = OTHER_FORMATS.iter().find(|(magic, _)| start.starts_with(magic)) {
        return Err(io::Error::other(*advice));
    }
    let whole = Cursor::new(magic).chain(rest);
    Ok((if is_gzip { Box::new(MultiGzDecoder::new(whole)) } else { Box::new(whole) }, is_gzip))
}

pub(super) fn modified(file: &std::fs::Metadata) -> Timestamp {
    Timestamp(0)
        .saturating_add(file.modified().ok().and_then(|time| time.duration_since(UNIX_EPOCH).ok()).unwrap_or_default())
}

/// Reads on a thread of its own, because a read from a pipe has no timeout. The thread ends with the input, or with the process.
fn read_chunks(raw: impl Read + Send + 'static) -> io::Result<Receiver<io::Result<Vec<u8>>>> {
    let (tx, rx) = sync_channel(4);
    Tasks::new().thread("input", ThreadKind::Writer, move || {
        let read = decoded(raw).and_then(|(mut text, _)| {
            loop {
                let mut chunk = vec![0; CHUNK_BYTES];
                let length = text.read(&mut chunk)?;
                chunk.truncate(length);
                if length == 0 || tx.send(Ok(chunk)).is_err() {
                    return Ok(());
                }
            }
        });
        read.or_else(|error| tx.send(Err(error))).unwrap_or_default();
    })?;
    Ok(rx)
}

/// At most once per `PAUSE`, writes the held-back record of a container's quiet stream. Without this, a busy standard
/// output would hold back the last record of standard error indefinitely.
pub(super) fn flush_quiet(lines: &mut LogFile, flushed_at: &mut Instant, out: &mut Batcher) {
    if flushed_at.elapsed() >= PAUSE {
        lines.flush_quiet(&mut out.records);
        *flushed_at = Instant::now();
    }
}

fn builder() -> RequestBuilder {
    RequestBuilder::from_stream(SystemClock::new().now())
}
