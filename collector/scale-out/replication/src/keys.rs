//! The keys of all objects. They are listed in docs/formats/bucket.md.
//!
//! Always true: no key is the folder of another, and a key with a checksum in it always names the same bytes.

use crate::format::{SideFile, StateName};
use crate::limits::NAME_BYTES_MAX;
use bucket::Key;
use engine::{PartFormat, PartKind, Records, RemoteFile};
use model::Telemetry;
use std::sync::Arc;

const COLLECTORS: &str = "collectors";

/// The folder of one collector.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Folder(Arc<str>);

/// The folders in that of a collector.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Section {
    /// States.
    State,
    /// Log objects.
    Log,
    /// The files of parts, and side files.
    Files,
}

/// True for a name that a collector may have: letters, digits, `.`, `_` and `-`, beginning with a letter or digit.
pub fn is_name(name: &str) -> bool {
    let starts_well = name.bytes().next().is_some_and(|byte| byte.is_ascii_alphanumeric());
    starts_well
        && name.len() <= NAME_BYTES_MAX
        && name.bytes().all(|byte: u8| byte.is_ascii_alphanumeric() || b"._-".contains(&byte))
}

/// The folder whose folders are the collectors.
pub fn collectors() -> Key {
    key(&[COLLECTORS])
}

/// The number in the name of a log object.
pub fn number_from_name(name: &str) -> Option<u64> {
    u64::from_str_radix(name, 16).ok().filter(|number| hex(*number) == name)
}

/// The name of a state, from its name in the bucket.
pub fn parse_state_name(name: &str) -> Option<StateName> {
    let (number, run) = name.split_once('-')?;
    Some(StateName { number: number_from_name(number)?, run: number_from_name(run)? })
}

/// The files that the parts of a signal have.
pub fn part_format(signal: Telemetry) -> PartFormat {
    match signal {
        Telemetry::Logs | Telemetry::Spans => Records::FORMAT,
        Telemetry::Metrics => engine::series::SERIES_FORMAT,
    }
}

/// The name of a part's file in [`Section::Files`].
pub fn part_file_name(signal: Telemetry, file: &RemoteFile) -> String {
    format!("{}-{}-{:x}-{:08x}-{}", signal.name(), hex(file.part.0), file.bytes, file.crc, file.name)
}

/// The name of a side file in [`Section::Files`].
pub fn side_file_name(signal: Telemetry, file: &SideFile) -> String {
    format!("{}-{}-{:x}-{:08x}", signal.name(), file.path.replace('/', "-"), file.bytes, file.crc)
}

impl Section {
    /// All of them, in the order in which their objects are deleted: a state must not outlive its log objects.
    pub const ALL: [Section; 3] = [Section::State, Section::Log, Section::Files];

    fn name(self) -> &'static str {
        match self {
            Section::State => "state",
            Section::Log => "log",
            Section::Files => "files",
        }
    }
}

impl Folder {
    /// The folder of the collector with this name; `None` unless [`is_name`].
    pub fn new(name: &str) -> Option<Folder> {
        is_name(name).then(|| Folder(name.into()))
    }

    /// The name of the collector.
    pub fn name(&self) -> &Arc<str> {
        &self.0
    }

    /// One of its folders.
    pub fn section(&self, section: Section) -> Key {
        key(&[COLLECTORS, &self.0, section.name()])
    }

    /// The object that a listing of `section` calls `name`; `None` when no key can have that name.
    pub fn object(&self, section: Section, name: &str) -> Option<Key> {
        Key::join(&[COLLECTORS, &self.0, section.name(), name]).ok()
    }

    /// A log object.
    pub fn log(&self, number: u64) -> Key {
        self.own(Section::Log, &hex(number))
    }

    /// A state.
    pub fn state(&self, name: StateName) -> Key {
        self.own(Section::State, &format!("{}-{}", hex(name.number), hex(name.run)))
    }

    /// A file of a part.
    pub fn part_file(&self, signal: Telemetry, file: &RemoteFile) -> Key {
        self.own(Section::Files, &part_file_name(signal, file))
    }

    /// A side file.
    pub fn side_file(&self, signal: Telemetry, file: &SideFile) -> Key {
        self.own(Section::Files, &side_file_name(signal, file))
    }

    fn own(&self, section: Section, name: &str) -> Key {
        key(&[COLLECTORS, &self.0, section.name(), name])
    }
}

fn hex(number: u64) -> String {
    format!("{number:016x}")
}

fn key(pieces: &[&str]) -> Key {
    Key::join(pieces).expect("names are checked, and the other pieces are ours")
}
