//! An input, and the parser for its lines.

use super::unpack::{CHUNK_BYTES, unpack, unpack_text};
use crate::failure::Failure;
use basics::Timestamp;
use collector::client::{FileSettings, LogFile, Origin};
use std::fs::File;
use std::io::{self, BufRead, BufReader, ErrorKind, Read};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::UNIX_EPOCH;

/// What the options say about all inputs.
pub(super) struct SourceSettings {
    pub(super) service: Option<String>,
    pub(super) attributes: Vec<(String, String)>,
    pub(super) file: FileSettings,
}

/// A file, a pipe, or a member of an archive.
#[derive(Clone)]
pub(super) struct Source {
    /// Absolute; empty for standard input.
    pub(super) path: PathBuf,
    pub(super) settings: Arc<SourceSettings>,
}

/// Reads a file without moving the position that its other readers use.
struct FileReader<'f> {
    file: &'f File,
    offset: u64,
}

impl Source {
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
        File::open(&self.path).and_then(unpack).map(drop).map_err(|error| Failure::usage(self.cannot_read(&error)))
    }

    pub(super) fn cannot_read(&self, error: &io::Error) -> String {
        let name = if self.path.as_os_str().is_empty() { Path::new("standard input") } else { &self.path };
        match error.kind() {
            ErrorKind::IsADirectory => format!("{0} is a directory; name its files, such as {0}/*.log", name.display()),
            _ => format!("cannot read {}: {error}", name.display()),
        }
    }

    /// Its path as records have it. The name of a pipe, such as /dev/fd/63, says nothing, and is empty.
    pub(super) fn name(&self) -> String {
        if self.path.starts_with("/dev") { String::new() } else { self.path.to_string_lossy().into_owned() }
    }

    /// The translation of its lines from `offset` on.
    pub(super) fn lines(&self, modified: Option<Timestamp>, offset: u64) -> LogFile {
        let SourceSettings { service, attributes, file } = &*self.settings;
        LogFile::new(Origin::new(&self.name(), service.as_deref(), attributes.clone()), file.clone(), modified, offset)
    }
}

impl Read for FileReader<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = self.file.read_at(buffer, self.offset)?;
        self.offset += length as u64;
        Ok(length)
    }
}

/// Shows a parser the start and the end of its file before it reads from `offset`, so that it knows the layout, zone and date.
pub(super) fn calibrate(lines: &mut LogFile, file: &File, offset: u64) {
    basics::ignore_error(try_calibrate(lines, file, offset), "reading the lines reports the same error");
}

pub(super) fn modified(file: &std::fs::Metadata) -> Timestamp {
    Timestamp(0)
        .saturating_add(file.modified().ok().and_then(|time| time.duration_since(UNIX_EPOCH).ok()).unwrap_or_default())
}

fn try_calibrate(lines: &mut LogFile, file: &File, offset: u64) -> io::Result<()> {
    let metadata = file.metadata()?;
    let written = modified(&metadata);
    let unpacked = unpack_text(FileReader { file, offset: 0 })?;
    let mut chunk = Vec::new();
    unpacked.content.take(CHUNK_BYTES as u64).read_to_end(&mut chunk)?;
    lines.learn(&chunk, written);
    let is_read_twice = lines.lacks_dates(written);
    let (start, text): (u64, Box<dyn Read>) = if unpacked.is_compressed {
        // gzip keeps the time of the file. Its end cannot be sought, so all of it is read.
        let mut text = unpack_text(FileReader { file, offset: 0 })?.content;
        io::copy(&mut text.by_ref().take(offset), &mut io::sink())?;
        (0, text)
    } else {
        let start = if is_read_twice { offset } else { metadata.len().saturating_sub(CHUNK_BYTES as u64) };
        (start, Box::new(FileReader { file, offset: start }.take(metadata.len().saturating_sub(start))))
    };
    let mut text = BufReader::new(text);
    if start > 0 && !is_read_twice {
        text.skip_until(b'\n')?;
    }
    loop {
        chunk.clear();
        text.by_ref().take(CHUNK_BYTES as u64).read_to_end(&mut chunk)?;
        text.by_ref().take(CHUNK_BYTES as u64).read_until(b'\n', &mut chunk)?;
        let is_last = text.fill_buf()?.is_empty();
        if is_read_twice || is_last {
            lines.look_ahead(&chunk, written);
        }
        if is_last {
            lines.anchor(written);
            return Ok(());
        }
    }
}
