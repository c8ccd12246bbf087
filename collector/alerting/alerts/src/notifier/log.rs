//! The notification log: what each webhook and chat has been told, so that a restart repeats nothing.
//! docs/formats/notifications.md draws its file.
//!
//! It is written after a delivery. A crash in between repeats a message, and never loses one.

use super::route::{AlertKey, Notice};
use basics::{ByteReader, Disk, StateFile, StateFormat, StateLayout, error_chain};
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

const FILE: &str = "notifications";
const FORMAT: StateFormat = StateFormat {
    magic: *b"OTRNOTIF",
    version: 1,
    bytes_max: 64 << 20,
    layout: StateLayout::Mirrored { spare_bytes: 16 << 10 },
};

/// The notices of each receiver, by its id.
pub(super) type Notices = BTreeMap<u64, Vec<(AlertKey, Notice)>>;

/// The file of the notification log.
pub(crate) struct NotificationLog {
    file: StateFile,
    is_failing: bool,
}

impl NotificationLog {
    /// The log in a data directory.
    pub(crate) fn new(disk: Arc<dyn Disk>, data_dir: &Path) -> NotificationLog {
        NotificationLog { file: StateFile::new(disk, data_dir.join(FILE), FORMAT), is_failing: false }
    }

    /// Empty if the file cannot be read, which is logged.
    pub(super) fn read(&mut self) -> Notices {
        let bytes = self.file.read().map_err(|error| error_chain(&error));
        let notices = bytes.and_then(|bytes| decode(&bytes.unwrap_or_default()).ok_or("it is malformed".to_owned()));
        notices.unwrap_or_else(|error| {
            tracing::warn!(error, "cannot read the notification log; firing alerts are sent again");
            Notices::new()
        })
    }

    /// A failure is logged once.
    pub(super) fn write(&mut self, notices: &Notices) {
        let written = self.file.write(&encode(notices));
        if let Err(error) = &written
            && !self.is_failing
        {
            tracing::warn!(error = error_chain(error), "cannot save the notification log; a restart may repeat alerts");
        }
        self.is_failing = written.is_err();
    }
}

pub(super) fn encode(notices: &Notices) -> Vec<u8> {
    let mut out = Vec::new();
    for (receiver, notices) in notices {
        for ((fingerprint, fired_ms), Notice { is_resolved, sent_ms }) in notices {
            out.extend([receiver.to_le_bytes(), fingerprint.to_le_bytes()].as_flattened());
            out.extend([fired_ms.to_le_bytes(), sent_ms.to_le_bytes()].as_flattened());
            out.push(u8::from(*is_resolved));
        }
    }
    out
}

pub(super) fn decode(bytes: &[u8]) -> Option<Notices> {
    let mut input = ByteReader(bytes);
    let mut notices = Notices::new();
    while !input.0.is_empty() {
        let receiver = input.u64()?;
        let key = (input.u64()?, input.i64()?);
        let sent_ms = input.i64()?;
        notices.entry(receiver).or_default().push((key, Notice { is_resolved: input.take(1)? != [0], sent_ms }));
    }
    Some(notices)
}
