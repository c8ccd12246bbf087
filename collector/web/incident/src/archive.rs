//! The container of an incident file: a tar archive of plain files, compressed with zstd.
//!
//! The name of a member only says what it holds. It is never used as a path.

use crate::limits::INCIDENT_MEMBER_BYTES_MAX;
use basics::ErrorClass;
use mask::RequestForm;
use model::Telemetry;
use std::io::{self, BufReader, Read, Write};

const BLOCK_BYTES: usize = 512;
const LEVEL: i32 = 7;
/// The reader allocates a window of at most 8 MiB.
const WINDOW_LOG_MAX: u32 = 23;
/// The first member holds this, the version, and a line break.
const SIGNATURE: &str = "outrigger incident ";
const VERSION: u32 = 1;

/// Why an incident file cannot be read.
#[derive(Debug, thiserror::Error)]
pub enum IncidentError {
    /// It does not begin like one.
    #[error("it is not an incident file")]
    Foreign,
    /// It has a format that this program does not know.
    #[error("it has format {0}, and this Outrigger reads format {VERSION}; open it with a newer Outrigger")]
    Newer(u32),
    /// It is cut off or altered.
    #[error("it is incomplete or damaged ({0}); copy or save it again")]
    Damaged(String),
    /// It exceeds what a collector writes.
    #[error("it exceeds the size limit for incident files")]
    TooLarge,
}

impl IncidentError {
    /// The class of the error.
    pub fn class(&self) -> ErrorClass {
        ErrorClass::Corrupt
    }

    pub(crate) fn damaged(cause: impl ToString) -> IncidentError {
        IncidentError::Damaged(service::api_error::shortened(&cause.to_string()))
    }
}

/// What a member holds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Member {
    Version,
    Logs,
    Spans,
    Metrics,
    /// Delta histograms, which remote write cannot mark as such.
    Deltas,
    Findings,
    Summary,
}

/// The name of each member, or the folder of its numbered files.
const NAMES: [(Member, &str); 7] = [
    (Member::Version, "version"),
    (Member::Logs, "logs/"),
    (Member::Spans, "spans/"),
    (Member::Metrics, "metrics/"),
    (Member::Deltas, "deltas/"),
    (Member::Findings, "findings.json"),
    (Member::Summary, "incident.json"),
];

impl Member {
    /// The protocol of a member that holds a request.
    pub(crate) fn form(self) -> RequestForm {
        match self {
            Member::Logs => RequestForm::Otlp(Telemetry::Logs),
            Member::Spans => RequestForm::Otlp(Telemetry::Spans),
            Member::Metrics | Member::Deltas | Member::Version | Member::Findings | Member::Summary => {
                RequestForm::RemoteWrite
            }
        }
    }
}

/// What a member counts towards the limit of a file, besides its decoded data. Empty members count too.
pub(crate) fn charge(bytes: usize) -> u64 {
    (bytes + 64 * BLOCK_BYTES) as u64
}

pub(crate) struct ArchiveWriter<W: Write> {
    out: tar::Builder<zstd::Encoder<'static, W>>,
    count: u32,
}

impl<W: Write> ArchiveWriter<W> {
    pub(crate) fn new(out: W) -> io::Result<ArchiveWriter<W>> {
        let mut encoder = zstd::Encoder::new(out, LEVEL)?;
        encoder.include_checksum(true)?;
        let mut writer = ArchiveWriter { out: tar::Builder::new(encoder), count: 0 };
        writer.add(Member::Version, format!("{SIGNATURE}{VERSION}\n").as_bytes())?;
        Ok(writer)
    }

    pub(crate) fn add(&mut self, member: Member, bytes: &[u8]) -> io::Result<()> {
        let name = NAMES[member as usize].1;
        let name = if name.ends_with('/') { format!("{name}{:06}.pb", self.count) } else { name.to_owned() };
        self.count += 1;
        let mut header = tar::Header::new_ustar();
        header.set_entry_type(tar::EntryType::Regular);
        header.set_mode(0o644);
        header.set_uid(0);
        header.set_gid(0);
        header.set_size(bytes.len() as u64);
        self.out.append_data(&mut header, name, bytes)
    }

    pub(crate) fn finish(self) -> io::Result<W> {
        self.out.into_inner()?.finish()
    }
}

/// Reads one header at a time, so that every size is checked before memory is allocated.
pub(crate) struct ArchiveReader<R: Read>(zstd::Decoder<'static, BufReader<R>>);

impl<R: Read> ArchiveReader<R> {
    /// Reads and checks the version.
    pub(crate) fn new(input: R) -> Result<ArchiveReader<R>, IncidentError> {
        let mut decoder = zstd::Decoder::new(input).map_err(IncidentError::damaged)?.single_frame();
        decoder.window_log_max(WINDOW_LOG_MAX).map_err(IncidentError::damaged)?;
        let mut reader = ArchiveReader(decoder);
        let first = match reader.next() {
            Ok((Member::Version, first)) => first,
            Err(IncidentError::Damaged(cause)) if cause.contains("incomplete frame") => {
                return Err(IncidentError::Damaged(cause));
            }
            Ok(_) | Err(_) => return Err(IncidentError::Foreign),
        };
        let version = str::from_utf8(&first).ok().and_then(|text| text.strip_prefix(SIGNATURE)?.trim().parse().ok());
        match version {
            Some(VERSION) => Ok(reader),
            Some(newer) if newer > VERSION => Err(IncidentError::Newer(newer)),
            Some(_) | None => Err(IncidentError::Foreign),
        }
    }

    pub(crate) fn next(&mut self) -> Result<(Member, Vec<u8>), IncidentError> {
        let mut header = tar::Header::new_old();
        self.0.read_exact(header.as_mut_bytes()).map_err(IncidentError::damaged)?;
        let member = NAMES.iter().find(|(_, name)| header.path_bytes().starts_with(name.as_bytes()));
        let size = header.entry_size().ok().and_then(|size| usize::try_from(size).ok());
        let ((member, _), size) = member.zip(size).ok_or_else(|| IncidentError::damaged("an unknown member"))?;
        if size > INCIDENT_MEMBER_BYTES_MAX {
            return Err(IncidentError::TooLarge);
        }
        let mut bytes = vec![0; size.next_multiple_of(BLOCK_BYTES)];
        self.0.read_exact(&mut bytes).map_err(IncidentError::damaged)?;
        bytes.truncate(size);
        Ok((*member, bytes))
    }

    /// Reads to the end of the frame, which verifies its checksum.
    pub(crate) fn finish(self) -> Result<(), IncidentError> {
        // `tar` pads an archive to 20 blocks.
        let padding_max = 22 * BLOCK_BYTES as u64;
        let padding = io::copy(&mut self.0.take(padding_max), &mut io::sink()).map_err(IncidentError::damaged)?;
        if padding < padding_max { Ok(()) } else { Err(IncidentError::damaged("data follows its summary")) }
    }
}
