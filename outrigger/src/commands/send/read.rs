//! Reads an input to its end.

use super::batch::{Batcher, Request};
use super::otlp_file;
use super::source::{Source, calibrate, modified};
use super::unpack::{CHUNK_BYTES, unpack, unpack_text};
use basics::{Clock, Timestamp};
use collector::client::LogFile;
use service::{SystemClock, Tasks, ThreadKind};
use std::fs::File;
use std::io::{self, ErrorKind, Read};
use std::path::Component;
use std::sync::mpsc::{Receiver, RecvTimeoutError, SyncSender, sync_channel};
use std::time::{Duration, Instant};

/// A writer that pauses for this long has ended its stack trace.
/// A shorter pause would split more stack traces, and a longer one would delay the last record before each silence.
pub(super) const PAUSE: Duration = Duration::from_millis(500);
/// A line of a pipe was written later than the lines before it once we have waited this long for input after a line break.
/// A program that passes on a file, such as `zcat`, rarely stalls there.
const LIVE_WAIT: Duration = Duration::from_millis(50);
/// A member of an archive can be read only once, so its zone and its dates are derived from this much of it.
const MEMBER_AHEAD_BYTES: u64 = 32 * 1024 * 1024;

/// What the thread of an input passes on.
enum Piece {
    Bytes(Vec<u8>),
    /// An OTLP request that the input has in place of lines.
    Request(Request),
    /// The next member of an archive begins.
    Member(Box<Input>),
    /// A member is no log, for this reason.
    Skipped(String),
    /// The input or a member breaks off, for this reason.
    Failed(String),
}

/// Why reading has ended.
enum Ending {
    Complete,
    Interrupted,
}

/// A file that is being read.
struct Input {
    name: String,
    lines: LogFile,
    is_pipe: bool,
}

/// Reads a source to its end, or until the stop.
pub(super) fn read_all(source: &Source, out: &mut Batcher) {
    if let Err(error) = read_lines(source, out) {
        out.errors.push(source.cannot_read(&error));
    }
}

/// At most once per `PAUSE`, writes the held-back record of a container's quiet stream. Without this, a busy standard
/// output would hold back the last record of standard error indefinitely.
pub(super) fn flush_quiet(lines: &mut LogFile, flushed_at: &mut Instant, out: &mut Batcher) {
    if flushed_at.elapsed() >= PAUSE {
        lines.flush_quiet(&mut out.records);
        *flushed_at = Instant::now();
    }
}

fn read_lines(source: &Source, out: &mut Batcher) -> io::Result<()> {
    let written = source.path.metadata().ok().filter(|file| file.is_file()).map(|file| modified(&file));
    let mut input = Input { name: source.name(), lines: source.lines(written, 0), is_pipe: source.is_pipe() };
    let raw: Box<dyn Read + Send> = if source.path.as_os_str().is_empty() {
        Box::new(io::stdin())
    } else {
        let file = File::open(&source.path)?;
        if !input.is_pipe {
            calibrate(&mut input.lines, &file, 0);
        }
        Box::new(file)
    };
    let pieces = read_pieces(source.clone(), out.progress.wrap_read(raw))?;
    match input.take_all(&pieces, out) {
        Ending::Complete => input.finish(out),
        Ending::Interrupted => input.break_off(out),
    }
    Ok(())
}

impl Input {
    fn take_all(&mut self, pieces: &Receiver<Piece>, out: &mut Batcher) -> Ending {
        let mut stopped_at = None;
        let mut flushed_at = Instant::now();
        // How long we have waited for input since the last line with a time.
        let mut waited = Duration::ZERO;
        let mut has_read = false;
        // Ctrl-C also reaches the writer of a pipe, so reading continues for a moment to get its last lines.
        while stopped_at.is_none_or(|at: Instant| self.is_pipe && at.elapsed() < PAUSE) {
            let began = Instant::now();
            let received = pieces.recv_timeout(PAUSE);
            // A short wait in the middle of a line does not count, since a program that copies a file stalls there too.
            // A full timeout counts anywhere, because a live writer with a buffer also stops in the middle of a line.
            if !self.lines.is_within_line() || received.is_err() {
                waited += began.elapsed();
            }
            match received {
                Ok(Piece::Bytes(chunk)) => {
                    // A line without a timestamp takes that of the line before it, unless it was written later: a crash
                    // may follow hours of silence. The wait for the first chunk is only the writer's start-up.
                    if self.is_pipe && has_read && waited >= LIVE_WAIT {
                        self.lines.note_later_write(SystemClock::new().now());
                    }
                    let timed_before = self.lines.timed_lines();
                    self.lines.push(&chunk, &mut out.records);
                    if !has_read || self.lines.timed_lines() > timed_before {
                        waited = Duration::ZERO;
                    }
                    has_read = true;
                }
                Ok(Piece::Request(request)) => out.hand_over_request(request),
                Ok(Piece::Member(next)) => std::mem::replace(self, *next).finish(out),
                Ok(Piece::Skipped(reason)) => out.warn(&reason),
                Ok(Piece::Failed(reason)) => out.errors.push(reason),
                Err(RecvTimeoutError::Timeout) if !self.is_pipe => {}
                // The writer has paused, so the record that was held back for a possible stack trace is complete.
                Err(RecvTimeoutError::Timeout) => self.lines.flush(&mut out.records),
                Err(RecvTimeoutError::Disconnected) => return Ending::Complete,
            }
            flush_quiet(&mut self.lines, &mut flushed_at, out);
            out.counts.add(self.lines.take_counts());
            if out.is_due() {
                out.hand_over(Vec::new());
            }
            stopped_at = stopped_at.or_else(|| out.is_stopped().then(Instant::now));
        }
        // The unfinished line of a pipe exists nowhere else.
        if self.is_pipe { Ending::Complete } else { Ending::Interrupted }
    }

    /// Writes the whole lines that were read. The rest of the last one is still in the file.
    fn break_off(mut self, out: &mut Batcher) {
        self.lines.flush(&mut out.records);
        out.counts.add(self.lines.take_counts());
    }

    fn finish(mut self, out: &mut Batcher) {
        self.lines.finish(&mut out.records);
        out.counts.add(self.lines.take_counts());
        out.ended.push((self.name, self.lines.learned_times()));
    }
}

/// Reads on a thread of its own, because a read from a pipe has no timeout. The thread ends with the input, or with the process.
fn read_pieces(source: Source, raw: impl Read + Send + 'static) -> io::Result<Receiver<Piece>> {
    let (tx, rx) = sync_channel(4);
    Tasks::new().thread("input", ThreadKind::Writer, move || {
        let outcome = unpack(raw).and_then(|unpacked| {
            if unpacked.is_archive {
                pass_members(&source, unpacked.content, &tx)
            } else {
                pass_text(&source, unpacked.content, &tx)
            }
        });
        if let Err(error) = outcome {
            basics::ignore_error(pass(Piece::Failed(source.cannot_read(&error)), &tx), "reading has stopped");
        }
    })?;
    Ok(rx)
}

/// Passes on each file of a tar archive, as if the archive were a directory.
fn pass_members(archive: &Source, content: impl Read, tx: &SyncSender<Piece>) -> io::Result<()> {
    for entry in tar::Archive::new(content).entries()? {
        let entry = entry?;
        let kind = entry.header().entry_type();
        // A file that was truncated under its writer is sparse.
        if entry.size() == 0 || !(kind.is_file() || kind.is_gnu_sparse()) {
            continue;
        }
        let mut member = archive.clone();
        member.path.extend(entry.path()?.components().filter(|part| matches!(part, Component::Normal(_))));
        // A reproducible archive has no times.
        let seconds = i64::try_from(entry.header().mtime()?).ok().filter(|seconds| *seconds > 0);
        let written = seconds.map_or_else(|| SystemClock::new().now(), Timestamp::from_seconds);
        match pass_member(&member, written, entry, tx) {
            Ok(()) => {}
            Err(error) if error.kind() == ErrorKind::Unsupported => {
                pass(Piece::Skipped(format!("skipping {}: {error}", member.path.display())), tx)?
            }
            Err(error) => pass(Piece::Failed(member.cannot_read(&error)), tx)?,
        }
    }
    Ok(())
}

fn pass_member(member: &Source, written: Timestamp, raw: impl Read, tx: &SyncSender<Piece>) -> io::Result<()> {
    let mut text = unpack_text(raw)?.content;
    let mut start = Vec::new();
    let outcome = text.by_ref().take(MEMBER_AHEAD_BYTES).read_to_end(&mut start);
    let mut lines = member.lines(Some(written), 0);
    lines.learn(&start, written);
    lines.look_ahead(&start, written);
    lines.anchor(written);
    pass(Piece::Member(Box::new(Input { name: member.name(), lines, is_pipe: false })), tx)?;
    if let Err(error) = outcome {
        pass_text(member, start.as_slice(), tx)?;
        return Err(error);
    }
    pass_text(member, start.as_slice().chain(text), tx)
}

/// Passes on the OTLP requests of a text, or else its bytes.
fn pass_text(source: &Source, mut text: impl Read, tx: &SyncSender<Piece>) -> io::Result<()> {
    let start = otlp_file::read_start(&mut text)?;
    let text = start.as_slice().chain(text);
    if !otlp_file::is_start(&start) {
        return pass_bytes(text, tx);
    }
    if source.settings.service.is_some() || !source.settings.attributes.is_empty() {
        return Err(io::Error::other(
            "it holds OTLP requests, which are sent as they are; leave out --service, --attribute and --environment",
        ));
    }
    otlp_file::read(text, &|request| pass(Piece::Request(request), tx))
}

fn pass_bytes(mut text: impl Read, tx: &SyncSender<Piece>) -> io::Result<()> {
    loop {
        let mut chunk = vec![0; CHUNK_BYTES];
        let length = text.read(&mut chunk)?;
        if length == 0 {
            return Ok(());
        }
        chunk.truncate(length);
        pass(Piece::Bytes(chunk), tx)?;
    }
}

fn pass(piece: Piece, tx: &SyncSender<Piece>) -> io::Result<()> {
    tx.send(piece).map_err(|_| ErrorKind::BrokenPipe.into())
}
